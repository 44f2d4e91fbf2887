// Ids that are given once in a cluster: taken in ranges from counters in the metadata store; what is left of
// a range at a restart is skipped, or goes on with the state that has it. Upstream counterpart:
// zk/ZkSequenceIDCounter.
#pragma once

#include <string>

#include "kv/ports.h"
#include "metastore/metastore.h"

namespace strom::server {

class Services;
struct Home;

// The start of `count` numbers that nobody else has: [start, start + count), with start >= `least`.
// Lives on: the home shard.
async::Task<Result<int64_t>> reserve_range(metastore::Metastore& store, std::string counter, int64_t count,
                                           int64_t least = 0);
// The same, queued behind this process's other reservations from the counter instead of racing them.
async::Task<Result<int64_t>> reserve_range(Home& home, std::string counter, int64_t count, int64_t least = 0);

// Ids for auto-increment columns: 1, 2, 3, … Lives on: one shard.
class ColumnIds final : public kv::IdSource {
 public:
  // To be called before the first request.
  void connect(const Services& services) { services_ = &services; }

  async::Task<Result<kv::IdRange>> reserve_ids(model::TablePath path, int32_t column_id,
                                               int64_t count) override;

 private:
  const Services* services_ = nullptr;
};

}  // namespace strom::server
