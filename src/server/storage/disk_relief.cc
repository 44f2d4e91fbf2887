#include "server/storage/disk_relief.h"

#include <algorithm>

#include "async/join.h"
#include "base/logging.h"
#include "rpc/proto/backup.pb.h"
#include "rpc/typed.h"
#include "server/convert/names.h"
#include "server/storage/kv_snapshots.h"
#include "server/storage/log_tiering.h"

namespace strom::server {

using async::Task;
using model::Offset;
using model::TableBucket;

namespace {

constexpr size_t kRelievedBucketsAtOnce = 8;
constexpr async::Duration kEvictionRequestTimeout = std::chrono::seconds(2);
constexpr async::Duration kUploadOverdue = std::chrono::seconds(30);

uint64_t closed_segment_bytes(const log::Log& log) {
  uint64_t bytes = 0;
  for (const log::SegmentInfo& segment : log.segments()) bytes += segment.active ? 0 : segment.bytes;
  return bytes;
}

std::vector<LocalLog> evictable_logs(TabletShard& shard, const log::LogDirectory* directory) {
  std::vector<LocalLog> logs;
  for (const auto& [bucket, replica] : shard.replicas.replicas()) {
    log::Log& log = replica->log();
    if (&log.directory() != directory || log.error() || !replica->tiers().uploads()) continue;
    logs.push_back({bucket, closed_segment_bytes(log), log.segments().back().bytes});
  }
  return logs;
}

// Returns the bytes that it has freed. Tiering reports the failures of verification.
Task<uint64_t> evict_oldest(TabletShard& shard, TableBucket bucket, uint64_t wanted, model::Timestamp now) {
  const auto found = shard.replicas.find(bucket);
  if (!found.ok()) co_return 0;
  replica::Replica& replica = **found;
  const std::vector<log::SegmentInfo> segments = replica.log().segments();
  auto kept = static_cast<int32_t>(segments.size());
  for (size_t i = 0, bytes = 0; kept > 1 && bytes < wanted; --kept) bytes += segments[i++].bytes;
  const auto retention = [&] {
    remote::Retention rule = replica.retention(now);
    rule.local_segments = std::min(rule.local_segments, kept);
    return rule;
  };
  (void)co_await replica.expire_segments(now, false);  // A standby releases its changelog here.
  if (!replica.tiers().activity().failing) (void)co_await replica.tiers().verify_copies(retention());
  const auto current = shard.replicas.find(bucket);
  if (!current.ok() || *current != *found) co_return 0;
  if (shard.write_gate != nullptr && shard.write_gate->is_closed()) co_return 0;
  (void)co_await replica.tiers().delete_local_segments(retention());
  uint64_t freed = 0;
  for (const log::SegmentInfo& segment : segments)
    freed += segment.end_offset <= replica.log().start_offset() ? segment.bytes : 0;
  co_return freed;
}

struct ClosedLog {
  TableBucket bucket;
  model::ServerId leader = model::kNoServer;
  Offset end{0};
};

Task<ClosedLog> close_for_eviction(TabletShard& shard, TableBucket bucket) {
  const auto replica = shard.replicas.find(bucket);
  if (!replica.ok()) co_return ClosedLog();
  log::Log& log = (*replica)->log();
  if (closed_segment_bytes(log) == 0 && !(co_await log.roll()).ok()) co_return ClosedLog();
  co_return ClosedLog{bucket, (*replica)->state().leader, log.segments().back().base_offset};
}

struct EvictionNeeds {
  bool upload = false;
  bool snapshots = false;
};

Task<EvictionNeeds> roll_for_eviction(TabletShard& shard, TableBucket bucket, Offset target,
                                      model::Timestamp now) {
  const auto found = shard.replicas.find(bucket);
  if (!found.ok() || !(*found)->is_leader() || !(*found)->tiers().uploads()) co_return EvictionNeeds();
  replica::Replica& replica = **found;
  // A follower may have a tail that it has yet to truncate.
  if (target > replica.log().end_offset()) co_return EvictionNeeds();
  if (replica.log().segments().back().base_offset < target && !(co_await replica.log().roll()).ok())
    co_return EvictionNeeds();
  const auto& copy = replica.tiers().last_remote();
  // After a failure, tiering retries at its own pace.
  co_return EvictionNeeds{
      .upload = (copy == nullptr || copy->manifest.copied_end < target) &&
                replica.tiers().activity().last_error.empty(),
      .snapshots = target <= replica.high_watermark() && replica.retention(now).keep_from < target};
}

Task<Status> ask_leader_to_upload(Home& home, model::ServerId leader, proto::BackupFlushRequest request,
                                  async::Deadline deadline) {
  if (home.log_tiering == nullptr) co_return Status();
  request.set_for_eviction(true);
  STROM_CO_TRY(co_await rpc::call<rpc::ApiKey::kBackupFlush>(home.log_tiering->peer(leader),
                                                             std::move(request), deadline));
  co_return Status();
}

}  // namespace

Task<void> prepare_eviction(const Services& services, EvictionTargets targets) {
  const auto on_owner = [&services, now = services.now()](const EvictionTargets::value_type& target) {
    return services.tablet(
        services.owner(target.first),
        [target, now](TabletShard& shard) {
          return roll_for_eviction(shard, target.first, target.second, now);
        },
        EvictionNeeds());
  };
  const auto needs = co_await async::for_each(services.loop(), targets, kRelievedBucketsAtOnce, on_owner);
  (void)co_await services.home([&](Home& home) -> Status {
    if (home.log_tiering == nullptr) return {};
    if (std::ranges::any_of(needs, &EvictionNeeds::upload)) home.log_tiering->run_soon();
    for (size_t i = 0; i < targets.size(); ++i) {
      if (needs[i].snapshots) home.kv_snapshots->release_changelog(targets[i].first, targets[i].second);
    }
    return {};
  });
}

void DiskRelief::update(const log::LogDirectory& directory, const DiskPressure& pressure) {
  State& state = states_[&directory];
  if (state.running) return;
  if (pressure.excess_bytes == 0) {
    state.waiting_since.clear();
    return;
  }
  state.running = true;
  scope_.spawn(run_round(&directory, pressure));
}

Task<void> DiskRelief::run_round(const log::LogDirectory* directory, DiskPressure pressure) {
  State& state = states_[directory];
  std::vector<LocalLog> logs;
  uint64_t total = 0;
  const auto find_logs = [directory](TabletShard& shard) { return evictable_logs(shard, directory); };
  for (size_t shard = 0; shard < services_.tablet_shards(); ++shard) {
    for (const LocalLog& log : co_await services_.tablet(shard, find_logs, std::vector<LocalLog>())) {
      total += log.closed_bytes + log.active_bytes;
      logs.push_back(log);
    }
  }
  if (total < pressure.worthwhile_bytes) logs.clear();
  const uint64_t freed = co_await evict(logs, pressure.excess_bytes);
  pressure.excess_bytes -= std::min(pressure.excess_bytes, freed);
  pressure.free_bytes += freed;
  if (freed > 0) {
    log_info("server", "evicted uploaded segments under disk pressure bytes={} data={}", freed,
             directory->path());
    evicted_bytes_.add(static_cast<double>(freed));
    freed_();
  }
  const async::Instant now = scope_.loop().now();
  for (LocalLog& log : logs) {
    if (log.closed_bytes == 0) state.waiting_since.erase(log.bucket);
    const auto since = state.waiting_since.find(log.bucket);
    log.overdue =
        since != state.waiting_since.end() && (pressure.locked || now - since->second > kUploadOverdue);
  }
  std::vector<TableBucket> chosen = choose_uploads(std::move(logs), pressure);
  auto earlier = std::exchange(state.waiting_since, {});
  for (const TableBucket& bucket : chosen)
    state.waiting_since[bucket] = earlier.emplace(bucket, now).first->second;
  if (!chosen.empty() && co_await do_uploads_help(pressure)) co_await request_uploads(std::move(chosen));
  state.running = false;
}

Task<uint64_t> DiskRelief::evict(std::vector<LocalLog>& logs, uint64_t wanted) {
  std::ranges::sort(logs, std::greater(), &LocalLog::closed_bytes);
  uint64_t freed = 0;
  for (size_t next = 0; freed < wanted && !scope_.stopping();) {
    std::vector<Task<uint64_t>> evictions;
    uint64_t expected = freed;
    for (const LocalLog& log : std::span(logs).subspan(next)) {
      if (log.closed_bytes == 0 || expected >= wanted || evictions.size() == kRelievedBucketsAtOnce) break;
      evictions.push_back(services_.tablet(
          services_.owner(log.bucket),
          [bucket = log.bucket, bytes = wanted - expected, now = services_.now()](TabletShard& shard) {
            return evict_oldest(shard, bucket, bytes, now);
          },
          uint64_t{0}));
      expected += log.closed_bytes;
    }
    if (evictions.empty()) break;
    for (const uint64_t bytes : co_await async::when_all(scope_.loop(), std::move(evictions))) {
      LocalLog& log = logs[next++];
      log.closed_bytes -= std::min(log.closed_bytes, bytes);
      freed += bytes;
    }
  }
  co_return freed;
}

// A remote directory with about as much room as the data disk may be that disk, which an upload would fill.
Task<bool> DiskRelief::do_uploads_help(DiskPressure pressure) {
  fs::FileSystem& remote = *services_.facts().remote;
  const auto room = co_await remote.free_bytes(scope_.loop(), remote.root());
  co_return room.ok() && *room > pressure.free_bytes + pressure.excess_bytes;
}

Task<void> DiskRelief::request_uploads(std::vector<TableBucket> buckets) {
  const auto on_owner = [this](const TableBucket& bucket) {
    return services_.tablet(
        services_.owner(bucket), [bucket](TabletShard& shard) { return close_for_eviction(shard, bucket); },
        ClosedLog());
  };
  EvictionTargets own;
  std::map<model::ServerId, proto::BackupFlushRequest> requests;
  for (const ClosedLog& log :
       co_await async::for_each(scope_.loop(), std::move(buckets), kRelievedBucketsAtOnce, on_owner)) {
    if (log.leader == services_.facts().server) {
      own.emplace_back(log.bucket, log.end);
    } else if (log.leader != model::kNoServer) {
      proto::PbBackupBucket& entry = *requests[log.leader].add_buckets();
      write(log.bucket, *entry.mutable_bucket());
      entry.set_target(log.end.value);
    }
  }
  co_await prepare_eviction(services_, std::move(own));
  std::vector<Task<Status>> calls;
  calls.reserve(requests.size());
  for (const auto& request : requests) {
    calls.push_back(
        services_.home([&request, deadline = scope_.deadline_after(kEvictionRequestTimeout)](Home& home) {
          return ask_leader_to_upload(home, request.first, request.second, deadline);
        }));
  }
  (void)co_await async::when_all(scope_.loop(), std::move(calls));  // The next round asks again.
}

}  // namespace strom::server
