// strom lake sync: notes the high watermarks, requests rounds, and polls until the lake has reached them. The
// coordinator then verifies the lake.
#include "admin/lake_worker.h"
#include "cli/admin/lake_commands.h"
#include "cli/output/row_sink.h"
#include "cli/transaction_notice.h"
#include "text/progress.h"

namespace strom::app {

using async::Deadline;
using client::LakeStatus;
using client::LakeTableStatus;
using model::TieringState;

namespace {

constexpr auto kFirstSyncPoll = std::chrono::milliseconds(10);
constexpr auto kLongestSyncPoll = std::chrono::milliseconds(200);
// How long a worker may take to appear: after a failover, or a restart of the built-in one.
constexpr int64_t kWorkerGraceMs = 3000;
// Fluss's job 0.9.1 commits no round without rows, so it never passes empty batches at the end of a log.
constexpr int kMaxIdleRounds = 3;

using LakeTargets = std::map<model::TableBucket, client::BucketLakeLag>;

int64_t rows_not_in_lake(const LakeTargets& targets, const model::LakeOffsets& tiered) {
  int64_t rows = 0;
  for (const auto& [bucket, lag] : targets) {
    const auto found = tiered.find(bucket);
    const model::Offset reached =
        found == tiered.end() ? lag.lake_end : std::max(lag.lake_end, found->second);
    rows += std::max<int64_t>(lag.high_watermark - reached, 0);
  }
  return rows;
}

class LakeSync {
 public:
  LakeSync(Session& session, model::TablePath path)
      : session_(session), lake_(session.connection()), path_(std::move(path)) {}
  // Returns the table's status once it has all rows.
  Result<LakeTableStatus> run();
  int64_t rows() const { return rows_; }

 private:
  Result<LakeStatus> status() {
    return session_.run([this](Deadline until) { return lake_.status(path_, until); });
  }
  Result<LakeTargets> lag() {
    return session_.run([this](Deadline until) { return lake_.lag(path_, until); });
  }
  Status check_logs(const LakeTableStatus& table);
  Status verify(model::TableId table);
  bool awaits_round(const LakeStatus& status) const;
  Result<bool> is_complete(const LakeStatus& status);
  Status request_round(int64_t left);
  Status check_progress(const LakeStatus& status, int64_t left);

  Session& session_;
  client::LakeClient lake_;
  const model::TablePath path_;
  LakeTargets targets_;
  int64_t rows_ = 0;
  model::Timestamp requested_;                       // by the coordinator's clock
  std::optional<model::Timestamp> first_round_end_;  // that round may have begun before the request
  int64_t left_at_request_ = -1;
  int idle_rounds_ = 0;
};

Status LakeSync::request_round(int64_t left) {
  idle_rounds_ = left == left_at_request_ ? idle_rounds_ + 1 : 0;
  left_at_request_ = left;
  if (idle_rounds_ == kMaxIdleRounds) {
    return make_error(
        ErrorCode::kUnknownServerError,
        "table {}: {} rounds ended without tiering the last {} log offsets; see the worker's log", path_,
        kMaxIdleRounds, left);
  }
  requested_ = STROM_TRY(session_.run([this](Deadline until) { return lake_.request_sync(path_, until); }));
  return {};
}

Status LakeSync::check_progress(const LakeStatus& status, int64_t left) {
  const LakeTableStatus& table = status.tables.front();
  if (table.state == TieringState::kFailed && table.error_time >= requested_)
    return make_error(ErrorCode::kUnknownServerError, "tiering of table {} failed: {}", path_, table.error);
  if (table.state == TieringState::kPending && status.now - requested_ > kWorkerGraceMs) {
    const std::string missing = admin::missing_lake_worker(status, table);
    if (!missing.empty()) return Error{ErrorCode::kLakeStorageNotConfigured, missing};
  }
  if (table.state != TieringState::kScheduled) return {};
  // The round ended early, a new coordinator has not seen the request, or a partition was dropped.
  const LakeTargets existing = STROM_TRY(lag());
  std::erase_if(targets_, [&](const auto& entry) { return !existing.contains(entry.first); });
  return request_round(left);
}

// The lag of such a bucket is 0, although its rows may have reused offsets and never be tiered.
Status LakeSync::check_logs(const LakeTableStatus& table) {
  for (const auto& [bucket, log] : STROM_TRY(lag())) {
    const auto tiered = table.offsets.find(bucket);
    if (tiered == table.offsets.end() || tiered->second <= log.high_watermark) continue;
    return make_error(ErrorCode::kLogOffsetOutOfRange,
                      "the lake has bucket {} of table {} up to offset {}, but its log ends at {}; {}",
                      bucket.bucket, path_, tiered->second, log.high_watermark,
                      model::lake_repair_advice(path_));
  }
  return {};
}

// Earlier releases of the server cannot.
Status LakeSync::verify(model::TableId table) {
  const Status verified = session_.run([&](Deadline until) { return lake_.verify(path_, table, until); });
  if (verified.ok() || verified.code() == ErrorCode::kUnsupportedVersion) return {};
  return in_context(verified.error(), "the lake of table {} is not verified", path_);
}

// Even without new rows, a Strom worker's round registers what other engines have committed.
bool LakeSync::awaits_round(const LakeStatus& status) const {
  const LakeTableStatus& table = status.tables.front();
  if (!table.snapshot_id) return false;
  if (table.state == TieringState::kScheduled || table.state == TieringState::kFailed) return false;
  // At a short freshness, the table may never be seen between two rounds.
  if (std::max(table.round_time, table.error_time) > first_round_end_ && first_round_end_ >= requested_)
    return false;
  if (table.state == TieringState::kTiering) return !table.worker.starts_with("flink@");
  if (table.lacks_worker || table.format == "lance") return false;
  if (status.builtin) return status.worker_error.empty();
  return status.worker_seen && status.now - requested_ <= kWorkerGraceMs;
}

// All rows are tiered. Those that the Flink job tiered into a Paimon table with deletion vectors still lag
// until a Strom worker's round makes them readable.
Result<bool> LakeSync::is_complete(const LakeStatus& status) {
  if (rows_ == 0) return !awaits_round(status);
  bool is_readable = true;
  for (const auto& [bucket, log] : STROM_TRY(lag())) {
    const auto target = targets_.find(bucket);
    if (target != targets_.end() && log.lake_end < target->second.high_watermark) is_readable = false;
  }
  if (is_readable) return true;
  if (status.tables.front().state == TieringState::kFailed) STROM_TRY(check_progress(status, 0));
  return !awaits_round(status);
}

Result<LakeTableStatus> LakeSync::run() {
  const LakeTableStatus before = STROM_TRY(status()).tables.at(0);
  const model::TableId id = before.table;
  targets_ = STROM_TRY(lag());
  rows_ = rows_not_in_lake(targets_, {});
  if (rows_ > 0 || before.snapshot_id) STROM_TRY(request_round(rows_));
  text::Progress progress("tiered");
  for (async::Duration pause = kFirstSyncPoll;;
       pause = std::min<async::Duration>(2 * pause, kLongestSyncPoll)) {
    const LakeStatus now = STROM_TRY(status());
    if (now.tables.size() != 1 || now.tables.front().table != id)
      return make_error(ErrorCode::kTableNotExist, "table {} was dropped during the sync", path_);
    const int64_t left = rows_not_in_lake(targets_, now.tables.front().offsets);
    if (left == 0 && STROM_TRY(is_complete(now))) {
      STROM_TRY(check_logs(now.tables.front()));
      STROM_TRY(verify(id));
      return now.tables.front();
    }
    if (first_round_end_ < requested_)
      first_round_end_ = std::max(now.tables.front().round_time, now.tables.front().error_time);
    if (left > 0) {
      progress.show(static_cast<uint64_t>(rows_ - left),
                    static_cast<double>(rows_ - left) / static_cast<double>(rows_));
      STROM_TRY(check_progress(now, left));
    }
    session_.run([&](Deadline until) { return session_.connection().pause(pause, until); });
  }
}

}  // namespace

Status sync_lake_table(Session& session, const model::TablePath& path, Output output) {
  warn_of_open_transactions(session,
                            [&path](const client::TransactionTable& table) { return table.path == path; });
  LakeSync sync(session, path);
  const LakeTableStatus table = STROM_TRY(sync.run());
  if (output == Output::kJson) {
    return print_json({{"table", path.to_string()},
                       {"rows", sync.rows()},
                       {"snapshot", table.snapshot_id ? Json(*table.snapshot_id) : Json()}});
  }
  if (!table.snapshot_id) return write_out(stdout, fmt::format("{} has no rows to tier\n", path));
  return write_out(stdout, fmt::format("{} is in the lake: offsets advanced by {}, {} snapshot {} in {}\n",
                                       path, sync.rows(), table.format, *table.snapshot_id, table.location));
}

}  // namespace strom::app
