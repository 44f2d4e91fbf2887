// The compaction rounds of compacted topics. They run one at a time, apart from the tiering rounds that find
// them due, so a large base delays no upload and the server has only one key map.
#include <algorithm>
#include <utility>

#include "base/logging.h"
#include "remote/compaction/compactor.h"
#include "server/storage/log_tiering.h"

namespace strom::server {

using async::Task;
using model::TableBucket;

Task<Status> roll_for_compaction(replica::Replica& replica, model::Timestamp now) {
  log::Log& log = replica.log();
  const log::SegmentInfo active = log.segments().back();
  if (active.bytes == 0) co_return Status();
  // A follower's segments end elsewhere than the leader's, and only closed ones can be deleted.
  if (active.base_offset < replica.tiers().base_end()) co_return co_await log.roll();
  const bool compacts = replica.table().options.topic.compacts;
  const Millis max_lag = replica.table().options.topic.max_compaction_lag;
  if (!replica.is_leader() || !compacts || max_lag == Millis::max()) co_return Status();
  const std::optional<model::Offset> first_recent = STROM_CO_TRY(
      co_await log.offset_for_timestamp(model::Timestamp(std::max<int64_t>(now.value - max_lag.count(), 0))));
  if (first_recent && *first_recent <= log.segments().back().base_offset) co_return Status();
  co_return co_await log.roll();
}

std::optional<std::string> describe_compaction_failure(replica::Replica& replica) {
  remote::TieredLog& log = replica.tiers();
  if (!replica.is_leader() || log.kind() != remote::TieredLog::Kind::kCompactedTopic) return std::nullopt;
  std::string reason = log.activity().compaction_error;
  // Where other tables are tiered too, remote storage has its own health issues.
  if (reason.empty() && log.store() != nullptr && !log.store()->uploads()) reason = log.activity().last_error;
  if (!log.uploads()) reason = "remote.log.task-interval-duration is 0";
  if (reason.empty()) return std::nullopt;
  return fmt::format("{} bucket {} is not being compacted: {}", replica.path(), replica.bucket().bucket,
                     reason);
}

// A compaction round joins small segments too, and would have to start again after a merge.
remote::MergeConfig LogTiering::merge_config_of(replica::Replica& replica) {
  const remote::TieredLog& log = replica.tiers();
  const model::TableOptions& options = replica.table().options;
  if (log.last_remote() == nullptr ||
      remote::plan_compaction(log.last_remote()->manifest, replica.log().start_offset(), options.topic,
                              replica.retention(services_.now()))) {
    return {};
  }
  return {.policy = remote::MergePolicy::of(options, log.store()->merge_bytes()),
          .budget = &merge_budget_,
          .round_interval = interval_};
}

void LogTiering::plan_compaction(replica::Replica& replica, Bucket& bucket) const {
  const auto& committed = replica.tiers().last_remote();
  const model::TopicOptions& topic = replica.table().options.topic;
  if (!replica.is_leader() || !topic.compacts || committed == nullptr) return;
  bucket.dirty_bytes = remote::dirty_bytes(committed->manifest);
  bucket.needs_compaction = remote::plan_compaction(committed->manifest, replica.log().start_offset(), topic,
                                                    replica.retention(services_.now()))
                                .has_value();
  if (!bucket.needs_compaction) replica.tiers().activity().compaction_error.clear();
}

void LogTiering::start_compaction() {
  if (compacting_) return;
  std::vector<TableBucket> due;
  for (const auto& [id, bucket] : buckets_) {
    if (bucket.needs_compaction) due.push_back(id);
  }
  if (due.empty()) return;
  compacting_ = true;
  scope_.spawn(compact(std::move(due)));
}

Task<void> LogTiering::compact(std::vector<TableBucket> buckets) {
  for (const TableBucket& bucket : buckets) {
    co_await services_.tablet(
        services_.owner(bucket),
        [this, bucket](TabletShard& shard) { return compact_on_owner(shard, bucket); }, false);
  }
  compacting_ = false;
}

Task<bool> LogTiering::compact_on_owner(TabletShard& shard, TableBucket bucket) {
  const auto found = shard.replicas.find(bucket);
  if (!found.ok() || !(*found)->is_leader() || stopping_) co_return false;
  const std::shared_ptr<replica::Replica>& replica = *found;
  remote::LogUploader::Round round = round_of(*replica);
  // An operator who turns compaction off expects it to stop.
  round.cancelled = [has_ended = std::move(round.cancelled), &replica] {
    return has_ended() || !replica->table().options.topic.compacts;
  };
  remote::Compactor compactor(services_.runtime(), replica->tiers(), metrics_.upload, round,
                              {.topic = replica->table().options.topic, .map_bytes = compaction_map_bytes_});
  const Status done = co_await compactor.run();
  metrics_.compacted_bytes.add(static_cast<double>(compactor.totals().written_bytes));
  metrics_.compacted_records.add(static_cast<double>(compactor.totals().removed_records));
  if (round.cancelled()) co_return false;
  const std::string error = done.ok() ? "" : done.error().message;
  if (!done.ok()) metrics_.compaction_errors.add();
  if (std::exchange(replica->tiers().activity().compaction_error, error) != error && !done.ok()) {
    log_warn("server", "log compaction failed, retrying bucket={} table={} reason={}", bucket,
             replica->path(), error);
  }
  co_return done.ok();
}

}  // namespace strom::server
