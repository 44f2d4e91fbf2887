// Keeps tables readable while the metadata store is unreachable: requests fall back on the metadata cache,
// which is given all schema versions in advance. The store stays the first choice, since a cache may lag.
#pragma once

#include <optional>

#include "server/core/context.h"

namespace strom::server {

// Runs `read(Home&)`, which returns a Task<Result<T>>. Returns `cached` instead, if there is a value, while
// the store is unreachable.
template <class T, class Read>
async::Task<Result<T>> read_or_cached(const Services& services, Read read, std::optional<T> cached) {
  auto read_if_connected = [read = std::move(read), must_wait = !cached.has_value()](Home& home) {
    if (must_wait || home.metastore.connected()) return read(home);
    return async::ready<Result<T>>(
        make_error(ErrorCode::kNetwork, Cause::kMetastore, "the metadata store is unreachable"));
  };
  Result<T> stored = co_await services.home(std::move(read_if_connected));
  if (cached && stored.code() == ErrorCode::kNetwork) co_return *std::move(cached);
  co_return stored;
}

// Loads the schema versions that the caches lack: the coordinator only sends a table's current one. Runs on
// the home shard of a tablet server. What fails is left for the next call.
async::Task<void> load_missing_schemas(const Services& services, const async::TaskScope& scope);

}  // namespace strom::server
