// The part of RefillJob that gives the buckets their new rows.
#include <algorithm>

#include "async/join.h"
#include "base/logging.h"
#include "server/metadata/metadata_reader.h"
#include "server/refill/refill_job.h"
#include "server/refill/successor_checks.h"

namespace strom::server {

using async::Task;
using model::Offset;
using model::TableBucket;

namespace {

// The lake gets back the rows that it had.
BucketCopy::Span untiered_span(const model::RefillCut::Bucket& cut) {
  return {std::min(cut.end, std::max(cut.start, cut.tiered.value_or(cut.start))), cut.end};
}

// Returns the bucket of `successor` that has the new rows of the target's.
std::optional<TableBucket> counterpart(const coordinator::BucketPlace& target, model::BucketId bucket,
                                       const coordinator::TableState* successor) {
  if (successor == nullptr) return std::nullopt;
  if (target.partition == nullptr) return TableBucket{successor->id(), std::nullopt, bucket};
  const auto found = successor->partitions.find(target.partition->name);
  if (found == successor->partitions.end()) return std::nullopt;
  return TableBucket{successor->id(), found->second.registration.partition_id, bucket};
}

}  // namespace

Task<Result<RefillJob::Ranges>> RefillJob::read_successor() {
  if (!decided_.successor) co_return Ranges();
  const coordinator::TableState* successor = state_.find_table(*decided_.successor);
  if (successor == nullptr) co_return Error{ErrorCode::kLogOffsetOutOfRange, "the new rows are gone"};
  Ranges ranges = STROM_CO_TRY(co_await read_ranges(buckets_in(*successor, {})));
  int64_t records = 0;
  for (const auto& [bucket, range] : ranges) records += range.high_watermark();
  if (records == decided_.successor_records) co_return ranges;
  co_return make_error(ErrorCode::kLogOffsetOutOfRange,
                       "the servers have {} records of the new rows, expected {}", records,
                       decided_.successor_records);
}

Result<const model::RefillCut*> RefillJob::undone_cut() const {
  const coordinator::ReplacementState* undone = find_record(decided_.undoes);
  if (undone != nullptr && undone->cut) return &*undone->cut;
  return Error{ErrorCode::kLogOffsetOutOfRange, "the record of the old rows is gone"};
}

// Before the cut, an undo can still fail without a trace.
Task<Status> RefillJob::check_undone_rows() {
  if (decided_.scope.swaps_partitions) co_return Status();
  const model::RefillCut cut = *STROM_CO_TRY(undone_cut());
  for (const auto& [name, bucket] : cut.buckets) {
    BucketCopy::Span span = untiered_span(bucket);
    if (info_.has_primary_key() && (!bucket.tiered || decided_.lake != model::Refill::LakeStep::kRestore))
      span.from = span.to;
    if (info_.has_primary_key()) span.from = std::min(span.from, span.to - 1);
    if (span.from < span.to && state_.find_bucket(name)) STROM_CO_TRY(co_await time_at(name, span.from));
  }
  co_return check_is_current();
}

Task<Status> RefillJob::fill_bucket(TableBucket name, const Ranges& successor, const kv::Table* rows) {
  STROM_CO_TRY(check_is_current());
  const BucketLink target = link(name);
  BucketCopy copy(target, info_, decided_.count, progress_);
  if (decided_.undoes) {
    const auto& old = STROM_CO_TRY(undone_cut())->buckets;
    const coordinator::ReplacementState* own = find_record(id_);
    const bool has_end = own != nullptr && own->cut && own->cut->buckets.contains(name);
    if (!info_.has_primary_key()) {
      if (old.contains(name))
        STROM_CO_TRY(co_await copy.append_log(target, untiered_span(old.at(name)), false));
    } else if (old.contains(name)) {
      const auto end = has_end ? std::optional(own->cut->buckets.at(name).end) : std::nullopt;
      STROM_CO_TRY(co_await copy.revert_rows(*rows, old.at(name).end, end));
    } else {
      STROM_CO_TRY(co_await copy.replace_rows(nullptr));
    }
  } else {
    const auto from = counterpart(state_.find_bucket(name).value(), name.bucket,
                                  decided_.successor ? state_.find_table(*decided_.successor) : nullptr);
    const BucketLink source = link(from.value_or(name));
    const Offset end(from && successor.contains(*from) ? successor.at(*from).high_watermark() : 0);
    if (info_.has_primary_key() && (end > Offset(0) || !decided_.scope.swaps_partitions)) {
      STROM_CO_TRY(co_await copy.replace_rows(from ? &source : nullptr));
    } else if (end > Offset(0)) {
      STROM_CO_TRY(co_await copy.append_log(source, {Offset(0), end}, true));
    }
  }
  found_rows_ =
      found_rows_ && copy.found_rows() ? std::optional(*found_rows_ + *copy.found_rows()) : std::nullopt;
  filled_.insert(name);
  co_return Status();
}

Task<Status> RefillJob::fill() {
  const Ranges successor = STROM_CO_TRY(co_await read_successor());
  std::shared_ptr<kv::Table> rows;
  if (decided_.undoes && info_.has_primary_key()) {
    auto schemas = STROM_CO_TRY(co_await read_schemas(coordinator_.store(), info_.path));
    rows = STROM_CO_TRY(kv::Table::make(std::make_shared<model::TableInfo>(info_),
                                        std::make_shared<kv::Schemas>(std::move(schemas))));
  }
  STROM_CO_TRY(check_is_current());
  std::vector<TableBucket> buckets;
  if (!decided_.undoes || !decided_.scope.swaps_partitions) buckets = buckets_in(table(), decided_.scope);
  std::erase_if(buckets, [&](const TableBucket& bucket) { return filled_.contains(bucket); });
  const auto fill_one = [&](TableBucket name) { return fill_bucket(name, successor, rows.get()); };
  for (Status& done :
       co_await async::for_each(scope_.loop(), std::move(buckets), kRefilledBucketsAtOnce, fill_one)) {
    if (!done.ok()) found_rows_.reset();
    STROM_CO_TRY(std::move(done));
  }
  STROM_CO_TRY(check_is_current());
  // The backup learns of the next step at once, and a restore would then take what it has for all rows.
  BackupUploads uploads(around_.home, table(), {filled_.begin(), filled_.end()});
  for (; !co_await uploads.poll(around_.site); ++progress_) {
    co_await async::sleep_for(scope_.loop(), kRefillUploadPoll, &scope_.stop_source());
    STROM_CO_TRY(check_is_current());
  }
  if (!uploads.error().empty())
    log_warn("coordinator", "the backup lacks the new rows of a refill table={} reason={}", info_.path,
             uploads.error());
  // A bucket of the successor may have lost rows before it was read.
  STROM_CO_TRY(co_await read_successor());
  co_return co_await advance(coordinator::AdvanceRefill::Kind::kFill, found_rows_.value_or(-1));
}

}  // namespace strom::server
