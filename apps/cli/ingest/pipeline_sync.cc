#include "cli/ingest/pipeline_sync.h"

#include "base/contains.h"
#include "base/quantity.h"
#include "cli/transaction_notice.h"
#include "client/ingest.h"
#include "model/mirror_report.h"
#include "text/progress.h"

namespace strom::app {

using model::IngestTableReport;

namespace {

// A mirror's sync also needs its groups, its schemas, and the source of its promoted targets.
std::string sync_obstacle(const model::PipelineReport& report) {
  if (!report.error.empty()) return report.error;
  const model::MirrorReport& mirror = *report.mirror;
  if (mirror.schemas && !mirror.schemas->error.empty()) return mirror.schemas->error;
  if (mirror.groups && !mirror.groups->error.empty()) return mirror.groups->error;
  const auto unwatched =
      std::ranges::find(report.warnings, model::kSourceUnwatched, &model::SourceWarning::code);
  return unwatched == report.warnings.end() ? "" : unwatched->message;
}

Error sync_timeout(const model::PipelineStatus& status, Millis limit) {
  std::string error = status.first_error();
  if (error.empty()) error = sync_obstacle(status.report);
  if (error.empty() && !status.report.mirror->sync_waits_for.empty())
    error = "the sync waits for " + status.report.mirror->sync_waits_for;
  return make_error(ErrorCode::kRequestTimeOut, "timed out after {}; pipeline {} is {}{}{}",
                    format_duration(limit), status.pipeline.name, to_string(status.state()),
                    error.empty() ? "" : ": ", error);
}

std::string stop_message(const model::PipelineStatus& status) {
  const int64_t stopped = status.tables_in(model::IngestTableState::kStopped);
  if (stopped < 2) return status.first_error();
  return fmt::format("{}\n{} tables are stopped; see `strom ingest status {}`", status.first_error(), stopped,
                     status.pipeline.name);
}

void warn_of_held_topics(Session& session, const model::PipelineStatus& status) {
  if (status.pipeline.source() != model::PipelineSource::kOwnTopics) return;
  warn_of_open_transactions(session, [&status](const client::TransactionTable& held) {
    return std::ranges::count(status.report.tables, held.topic, &IngestTableReport::source) > 0;
  });
}

// Returns the status as far as it concerns the targets and groups that a wait names, or all of it if that
// names none.
model::PipelineStatus narrowed(model::PipelineStatus status, const model::PipelineSync& wait) {
  const std::vector<std::string>& targets = wait.targets;
  if (targets.empty() && wait.groups.empty()) return status;
  model::PipelineReport& report = status.report;
  std::erase_if(report.tables, [&](const IngestTableReport& table) {
    const model::TablePath path = status.pipeline.target_path(table.table);
    return !contains(targets, table.source) && !contains(targets, path.table) &&
           !contains(targets, path.to_string());
  });
  // What the whole pipeline waits for may be another target.
  model::MirrorReport mirror = *report.mirror;
  mirror.sync_waits_for.clear();
  if (!targets.empty()) report.mirror.set(std::move(mirror));
  if (!report.only_targets_fail) return status;
  report.error.clear();
  for (const IngestTableReport& table : report.tables) {
    if (report.error.empty() && !table.retrying.empty())
      report.error = fmt::format("{}: {}", table.source, table.retrying);
  }
  for (const auto& [group, result] : report.mirror->group_syncs) {
    if (report.error.empty() && contains(wait.groups, group)) report.error = result.retrying;
  }
  return status;
}

}  // namespace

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

// The response comes only after the source check, so it needs a connection that waits longer than others.
async::Task<Result<model::IngestJobResult>> send_checked_change(Session& session,
                                                                model::PipelineChange change,
                                                                async::Deadline deadline) {
  client::ConnectionOptions options = session.connection().options();
  options.request_timeout += change.check_timeout;
  const auto connection = STROM_CO_TRY(co_await client::Connection::open(
      session.runtime(), session.connection().loop(), std::move(options), deadline));
  deadline.at = deadline.at + change.check_timeout;
  auto result = co_await client::alter_pipeline(*connection, std::move(change), deadline);
  co_await connection->close();
  co_return result;
}

// A worker that fails repeatedly looks healthy after each start, so new rows end a run of failures.
Status PipelineWait::check(const model::PipelineStatus& status, int64_t rows) {
  const bool fails = !sync_obstacle(status.report).empty();
  // The counts start again with each worker, so a long time without an error ends the run too.
  if (rows > most_rows_ || (!fails && now() - last_error_ > limits_.failing)) failing_since_.reset();
  most_rows_ = std::max(most_rows_, rows);
  if (limits_.total && now() - began_ > *limits_.total) return sync_timeout(status, *limits_.total);
  if (!fails) return {};
  last_error_ = now();
  if (!failing_since_) failing_since_ = now();
  if (now() - *failing_since_ > limits_.failing) return sync_timeout(status, limits_.failing);
  return {};
}

Result<model::PipelineStatus> await_pipeline(Session& session, const std::string& name,
                                             model::PipelineSync wait, SyncLimits limits) {
  PipelineWait limited(session, limits);
  text::Progress progress("ingested");
  bool has_warned = false;
  while (true) {
    auto next = session.run([&](async::Deadline until) {
      return client::sync_pipeline(session.connection(), name, wait, until);
    });
    if (!next.ok() && next.code() != ErrorCode::kInvalidConfig) return next.error();
    auto status = STROM_TRY(session.run(
        [&](async::Deadline until) { return client::pipeline_status(session.connection(), name, until); }));
    const model::PipelineStatus part = narrowed(status, wait);
    if (!next.ok() && part.state() == model::PipelineState::kStopped && wait.groups.empty())
      return Error{next.code(), stop_message(part)};
    wait = STROM_TRY(std::move(next));
    // The report names the topics once the worker runs.
    if (!has_warned && (wait.reached || status.reported)) {
      warn_of_held_topics(session, status);
      has_warned = true;
    }
    if (wait.reached) return status;
    const int64_t rows =
        part.total(&IngestTableReport::copied_rows) + part.total(&IngestTableReport::changes);
    progress.show(static_cast<uint64_t>(rows), copied_share(part));
    STROM_TRY(limited.check(part, rows));
  }
}

}  // namespace strom::app
