// How a feed lists the partitions of its source, and checks that their history is the one that it has read.
#include <algorithm>

#include "base/contains.h"
#include "ingest/names.h"
#include "ingest/table_mirror/feed.h"
#include "ingest/table_mirror/plan.h"
#include "ingest/topic_mirror/targets.h"
#include "model/auto_partition.h"
#include "model/mirror_guard.h"

namespace strom::ingest::table_mirror {

using async::Task;

namespace {

// The high watermark of a new leader may be behind for a moment. A Fluss server also reports the start of its
// local log until it leads the bucket and has loaded the list of remote segments.
constexpr std::chrono::seconds kShorterLogPatience{10};
constexpr std::chrono::seconds kDeletionCountInterval{10};
constexpr std::string_view kPurgeAdvice =
    " --purge`, or without --purge if the source's lake keeps those rows";
constexpr size_t kAdmissionsPerStep = 32;
constexpr size_t kMaxReportedGaps = 20;

int64_t partition_number(const SourcePartition& partition) { return partition.id ? partition.id->value : -1; }

bool has_no_batches(const client::TablePositions& target) {
  return std::ranges::all_of(target.buckets, [](const auto& bucket) { return bucket.log_end.value == 0; });
}

bool is_past_retention(const model::TableInfo& table, const model::ResolvedPartition& partition,
                       model::Timestamp now) {
  const model::AutoPartitionOptions& options = table.options.auto_partition;
  const auto zone = options.zone();
  if (!table.is_auto_partitioned() || options.num_retention < 0 || !zone.ok()) return false;
  const std::string* value = partition.find(options.time_key(partition.keys));
  return value != nullptr && model::is_partition_time(options, *value) &&
         *value < model::auto_partition_value(options, *zone, now, -options.num_retention);
}

}  // namespace

// Reads both descriptors and the source's offsets.
Task<Status> Feed::survey() {
  Session& session = *table_.session;
  const async::Instant began = table_.now();
  const Millis asked = topic_mirror::gate_time(worker_);
  const auto target = STROM_CO_TRY(co_await topic_mirror::find_mirror_target(worker_, table_.target_path));
  STROM_CO_TRY(target_.check_target(target));
  std::optional<model::TableInfo> source = STROM_CO_TRY(co_await source_.find(table_.path));
  if (!source) co_return make_error(ErrorCode::kNetwork, "the source table was dropped");
  STROM_CO_TRY(target_.check_source(*source));
  if (source->schema_id != session.source.schema_id) co_return columns_changed();
  session.source = *std::move(source);
  if (table_.gate.may_write() || table_.gate.wants_settling())
    STROM_CO_TRY(co_await target_.follow_options(*target));
  std::vector<SourcePartition> listed = STROM_CO_TRY(co_await source_.partitions(session.source));
  STROM_CO_TRY(co_await release_partitions(listed, *target));
  for (SourcePartition& found : listed) {
    Partition& partition = session.partitions[found.name()];
    const auto known = table_.state.partitions.find(found.name());
    if (known != table_.state.partitions.end() && known->second.buckets.size() != found.offsets.size()) {
      const Error error =
          table_.broken(fmt::format("{} has another number of buckets than before", found.path));
      session.partitions.erase(found.name());
      co_return error;
    }
    partition.buckets.resize(found.offsets.size());
    partition.source = std::move(found);
  }
  if (began >= session.next_deletion_count && !table_.is_rebuild)
    STROM_CO_TRY(co_await count_deleted_rows(*target));
  session.surveyed = began;
  STROM_CO_TRY(co_await acknowledge());
  if (!table_.gate.wants_settling()) report_ends(asked);
  // Many tables or partitions make the surveys rarer, so that their share of the time stays small.
  const async::Duration shortest =
      std::max(Millis(500), Millis(10) * std::ssize(context_.checkpoints.states()));
  session.next_survey =
      table_.now() +
      std::min<async::Duration>(std::max(shortest, 10 * (table_.now() - began)), std::chrono::seconds(10));
  co_return Status();
}

// A partition that the source has dropped stays in the state as long as the target has it. It goes by itself
// only if the retention of both tables has passed, and no lake may lack its rows.
Task<Status> Feed::release_partitions(const std::vector<SourcePartition>& listed,
                                      const model::TableInfo& target) {
  std::map<std::string, int64_t> ids;
  for (const SourcePartition& partition : listed) ids[partition.name()] = partition_number(partition);
  const auto has = [&](const std::string& name, int64_t id) {
    return ids.contains(name) && ids.at(name) == id;
  };
  for (const auto& [name, partition] : table_.session->partitions) {
    if (!has(name, partition_number(partition.source)))
      co_return make_error(ErrorCode::kNetwork, "the source has dropped partition {}", name);
  }
  std::vector<std::string> released;
  for (const auto& [name, partition] : table_.state.partitions) {
    if (!has(name, partition.id)) released.push_back(name);
  }
  std::vector<std::string> present;
  if (!released.empty()) {
    const model::Timestamp time(worker_.wall_ms());
    for (const auto& info :
         STROM_CO_TRY(co_await table_.admin().list_partitions(table_.target_path, {}, worker_.deadline()))) {
      const std::string name = info.partition.name();
      if (!ids.contains(name) && table_.state.partitions.contains(name) && !target.options.lake_enabled &&
          table_.gate.may_write() && is_past_retention(table_.session->source, info.partition, time) &&
          is_past_retention(target, info.partition, time)) {
        STROM_CO_TRY(co_await table_.admin().drop_partition(table_.target_path, info.partition.spec(),
                                                            client::IfMissing::kIgnore, worker_.deadline()));
      } else {
        present.push_back(name);
      }
    }
  }
  released_.clear();
  std::optional<std::string> recreated;
  for (const std::string& name : released) {
    bool needed = strom::contains(present, name);
    if (needed && ids.contains(name)) {
      needed = !has_no_batches(STROM_CO_TRY(co_await client::read_partition_positions(
          worker_.connection(), {table_.target_path, name}, model::TableId(table_.state.target_id),
          client::PositionDurability::kReplicated, worker_.deadline())));
      if (needed) recreated = name;
    }
    if (needed) released_.push_back(name);
    if (!needed) table_.state.partitions.erase(name);
  }
  if (!recreated) co_return Status();
  const auto again = std::ranges::find(listed, *recreated, &SourcePartition::name);
  co_return table_.needs_resync(fmt::format(
      "the source has replaced partition {}, and the target still has its earlier rows. To copy only that "
      "partition again, run `{}{}",
      *recreated, model::partition_drop_command(table_.target_path, again->spec),
      target.options.lake_enabled ? kPurgeAdvice : "`"));
}

Task<Status> Feed::count_deleted_rows(const model::TableInfo& target) {
  const model::DeletedRows in_source = STROM_CO_TRY(from_source(
      co_await read_deleted_rows(source_.connection(), table_.session->source, source_.deadline())));
  model::DeletedRows in_target;
  if (in_source.rows > 0)
    in_target = STROM_CO_TRY(co_await read_deleted_rows(worker_.connection(), target, worker_.deadline()));
  deletions_ = compare_deletions(table_.state.deleted, in_source, in_target, target);
  table_.session->next_deletion_count = table_.now() + kDeletionCountInterval;
  co_return Status();
}

// Follows a survey, before any further row is read.
Task<Status> Feed::verify_history() {
  STROM_CO_TRY(co_await table_.checkpoint());
  for (auto& [name, partition] : table_.session->partitions) {
    if (table_.state.partitions.contains(name)) STROM_CO_TRY(co_await verify_partition(partition));
  }
  shorter_since_.reset();
  co_return Status();
}

Task<Status> Feed::verify_partition(Partition& partition) {
  // Opening a writer compares the target with its checkpoint.
  co_await table_.close_writer(partition);
  STROM_CO_TRY(co_await table_.open_writer(partition));
  const client::TablePositions target = partition.writer->initial_positions();
  co_await table_.close_writer(partition);
  using client::PositionDurability;
  const model::TableId table = table_.session->source.table_id;
  auto exact =
      STROM_CO_TRY(co_await source_.positions(table, partition.source, PositionDurability::kReplicated));
  PartitionState& state = table_.state.partitions.at(partition.source.name());
  for (size_t i = 0; i < state.buckets.size(); ++i) {
    BucketState& bucket = state.buckets[i];
    const auto [start, end] = partition.source.offsets[i];
    BucketFacts facts{start.value, end.value, kUnknownLossEpoch, target.highest(table_.source_id(i)).value};
    // A leader that was replaced has an old end, so only its whole ISR can confirm a loss.
    if (exact && exact->buckets[i].log_end.value < reached_offset(bucket, facts))
      exact = STROM_CO_TRY(co_await source_.positions(table, partition.source, PositionDurability::kFsynced));
    if (exact)
      facts = {facts.start, exact->buckets[i].log_end.value, exact->buckets[i].loss_epoch.value,
               facts.written};
    const BucketHistory history = judge_history(bucket, facts);
    if (history == BucketHistory::kLossEpoch) {
      co_return table_.broken(
          fmt::format("bucket {} of the source's {} was recovered with a possible loss of rows", i,
                      partition.source.path));
    }
    if (history == BucketHistory::kShorter) {
      const std::string cause = fmt::format(
          "the source's log was truncated: bucket {} of {} ends at offset {}, expected {} or later", i,
          partition.source.path, facts.end, reached_offset(bucket, facts));
      if (!shorter_since_) shorter_since_ = table_.now();
      co_return exact || table_.now() - *shorter_since_ > kShorterLogPatience
          ? table_.broken(cause)
          : Error{ErrorCode::kNetwork, cause};
    }
    if (exact) bucket.loss_epoch = facts.loss_epoch;
    // A running scan may have fetched what has expired since.
    if (history != BucketHistory::kExpired || partition.following) continue;
    if (table_.session->source.has_primary_key() && has_no_batches(target) && !table_.session->copy) {
      table_.state.partitions.erase(partition.source.name());
      break;
    }
    if (!shorter_since_) shorter_since_ = table_.now();
    if (!source_.is_strom() && table_.now() - *shorter_since_ <= kShorterLogPatience) {
      co_return make_error(ErrorCode::kNetwork,
                           "bucket {} of the source's {} starts at offset {}, expected {} or earlier", i,
                           partition.source.path, facts.start, bucket.next);
    }
    STROM_CO_TRY(take_expiry(partition, i, facts));
  }
  co_return Status();
}

// A log may lose its oldest rows before the first of them is copied.
Status Feed::take_expiry(Partition& partition, size_t bucket, const BucketFacts& facts) {
  const model::TableInfo& source = table_.session->source;
  BucketState& state = table_.state.partitions.at(partition.source.name()).buckets[bucket];
  if (source.has_primary_key() || facts.written > 0 ||
      (source.options.lake_enabled && !leaves_out_history(worker_.pipeline()))) {
    return table_.broken(
        fmt::format("offsets {} to {} of bucket {} of {} expired in the source before they were mirrored",
                    state.next, facts.start - 1, bucket, partition.source.path));
  }
  if (table_.state.gaps.size() < kMaxReportedGaps) {
    table_.state.gaps.push_back(
        {model::shard_name(static_cast<int32_t>(bucket), partition.source.name()), state.next, facts.start});
  }
  state.next = facts.start;
  return {};
}

Task<Status> Feed::admit_partitions() {
  size_t admitted = 0;
  for (auto& [name, partition] : table_.session->partitions) {
    if (admitted == kAdmissionsPerStep) break;
    if (!table_.state.partitions.contains(name) && STROM_CO_TRY(co_await admit(partition))) ++admitted;
  }
  table_.state.listed = table_.state.listed || !table_.has_pending_partitions();
  co_return admitted > 0 ? co_await table_.store() : Status();
}

// Chooses where each bucket begins, and creates the target's partition. Returns false if a copy must wait.
Task<Result<bool>> Feed::admit(Partition& partition) {
  const model::TableInfo& source = table_.session->source;
  client::PartitionOffsets& offsets = partition.source.offsets;
  // A Fluss server that has just started leaves out its remote segments, whose rows would be skipped.
  const auto starts_late = [](const auto& bucket) { return bucket.start.value > 0; };
  if (!source_.is_strom() && !source.has_primary_key() && !table_.state.listed &&
      std::ranges::any_of(offsets, starts_late) &&
      table_.session->surveyed - table_.session->opened < kShorterLogPatience)
    co_return false;
  PartitionState state{.id = partition_number(partition.source),
                       .buckets = std::vector<BucketState>(offsets.size())};
  for (size_t i = 0; i < offsets.size(); ++i) {
    const auto [start, end] = offsets[i];
    // The changelog of a new partition is short, but would bring back expired rows.
    const bool replays =
        start.value == 0 && (!source_.can_scan() || (table_.state.listed && !source.options.kv_ttl));
    BucketState& bucket = state.buckets[i];
    bucket.needs_copy = source.has_primary_key() && end.value > 0 && !replays;
    bucket.next = bucket.needs_copy ? end.value : start.value;
    const auto tiered =
        table_.state.lake.offsets.find(model::shard_name(static_cast<int32_t>(i), partition.source.name()));
    if (tiered != table_.state.lake.offsets.end()) bucket.next = tiered->second;
    if (!table_.state.listed || bucket.needs_copy) bucket.consistent = end.value;
    if (table_.state.listed && !source.has_primary_key()) bucket.next = 0;  // What has expired is a gap.
  }
  const bool copies = std::ranges::any_of(state.buckets, &BucketState::needs_copy);
  if (copies && !context_.copies.enter(&table_)) co_return false;
  if (copies && !source_.can_scan()) {
    const auto snapshots = STROM_CO_TRY(co_await snapshot_offsets(source_, source, partition.source));
    for (size_t i = 0; i < offsets.size(); ++i) {
      state.buckets[i].next = snapshots[i].value;
      offsets[i].end = std::max(offsets[i].end, snapshots[i]);
    }
  }
  STROM_CO_TRY(co_await table_.open_writer(partition));
  const client::TablePositions& target = partition.writer->initial_positions();
  if (copies && !has_no_batches(target))
    co_return table_.broken(
        fmt::format("the checkpoint lacks rows that the target has of {}", partition.source.path));
  state.positions = target.to_compact_text();
  table_.state.partitions[partition.source.name()] = std::move(state);
  STROM_CO_TRY(co_await verify_partition(partition));
  co_return true;
}

// After the promotion, only the source's ends matter.
Task<Status> Feed::watch() {
  if (!source_.connected() || !selects_table(worker_.pipeline(), {table_.path.database, table_.path.table}))
    co_return Status();
  if (!promoted_offsets_) {
    std::map<std::string, int64_t> offsets;
    for (const auto& [name, partition] : table_.state.partitions) {
      // A forced promotion may have cut the mirror off past its checkpoint.
      Result<client::TablePositions> target = Error{ErrorCode::kTableNotExist, ""};
      if (table_.gate.promotion().forced) {
        target = co_await client::read_partition_positions(
            worker_.connection(), {table_.target_path, name.empty() ? std::nullopt : std::optional(name)},
            model::TableId(table_.state.target_id), client::PositionDurability::kReplicated,
            worker_.deadline());
      }
      if (!target.ok() && client::may_pass(target.code())) co_return target.error();
      for (size_t i = 0; i < partition.buckets.size(); ++i) {
        const int64_t written = target.ok() ? target->highest(table_.source_id(i)).value : 0;
        offsets[model::shard_name(static_cast<int32_t>(i), name)] =
            partition.buckets[i].needs_copy ? 0 : std::max(partition.buckets[i].next, written);
      }
    }
    promoted_offsets_ = std::move(offsets);
  }
  topic_mirror::SourceEnds ends{.asked = topic_mirror::gate_time(worker_)};
  const std::optional<model::TableInfo> source = STROM_CO_TRY(co_await source_.find(table_.path));
  gone_ = !source || (table_.state.source_id >= 0 && source->table_id.value != table_.state.source_id);
  if (gone_) co_return Status();
  for (const SourcePartition& partition : STROM_CO_TRY(co_await source_.partitions(*source))) {
    for (size_t i = 0; i < partition.offsets.size(); ++i) {
      std::string shard = model::shard_name(static_cast<int32_t>(i), partition.name());
      const auto known = promoted_offsets_->find(shard);
      ends.shards.push_back({.shard = std::move(shard),
                             .end = partition.offsets[i].end.value,
                             .mirrored = known == promoted_offsets_->end() ? 0 : known->second});
    }
  }
  table_.gate.take_ends(std::move(ends), topic_mirror::gate_time(worker_));
  co_return Status();
}

}  // namespace strom::ingest::table_mirror
