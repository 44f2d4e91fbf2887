// Scrubber: reads every log segment and SST file once in a while and checks it, so that damage is
// known, and not served, before somebody needs the data (INV-8). Slow on purpose: at most strom.scrub.rate,
// in an order of chance, so that servers that restart often get everywhere, too. Lives on: the home shard;
// the logs' shards do the reading. Upstream has no counterpart.
#pragma once

#include <set>

#include "base/metrics.h"
#include "base/options.h"
#include "server/core/context.h"

namespace strom::server {

class Scrubber {
 public:
  // `services` outlives it. `bytes_read` counts what was checked.
  Scrubber(const Services& services, const Options& options, Rate bytes_read)
      : services_(services),
        interval_(options.get(option::kScrubInterval)),
        bytes_per_second_(options.get(option::kScrubRate).bytes),
        bytes_read_(std::move(bytes_read)) {}

  // Round after round, until `stop`.
  async::Task<void> run(async::StopSource& stop);

 private:
  // Scrubs the buckets that are not in `seen`, and adds them. Returns false if there is none.
  async::Task<bool> round(std::set<model::TableBucket>& seen, async::StopSource& stop);
  async::Task<void> check(size_t shard, model::TableBucket bucket, async::StopSource& stop);
  async::Task<void> check_active_segment(size_t shard, model::TableBucket bucket, async::StopSource& stop);
  async::Task<void> check_store(size_t shard, model::TableBucket bucket, async::StopSource& stop);
  async::Task<void> wait_for(uint64_t bytes, async::StopSource& stop);

  const Services& services_;
  const async::Duration interval_;
  const int64_t bytes_per_second_;
  Rate bytes_read_;
  uint64_t round_bytes_ = 0;
};

}  // namespace strom::server
