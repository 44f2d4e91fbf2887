#include "scan/table_listing.h"

#include <algorithm>

#include "scan/cut.h"
#include "scan/cut_reads.h"
#include "scan/history/timeline.h"
#include "scan/lake_snapshot.h"
#include "scan/refill_view.h"
#include "scan/source_commit.h"

namespace strom::scan {

using model::Offset;
using tier::SourceBucket;

namespace {

using Fact = Cut::Fact;

bool wants_listed_partition(const ScanParts& parts, const Selection& selection, const std::string& name) {
  if (name != model::kHistoricalPartition) return selection.wants_partition(name);
  // Its rows are changes to the lake's partitions, so they are read whenever the lake is.
  return parts.source().use_lake && !(parts.request().table.has_primary_key() && parts.request().changelog);
}

bool has_bucket(const TableListing& listing, const std::function<bool(const SourceBucket&)>& is_it) {
  return std::ranges::any_of(listing.partitions, [&](const auto& entry) {
    return std::ranges::any_of(entry.second.buckets, is_it);
  });
}

Status check_listing_not_refilled(const ScanParts& parts, const TableListing& listing) {
  if (listing.snapshot && listing.snapshot->node.refilled > parts.request().table.refill.count)
    return refilled_since(parts);
  std::vector<SourceBucket> buckets;
  for (const auto& [name, partition] : listing.partitions)
    std::ranges::copy(partition.buckets, std::back_inserter(buckets));
  return check_not_refilled(parts, buckets);
}

// Fixes the facts that a listing shows, and makes its buckets end at the cut.
class CutFixer {
 public:
  CutFixer(const ScanParts& parts, Selection& selection, TableListing& listing)
      : parts_(parts),
        table_(parts.request().table),
        name_(table_.path.to_string()),
        cut_(*parts.request().cut),
        selection_(selection),
        listing_(listing) {}

  Status run() {
    cut_.warn(parts_.source(), table_.path);
    STROM_TRY(check_erasures());
    STROM_TRY(fix_refill_time(parts_));
    if (table_.is_partitioned()) STROM_TRY(fix_partitions());
    STROM_TRY(fix_source_commit(parts_, listing_));
    for (auto& [name, partition] : listing_.partitions) {
      const bool is_new = table_.is_partitioned() && !cut_.find(Fact::kPartitionId, subject(name));
      for (SourceBucket& bucket : partition.buckets) {
        if (is_new) {
          bucket.end = Offset(0);
        } else {
          STROM_TRY(fix_bucket(bucket));
        }
      }
    }
    return {};
  }

 private:
  std::string subject(std::string_view partition) const { return fmt::format("{}/{}", name_, partition); }

  bool is_after_cut(Fact fact, int64_t time, int64_t scale = 1) {
    const std::optional<int64_t> past_ms = cut_.past_ms();
    return time > cut_.fix(fact, name_, past_ms ? std::min(time, ((*past_ms + 1) * scale) - 1) : time);
  }

  // ANS-4: the changelog must not bring erased rows back. A removal has its time before it takes effect.
  Status check_erasures() {
    if (is_after_cut(Fact::kPurgeTime, table_.purged.value))
      return cut_.lose(table_.path, "rows were purged since");
    if (!listing_.snapshot) return {};
    const auto& removal = listing_.snapshot->node.removal;
    const int64_t step = removal ? (2 * removal->time.value) + (removal->is_registered ? 1 : 0) : -1;
    if (!is_after_cut(Fact::kRemovalTime, step, 2)) return {};
    return cut_.lose(table_.path, "rows were deleted from its lake since");
  }

  Status fix_partitions() {
    tier::PartitionIds wanted;
    for (const auto& [name, partition] : listing_.partitions)
      wanted[name] = partition.id.value_or(model::PartitionId(-1));
    if (!cut_.find(Fact::kPartitionCount, name_)) {
      cut_.fix(Fact::kPartitionCount, name_, std::ssize(wanted) + std::ssize(listing_.other_partitions));
      for (const tier::PartitionIds* all : {&wanted, &listing_.other_partitions}) {
        for (const auto& [name, id] : *all) cut_.fix(Fact::kPartitionId, subject(name), id.value);
      }
      return {};
    }
    for (const std::string& name : cut_.subjects(Fact::kPartitionId, subject(""))) {
      if (listing_.other_partitions.contains(name) || !wants_listed_partition(parts_, selection_, name))
        continue;
      const auto found = wanted.find(name);
      if (found == wanted.end() || cut_.find(Fact::kPartitionId, subject(name)) != found->second.value)
        return cut_.lose(table_.path, fmt::format("partition {} was dropped since", name));
    }
    return {};
  }

  Result<Offset> first_end(const SourceBucket& bucket) {
    // The commit times of a topic may come from its producers' clocks.
    const std::optional<int64_t> time_ms = table_.is_topic() ? std::nullopt : cut_.past_ms();
    if (!time_ms) return bucket.end;
    if (!timeline_) timeline_.emplace(parts_, selection_).adopt(listing_.snapshot);
    if (STROM_TRY(timeline_->retains_all_after(bucket, *time_ms))) return timeline_->cut(bucket, *time_ms);
    return cut_.lose(table_.path, "retention has deleted records since");
  }

  Status fix_bucket(SourceBucket& bucket) {
    const std::string id = subject_of(bucket.id);
    // An earlier release returns no loss epoch, and a listing during a failover may miss it.
    constexpr int64_t kUnknownEpoch = INT64_MIN;
    const int64_t epoch = bucket.loss_epoch ? bucket.loss_epoch->value : kUnknownEpoch;
    if (const int64_t fixed = cut_.fix(Fact::kLossEpoch, id, epoch); fixed != epoch) {
      const bool is_known = std::min(fixed, epoch) != kUnknownEpoch;
      return cut_.lose(table_.path, is_known ? "its log has lost records since" : "its leader has changed");
    }
    std::optional<int64_t> end = cut_.find(Fact::kEnd, id);
    if (!end) end = cut_.fix(Fact::kEnd, id, STROM_TRY(first_end(bucket)).value);
    end = cut_.find(Fact::kStoreEnd, id).value_or(*end);
    if (*end < 0) return cut_.read_without(parts_.source(), table_.path, kWithoutBeforeImages);
    if (*end > bucket.end.value && cut_.is_inherited(Fact::kEnd, id))
      return cut_.lose(table_.path, "its log has lost records since");
    bucket.end = Offset(*end);
    const bool reads_records = !table_.has_primary_key() || parts_.request().changelog;
    if (!reads_records || tiered_end(listing_.snapshot, bucket) >= bucket.start) return {};
    const Offset start(cut_.fix(Fact::kStart, id, bucket.start.value));
    if (bucket.start <= start || bucket.end <= start) return {};
    return cut_.lose(table_.path, "retention has deleted records since");
  }

  const ScanParts& parts_;
  const model::TableInfo& table_;
  const std::string name_;
  Cut& cut_;
  Selection& selection_;
  TableListing& listing_;
  std::optional<Timeline> timeline_;
};

}  // namespace

std::optional<Offset> tiered_end(const std::optional<model::LakeRecord>& snapshot,
                                 const SourceBucket& bucket) {
  if (!snapshot) return std::nullopt;
  const auto found = snapshot->offsets.find(bucket.id);
  return found != snapshot->offsets.end() ? std::optional(found->second) : std::nullopt;
}

Result<TableListing> list_buckets(const ScanParts& parts, Selection& selection) {
  TableListing listing;
  const auto wants_partition = [&](const std::string& name) {
    return wants_listed_partition(parts, selection, name);
  };
  const auto wants_bucket = [&](int32_t bucket, int32_t count) {
    return selection.wants_bucket(bucket, count);
  };
  for (SourceBucket& bucket :
       STROM_TRY(parts.reader().buckets(wants_partition, wants_bucket, &listing.other_partitions))) {
    TableListing::Partition& partition = listing.partitions[bucket.partition.value_or("")];
    partition.bucket_count = bucket.bucket_count;
    partition.id = bucket.id.partition;
    if (wants_bucket(bucket.id.bucket.value, bucket.bucket_count))
      partition.buckets.push_back(std::move(bucket));
  }
  return listing;
}

Result<TableListing> list_table(const ScanParts& parts, Selection& selection) {
  const ScanRequest& request = parts.request();
  if (request.cut == nullptr) {
    TableListing listing = STROM_TRY(list_buckets(parts, selection));
    listing.snapshot = STROM_TRY(usable_snapshot(parts));
    STROM_TRY(check_listing_not_refilled(parts, listing));
    return listing;
  }
  Cut::TableUse& use = request.cut->use_of(request.table.path);
  const std::scoped_lock lock(use.listing);
  if (use.unavailable) return *use.unavailable;
  use.first_listed_ns = std::min(use.first_listed_ns.load(), parts.source().runtime.clock().monotonic_ns());
  Result<TableListing> first = list_buckets(parts, selection);
  if (!first.ok() && client::may_pass(first.code()) && first.code() != ErrorCode::kPartitionNotExists)
    use.unavailable = first.error();
  TableListing listing = STROM_TRY(std::move(first));
  // The statement keeps its first snapshot for as long as the logs go on from there.
  const auto has_gap = [&](const SourceBucket& bucket) {
    return bucket.start > tiered_end(*use.snapshot, bucket).value_or(Offset(0));
  };
  const bool reads_lake = !request.table.has_primary_key() || !request.changelog;
  if (!reads_lake) use.reads_changelog = true;
  if (reads_lake && (!use.snapshot || has_bucket(listing, has_gap))) {
    use.snapshot = STROM_TRY(usable_snapshot(parts));
    const auto is_short = [&](const SourceBucket& bucket) {
      return tiered_end(*use.snapshot, bucket) > bucket.end;
    };
    if (has_bucket(listing, is_short)) listing = STROM_TRY(list_buckets(parts, selection));
  }
  if (reads_lake) listing.snapshot = *use.snapshot;
  STROM_TRY(check_listing_not_refilled(parts, listing));
  STROM_TRY(CutFixer(parts, selection, listing).run());
  return listing;
}

}  // namespace strom::scan
