#include "coordinator/log_survey.h"

#include <algorithm>

#include "async/join.h"
#include "coordinator/restore_election.h"

namespace strom::coordinator {

using async::Task;
using model::Offset;

namespace {

constexpr async::Duration kLogEndsTimeout = std::chrono::seconds(5);
constexpr async::Duration kLogReadsTimeout = std::chrono::seconds(15);

// Logs that have diverged never have an equal batch again, so the last batch of the shorter one decides.
// Returns the server that failed to answer, if any.
Task<ServerId> mark_superseded(ControlClient& control, TableBucket name, BucketState bucket,
                               ReplicaLogs& logs, async::Deadline deadline) {
  if (std::ranges::any_of(logs, [](const auto& log) { return !log.second.incomplete && !log.second.epoch; }))
    co_return model::kNoServer;
  for (auto& [server, log] : logs) {
    if (log.incomplete) continue;
    log.superseded = false;
    for (const auto& [other, shorter] : logs) {
      if (shorter.incomplete || shorter.offset >= log.offset ||
          log_recency(bucket, logs, other) <= log_recency(bucket, logs, server))
        continue;
      const Offset last = shorter.offset - 1;
      const auto theirs = co_await control.ask_log(other, name, LogQuestion::kBatchChecksum, last, deadline);
      if (!theirs.ok()) co_return other;
      const auto ours = co_await control.ask_log(server, name, LogQuestion::kBatchChecksum, last, deadline);
      if (!ours.ok()) co_return server;
      if (*ours >= 0 && *theirs >= 0 && *ours != *theirs) log.superseded = true;
      // Only after a restore has the longer log been compared with the remote log, which has that batch.
      if (*theirs < 0 && log.superseded != true && !awaits_restore_election(bucket.leadership))
        log.superseded.reset();
    }
  }
  co_return model::kNoServer;
}

}  // namespace

Task<std::map<TableBucket, ReplicaLogs>> LogSurvey::ask(std::vector<TableBucket> buckets) const {
  std::map<ServerId, std::vector<TableBucket>> questions;
  for (const TableBucket& bucket : buckets) {
    const auto place = state.find_bucket(bucket);
    if (!place) continue;
    for (const ServerId replica : place->bucket->replicas) {
      if (state.is_usable(replica, bucket) || state.is_incomplete(replica, bucket))
        questions[replica].push_back(bucket);
    }
  }
  std::vector<Task<Result<LogEnds>>> tasks;
  std::vector<ServerId> asked;
  for (auto& [server, of_server] : questions) {
    asked.push_back(server);
    tasks.push_back(control.log_ends({server, state.servers.at(server).life.incarnation},
                                     std::move(of_server), scope.deadline_after(kLogEndsTimeout)));
  }
  const std::vector<Result<LogEnds>> answers = co_await async::when_all(scope.loop(), std::move(tasks));
  std::map<TableBucket, ReplicaLogs> found;
  for (size_t i = 0; i < answers.size(); ++i) {
    if (!answers[i].ok()) continue;
    for (const auto& [bucket, end] : *answers[i]) found[bucket][asked[i]] = end;
  }
  const async::Deadline deadline = scope.deadline_after(kLogReadsTimeout);
  for (auto& [name, logs] : found) {
    while (const auto place = state.find_bucket(name)) {
      const ServerId failed = co_await mark_superseded(control, name, *place->bucket, logs, deadline);
      if (logs.erase(failed) == 0) break;
    }
  }
  co_return found;
}

Task<Status> LogSurvey::measure_incomplete(TableBucket name, ReplicaLogs& logs) const {
  const auto place = state.find_bucket(name);
  if (!place || logs.size() < 2) co_return Status();
  // LogOpener::accept_loss() leaves no gap after the remote log or the newest KV snapshot.
  const BucketState& bucket = *place->bucket;
  Offset max_start =
      bucket.remote_log && bucket.remote_log->end > Offset(0) ? bucket.remote_log->end : Offset(INT64_MAX);
  if (place->table->schema.has_primary_key())
    max_start =
        std::min(max_start, bucket.snapshots.empty() ? Offset(0) : bucket.snapshots.back().log_offset);
  const async::Deadline deadline = scope.deadline_after(kLogReadsTimeout);
  for (auto& [server, log] : logs) {
    if (!log.incomplete && !state.is_incomplete(server, name)) continue;
    const auto length =
        co_await control.ask_log(server, name, LogQuestion::kIntactLength, max_start, deadline);
    if (length.ok() ? *length < 0 : length.code() != ErrorCode::kStorage) {
      co_return make_error(ErrorCode::kIneligibleReplica,
                           "bucket {}: failed to count the intact rows of the incomplete log on server {}; "
                           "retry, or choose a server with --leader",
                           name, server);
    }
    // Earlier releases cannot count.
    if (length.ok()) log.offset = Offset(*length);
  }
  co_return Status();
}

}  // namespace strom::coordinator
