// The part of RefillJob that exchanges partitions, and records where the old rows are.
#include <algorithm>

#include "async/join.h"
#include "coordinator/lake/lake.h"
#include "coordinator/replace/refill.h"
#include "model/lake_lineage.h"
#include "server/refill/refill_job.h"

namespace strom::server {

using async::Task;
using coordinator::AdvanceRefill;
using model::Offset;
using model::Refill;
using model::TableBucket;

namespace {

constexpr size_t kPartitionsSwappedAtOnce = 16;  // Their seals must last until all are dropped.

std::optional<Offset> tiered_end(const model::LakeOffsets& tiered, const TableBucket& bucket) {
  const auto found = tiered.find(bucket);
  return found == tiered.end() ? std::nullopt : std::optional(found->second);
}

// The lake's commit counts the tiered rows of a log.
void count_replaced(const proto::PbBucketOffsetRange* range, bool has_primary_key,
                    std::optional<Offset> tiered, int64_t& rows) {
  if (rows < 0 || range == nullptr || (has_primary_key && !range->has_row_count())) {
    rows = -1;
  } else if (has_primary_key) {
    rows += range->row_count();
  } else {
    rows += std::max<int64_t>(
        range->high_watermark() - std::max(range->start_offset(), tiered.value_or(Offset(0)).value), 0);
  }
}

}  // namespace

Task<Result<RefillJob::Ranges>> RefillJob::read_ranges(std::vector<TableBucket> buckets) {
  std::vector<BucketLink> links;
  links.reserve(buckets.size());
  for (const TableBucket& bucket : buckets) links.push_back(link(bucket));
  std::vector<const BucketLink*> asked;
  asked.reserve(links.size());
  for (const BucketLink& one : links) asked.push_back(&one);
  auto read = co_await async::for_each(scope_.loop(), std::move(asked), 4 * kRefilledBucketsAtOnce,
                                       [](const BucketLink* one) { return one->range(); });
  Ranges ranges;
  for (size_t i = 0; i < buckets.size(); ++i) ranges[buckets[i]] = STROM_CO_TRY(std::move(read[i]));
  STROM_CO_TRY(check_is_current());
  co_return ranges;
}

Task<Status> RefillJob::drop_old_partitions(std::vector<std::string> names) {
  std::map<model::PartitionId, std::string> dropped;
  for (const std::string& name : names) {
    const coordinator::PartitionState& partition = table().partitions.at(name);
    const model::PartitionId id = partition.registration.partition_id;
    std::vector<TableBucket> buckets;
    for (const auto& [bucket, state] : partition.buckets) buckets.push_back({table_id_, id, bucket});
    const bool fits = std::cmp_equal(buckets.size(), info_.bucket_count);
    const Result<Ranges> ranges = co_await read_ranges(std::move(buckets));
    STROM_CO_TRY(check_is_current());
    // A partition that has never had a row keeps its ID, and thus its writers.
    if (ranges.ok() && fits && decided_.scope.partitions.entries.empty() &&
        std::ranges::all_of(*ranges, [](const auto& one) { return one.second.high_watermark() == 0; }))
      continue;
    if (ranges.ok()) swapped_.insert(ranges->begin(), ranges->end());
    dropped[id] = name;
  }
  if (dropped.empty()) co_return Status();
  const auto ids = std::views::keys(dropped);
  DropPreparation preparation(around_.home, coordinator_, around_.site.channels, table_id_, scope_,
                              {ids.begin(), ids.end()});
  coordinator::KeepReplaced keep{id_};
  co_await preparation.run(keep.how);
  for (const auto& [id, name] : dropped) {
    const auto partition = STROM_CO_TRY(model::ResolvedPartition::from_name(info_.partition_keys, name));
    coordinator::DropPartition event{.path = info_.path,
                                     .spec = partition.spec(),
                                     .ignore_if_missing = true,
                                     .id = id,
                                     .keep = keep,
                                     .is_swap = true};
    STROM_CO_TRY(co_await submit(std::move(event)));
  }
  co_return Status();
}

Task<Status> RefillJob::swap_partitions() {
  std::vector<std::string> names;
  for (const auto& [name, partition] : table().partitions) {
    if (partition.registration.partition_id < decided_.first_new_partition &&
        decided_.scope.covers(info_.partition_keys, name))
      names.push_back(name);
  }
  for (size_t first = 0; first < names.size(); first += kPartitionsSwappedAtOnce) {
    const auto group =
        std::span(names).subspan(first, std::min(kPartitionsSwappedAtOnce, names.size() - first));
    STROM_CO_TRY(co_await drop_old_partitions({group.begin(), group.end()}));
  }
  co_return Status();
}

// An emptied table keeps the names of its partitions.
Task<Status> RefillJob::create_partitions() {
  std::set<std::string> names;
  if (const auto* successor = decided_.successor ? state_.find_table(*decided_.successor) : nullptr) {
    for (const auto& [name, partition] : successor->partitions) names.insert(name);
  }
  if (const auto* own = find_record(id_); own != nullptr && decided_.scope.partitions.entries.empty()) {
    for (const auto& [name, partition] : own->partitions) names.insert(name);
  }
  for (const std::string& name : names) {
    if (table().partitions.contains(name)) continue;
    const auto partition = STROM_CO_TRY(model::ResolvedPartition::from_name(info_.partition_keys, name));
    coordinator::CreatePartition event{.path = info_.path, .spec = partition.spec(), .is_swap = true};
    STROM_CO_TRY(co_await submit(std::move(event)));
  }
  co_return Status();
}

Task<Result<model::Timestamp>> RefillJob::time_at(TableBucket bucket, Offset offset) {
  const BucketLink log = link(bucket);
  const Slice fetched = STROM_CO_TRY(co_await log.fetch(offset, 1));
  co_return STROM_CO_TRY(format::LogBatchHeader::parse(fetched.view())).commit_timestamp;
}

Task<Status> RefillJob::cut_bucket(TableBucket name, const model::LakeOffsets& tiered, AdvanceRefill& event) {
  const BucketLink bucket = link(name);
  const auto place = state_.find_bucket(name);
  if (place) event.leaders[name] = place->bucket->leadership.leader_epoch;
  proto::PbBucketOffsetRange range = STROM_CO_TRY(co_await bucket.range());
  // Only then does the leader hold back retention, and refuse the writers that it must.
  if (range.refills() < decided_.count)
    co_return make_error(ErrorCode::kLeaderNotAvailable, "the leader of bucket {} has outdated metadata",
                         name);
  BucketCopy copy(bucket, info_, decided_.count, progress_);
  STROM_CO_TRY(co_await copy.check_is_unfilled());
  // A put that the leader had admitted before is ahead of the claim. A log gets no empty batch without need.
  if (info_.has_primary_key() || decided_.cancels)
    range.set_high_watermark(STROM_CO_TRY(co_await copy.claim()).value);
  const model::RefillCut::Bucket cut{Offset(range.start_offset()), Offset(range.high_watermark()),
                                     tiered_end(tiered, name)};
  Offset needed = info_.has_primary_key() ? cut.end - 1 : cut.start;
  if (cut.tiered) needed = info_.has_primary_key() ? std::min(needed, *cut.tiered) : *cut.tiered;
  needed = std::max(needed, cut.start);
  if (needed < cut.end) {
    const auto time = co_await time_at(name, needed);
    if (!time.ok()) co_return Error{ErrorCode::kRequestTimeOut, time.error().message};
    event.held_since = std::min(*time, event.held_since.value_or(*time));
  }
  event.cut.buckets[name] = cut;
  count_replaced(&range, info_.has_primary_key(), cut.tiered, event.rows);
  co_return Status();
}

Refill::LakeStep RefillJob::lake_step() const {
  if (decided_.lake != Refill::LakeStep::kRewrite || !info_.has_primary_key()) return decided_.lake;
  // The changelog must have a delete for every old row of the lake.
  const auto& node = table().lake;
  const bool may_have_others = info_.is_partitioned() || info_.options.kv_ttl ||
                               (decided_.cancels && !decided_.undoes) || !node || node->latest() == nullptr ||
                               node->losses() != 0 || model::has_lake_only_rows(*node, false);
  return may_have_others ? Refill::LakeStep::kRewrite : Refill::LakeStep::kChanges;
}

Task<Status> RefillJob::cut() {
  if (decided_.undoes) {
    STROM_CO_TRY(co_await check_undone_rows());
  } else {
    if (coordinator::can_cancel(state_, table())) STROM_CO_TRY(co_await read_successor());
    if (decided_.scope.swaps_partitions) STROM_CO_TRY(co_await swap_partitions());
    STROM_CO_TRY(co_await create_partitions());
  }
  std::optional<model::LakeSnapshot> snapshot;
  if (decided_.lake != Refill::LakeStep::kNone)
    snapshot = STROM_CO_TRY(co_await around_.lake.registry().tiered(table_id_));
  STROM_CO_TRY(check_is_current());
  const model::LakeOffsets tiered = snapshot ? snapshot->offsets : model::LakeOffsets();
  AdvanceRefill event{.table = table_id_, .id = id_, .rows = 0, .lake = lake_step()};
  if (snapshot) event.cut.snapshot = snapshot->id;
  if (!decided_.scope.swaps_partitions) {
    const auto cut_one = [&](TableBucket name) { return cut_bucket(name, tiered, event); };
    for (Status& done : co_await async::for_each(scope_.loop(), buckets_in(table(), {}),
                                                 4 * kRefilledBucketsAtOnce, cut_one))
      STROM_CO_TRY(std::move(done));
  } else if (const coordinator::ReplacementState* own = find_record(id_)) {
    for (const auto& [name, partition] : own->partitions) {
      for (const auto& [id, state] : partition.buckets) {
        const TableBucket bucket{table_id_, partition.registration.partition_id, id};
        const std::optional<Offset> end = tiered_end(tiered, bucket);
        if (end) event.cut.buckets[bucket] = {*end, *end, end};
        count_replaced(swapped_.contains(bucket) ? &swapped_.at(bucket) : nullptr, info_.has_primary_key(),
                       end, event.rows);
      }
    }
  }
  STROM_CO_TRY(check_is_current());
  // A round that was prepared before the decision may have let a leader delete records that this cut needs.
  const model::LakeSnapshotEntry* latest = table().lake ? table().lake->latest() : nullptr;
  if (decided_.lake != Refill::LakeStep::kNone &&
      (latest != nullptr ? std::optional(latest->id) : std::nullopt) != event.cut.snapshot)
    co_return Status();
  found_rows_ =
      event.rows < 0 && info_.has_primary_key() && !decided_.scope.swaps_partitions && !decided_.undoes
          ? std::optional<int64_t>(0)
          : std::nullopt;
  co_return co_await submit(std::move(event));
}

}  // namespace strom::server
