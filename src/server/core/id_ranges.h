// Ids that are given once in a cluster: taken in ranges from counters in the metadata store; what is left of
// a range at a restart is skipped, or goes on with the state that has it. Upstream counterpart:
// zk/ZkSequenceIDCounter.
#pragma once

#include <string>

#include "async/scope.h"
#include "async/wait_list.h"
#include "base/clock.h"
#include "kv/ports.h"
#include "metastore/metastore.h"

namespace strom::server {

class Services;
struct Home;

// The start of `count` numbers that nobody else has: [start, start + count), with start >= `least`.
// It creates the counter only while the node `parent` exists, if that is given. Lives on: the home shard.
async::Task<Result<int64_t>> reserve_range(metastore::Metastore& store, std::string counter, int64_t count,
                                           int64_t least = 0, std::string parent = {});
// The same, queued behind this process's other reservations from the counter instead of racing them.
async::Task<Result<int64_t>> reserve_range(Home& home, std::string counter, int64_t count, int64_t least = 0,
                                           std::string parent = {});

// IDs of idempotent writers or producers. Restored metadata has an old counter, and a reissued ID would make
// new batches look like duplicates, so the counter keeps up with the clock. Lives on: one shard.
class WriterIds {
 public:
  struct Counter {
    std::string_view node;
    int64_t ids_per_ms = 0;
    Millis max_age = Millis::max();  // of a range, after which the rest of it is skipped
  };
  WriterIds(Services& services, Counter counter);

  // kRequestTimeOut, and the errors of the metadata store.
  async::Task<Result<int64_t>> next(async::Deadline deadline);

 private:
  Services& services_;
  const Counter counter_;
  int64_t next_ = 0;
  int64_t end_ = 0;
  bool refilling_ = false;
  async::WaitList refilled_;
};

// With this rate, IDs stay below 2^53, which JSON tools read exactly.
inline constexpr int64_t kWriterIdsPerMillisecond = 1000;

// Keeps IDs in reserve, with which new writers can start while the metadata store takes no writes. It runs
// until the scope stops. Lives on: the home shard.
async::Task<void> keep_spare_ids(Home& home, const Clock& clock, WriterIds::Counter counter,
                                 async::TaskScope& scope);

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
