// A partition of a log table gets each row of the log and of the registered snapshot that it lacks.
#include <algorithm>
#include <unordered_map>

#include <arrow/record_batch.h>

#include "columnar/offset_order.h"
#include "tier/repair/partition.h"
#include "tier/repair/row_set.h"

namespace strom::tier {

using columnar::Batch;
using model::Offset;

namespace {

// The bucket of a RowId that stands for the n-th row with some content, which is all that a row without an
// offset has.
constexpr int32_t kByContent = -1;

// Identifies the rows of one pass over one source.
class RowIdentifier {
 public:
  explicit RowIdentifier(const PartitionSources& partition) : partition_(partition) {}

  Result<std::vector<RowId>> identify(const Batch& rows) {
    const RowPlaces places(*rows);
    std::vector<RowId> ids;
    ids.reserve(places.offsets.size());
    std::vector<uint64_t> hashes;
    for (size_t row = 0; row < places.offsets.size(); ++row) {
      if (partition_.with_offsets && places.offsets[row] >= 0) {
        ids.push_back({places.buckets[row], places.timestamps[row], places.offsets[row]});
        continue;
      }
      if (hashes.empty()) hashes = STROM_TRY(content_hashes(partition_.how.table, *rows));
      ids.push_back({kByContent, static_cast<int64_t>(hashes[row]), seen_[hashes[row]]++});
    }
    return ids;
  }

 private:
  const PartitionSources& partition_;
  std::unordered_map<uint64_t, int64_t> seen_;
};

class LogComparison {
 public:
  explicit LogComparison(PartitionSources& partition)
      : partition_(partition), how_(partition.how), found_(partition.found) {}

  Status run() {
    STROM_TRY(survey());
    STROM_TRY(
        read_lake(partition_.current, [this](const Batch& rows, const Ids& ids) { return keep(rows, ids); }));
    if (partition_.snapshot) {
      STROM_TRY(read_lake(*partition_.snapshot, [this](const Batch& rows, const Ids& ids) {
        return copy_from_snapshot(rows, ids);
      }));
    }
    STROM_TRY(read_logs([this](const SourceBucket& bucket, const Batch& rows, const Ids& ids) {
      return copy_from_log(bucket, rows, ids);
    }));
    STROM_TRY(partition_.finish_writes());
    for (const SourceBucket& bucket : partition_.live) conclude(bucket);
    return {};
  }

 private:
  using Ids = std::vector<RowId>;

  Status read_lake(const std::vector<columnar::Split>& splits,
                   const std::function<Status(const Batch&, const Ids&)>& consume) {
    RowIdentifier identifier(partition_);
    return partition_.read(splits, std::nullopt, [&](const Batch& rows) -> Status {
      return consume(rows, STROM_TRY(identifier.identify(rows)));
    });
  }

  Status read_logs(const std::function<Status(const SourceBucket&, const Batch&, const Ids&)>& consume) {
    RowIdentifier identifier(partition_);
    for (const auto* buckets : {&partition_.live, &partition_.historical}) {
      for (const SourceBucket& bucket : *buckets) {
        STROM_TRY(partition_.read_log(bucket, bucket.start, bucket.end, [&](const Batch& rows) -> Status {
          return consume(bucket, rows, STROM_TRY(identifier.identify(rows)));
        }));
      }
    }
    return {};
  }

  static void raise(std::map<int32_t, int64_t>& ends, const RowId& row) {
    if (row.bucket != kByContent && row.offset < INT64_MAX)
      ends[row.bucket] = std::max(ends[row.bucket], row.offset + 1);
  }

  // A RowSet stays small only if its rows arrive in offset order. Unreadable files must be met one by one.
  std::vector<columnar::Split> in_survey_order(const std::vector<columnar::Split>& splits) const {
    if (how_.lacks_files) return splits;
    std::map<int32_t, std::vector<columnar::Split>> by_bucket;
    for (const columnar::Split& split : splits) by_bucket[split.bucket].push_back(split);
    std::vector<columnar::Split> ordered;
    for (auto& [bucket, own] : by_bucket)
      std::ranges::move(columnar::in_offset_order(std::move(own)), std::back_inserter(ordered));
    return ordered;
  }

  Status survey() {
    STROM_TRY(read_lake(in_survey_order(partition_.current), [this](const Batch&, const Ids& ids) {
      for (const RowId& row : ids) {
        in_lake_.add(row);
        lake_offsets_.add({row.bucket, 0, row.offset});
        raise(lake_ends_, row);
      }
      return Status();
    }));
    for (const auto& [bucket, tail] : partition_.expired_tails) {
      if (lake_ends_[bucket] >= tail.from) lake_ends_[bucket] = std::max(lake_ends_[bucket], tail.to);
    }
    if (partition_.snapshot) {
      STROM_TRY(read_lake(in_survey_order(*partition_.snapshot), [this](const Batch&, const Ids& ids) {
        for (const RowId& row : ids) {
          in_snapshot_.add(row);
          if (in_lake_.contains(row)) raise(positions_, row);
        }
        return Status();
      }));
    }
    for (const SourceBucket& bucket : partition_.live) {
      if (partition_.is_sound())
        positions_[bucket.id.bucket.value] = partition_.registered(bucket).value_or(Offset(0)).value;
    }
    return read_logs([this](const SourceBucket& bucket, const Batch&, const Ids& ids) {
      for (const RowId& row : ids) {
        in_log_.add(row);
        if (!bucket.is_historical() && in_lake_.contains(row)) raise(positions_, row);
      }
      return Status();
    });
  }

  // A rollback takes rows from the end. A row that is missing before the end was deleted on purpose, unless
  // another row has its offset. Partition retention records what it takes from the end.
  bool was_deleted(const RowId& row) const {
    if (how_.rebuild) return false;
    const auto tail = partition_.expired_tails.find(row.bucket);
    if (tail != partition_.expired_tails.end() && tail->second.contains(row.offset, row.timestamp))
      return true;
    const auto position = positions_.find(row.bucket);
    return position != positions_.end() && row.offset < position->second &&
           !lake_offsets_.contains({row.bucket, 0, row.offset});
  }

  Status keep(const Batch& rows, const Ids& ids) {
    const Batch kept = STROM_TRY(rows_where(
        rows, [&](size_t row) { return !in_log_.contains(ids[row]) && !in_snapshot_.contains(ids[row]); }));
    found_.lake_only +=
        std::ranges::count_if(ids, [this](const RowId& row) { return !in_log_.contains(row); });
    if (how_.rebuild) STROM_TRY(partition_.write(kept));
    return {};
  }

  Status copy_from_snapshot(const Batch& rows, const Ids& ids) {
    const Batch wanted = STROM_TRY(rows_where(rows, [&](size_t row) {
      if (in_log_.contains(ids[row])) return false;
      if (in_lake_.contains(ids[row])) return how_.rebuild;
      const bool deleted = was_deleted(ids[row]);
      found_.stay_deleted += deleted ? 1 : 0;
      return !deleted;
    }));
    found_.from_snapshot += STROM_TRY(partition_.write(wanted));
    return {};
  }

  Status copy_from_log(const SourceBucket& bucket, const Batch& rows, const Ids& ids) {
    const RowPlaces places(*rows);
    const int64_t registered = partition_.registered(bucket).value_or(Offset(0)).value;
    // Where offsets do not tell a deleted row from a lost one, the registration does.
    const bool trusts_registration = partition_.is_sound() && !partition_.is_lake_newer(bucket) &&
                                     (bucket.is_historical() || !partition_.with_offsets);
    const Batch wanted = STROM_TRY(rows_where(rows, [&](size_t row) {
      if (in_lake_.contains(ids[row])) return how_.rebuild;
      const bool was_tiered = places.offsets[row] < registered;
      const bool may_be_removed =
          partition_.precedes_removal(places.timestamps[row]) && !in_snapshot_.contains(ids[row]);
      const bool deleted = (may_be_removed && was_tiered && partition_.was_removed(places.timestamps[row])) ||
                           (trusts_registration ? was_tiered && !how_.rebuild
                                                : !bucket.is_historical() && was_deleted(ids[row]));
      found_.stay_deleted += deleted ? 1 : 0;
      found_.overdue += !deleted && was_tiered && !how_.rebuild ? 1 : 0;
      if (!deleted && may_be_removed && (was_tiered || !how_.record.offsets_error.empty()))
        found_.restores_removed = true;
      return !deleted;
    }));
    found_.from_servers += STROM_TRY(partition_.write(wanted));
    return {};
  }

  void conclude(const SourceBucket& bucket) {
    const std::optional<Offset> registered = partition_.registered(bucket);
    const Offset lake_end(lake_ends_[bucket.id.bucket.value]);
    const bool has_registered = partition_.is_sound() || partition_.snapshot;
    const Offset reach = std::max(lake_end, has_registered ? registered.value_or(Offset(0)) : Offset(0));
    const auto lose = [&](Offset from, Offset to) {
      if (from >= to) return;
      found_.losses.push_back(fmt::format("up to {} rows at offsets {} to {} of {}", to - from, from,
                                          to.value - 1, describe(bucket)));
    };
    // Rows that expired before the table was first tiered were never promised to the lake.
    const bool was_promised = registered || !how_.record.offsets_error.empty();
    // A removal can take the end of a bucket, unless the lake has later rows.
    if (was_promised && (has_registered || !partition_.was_removed(partition_.newest_timestamp)))
      lose(reach, bucket.start);
    lose(std::max(reach, bucket.end), registered.value_or(Offset(0)));
    partition_.conclude(bucket, partition_.is_lake_newer(bucket) ? lake_end : bucket.end);
  }

  PartitionSources& partition_;
  const Comparison& how_;
  Differences& found_;
  RowSet in_lake_, in_snapshot_, in_log_;
  RowSet lake_offsets_;                   // whatever their timestamps
  std::map<int32_t, int64_t> lake_ends_;  // by bucket: the offset after the lake's highest
  std::map<int32_t, int64_t> positions_;  // likewise, but of the rows that tiering put there
};

}  // namespace

Status compare_log_partition(PartitionSources& partition) { return LogComparison(partition).run(); }

}  // namespace strom::tier
