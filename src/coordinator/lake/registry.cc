#include "coordinator/lake/registry.h"

#include "base/contains.h"
#include "base/logging.h"
#include "base/uuid.h"
#include "coordinator/lake/replicas.h"
#include "model/names.h"

namespace strom::coordinator {

using async::Task;
using model::LakeOffsets;
using model::LakeSnapshot;

namespace {

constexpr async::Duration kLakeFlushTimeout = std::chrono::seconds(15);
constexpr async::Duration kLakeNotifyTimeout = std::chrono::seconds(2);

// Readers of such a table see new rows only after a compaction, whose lower offsets the Flink job registers.
bool has_deletion_vectors(const TableState& table) {
  const std::string* value = table.registration.custom_properties.find("paimon.deletion-vectors.enabled");
  return value != nullptr && model::equal_ignoring_case(*value, "true");
}

// A dropped partition of a rescaled table may have had any count.
int32_t bucket_count_for(const State& state, const TableState& table, const TableBucket& bucket) {
  if (table.registration.bucket_count_epoch == 0) return table.registration.bucket_count;
  const auto place = state.find_bucket({bucket.table, bucket.partition, BucketId(0)});
  if (!place || place->partition == nullptr) return INT32_MAX;
  return table.registration.bucket_count_of(place->partition->registration);
}

// Leaves out the buckets of dropped partitions, so that the file does not grow without bound.
Status keep_existing_buckets(const State& state, const TableState& table, LakeOffsets& offsets) {
  for (const auto& [bucket, offset] : offsets) {
    if (bucket.partition.has_value() == table.is_partitioned() && bucket.bucket.value >= 0 &&
        bucket.bucket.value < bucket_count_for(state, table, bucket)) {
      continue;
    }
    return make_error(ErrorCode::kUnknownTableOrBucket, "table {} has no bucket {}", table.path, bucket);
  }
  std::erase_if(offsets, [&](const auto& entry) { return !state.find_bucket(entry.first); });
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

// The name of an offsets file says which snapshot was registered when it was prepared.
constexpr std::string_view kPreparedAfter = "after-";
std::string offsets_file_prefix(const std::optional<LakeSnapshot>& registered) {
  return registered ? fmt::format("{}{}-", kPreparedAfter, registered->id)
                    : fmt::format("{}none-", kPreparedAfter);
}

// A compaction has the offsets of the snapshot before it, so offsets alone do not reveal that a late commit
// names the older of the two. Registering it would delete the offsets file of the lake's newest snapshot.
bool is_superseded(const State& state, const std::optional<LakeSnapshot>& registered,
                   const model::LakeSnapshotEntry& entry, const LakeOffsets& offsets) {
  const std::string_view name = std::string_view(entry.tiered_file).substr(entry.tiered_file.rfind('/') + 1);
  if (!registered || registered->id == entry.id || !name.starts_with(kPreparedAfter) ||
      name.starts_with(offsets_file_prefix(registered))) {
    return false;
  }
  return std::ranges::none_of(changed_lake_offsets(registered, offsets), [&](const auto& changed) {
    return state.find_bucket(changed.first).has_value();
  });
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
  if (!registered || has_deletion_vectors(found)) return {};
  for (const auto& [bucket, tiered] : registered->offsets) {
    const auto given = offsets.find(bucket);
    if (given == offsets.end() && !is_complete) continue;
    const model::Offset offset = given == offsets.end() ? model::Offset(0) : given->second;
    if (offset >= tiered || !coordinator_.state().find_bucket(bucket)) continue;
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
    co_return make_error(ErrorCode::kLeaderNotAvailable,
                         "no in-sync replica of bucket {} has fsynced its log; retry when one is available",
                         bucket);
  }
  co_return Status();
}

Task<Result<std::string>> LakeRegistry::prepare(TableId table, LakeOffsets offsets, bool merge_previous) {
  const LakeOffsetsFiles files = STROM_CO_TRY(files_of(table));
  const std::optional<LakeSnapshot> registered = STROM_CO_TRY(co_await tiered(table));
  STROM_CO_TRY(check_not_lower(table, registered, offsets, false));
  LakeOffsets advanced = changed_lake_offsets(registered, offsets);
  if (merge_previous && registered) offsets.insert(registered->offsets.begin(), registered->offsets.end());
  const TableState* found = STROM_CO_TRY(find(table));
  STROM_CO_TRY(keep_existing_buckets(coordinator_.state(), *found, offsets));
  STROM_CO_TRY(co_await flush_logs(std::move(advanced)));
  const uint64_t high = runtime_.random();
  co_return co_await files.write(offsets_file_prefix(registered) + make_uuid(high, runtime_.random()),
                                 std::move(offsets));
}

Task<Result<LakeOffsets>> LakeRegistry::read_prepared(TableId table, std::string uri) {
  const LakeOffsetsFiles files = STROM_CO_TRY(files_of(table));
  auto offsets = STROM_CO_TRY(co_await files.read(uri));
  if (offsets) co_return *std::move(offsets);
  co_return make_error(ErrorCode::kInvalidUpdateVersion,
                       "lake offsets file {} not found; a later commit may have replaced it", uri);
}

Task<Status> LakeRegistry::commit(TableId table, model::LakeSnapshotEntry entry,
                                  std::optional<int64_t> earliest_to_keep) {
  const LakeOffsetsFiles files = STROM_CO_TRY(files_of(table));
  const TableState* found = STROM_CO_TRY(find(table));
  // The Flink job omits the readable offsets when it recovers a snapshot.
  if (!entry.readable_file && !has_deletion_vectors(*found)) entry.readable_file = entry.tiered_file;
  const model::LakeTableNode before = found->lake.value_or(model::LakeTableNode());
  if (contains(before.snapshots, entry)) co_return Status();
  const std::optional<LakeSnapshot> registered = STROM_CO_TRY(co_await tiered(table));
  LakeOffsets offsets = STROM_CO_TRY(co_await read_prepared(table, entry.tiered_file));
  STROM_CO_TRY(check_not_lower(table, registered, offsets, true));
  const bool same_file = before.latest() != nullptr && before.latest()->tiered_file == entry.tiered_file;
  if (!same_file && !has_deletion_vectors(*STROM_CO_TRY(find(table))) &&
      is_superseded(coordinator_.state(), registered, entry, offsets)) {
    co_return make_error(ErrorCode::kInvalidUpdateVersion,
                         "lake snapshot {} is older than the registered snapshot {}", entry.id,
                         registered->id);
  }
  LakeNotice notice{.snapshot_id = entry.id};
  if (entry.readable_file == entry.tiered_file) {
    notice.offsets = offsets;
  } else if (entry.readable_file) {
    notice.offsets = STROM_CO_TRY(co_await read_prepared(table, *entry.readable_file));
  }
  const model::LakeTableNode after =
      before.with(entry, earliest_to_keep, Timestamp(runtime_.clock().wall_ms()));
  STROM_CO_TRY(co_await coordinator_.submit(CommitLakeSnapshot{table, before, after}));
  cache_[table] = {entry.tiered_file, std::move(offsets)};
  log_debug("coordinator", "registered lake snapshot table_id={} snapshot={}", table, entry.id);
  co_await notify_lake_replicas(loop_, coordinator_.state(), control_, LakeAudience::kAllReplicas,
                                std::move(notice), async::Deadline::after(loop_, kLakeNotifyTimeout, &stop_));
  for (const std::string& uri : before.files_dropped_by(after))
    (void)co_await files.remove(uri);  // what is left goes with the table
  co_return Status();
}

}  // namespace strom::coordinator
