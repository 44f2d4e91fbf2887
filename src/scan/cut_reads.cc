#include "scan/cut_reads.h"

#include <arrow/record_batch.h>

#include "columnar/arrow_status.h"
#include "scan/cut.h"
#include "scan/history/key_versions.h"
#include "scan/refill_view.h"
#include "scan/row_estimate.h"

namespace strom::scan {

using columnar::Batch;
using columnar::BatchStream;
using model::Offset;
using tier::BucketState;
using tier::SourceBucket;

namespace {

constexpr size_t kMinUndoBytes = size_t{64} << 10;
constexpr size_t kMaxUndoPasses = 1024;
constexpr size_t kUndoFanOut = 4;
constexpr size_t kAssumedRowBytes = 256;

BatchStream stream_of_rows(Cut::Rows rows) {
  return [rows = std::move(rows), next = size_t{0}]() mutable -> Result<Batch> {
    return next < rows->size() ? (*rows)[next++] : Batch();
  };
}

// Brings the rows of one bucket back to the cut, which is the bucket's end.
struct Rewind {
  const ScanParts& parts;
  tier::TableReader reader;
  SourceBucket bucket;
  // Returns the rows, and an offset that no change in them has reached. Each pass calls it.
  std::function<Result<BucketState>()> open;
  bool is_offset_exact = false;
  bool is_shared = false;  // All scans of the table's rows get what this read returns.

  Result<BatchStream> run(HashShare share) {
    const model::TableInfo& table = parts.request().table;
    Cut& cut = *parts.request().cut;
    BucketState state = STROM_TRY(open());
    if (share.count == 1 && STROM_TRY(is_at_cut(state.offset))) return std::move(state.rows);
    if (state.offset < bucket.end) return cut.lose(table.path, "its log has lost records since");
    const auto versions = std::make_shared<KeyVersions>(bucket_local_key(table), share);
    const Result<bool> fits = collect(*versions, state.offset);
    if (fits.code() == ErrorCode::kInvalidTimestamp) {
      STROM_TRY(cut.read_without(parts.source(), table.path, kWithoutBeforeImages));
      *versions = KeyVersions(bucket_local_key(table), share);
    } else if (fits.code() == ErrorCode::kLogOffsetOutOfRange) {
      return cut.lose(table.path, "retention has deleted its changes since");
    } else if (!STROM_TRY(Result<bool>(fits))) {
      state.rows = nullptr;
      return run_shares(share);
    }
    return BatchStream([versions, rows = std::move(state.rows), next = size_t{0}]() mutable -> Result<Batch> {
      if (rows) {
        if (const Batch batch = STROM_TRY(rows())) return versions->untouched(batch);
        rows = nullptr;
      }
      if (next == versions->batches().size()) return Batch();
      // The rows of a table are inserts, whichever change they come from.
      const Batch& restored = versions->batches()[next++];
      return columnar::from_arrow(restored->RemoveColumn(restored->num_columns() - 1));
    });
  }

  // Without before images, the first read of a bucket moves its cut, unless another scan has taken it up.
  Result<bool> is_at_cut(Offset offset) {
    const model::TableInfo& table = parts.request().table;
    if (table.options.changelog_image == model::ChangelogImage::kFull) return offset == bucket.end;
    Cut& cut = *parts.request().cut;
    Cut::TableUse& use = cut.use_of(table.path);
    const std::scoped_lock lock(use.listing);
    const std::string id = subject_of(bucket.id);
    if (const std::optional<int64_t> moved = cut.find(Cut::Fact::kStoreEnd, id)) {
      if (*moved < 0) STROM_TRY(cut.read_without(parts.source(), table.path, kWithoutBeforeImages));
      bucket.end = *moved < 0 ? offset : Offset(*moved);
    } else if (offset > bucket.end && (is_shared ? !use.reads_changelog : use.scans == 1) &&
               !cut.is_inherited(Cut::Fact::kEnd, id) && !cut.is_at_commit(table.path)) {
      cut.fix(Cut::Fact::kStoreEnd, id, is_offset_exact ? offset.value : -1);
      bucket.end = offset;
    }
    return offset == bucket.end;
  }

  // Returns false if the before images do not fit in memory.
  Result<bool> collect(KeyVersions& versions, Offset to) const {
    if (to == bucket.end) return true;
    const size_t budget = std::max(parts.source().merge_bytes, kMinUndoBytes);
    BatchStream changes = parts.without_loss(bucket, STROM_TRY(reader.read_log(bucket, bucket.end, to)));
    while (const Batch batch = STROM_TRY(changes())) {
      STROM_TRY(parts.check_running());
      if (batch->num_rows() > 0) STROM_TRY(versions.undo(batch));
      if (versions.memory_bytes() > budget && versions.key_count() > 1) return false;
    }
    return true;
  }

  Result<BatchStream> run_shares(HashShare share) const {
    if (share.count >= kMaxUndoPasses)
      return parts.request().cut->lose(parts.request().table.path, "its changes since exceed --merge-memory");
    std::vector<Part> shares;
    for (size_t i = 0; i < kUndoFanOut; ++i) {
      const HashShare smaller{share.index + (i * share.count), share.count * kUndoFanOut};
      shares.emplace_back([self = *this, smaller] { return Rewind(self).run(smaller); });
    }
    return chain(std::move(shares))();
  }
};

Result<BatchStream> rewind_state(const ScanParts& parts, const tier::TableReader& reader,
                                 const SourceBucket& bucket, bool is_shared) {
  const auto open = [&parts, reader, bucket]() -> Result<BucketState> {
    BucketState state = STROM_TRY(reader.read_state(bucket));
    STROM_TRY(check_stores_not_refilled(parts, {bucket}));
    return state;
  };
  return Rewind{parts, reader, bucket, open, true, is_shared}.run({});
}

// Returns null if the table's rows exceed Source::merge_bytes.
Result<Cut::Rows> shared_rows(const ScanParts& parts, Cut::TableUse& use, const SourceBucket& bucket) {
  const std::scoped_lock lock(use.loading);
  if (const auto known = use.rows.find(bucket.id); known != use.rows.end()) return known->second;
  const Source& source = parts.source();
  const model::TableInfo& table = parts.request().table;
  const tier::TableReader reader(source.connection, table, table.schema.columns(), source.timeout);
  BatchStream stream = STROM_TRY(rewind_state(parts, reader, bucket, true));
  std::vector<Batch> rows;
  size_t bytes = use.row_bytes;
  while (Batch batch = STROM_TRY(stream())) {
    STROM_TRY(parts.check_running());
    bytes += columnar::memory_of(*batch);
    if (bytes > source.merge_bytes) return use.rows[bucket.id] = nullptr;
    rows.push_back(std::move(batch));
  }
  use.row_bytes = bytes;
  return use.rows[bucket.id] = std::make_shared<const std::vector<Batch>>(std::move(rows));
}

}  // namespace

Result<BatchStream> read_state_at_cut(const ScanParts& parts, const SourceBucket& bucket) {
  Cut::TableUse& use = parts.request().cut->use_of(parts.request().table.path);
  if (use.shares_rows) {
    if (Cut::Rows rows = STROM_TRY(shared_rows(parts, use, bucket))) return stream_of_rows(std::move(rows));
  }
  return rewind_state(parts, parts.reader(), bucket, false);
}

Result<BatchStream> rewind_found_rows(const ScanParts& parts, const std::vector<SourceBucket>& buckets,
                                      FoundRows found) {
  // A store has no change past its high watermark, so these ends bound what the lookup has seen.
  auto listed = parts.reader().ends(buckets);
  if (listed.code() == ErrorCode::kFencedLeaderEpoch)
    return parts.request().cut->lose(parts.request().table.path, "its log has lost records since");
  const std::map<model::TableBucket, Offset> ends = STROM_TRY(std::move(listed));
  std::vector<Part> all;
  for (const SourceBucket& bucket : buckets) {
    const Offset end = ends.at(bucket.id);
    if (end == bucket.end) continue;
    const auto rows = std::make_shared<const std::vector<Batch>>(std::exchange(found[bucket.id], {}));
    const auto open = [rows, end]() -> Result<BucketState> { return BucketState{end, stream_of_rows(rows)}; };
    all.emplace_back(
        [rewind = Rewind{parts, parts.reader(), bucket, open}] { return Rewind(rewind).run({}); });
  }
  const auto unchanged = std::make_shared<std::vector<Batch>>();
  for (auto& [bucket, batches] : found) std::ranges::move(batches, std::back_inserter(*unchanged));
  all.emplace_back([unchanged]() -> Result<BatchStream> { return stream_of_rows(unchanged); });
  return chain(std::move(all))();
}

bool should_share_rows(const Source& source, const model::TableInfo& table) {
  const model::TableOptions& options = table.options;
  if (!table.has_primary_key() || (source.use_lake && options.lake_enabled && !hides_expired_rows(table)) ||
      (options.changelog_image == model::ChangelogImage::kFull && !options.kv_ttl))
    return false;
  const std::optional<int64_t> rows = estimate_table_rows(source, table);
  return rows && std::cmp_less(*rows, source.merge_bytes / kAssumedRowBytes);
}

}  // namespace strom::scan
