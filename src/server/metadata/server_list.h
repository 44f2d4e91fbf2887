// ServerList: the registered servers, for a coordinator, which has no metadata cache. Clients may bootstrap
// from a coordinator while the metadata store is unavailable, and then get the last list that was read. Lives
// on: the home shard.
#pragma once

#include <memory>
#include <optional>

#include "async/scope.h"
#include "server/metadata/metadata_reader.h"

namespace strom::server {

class ServerList {
 public:
  // `store` outlives it, and `scope` is stopped before it is destroyed.
  ServerList(metastore::Metastore& store, async::TaskScope& scope) : store_(store), scope_(scope) {}

  // To be called whenever the registrations or the active coordinator change.
  async::Task<Status> refresh();
  // The store's list, or the last one if the store fails or is slow. Errors: there is neither.
  async::Task<Result<RegisteredServers>> read();
  const std::optional<RegisteredServers>& last() const { return last_; }

 private:
  struct Attempt {
    explicit Attempt(async::EventLoop& loop) : ended(loop) {}
    async::WaitList ended;
    bool done = false;
  };
  async::Task<void> refresh_for(std::shared_ptr<Attempt> attempt);

  metastore::Metastore& store_;
  async::TaskScope& scope_;
  std::optional<RegisteredServers> last_;
};

}  // namespace strom::server
