#include "server/storage/scrubber.h"

#include <algorithm>
#include <random>

#include "base/logging.h"

namespace strom::server {

using async::Task;
using model::TableBucket;

namespace {

constexpr size_t kBytesPerStep = 1 << 20;
constexpr async::Duration kRolesPoll = std::chrono::milliseconds(200);
constexpr async::Duration kLateReplicasPause = std::chrono::minutes(1);

std::vector<TableBucket> buckets_of(TabletShard& shard) {
  std::vector<TableBucket> buckets;
  for (const auto& [bucket, replica] : shard.replicas.replicas()) buckets.push_back(bucket);
  std::ranges::sort(buckets);
  return buckets;
}

// The end of the scrub when the bucket went away.
Task<log::ScrubStep> check_some(TabletShard& shard, TableBucket bucket, log::ScrubStep last) {
  const auto found = shard.replicas.replicas().find(bucket);
  if (found == shard.replicas.replicas().end()) co_return log::ScrubStep{.done = true};
  const auto replica = found->second;
  auto step = co_await replica->log().scrub(last, kBytesPerStep);
  if (step.ok()) co_return *step;
  log_warn("server", "log scrub failed bucket={} reason={}", bucket, step.error().message);
  co_return log::ScrubStep{.done = true};
}

struct ActiveScrubStep {
  model::Offset next{0};
  std::optional<model::Offset> end = std::nullopt;  // of the log at the first step
  uint64_t bytes = 0;                               // 0: done
};

// Covers what Log::scrub() leaves out: the active segment, and closed ones that are not fsynced yet. The log
// itself takes a corrupt segment out of service.
Task<ActiveScrubStep> scrub_active_part(TabletShard& shard, TableBucket bucket, ActiveScrubStep last) {
  const auto replica = shard.replicas.find(bucket);
  if (!replica.ok()) co_return ActiveScrubStep();
  log::Log& log = (*replica)->log();
  if (!last.end) {
    const std::vector<log::SegmentInfo> segments = log.segments();
    const auto is_open = [&log](const log::SegmentInfo& segment) {
      return segment.active || segment.end_offset > log.durable_offset();
    };
    last = {std::ranges::find_if(segments, is_open)->base_offset, log.end_offset()};
  }
  const auto read = co_await log.read(
      {.from = last.next, .upper_bound = *last.end, .max_bytes = kBytesPerStep, .check_crc = true});
  if (!read.ok()) co_return ActiveScrubStep();
  co_return ActiveScrubStep{read->next_offset, last.end, read->records.size()};
}

// Only a leader's KV store is scrubbed.
Task<kv::StoreScrubStep> scrub_store_file(TabletShard& shard, TableBucket bucket, kv::StoreScrubStep last) {
  const auto replica = shard.replicas.find(bucket);
  if (!replica.ok()) co_return kv::StoreScrubStep{.done = true};
  const auto tablet = (*replica)->kv();
  if (!tablet.ok()) co_return kv::StoreScrubStep{.done = true};
  const auto step = co_await (*tablet)->scrub(last);
  if (step.ok()) co_return *step;
  log_warn("server", "KV store scrub failed bucket={} reason={}", bucket, step.error().message);
  co_return kv::StoreScrubStep{.done = true};
}

}  // namespace

Task<void> Scrubber::run(async::StopSource& stop) {
  if (interval_.count() == 0) co_return;
  async::EventLoop& loop = services_.loop();
  // A server has no replicas until a coordinator has sent their roles, so an earlier round would be empty.
  while (!services_.tablet().has_roles && !stop.stop_requested())
    co_await async::sleep_for(loop, kRolesPoll, &stop);
  for (bool is_first = true; !stop.stop_requested(); is_first = false) {
    const async::Instant next = loop.now() + interval_;
    std::set<TableBucket> seen;
    co_await round(seen, stop);
    // Logs that take long to load become replicas only after the first round has begun.
    while (is_first && loop.now() + kLateReplicasPause < next && !stop.stop_requested()) {
      co_await async::sleep_for(loop, kLateReplicasPause, &stop);
      if (stop.stop_requested() || !co_await round(seen, stop)) break;
    }
    co_await async::sleep_until(loop, {next, &stop});
  }
}

Task<bool> Scrubber::round(std::set<TableBucket>& seen, async::StopSource& stop) {
  std::vector<std::pair<size_t, TableBucket>> all;
  for (size_t shard = 0; shard < services_.tablet_shards(); ++shard) {
    for (const TableBucket& bucket : co_await services_.tablet(shard, buckets_of, std::vector<TableBucket>()))
      if (seen.insert(bucket).second) all.emplace_back(shard, bucket);
  }
  std::ranges::shuffle(all, std::mt19937_64(services_.runtime().random()));
  round_bytes_ = 0;
  for (const auto& [shard, bucket] : all) {
    if (stop.stop_requested()) co_return false;
    co_await check(shard, bucket, stop);
    co_await check_active_segment(shard, bucket, stop);
    co_await check_store(shard, bucket, stop);
  }
  if (round_bytes_ > 0) log_info("server", "log scrub completed logs={} bytes={}", all.size(), round_bytes_);
  co_return !all.empty();
}

Task<void> Scrubber::check(size_t shard, TableBucket bucket, async::StopSource& stop) {
  log::ScrubStep step;
  while (!stop.stop_requested()) {
    step = co_await services_.tablet(
        shard, [bucket, step](TabletShard& tablet) { return check_some(tablet, bucket, step); },
        log::ScrubStep{.done = true});
    if (step.done) co_return;
    bytes_read_.add(static_cast<int64_t>(step.bytes));
    round_bytes_ += step.bytes;
    co_await wait_for(step.bytes, stop);
  }
}

Task<void> Scrubber::check_active_segment(size_t shard, TableBucket bucket, async::StopSource& stop) {
  ActiveScrubStep step;
  while (!stop.stop_requested()) {
    step = co_await services_.tablet(
        shard, [bucket, step](TabletShard& tablet) { return scrub_active_part(tablet, bucket, step); },
        ActiveScrubStep());
    if (step.bytes == 0) co_return;
    bytes_read_.add(static_cast<int64_t>(step.bytes));
    round_bytes_ += step.bytes;
    co_await wait_for(step.bytes, stop);
  }
}

Task<void> Scrubber::check_store(size_t shard, TableBucket bucket, async::StopSource& stop) {
  kv::StoreScrubStep step;
  while (!stop.stop_requested()) {
    step = co_await services_.tablet(
        shard, [bucket, step](TabletShard& tablet) { return scrub_store_file(tablet, bucket, step); },
        kv::StoreScrubStep{.done = true});
    if (step.done) co_return;
    bytes_read_.add(static_cast<int64_t>(step.bytes));
    round_bytes_ += step.bytes;
    co_await wait_for(step.bytes, stop);
  }
}

// So long that the rate is kept.
Task<void> Scrubber::wait_for(uint64_t bytes, async::StopSource& stop) {
  const double seconds = static_cast<double>(bytes) / static_cast<double>(bytes_per_second_);
  co_await async::sleep_for(services_.loop(), async::Duration(static_cast<int64_t>(seconds * 1e9)), &stop);
}

}  // namespace strom::server
