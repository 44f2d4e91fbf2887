#include "coordinator/lake/registry.h"

#include "base/contains.h"
#include "base/logging.h"
#include "base/uuid.h"
#include "coordinator/lake/replicas.h"
#include "coordinator/lake/rules.h"

namespace strom::coordinator {

using async::Task;
using model::LakeOffsets;
using model::LakeSnapshot;

namespace {

constexpr async::Duration kLakeFlushTimeout = std::chrono::seconds(15);
constexpr async::Duration kLakeNotifyTimeout = std::chrono::seconds(2);

// A dropped partition of a rescaled table may have had any count.
int32_t bucket_count_for(const State& state, const TableState& table, const TableBucket& bucket) {
  if (table.registration.bucket_count_epoch == 0) return table.registration.bucket_count;
  const auto place = state.find_bucket({bucket.table, bucket.partition, BucketId(0)});
  if (!place || place->partition == nullptr) return INT32_MAX;
  return table.registration.bucket_count_of(place->partition->registration);
}

bool is_in(const std::set<PartitionId>& partitions, const TableBucket& bucket) {
  return bucket.partition && partitions.contains(*bucket.partition);
}

// Leaves out the buckets of dropped partitions, so that the file does not grow without bound. Those that are
// `kept` stay, or an undo would have their rows tiered twice.
Status keep_existing_buckets(const State& state, const TableState& table, const std::set<PartitionId>& kept,
                             LakeOffsets& offsets) {
  for (const auto& [bucket, offset] : offsets) {
    if (bucket.partition.has_value() == table.is_partitioned() && bucket.bucket.value >= 0 &&
        bucket.bucket.value < bucket_count_for(state, table, bucket)) {
      continue;
    }
    return make_error(ErrorCode::kUnknownTableOrBucket, "table {} has no bucket {}", table.path, bucket);
  }
  std::erase_if(offsets, [&](const auto& entry) {
    return !state.find_bucket(entry.first) && !is_in(kept, entry.first);
  });
  return {};
}

LakeOffsets changed_lake_offsets(const std::optional<LakeSnapshot>& before, LakeOffsets offsets) {
  if (!before) return offsets;
  std::erase_if(offsets, [&](const auto& entry) {
    const auto old = before->offsets.find(entry.first);
    return old != before->offsets.end() && old->second == entry.second;
  });
  return offsets;
}

std::optional<int64_t> registered_id(const model::LakeTableNode& node) {
  return node.latest() != nullptr ? std::optional(node.latest()->id) : std::nullopt;
}

bool has_dropped_partition(const State& state, const LakeOffsets& offsets,
                           const std::set<PartitionId>& except) {
  return std::ranges::any_of(offsets, [&](const auto& entry) {
    return entry.second > model::Offset(0) && !state.find_bucket(entry.first) && !is_in(except, entry.first);
  });
}

// Returns the dropped partitions that an earlier PREPARE has counted among the rows that only the lake has.
std::set<PartitionId> noticed_partitions(const TableState& table) {
  if (!table.lake) return {};
  return {table.lake->kept_partitions.begin(), table.lake->kept_partitions.end()};
}

// A compaction has the offsets of the snapshot before it, so offsets alone do not reveal that a late commit
// names the older of the two. Registering it would delete the offsets file of the lake's newest snapshot.
bool is_superseded(const State& state, const std::optional<LakeSnapshot>& registered,
                   const model::LakeSnapshotEntry& entry, const LakeOffsets& offsets) {
  if (!registered || registered->id == entry.id ||
      !model::was_prepared_after_another(entry.tiered_file, registered->id)) {
    return false;
  }
  return std::ranges::none_of(changed_lake_offsets(registered, offsets), [&](const auto& changed) {
    return state.find_bucket(changed.first).has_value();
  });
}

// The Flink job registers the latest compaction of a table with deletion vectors in this way, just before
// the snapshot that it has committed.
bool is_partly_readable(const TableState& table, const model::LakeSnapshotEntry& entry) {
  return entry.readable_file && entry.readable_file != entry.tiered_file && has_deletion_vectors(table);
}

bool advances_lake(const LakeSnapshot& registered, const LakeOffsets& offsets) {
  return std::ranges::any_of(offsets, [&](const auto& entry) {
    const auto old = registered.offsets.find(entry.first);
    return old == registered.offsets.end() || entry.second > old->second;
  });
}

// REP-2: between a refill's decision and its one commit, no snapshot may get some of its rows.
Status admit_during_refill(const TableState& table, LakePreparation& how) {
  const model::Refill& refill = table.registration.refill;
  const bool is_pending = refill.is_active() && (!table.lake || table.lake->refilled < refill.count);
  const int64_t expected = !is_pending ? 0 : refill.step == model::Refill::Step::kFilled ? refill.count : -1;
  // The one commit may need a repair first.
  if (how.refill != expected && (!how.is_repair || expected < 0)) {
    return make_error(
        ErrorCode::kFencedTieringEpoch,
        "the rows of {} were replaced, which only the next round of a Strom worker from release 0.5 "
        "on can tier",
        table.path);
  }
  if (how.refill_rows == 0) return {};
  how.removed = model::RemovedRows{-how.refill, how.refill_rows};
  how.drops_partitions = refill.scope.swaps_partitions;
  return {};
}

}  // namespace

Result<const TableState*> LakeRegistry::find(TableId table) const {
  STROM_TRY(coordinator_.check_leads());
  const TableState* found = coordinator_.state().find_table(table);
  if (found == nullptr) return make_error(ErrorCode::kTableNotExist, "table ID {} does not exist", table);
  return found;
}

Result<LakeOffsetsFiles> LakeRegistry::files_of(TableId table) const {
  return LakeOffsetsFiles(loop_, files_, STROM_TRY(find(table))->path, table);
}

void LakeRegistry::forget_dropped() {
  std::erase_if(cache_,
                [this](const auto& entry) { return !coordinator_.state().paths.contains(entry.first); });
}

Task<Result<std::optional<LakeSnapshot>>> LakeRegistry::tiered(TableId table) {
  auto snapshot = co_await read_tiered(table);
  if (find(table).ok() && (!snapshot.ok() || cache_.contains(table)))
    cache_[table].read_error = snapshot.ok() ? std::string() : snapshot.error().message;
  co_return snapshot;
}

std::string LakeRegistry::read_error(TableId table) const {
  const auto cached = cache_.find(table);
  return cached == cache_.end() ? std::string() : cached->second.read_error;
}

Task<Result<std::optional<LakeSnapshot>>> LakeRegistry::read_tiered(TableId table) {
  const LakeOffsetsFiles files = STROM_CO_TRY(files_of(table));
  std::string missing;
  while (true) {  // a commit may replace the file during the read
    const std::optional<model::LakeTableNode>& node = STROM_CO_TRY(find(table))->lake;
    if (!node || node->latest() == nullptr) co_return std::optional<LakeSnapshot>();
    const model::LakeSnapshotEntry entry = *node->latest();
    if (entry.tiered_file.empty())
      co_return std::optional(LakeSnapshot{table, entry.id, node->inline_offsets});
    const auto cached = cache_.find(table);
    if (cached != cache_.end() && cached->second.uri == entry.tiered_file)
      co_return std::optional(LakeSnapshot{table, entry.id, cached->second.offsets});
    if (entry.tiered_file == missing) co_return files.lost(missing);
    auto offsets = STROM_CO_TRY(co_await files.read(entry.tiered_file));
    if (offsets) {
      cache_[table] = {entry.tiered_file, *std::move(offsets)};
    } else {
      missing = entry.tiered_file;
    }
  }
}

Status LakeRegistry::check_not_lower(TableId table, const std::optional<LakeSnapshot>& registered,
                                     const LakeOffsets& offsets, bool is_complete) const {
  const TableState& found = *STROM_TRY(find(table));
  if (!registered) return {};
  const std::set<PartitionId> kept = partitions_kept_in_lake(coordinator_.state(), table);
  for (const auto& [bucket, tiered] : registered->offsets) {
    const auto given = offsets.find(bucket);
    if (given == offsets.end() && !is_complete) continue;
    const model::Offset offset = given == offsets.end() ? model::Offset(0) : given->second;
    if (offset >= tiered || (!coordinator_.state().find_bucket(bucket) && !is_in(kept, bucket))) continue;
    return make_error(ErrorCode::kInvalidUpdateVersion,
                      "table {}: lake offset {} of bucket {} is lower than {}, which snapshot {} covers; "
                      "another worker has tiered the table",
                      found.path, offset, bucket, tiered, registered->id);
  }
  return {};
}

// A power loss must not take offsets from a log that the lake has: the rows that reuse them would be skipped.
Task<Status> LakeRegistry::flush_logs(LakeOffsets offsets) {
  const State& state = coordinator_.state();
  const LakeDelivery delivery = co_await notify_lake_replicas(
      loop_, state, control_, LakeAudience::kInSyncReplicas, {.offsets = offsets, .flush = true},
      async::Deadline::after(loop_, kLakeFlushTimeout, &stop_));
  if (stop_.stop_requested())
    co_return make_error(ErrorCode::kNotCoordinatorLeader, "the coordinator is shutting down; retry");
  for (const auto& [bucket, offset] : offsets) {
    if (delivery.reached.contains(bucket) || !state.find_bucket(bucket)) continue;
    co_return make_error(
        ErrorCode::kLeaderNotAvailable,
        "no in-sync replica of bucket {} of {} has fsynced its log; retry when one is available",
        bucket.bucket, state.find_bucket(bucket)->path());
  }
  co_return Status();
}

Task<Result<model::LakeRecord>> LakeRegistry::record(TableId table) {
  if (cluster_id_.empty()) cluster_id_ = STROM_CO_TRY(co_await read_cluster_id(coordinator_.store()));
  const TableState& found = *STROM_CO_TRY(find(table));
  model::LakeTableNode node = found.lake.value_or(model::LakeTableNode());
  if (awaits_salvage_check(found)) node = after_salvage_check(std::move(node), true);
  co_return model::LakeRecord{.path = found.path,
                              .table = table,
                              .owner = model::lake_owner(cluster_id_, table, found.registration.created),
                              .node = std::move(node),
                              .losses = lake_losses(found)};
}

// The node names the file before any lake snapshot does. Metadata from a backup therefore never takes a later
// commit for an interrupted round. Returns the file's name without its suffix.
Task<Result<std::string>> LakeRegistry::note_prepared(TableId table, DroppedRows dropped,
                                                      LakePreparation how) {
  const auto turn = co_await changing_.next();
  const TableState& found = *STROM_CO_TRY(find(table));
  const model::LakeTableNode before = found.lake.value_or(model::LakeTableNode());
  STROM_CO_TRY(admit_during_refill(found, how));
  if (how.removed && before.removed_rows(how.removed->removal)) {
    co_return make_error(ErrorCode::kFencedTieringEpoch, "another round has completed the removal from {}",
                         found.path);
  }
  model::LakeTableNode after = before;
  const uint64_t high = runtime_.random();
  std::string stem = model::offsets_file_stem(registered_id(before), before.prepared_count + 1,
                                              make_uuid(high, runtime_.random()));
  const int64_t losses = how.losses.value_or(lake_losses(found));
  const model::RemovedRows removed = how.removed.value_or(model::RemovedRows());
  after.add_prepared({stem + ".offsets", losses, how.is_repair, removed.removal, removed.rows, false,
                      how.drops_partitions, how.refill});
  STROM_CHECK(after.find_prepared(stem + ".offsets") != nullptr, "the lake node does not name {}", stem);
  after.kept_partitions.assign(dropped.kept.begin(), dropped.kept.end());
  if (dropped.has_new ||
      (before.lake_only_since == 0 && model::has_lake_only_rows(before, found.is_partitioned())))
    after.lake_only_since = after.prepared_count;
  if (how.removed) {
    after.removal = model::PreparedRemoval{how.removed->removal, how.removed->rows, after.prepared_count,
                                           Timestamp(runtime_.clock().wall_ms())};
  }
  STROM_CO_TRY(co_await coordinator_.submit(CommitLakeSnapshot{table, before, std::move(after), losses}));
  co_return stem;
}

Task<Result<std::string>> LakeRegistry::prepare(TableId table, LakeOffsets offsets, LakePreparation how) {
  const LakeOffsetsFiles files = STROM_CO_TRY(files_of(table));
  auto read = co_await tiered(table);
  if (!read.ok() && how.is_repair) read = std::optional<LakeSnapshot>();
  const std::optional<LakeSnapshot> registered = STROM_CO_TRY(std::move(read));
  // The Flink job also prepares the readable offsets, which are lower.
  if (!how.is_repair && !has_deletion_vectors(*STROM_CO_TRY(find(table))))
    STROM_CO_TRY(check_not_lower(table, registered, offsets, false));
  LakeOffsets advanced = changed_lake_offsets(registered, offsets);
  if (how.merge_previous && registered)
    offsets.insert(registered->offsets.begin(), registered->offsets.end());
  const TableState* found = STROM_CO_TRY(find(table));
  const State& state = coordinator_.state();
  DroppedRows dropped;
  if (!how.is_repair) dropped.kept = partitions_kept_in_lake(state, table);
  if (registered && !dropped.kept.empty()) {
    std::ranges::copy_if(registered->offsets, std::inserter(offsets, offsets.end()),
                         [&](const auto& entry) { return is_in(dropped.kept, entry.first); });
  }
  const std::set<PartitionId> noticed = noticed_partitions(*found);
  dropped.has_new = how.has_lake_only_rows || has_dropped_partition(state, advanced, {}) ||
                    (registered && has_dropped_partition(state, registered->offsets, noticed)) ||
                    std::ranges::any_of(offsets, [&](const auto& entry) {
                      return !state.find_bucket(entry.first) && !is_in(noticed, entry.first);
                    });
  STROM_CO_TRY(keep_existing_buckets(state, *found, dropped.kept, offsets));
  if (!how.losses) how.losses = lake_losses(*found);
  // The worker commits to the lake next, which may replace its files.
  STROM_CO_TRY(co_await coordinator_.permit_release({.stop = &stop_}));
  STROM_CO_TRY(co_await flush_logs(std::move(advanced)));
  std::string stem = STROM_CO_TRY(co_await note_prepared(table, std::move(dropped), how));
  co_return co_await files.write(std::move(stem), std::move(offsets));
}

Task<Result<LakeOffsets>> LakeRegistry::read_prepared(TableId table, std::string uri) {
  const LakeOffsetsFiles files = STROM_CO_TRY(files_of(table));
  auto offsets = STROM_CO_TRY(co_await files.read(uri));
  if (offsets) co_return *std::move(offsets);
  co_return make_error(ErrorCode::kInvalidUpdateVersion,
                       "lake offsets file {} not found; a later commit may have replaced it", uri);
}

// The offsets of a snapshot that may follow those of `node`.
Task<Result<LakeOffsets>> LakeRegistry::checked_offsets(TableId table, model::LakeSnapshotEntry entry,
                                                        model::LakeTableNode node) {
  const model::PreparedOffsets* prepared = node.find_prepared(model::offsets_file_name(entry.tiered_file));
  const bool is_repair = prepared != nullptr && prepared->is_repair &&
                         !model::was_prepared_after_another(entry.tiered_file, registered_id(node));
  if (is_repair) co_return co_await read_prepared(table, entry.tiered_file);
  const std::optional<LakeSnapshot> registered = STROM_CO_TRY(co_await tiered(table));
  const bool same_file = node.latest() != nullptr && node.latest()->tiered_file == entry.tiered_file;
  LakeOffsets offsets = STROM_CO_TRY(co_await read_prepared(table, entry.tiered_file));
  if (is_partly_readable(*STROM_CO_TRY(find(table)), entry) && registered &&
      !advances_lake(*registered, offsets))
    co_return offsets;
  STROM_CO_TRY(check_not_lower(table, registered, offsets, true));
  if (same_file) co_return offsets;
  if (is_superseded(coordinator_.state(), registered, entry, offsets)) {
    co_return make_error(ErrorCode::kInvalidUpdateVersion,
                         "lake snapshot {} is older than the registered snapshot {}", entry.id,
                         registered->id);
  }
  if (prepared != nullptr) co_return offsets;
  if (model::offsets_file_number(entry.tiered_file) > 0) {
    co_return make_error(
        ErrorCode::kInvalidUpdateVersion,
        "lake snapshot {} has the offsets file {}, which this cluster has not prepared lately", entry.id,
        entry.tiered_file);
  }
  // Fluss and earlier releases did not record their files. One in another directory is another cluster's.
  const LakeOffsetsFiles files = STROM_CO_TRY(files_of(table));
  co_return co_await read_prepared(table, files.in_own_root(entry.tiered_file));
}

Task<Status> LakeRegistry::commit(TableId table, model::LakeSnapshotEntry entry,
                                  std::optional<int64_t> earliest_to_keep) {
  const LakeOffsetsFiles files = STROM_CO_TRY(files_of(table));
  const TableState* found = STROM_CO_TRY(find(table));
  // The Flink job omits the readable offsets when it recovers a snapshot.
  if (!entry.readable_file && !has_deletion_vectors(*found)) entry.readable_file = entry.tiered_file;
  const model::LakeTableNode checked = found->lake.value_or(model::LakeTableNode());
  if (contains(checked.snapshots, entry)) co_return Status();
  LakeOffsets offsets = STROM_CO_TRY(co_await checked_offsets(table, entry, checked));
  LakeNotice notice{.snapshot_id = entry.id};
  if (entry.readable_file == entry.tiered_file) {
    notice.offsets = offsets;
  } else if (entry.readable_file) {
    notice.offsets = STROM_CO_TRY(co_await read_prepared(table, *entry.readable_file));
  }
  // LAKE-6: tiering and the lineage check go on from the newest tiering snapshot, which therefore stays last.
  bool keeps_latest = false;
  if (is_partly_readable(*STROM_CO_TRY(find(table)), entry) && checked.latest() != nullptr) {
    const std::optional<LakeSnapshot> registered = STROM_CO_TRY(co_await tiered(table));
    keeps_latest =
        registered && !checked.latest()->tiered_file.empty() && !advances_lake(*registered, offsets);
  }
  const auto permit = STROM_CO_TRY(co_await coordinator_.permit_release({.stop = &stop_}));
  auto turn = co_await changing_.next();
  const model::LakeTableNode before = STROM_CO_TRY(find(table))->lake.value_or(model::LakeTableNode());
  if (contains(before.snapshots, entry)) co_return Status();  // a retry has overtaken this request
  if (before.snapshots != checked.snapshots) {
    co_return make_error(ErrorCode::kInvalidUpdateVersion,
                         "another lake snapshot of table {} was registered concurrently",
                         STROM_CO_TRY(find(table))->path);
  }
  model::LakeTableNode after = before.with(entry, earliest_to_keep, Timestamp(runtime_.clock().wall_ms()));
  if (keeps_latest) {
    after = after.with({before.latest()->id, before.latest()->tiered_file}, after.snapshots.front().id,
                       *after.commit_time);
  }
  const model::PreparedOffsets* prepared = before.find_prepared(model::offsets_file_name(entry.tiered_file));
  STROM_CHECK(after.latest() != nullptr, "a commit leaves table {} without a lake snapshot", table);
  after.is_foreign = false;
  if (before.is_unpublished()) after.awaits_name = false;
  if (prepared != nullptr && prepared->is_repair) {
    after.holds_writes = false;
    after.harmless_losses = prepared->losses;
    after.may_lack_losses = false;
  }
  if (prepared != nullptr) after.complete_removal(prepared->name);
  if (prepared != nullptr) after.refilled = std::max(after.refilled, prepared->refill);
  STROM_CO_TRY(co_await coordinator_.submit(CommitLakeSnapshot{
      table, before, after, prepared != nullptr ? std::optional(prepared->losses) : std::nullopt}));
  turn.end();
  cache_[table] = {entry.tiered_file, std::move(offsets)};
  log_debug("coordinator", "registered lake snapshot table_id={} snapshot={}", table, entry.id);
  co_await notify_lake_replicas(loop_, coordinator_.state(), control_, LakeAudience::kAllReplicas,
                                std::move(notice), async::Deadline::after(loop_, kLakeNotifyTimeout, &stop_));
  if (before.holds_writes != after.holds_writes) co_await reload_replicas(table);
  for (const std::string& uri : before.files_dropped_by(after))
    (void)co_await files.remove(permit, uri);  // what is left goes with the table
  co_return Status();
}

Task<Status> LakeRegistry::take_over(TableId table) {
  const auto turn = co_await changing_.next();
  const TableState& found = *STROM_CO_TRY(find(table));
  const model::LakeTableNode before = found.lake.value_or(model::LakeTableNode());
  if (!before.is_shared) co_return Status();
  log_info("coordinator", "took over a lake table from the original cluster table={}", found.path);
  model::LakeTableNode after = before;
  after.is_shared = false;
  STROM_CO_TRY(co_await coordinator_.submit(CommitLakeSnapshot{table, before, std::move(after)}));
  co_return Status();
}

Task<Status> LakeRegistry::mark_foreign(TableId table, bool is_foreign) {
  const auto turn = co_await changing_.next();
  const model::LakeTableNode before = STROM_CO_TRY(find(table))->lake.value_or(model::LakeTableNode());
  if (before.is_foreign == is_foreign) co_return Status();
  model::LakeTableNode after = before;
  after.is_foreign = is_foreign;
  co_return co_await coordinator_.submit(CommitLakeSnapshot{table, before, std::move(after)});
}

Task<Status> LakeRegistry::mark_named(TableId table) {
  const auto turn = co_await changing_.next();
  const model::LakeTableNode before = STROM_CO_TRY(find(table))->lake.value_or(model::LakeTableNode());
  model::LakeTableNode after = before;
  after.awaits_name = false;
  co_return co_await coordinator_.submit(CommitLakeSnapshot{table, before, std::move(after)});
}

Task<Status> LakeRegistry::hold_writes(TableId table, bool hold) {
  auto turn = co_await changing_.next();
  const TableState& found = *STROM_CO_TRY(find(table));
  const model::LakeTableNode before = found.lake.value_or(model::LakeTableNode());
  if (before.holds_writes == hold) co_return Status();
  log_warn("coordinator", "{} writes to a lake table table={}", hold ? "refusing" : "accepting", found.path);
  model::LakeTableNode after = before;
  after.holds_writes = hold;
  STROM_CO_TRY(co_await coordinator_.submit(CommitLakeSnapshot{table, before, std::move(after)}));
  turn.end();
  co_await reload_replicas(table);
  co_return Status();
}

// A server that misses this reads the node within a minute.
Task<void> LakeRegistry::reload_replicas(TableId table) {
  const TableState* found = coordinator_.state().find_table(table);
  if (found == nullptr) co_return;
  LakeNotice notice{.reload = true};
  for (const auto& [id, bucket] : found->buckets)
    notice.offsets[{table, std::nullopt, id}] = model::Offset(0);
  for (const auto& [name, partition] : found->partitions) {
    for (const auto& [id, bucket] : partition.buckets)
      notice.offsets[{table, partition.registration.partition_id, id}] = model::Offset(0);
  }
  co_await notify_lake_replicas(loop_, coordinator_.state(), control_, LakeAudience::kAllReplicas,
                                std::move(notice), async::Deadline::after(loop_, kLakeFlushTimeout, &stop_));
}

}  // namespace strom::coordinator
