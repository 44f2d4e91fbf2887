#include "scan/history/replay.h"

#include <algorithm>

#include <arrow/array.h>
#include <arrow/array/util.h>
#include <arrow/record_batch.h>
#include <arrow/scalar.h>

#include "columnar/arrow_status.h"
#include "format/change_type.h"
#include "scan/history/key_versions.h"
#include "scan/history/timeline.h"
#include "tier/bucket_plan.h"

namespace strom::scan {

using columnar::Batch;
using columnar::BatchStream;
using model::Offset;

namespace {

constexpr size_t kMinReplayBytes = size_t{64} << 10;
constexpr size_t kMaxReplayPasses = 1024;
constexpr size_t kReplayFanOut = 4;

class Replayer : public std::enable_shared_from_this<Replayer> {
 public:
  Replayer(std::shared_ptr<const WideScan> scan, Replay replay)
      : scan_(std::move(scan)),
        table_(scan_->outer().request().table),
        replay_(std::move(replay)),
        budget_(std::max(scan_->outer().source().merge_bytes, kMinReplayBytes)) {}

  Part part(HashShare share) const {
    return [self = shared_from_this(), share] { return self->open(share); };
  }

 private:
  using Step = Status (KeyVersions::*)(const Batch&);

  Result<BatchStream> open(HashShare share) const {
    std::vector<Part> parts;
    Offset to = replay_.to;
    if (replay_.from_state) {
      // The store is opened first, because its offset ends the changes to undo.
      auto rows = std::make_shared<BatchStream>(scan_->outer().without_loss(
          replay_.bucket, STROM_TRY(scan_->inner().state(replay_.bucket, &to)())));
      parts.emplace_back([rows]() -> Result<BatchStream> { return std::move(*rows); });
      if (to < replay_.cut) return failure("its KV store is behind its changelog; run the query again");
    }
    for (const columnar::Split& split : replay_.splits) parts.push_back(scan_->inner().split(split));
    auto versions = std::make_shared<KeyVersions>(table_.schema.primary_key(), share);
    if (!STROM_TRY(collect(*versions, &KeyVersions::apply, {replay_.from, replay_.cut})) ||
        !STROM_TRY(collect(*versions, &KeyVersions::undo, {replay_.cut, to}))) {
      versions.reset();
      parts.clear();
      return open_shares(share);
    }
    STROM_TRY(versions->compact());
    const auto self = shared_from_this();
    for (Part& base : parts) {
      base = transform_part(std::move(base), [self, versions](const Batch& rows) -> Result<Batch> {
        return self->finish(STROM_TRY(versions->untouched(rows)));
      });
    }
    parts.emplace_back([self, versions]() -> Result<BatchStream> {
      return BatchStream([self, versions, next = size_t{0}]() mutable -> Result<Batch> {
        if (next == versions->batches().size()) return Batch();
        return self->finish(versions->batches()[next++]);
      });
    });
    return chain(std::move(parts))();
  }

  // Returns false if the versions do not fit in memory.
  Result<bool> collect(KeyVersions& versions, Step step, std::pair<Offset, Offset> range) const {
    if (range.first >= range.second) return true;
    tier::SourceBucket bucket = replay_.bucket;
    bucket.end = range.second;
    BatchStream changes =
        scan_->outer().without_loss(bucket, STROM_TRY(scan_->inner().log(bucket, range.first)()));
    while (const Batch batch = STROM_TRY(changes())) {
      STROM_TRY(scan_->outer().check_running());
      if (batch->num_rows() == 0) continue;
      const Status taken = (versions.*step)(batch);
      if (taken.code() == ErrorCode::kInvalidTimestamp) return failure(taken.error().message);
      STROM_TRY(taken);
      if (versions.memory_bytes() <= budget_) continue;
      STROM_TRY(versions.compact());
      // Without this headroom, every further batch would cause a compaction.
      if (versions.memory_bytes() > budget_ / 4 * 3 && versions.key_count() > 1) return false;
    }
    return true;
  }

  Result<BatchStream> open_shares(HashShare share) const {
    if (share.count >= kMaxReplayPasses) {
      return make_error(ErrorCode::kRecordTooLarge,
                        "the changed rows of {} of {} do not fit in {} passes of {} bytes; raise the "
                        "--merge-memory of `strom sql`",
                        tier::describe(replay_.bucket), table_.path, kMaxReplayPasses, budget_);
    }
    std::vector<Part> shares;
    shares.reserve(kReplayFanOut);
    for (size_t i = 0; i < kReplayFanOut; ++i)
      shares.push_back(part({share.index + (i * share.count), share.count * kReplayFanOut}));
    return chain(std::move(shares))();
  }

  Result<Batch> without_expired(const Batch& rows) const {
    const std::optional<std::string>& name = table_.options.kv_ttl_time_column;
    if (!replay_.expired_before_ms || !name) return rows;
    const std::shared_ptr<arrow::Array> column = rows->GetColumnByName(*name);
    std::vector<int32_t> kept;
    for (int32_t row = 0; row < rows->num_rows(); ++row) {
      const format::Value value = columnar::value_at(*column, row);
      int64_t time = INT64_MAX;
      if (value.is<int64_t>()) time = value.get<int64_t>();
      if (value.is<format::Timestamp>()) time = value.get<format::Timestamp>().millis;
      if (time >= *replay_.expired_before_ms) kept.push_back(row);
    }
    return columnar::take(rows, kept);
  }

  Result<Batch> finish(const Batch& all) const {
    Batch rows = STROM_TRY(without_expired(all));
    const std::shared_ptr<arrow::Array> written = rows->GetColumnByName(columnar::kTimestampColumn);
    const int64_t* times = int64_values(rows, columnar::kTimestampColumn);
    for (int64_t row = 0; row < rows->num_rows(); ++row) {
      if (written->IsNull(row) || times[row] <= replay_.time_ms) continue;
      return failure(fmt::format("the lake has a row of {} that the changelog does not explain",
                                 instant_text(times[row])));
    }
    // The rows of a table are inserts, whichever change they come from.
    const arrow::Int8Scalar insert(static_cast<int8_t>(format::ChangeType::kInsert));
    arrow::ArrayVector columns = rows->columns();
    columns[static_cast<size_t>(rows->schema()->GetFieldIndex(columnar::kChangeColumn))] =
        STROM_TRY(columnar::from_arrow(arrow::MakeArrayFromScalar(insert, rows->num_rows())));
    return scan_->narrow(arrow::RecordBatch::Make(rows->schema(), rows->num_rows(), std::move(columns)));
  }

  Error failure(std::string_view reason) const {
    return make_error(ErrorCode::kInvalidTimestamp, "cannot read {} of {} as of {}: {}",
                      tier::describe(replay_.bucket), table_.path, instant_text(replay_.time_ms), reason);
  }

  const std::shared_ptr<const WideScan> scan_;
  const model::TableInfo& table_;
  const Replay replay_;
  const size_t budget_;
};

}  // namespace

Result<std::shared_ptr<const WideScan>> make_replay_scan(const ScanParts& parts) {
  const model::TableInfo& table = parts.request().table;
  std::vector<std::string> extra = table.schema.primary_key();
  if (table.options.kv_ttl_time_column) extra.push_back(*table.options.kv_ttl_time_column);
  extra.insert(extra.end(), {columnar::kTimestampColumn, columnar::kChangeColumn});
  return WideScan::make(parts, extra);
}

Part replay_part(std::shared_ptr<const WideScan> scan, Replay replay) {
  STROM_CHECK(replay.from <= replay.cut && replay.cut <= replay.to, "replay of {} to {} around {}",
              replay.from, replay.to, replay.cut);
  return std::make_shared<const Replayer>(std::move(scan), std::move(replay))->part({});
}

}  // namespace strom::scan
