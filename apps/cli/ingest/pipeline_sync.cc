#include "cli/ingest/pipeline_sync.h"

#include "base/quantity.h"
#include "client/ingest.h"
#include "text/progress.h"

namespace strom::app {

using model::IngestTableReport;

namespace {

// Returns the copied share of all rows, or nothing unless the source has estimated each unfinished table.
std::optional<double> copied_share(const model::PipelineStatus& status) {
  double left = 0;
  for (const IngestTableReport& table : status.report.tables) {
    if (table.state > model::IngestTableState::kCopying) continue;
    if (!table.estimated_rows) return std::nullopt;
    left +=
        std::max(static_cast<double>(*table.estimated_rows) - static_cast<double>(table.copied_rows), 0.0);
  }
  if (left == 0) return std::nullopt;
  const auto copied = static_cast<double>(status.total(&IngestTableReport::copied_rows));
  return copied / (copied + left);
}

Error sync_timeout(const model::PipelineStatus& status, Millis limit) {
  const std::string error = status.first_error();
  return make_error(ErrorCode::kRequestTimeOut, "timed out after {}; pipeline {} is {}{}{}",
                    format_duration(limit), status.pipeline.name, to_string(status.state()),
                    error.empty() ? "" : ": ", error);
}

}  // namespace

Result<model::PipelineStatus> await_pipeline(Session& session, const std::string& name, SyncLimits limits) {
  const auto now = [&] { return std::chrono::nanoseconds(session.runtime().clock().monotonic_ns()); };
  const auto began = now();
  // A worker that fails repeatedly looks healthy after each start, so new rows end a run of failures.
  std::optional<std::chrono::nanoseconds> failing_since;
  auto last_error = began;
  int64_t most_rows = 0;
  text::Progress progress("ingested");
  for (model::PipelineSync wait;;) {
    auto next = session.run([&](async::Deadline until) {
      return client::sync_pipeline(session.connection(), name, wait, until);
    });
    if (!next.ok() && next.code() != ErrorCode::kInvalidConfig) return next.error();
    auto status = STROM_TRY(session.run(
        [&](async::Deadline until) { return client::pipeline_status(session.connection(), name, until); }));
    if (!next.ok() && status.state() == model::PipelineState::kStopped)
      return Error{next.code(), status.first_error()};
    wait = STROM_TRY(std::move(next));
    if (wait.reached) return status;
    const int64_t rows =
        status.total(&IngestTableReport::copied_rows) + status.total(&IngestTableReport::changes);
    progress.show(static_cast<uint64_t>(rows), copied_share(status));
    // The counts start again with each worker, so a long time without an error ends the run too.
    if (rows > most_rows || (status.report.error.empty() && now() - last_error > limits.failing))
      failing_since.reset();
    most_rows = std::max(most_rows, rows);
    if (limits.total && now() - began > *limits.total) return sync_timeout(status, *limits.total);
    if (status.report.error.empty()) continue;
    last_error = now();
    if (!failing_since) failing_since = now();
    if (now() - *failing_since > limits.failing) return sync_timeout(status, limits.failing);
  }
}

}  // namespace strom::app
