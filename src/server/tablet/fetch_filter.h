// FetchFilters: the filters that fetches carry, made ready for use and kept, since a reader sends the same
// one with each fetch. A filter only saves bytes: one that can't be made is left out, and all batches are
// sent. Lives on: one shard. Upstream counterpart: server/replica/Replica (createFilterContext).
#pragma once

#include <map>
#include <memory>
#include <string>
#include <tuple>

#include "format/batch_filter.h"
#include "rpc/messages/fetch_log.h"
#include "server/core/context.h"

namespace strom::server {

class FetchFilters {
 public:
  using Filter = std::shared_ptr<const format::BatchFilter>;

  explicit FetchFilters(const Services& services) : services_(services) {}

  // The filter of each table of the request; null: none, or none that can be used. kUnknownServerError when a
  // predicate comes without the id of its schema.
  async::Task<Result<std::vector<Filter>>> of(const rpc::FetchLogRequest& request);

 private:
  static constexpr size_t kMaxFilters = 64;
  // The table, its newest schema, that of the predicate, and the predicate's bytes.
  using Key = std::tuple<model::TableId, model::SchemaId, model::SchemaId, std::string>;

  async::Task<Filter> get(const rpc::FetchLogRequest::Table& table);
  async::Task<Result<Filter>> make(model::TablePath path, model::SchemaId schema, Slice predicate);

  const Services& services_;
  std::map<Key, Filter> filters_;
};

}  // namespace strom::server
