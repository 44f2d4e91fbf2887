#include "scan/union_scan.h"

#include <arrow/record_batch.h>

#include "async/thread_worker.h"
#include "scan/cut.h"
#include "scan/history/history_plan.h"
#include "scan/lake_snapshot.h"
#include "scan/missing_columns.h"
#include "scan/refill_view.h"

namespace strom::scan {

using columnar::Batch;

namespace {

constexpr int kMaxPlans = 8;

// The error, with its likely cause if the table no longer has the scan's schema.
Error with_schema_change(const ScanParts& parts, const Error& error) {
  const model::TableInfo& table = parts.request().table;
  const auto now = parts.source().ask(&client::Admin::table, table.path);
  if (!now.ok() || now->table_id != table.table_id || now->schema_id == table.schema_id) return error;
  return reword(error, "{}. Table {} was altered during the scan; run it again", error.message, table.path);
}

// Many requests name the table, so one that has taken its name causes errors of any kind.
Status check_not_replaced(const ScanParts& parts, const Error& error) {
  const ScanRequest& request = parts.request();
  if (request.cut == nullptr || error.code == ErrorCode::kNetwork || error.code == ErrorCode::kRequestTimeOut)
    return {};
  const auto now = parts.source().ask(&client::Admin::table, request.table.path);
  if (now.ok() && now->table_id == request.table.table_id && now->refill.count > request.table.refill.count)
    return refilled_since(parts);
  if (now.ok() ? now->table_id == request.table.table_id : now.code() != ErrorCode::kTableNotExist) return {};
  return request.cut->lose(request.table.path, "it was dropped since");
}

// Returns the error, with the offer to read the lake alone if a bucket is unavailable.
Error with_lake_offer(const ScanParts& parts, Error error) {
  const bool unavailable =
      error.code == ErrorCode::kLeaderNotAvailable || error.code == ErrorCode::kNotLeaderOrFollower;
  if (!unavailable) return error;
  const auto registered = usable_snapshot(parts);
  if (!registered.ok() || !*registered) return error;
  const model::TablePath& path = parts.request().table.path;
  return reword(error,
                "{}. The rows that are already in the lake need no leader: query {}.\"{}$lake\", or run "
                "`strom scan {} --lake-only`",
                error.message, path.database, path.table, path);
}

}  // namespace

Result<std::unique_ptr<UnionScan>> UnionScan::open(const Source& source, ScanRequest request,
                                                   const std::atomic<bool>* cancelled) {
  for (int attempt = 1;; ++attempt) {
    std::unique_ptr<UnionScan> scan(new UnionScan(STROM_TRY(ScanParts::make(source, request, cancelled))));
    const Status planned = scan->plan();
    if (planned.ok()) return scan;
    // With a cut, the statement starts over.
    if (request.cut != nullptr || attempt == kMaxPlans || planned.code() != ErrorCode::kLogOffsetOutOfRange)
      return planned.error();
    const auto now = source.ask(&client::Admin::table, request.table.path);
    if (!now.ok() || !request.table.adopt_refill(*now)) return planned.error();
  }
}

UnionScan::UnionScan(std::unique_ptr<ScanParts> parts) : parts_(std::move(parts)) {}
UnionScan::~UnionScan() = default;

const columnar::SchemaPtr& UnionScan::schema() const { return parts_->schema(); }

size_t UnionScan::parallelism() const {
  const std::lock_guard lock(mutex_);
  return std::max<size_t>(plan_->parts.size(), 1);
}

Status UnionScan::plan() {
  while (true) {
    STROM_TRY(parts_->check_running());
    const ScanRequest& request = parts_->request();
    if (request.cut != nullptr && attempts_ > 0) {
      Cut::TableUse& use = request.cut->use_of(request.table.path);
      const std::scoped_lock lock(use.listing);
      use.snapshot.reset();
      if (use.scans == 1 && !request.cut->is_transaction()) request.cut->forget(request.table);
    }
    auto planned = reads_history(request) ? plan_history(*parts_) : plan_scan(*parts_);
    const bool raced = planned.code() == ErrorCode::kLakeSnapshotNotExist ||
                       planned.code() == ErrorCode::kPartitionNotExists;
    if (++attempts_ < kMaxPlans && raced) continue;
    if (!planned.ok()) {
      STROM_TRY(check_not_replaced(*parts_, planned.error()));
      return with_lake_offer(*parts_, planned.error());
    }
    plan_ = *std::move(planned);
    next_part_ = finished_parts_ = 0;
    progress_ = plan_->parts.empty() ? 1 : 0;
    lake_lacks_columns_ = lacks_system_columns(*plan_);
    return plan_->omits_older_rows ? report_missing_once() : Status();
  }
}

Status UnionScan::report_missing_once() {
  if (!reported_missing_) STROM_TRY(report_missing_values(*parts_, *plan_));
  reported_missing_ = true;
  return {};
}

Result<Batch> UnionScan::pull(Cursor& cursor) {
  while (true) {
    STROM_TRY(parts_->check_running());
    if (!cursor.stream_) {
      std::unique_lock lock(mutex_);
      cursor.plan_ = plan_;
      if (next_part_ == plan_->parts.size()) return Batch();
      const Part& part = plan_->parts[next_part_++];
      lock.unlock();
      cursor.stream_ = STROM_TRY(part());
    }
    Batch batch = STROM_TRY(cursor.stream_());
    if (batch == nullptr) {
      cursor.stream_ = nullptr;
      const std::lock_guard lock(mutex_);
      if (cursor.plan_ == plan_)
        progress_ = static_cast<double>(++finished_parts_) / static_cast<double>(plan_->parts.size());
    } else if (batch->num_rows() > 0) {
      return batch;
    }
  }
}

// A later lake commit lets expiry delete the plan's files, and retention its log records and partitions.
Status UnionScan::recover(const Error& error) {
  STROM_TRY(parts_->check_running());
  STROM_TRY(check_not_replaced(*parts_, error));
  const auto latest = usable_snapshot(*parts_);
  const bool replaced = latest.ok() && *latest && plan_->snapshot != (*latest)->node.latest()->id;
  // A new plan names the earliest time that retention has left.
  const bool outrun = parts_->request().as_of_ms && error.code == ErrorCode::kLogOffsetOutOfRange;
  if (!returned_rows_ && attempts_ < kMaxPlans &&
      (replaced || outrun || error.code == ErrorCode::kPartitionNotExists)) {
    return plan();
  }
  const bool may_have_expired = replaced && plan_->snapshot && error.code != ErrorCode::kAuthorization &&
                                error.code != ErrorCode::kRequestTimeOut;
  const bool has_changed = may_have_expired || error.code == ErrorCode::kLogOffsetOutOfRange ||
                           error.code == ErrorCode::kPartitionNotExists ||
                           error.code == ErrorCode::kInvalidColumnProjection;
  if (has_changed && parts_->request().cut != nullptr) parts_->request().cut->mark_lost();
  if (!replaced || !plan_->snapshot || error.code == ErrorCode::kInvalidColumnProjection)
    return with_lake_offer(*parts_, with_schema_change(*parts_, error));
  return reword(error, "{}. Lake snapshot {} of {} may have expired during the scan; run it again",
                error.message, *plan_->snapshot, parts_->request().table.path);
}

Result<Batch> UnionScan::next(Cursor& cursor) {
  while (true) {
    Result<Batch> batch = pull(cursor);
    STROM_TRY(parts_->check_running());
    const std::lock_guard lock(mutex_);
    if (cursor.plan_ == plan_) {
      if (batch.ok()) {
        if (lake_lacks_columns_ && *batch != nullptr && has_missing_values(parts_->request(), *batch))
          STROM_TRY(report_missing_once());
        returned_rows_ |= *batch != nullptr;
        return batch;
      }
      STROM_TRY(recover(batch.error()));
    }
    cursor.stream_ = nullptr;
  }
}

Status UnionScan::read(size_t threads, const std::function<Result<bool>(const Batch&)>& consume) {
  std::mutex consuming;
  std::optional<Status> outcome;
  const auto work = [&] {
    Cursor cursor;
    while (true) {
      const Result<Batch> batch = next(cursor);
      const std::lock_guard lock(consuming);
      if (outcome || (batch.ok() && *batch == nullptr)) return;
      const Result<bool> more = batch.ok() ? consume(*batch) : batch.error();
      if (more.ok() && *more) continue;
      outcome = more.ok() ? Status() : Status(more.error());
      parts_->stop();
    }
  };
  {
    const size_t others = std::clamp<size_t>(threads, 1, parallelism()) - 1;
    std::optional<async::ThreadWorker> pool;
    if (others > 0) pool.emplace(others, "scan");
    for (size_t i = 0; i < others; ++i) pool->submit(work);
    work();
  }
  return outcome.value_or(Status());
}

Result<bool> UnionScan::resume() {
  const std::lock_guard lock(mutex_);
  auto planned = plan_continuation(*parts_, *plan_);
  if (planned.code() == ErrorCode::kPartitionNotExists) return false;
  plan_ = STROM_TRY(std::move(planned));
  next_part_ = finished_parts_ = 0;
  returned_rows_ = true;
  return !plan_->parts.empty();
}

}  // namespace strom::scan
