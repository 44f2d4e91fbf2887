// DiskRelief: frees a filling data disk before it refuses writes. It evicts uploaded segments that tables
// would otherwise keep, then rolls the largest logs and has their leaders upload them. As always, a segment
// is deleted only after its remote copy was verified. Lives on: the home shard. Fluss has no counterpart.
#pragma once

#include <functional>
#include <map>
#include <vector>

#include "server/core/context.h"
#include "server/core/disk_pressure.h"

namespace strom::server {

// The offset before which a replica wants to evict each bucket's segments.
using EvictionTargets = std::vector<std::pair<model::TableBucket, model::Offset>>;

// Starts the uploads and KV snapshots that the targets need, for the buckets that this server leads. Any
// shard.
async::Task<void> prepare_eviction(const Services& services, EvictionTargets targets);

class DiskRelief {
 public:
  // The references outlive it. `freed` is called after segments were deleted.
  DiskRelief(const Services& services, async::TaskScope& scope, Counter evicted_bytes,
             std::function<void()> freed)
      : services_(services),
        scope_(scope),
        evicted_bytes_(std::move(evicted_bytes)),
        freed_(std::move(freed)) {}

  // Starts a round if there is pressure, unless one is running for that directory.
  void update(const log::LogDirectory& directory, const DiskPressure& pressure);

 private:
  struct State {
    bool running = false;
    std::map<model::TableBucket, async::Instant> waiting_since;  // for an upload
  };
  async::Task<void> run_round(const log::LogDirectory* directory, DiskPressure pressure);
  // Returns the bytes that it has freed, and subtracts them in `logs`.
  async::Task<uint64_t> evict(std::vector<LocalLog>& logs, uint64_t wanted);
  async::Task<bool> do_uploads_help(DiskPressure pressure);
  async::Task<void> request_uploads(std::vector<model::TableBucket> buckets);

  const Services& services_;
  async::TaskScope& scope_;
  const Counter evicted_bytes_;
  const std::function<void()> freed_;
  std::map<const log::LogDirectory*, State> states_;
};

}  // namespace strom::server
