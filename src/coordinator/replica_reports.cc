#include "coordinator/replica_reports.h"

#include <algorithm>

#include "async/join.h"
#include "base/contains.h"

namespace strom::coordinator {

using async::Task;

namespace {

constexpr async::Duration kReportTimeout = std::chrono::seconds(5);

// Null unless the server follows in the bucket's current epoch.
const ReplicaReport* current_follower(const LeaderAndIsr& now, const BucketReports& reports,
                                      ServerId server) {
  const auto found = reports.find(server);
  const bool follows = found != reports.end() && found->second.role == ReplicaReport::Role::kFollower &&
                       found->second.epoch == now.leader_epoch && server != now.leader;
  return follows ? &found->second : nullptr;
}

}  // namespace

Task<std::map<TableBucket, BucketReports>> ask_replicas(async::EventLoop& loop, ControlClient& control,
                                                        const State& state, ReportQuestions questions,
                                                        async::StopSource& stop) {
  std::vector<ServerId> asked;
  std::vector<Task<Result<ReplicaReports>>> tasks;
  for (auto& [server, buckets] : questions) {
    if (!state.is_reachable(server)) continue;
    asked.push_back(server);
    tasks.push_back(control.report_replicas({server, state.servers.at(server).life.incarnation},
                                            std::move(buckets),
                                            async::Deadline::after(loop, kReportTimeout, &stop)));
  }
  const auto answers = co_await async::when_all(loop, std::move(tasks));
  std::map<TableBucket, BucketReports> reports;
  for (size_t i = 0; i < answers.size(); ++i) {
    if (!answers[i].ok()) continue;
    for (const auto& [bucket, report] : *answers[i]) reports[bucket][asked[i]] = report;
  }
  co_return reports;
}

bool is_ready_to_lead(const ReplicaReport& report) {
  return report.role == ReplicaReport::Role::kFollower &&
         report.store >= (report.keeps_standbys ? StoreReadiness::kWarm : StoreReadiness::kLocal);
}

bool is_ready_for_rebalance(const ReplicaReport& report) {
  if (report.role == ReplicaReport::Role::kUnknown || is_ready_to_lead(report)) return true;
  return report.role == ReplicaReport::Role::kFollower && !report.keeps_standbys && report.remote_available;
}

bool waits_for_remote_storage(const LeaderAndIsr& now, const BucketReports& reports) {
  const auto leader = reports.find(now.leader);
  return leader != reports.end() && leader->second.role == ReplicaReport::Role::kFollower &&
         leader->second.store != StoreReadiness::kWarm && !leader->second.remote_available;
}

ServerId better_prepared_replica(const BucketState& bucket, const BucketReports& reports) {
  const LeaderAndIsr& now = bucket.leadership;
  if (!waits_for_remote_storage(now, reports)) return model::kNoServer;
  // A replica that restarted may have been rolled back since its last inventory record (INV-13).
  model::Offset committed(0);
  for (const auto& [server, report] : reports)
    committed = std::max(committed, report.committed.value_or(committed));
  ServerId best = model::kNoServer;
  StoreReadiness best_store = reports.at(now.leader).store;
  for (const ServerId server : bucket.replicas) {
    const ReplicaReport* report = current_follower(now, reports, server);
    const bool counted = contains(now.isr, server) || contains(now.eligible, server);
    if (report == nullptr || !counted || report->log_end < committed || report->store <= best_store) continue;
    best = server;
    best_store = report->store;
  }
  return best;
}

// No row is committed without the ISR members, or while there are eligible replicas. An empty ISR was emptied
// by the last of the unclean replicas.
std::vector<ServerId> witnesses(const LeaderAndIsr& now) {
  if (now.leader != model::kNoServer) return {now.leader};
  std::vector<ServerId> all = now.isr;
  all.insert(all.end(), now.eligible.begin(), now.eligible.end());
  if (now.isr.empty() && !now.unclean.empty()) all.push_back(now.unclean.back());
  return all;
}

ServerId complete_replica(const BucketState& bucket, const BucketReports& reports) {
  const LeaderAndIsr& now = bucket.leadership;
  std::optional<model::Offset> end;
  for (const ServerId witness : witnesses(now)) {
    const auto found = reports.find(witness);
    if (found == reports.end() || found->second.role != ReplicaReport::Role::kOffline) continue;
    // Until the leader has refused this epoch, it may yet open its log and acknowledge more rows.
    if (witness == now.leader && found->second.epoch != now.leader_epoch) continue;
    end = std::max(end, found->second.sealed_end);
  }
  ServerId best = model::kNoServer;
  for (const ServerId server : bucket.replicas) {
    // Above its high watermark, a log may have rows that a later leader replaced. A watermark past the
    // sealed end shows that the seal is outdated.
    const ReplicaReport* report = current_follower(now, reports, server);
    if (!end || report == nullptr || report->committed != end) continue;
    if (best == model::kNoServer || report->store > reports.at(best).store) best = server;
  }
  return best;
}

}  // namespace strom::coordinator
