#include "coordinator/leader_monitor.h"

#include <algorithm>
#include <utility>

#include "base/contains.h"
#include "base/logging.h"
#include "coordinator/election.h"
#include "coordinator/leader_rack.h"

namespace strom::coordinator {

using async::Task;

namespace {

constexpr async::Duration kLeaderCheckInterval = std::chrono::seconds(1);
// The inventories of absent servers are read in every so many rounds. A server that is starting gets that
// long.
constexpr int kRoundsPerInventoryRead = 5;
// Each move pauses the writes to its bucket for a moment.
constexpr size_t kMaxReturnsPerRound = 200;

bool has_additional_standby(const BucketPlace& place) {
  const LeaderAndIsr& now = place.bucket->leadership;
  return !now.standby_replicas.empty() &&
         now.standby_replicas.size() >
             with_standby(*place.table, place.bucket->replicas, now).standby_replicas.size();
}

void ask_all_replicas(const TableBucket& bucket, const BucketState& now, ReportQuestions& questions) {
  for (const ServerId server : now.replicas) questions[server].push_back(bucket);
}

}  // namespace

Task<void> LeaderMonitor::run() {
  while (co_await async::sleep_for(scope_.loop(), kLeaderCheckInterval, &scope_.stop_source()) ==
         async::WaitResult::kTimeout) {
    Survey found = survey();
    find_misplaced(found);
    leaderless_rounds_ = found.leaderless.empty() ? 0 : leaderless_rounds_ + 1;
    if (found.idle) {
      co_await coordinator_.changed().wait(scope_.until_stopped());
      continue;
    }
    co_await check_activating(found);
    co_await check_leaderless(found);
    co_await check_displaced(found);
    // What fails is found again in the next round.
    if (!found.event.moves.empty() && !scope_.stopping())
      (void)co_await coordinator_.submit(std::move(found.event));
    if (!found.into_racks.misplaced.empty() && !scope_.stopping()) {
      log_info("coordinator", "moving buckets into their leader rack buckets={}",
               found.into_racks.misplaced.size());
      (void)co_await coordinator_.submit(std::move(found.into_racks));
      misplaced_since_.clear();
    }
  }
}

void LeaderMonitor::find_misplaced(Survey& found) {
  const State& state = coordinator_.state();
  const auto before = std::exchange(misplaced_since_, {});
  if (config_.preferred_delay == async::Duration(0) || state.is_rebalancing()) return;
  const async::Instant now = scope_.loop().now();
  state.each_bucket([&](const BucketPlace& place, const TableBucket& bucket) {
    if (!needs_replica_in_leader_rack(state, place)) return;
    const auto known = before.find(bucket);
    const async::Instant since = known == before.end() ? now : known->second;
    misplaced_since_.emplace(bucket, since);
    if (now - since >= config_.preferred_delay) found.into_racks.misplaced.insert(bucket);
    found.idle = false;
  });
}

LeaderMonitor::Survey LeaderMonitor::survey() {
  const State& state = coordinator_.state();
  Survey found;
  std::map<TableBucket, InSyncSince> timers;
  state.each_bucket([&](const BucketPlace& place, const TableBucket& bucket) {
    const BucketState& now = *place.bucket;
    const ServerId leader = now.leadership.leader;
    const ServerId preferred = preferred_leader(state, place);
    const auto subject = [&] { return Subject{place.path(), {now.replicas, now.leadership}, preferred}; };
    const bool displaced = config_.preferred_delay > async::Duration(0) && leader != preferred &&
                           state.servers.contains(preferred);
    if (!state.serves(leader, bucket)) {
      const auto is_usable = [&](ServerId server) { return state.is_usable(server, bucket); };
      if (std::ranges::any_of(now.replicas, is_usable)) found.leaderless.emplace(bucket, subject());
    } else if (coordinator_.is_activating(bucket)) {
      found.activating.emplace(bucket, subject());
    } else if (displaced && is_due(bucket, now, preferred, timers)) {
      found.displaced.emplace(bucket, subject());
    } else if (!state.is_rebalancing() && has_additional_standby(place)) {
      found.event.moves[bucket] = {MoveLeaders::Kind::kPrepare, model::kNoServer,
                                   now.leadership.bucket_epoch};
    }
    // Coordinator::changed() does not announce that a replica joins the ISR.
    if (displaced) found.idle = false;
  });
  timers_ = std::move(timers);
  found.idle =
      found.idle && found.activating.empty() && found.leaderless.empty() && found.event.moves.empty();
  return found;
}

// Carries the bucket's timer over to `timers`, unless the wait has to begin again.
bool LeaderMonitor::is_due(const TableBucket& bucket, const BucketState& now, ServerId preferred,
                           std::map<TableBucket, InSyncSince>& timers) {
  const State& state = coordinator_.state();
  if (!contains(now.leadership.isr, preferred) || !state.is_sound(preferred, bucket) ||
      state.server_tags.tags.contains(preferred) || state.is_rebalancing())
    return false;
  InSyncSince since{scope_.loop().now(), state.servers.at(preferred).life.incarnation,
                    now.leadership.leader_epoch};
  const auto known = timers_.find(bucket);
  if (known != timers_.end() && known->second.incarnation == since.incarnation &&
      known->second.leader_epoch == since.leader_epoch)
    since = known->second;
  timers.emplace(bucket, since);
  return scope_.loop().now() - since.time >= config_.preferred_delay;
}

Task<LeaderMonitor::Reports> LeaderMonitor::ask(ReportQuestions questions) {
  return ask_replicas(scope_.loop(), control_, coordinator_.state(), std::move(questions),
                      scope_.stop_source());
}

// A NotifyLeaderAndIsr is answered as a whole, so one slow bucket would keep all others in it unconfirmed.
Task<void> LeaderMonitor::check_activating(Survey& found) {
  ReportQuestions leaders;
  for (const auto& [bucket, subject] : found.activating)
    leaders[subject.bucket.leadership.leader].push_back(bucket);
  Reports of_leaders = co_await ask(std::move(leaders));
  ReportQuestions others;
  for (const auto& [bucket, subject] : found.activating) {
    const LeaderAndIsr& now = subject.bucket.leadership;
    const BucketReports& reports = of_leaders[bucket];
    const auto leader = reports.find(now.leader);
    if (leader != reports.end() && leader->second.role == ReplicaReport::Role::kLeader)
      coordinator_.confirm_leader(bucket, leader->second.epoch);
    if (subject.bucket.replicas.size() > 1 && waits_for_remote_storage(now, reports))
      ask_all_replicas(bucket, subject.bucket, others);
  }
  Reports of_all = co_await ask(std::move(others));
  for (const auto& [bucket, subject] : found.activating) {
    const ServerId better = better_prepared_replica(subject.bucket, of_all[bucket]);
    if (better == model::kNoServer) continue;
    const LeaderAndIsr& now = subject.bucket.leadership;
    log_warn("coordinator",
             "leader waits for remote storage, electing another table={} bucket={} from={} to={}",
             subject.path, bucket.bucket, now.leader, better);
    found.event.moves[bucket] = {MoveLeaders::Kind::kYield, better, now.bucket_epoch};
  }
}

Task<void> LeaderMonitor::check_leaderless(Survey& found) {
  ReportQuestions questions;
  for (const auto& [bucket, subject] : found.leaderless) ask_all_replicas(bucket, subject.bucket, questions);
  Reports reports = co_await ask(std::move(questions));
  if (leaderless_rounds_ % kRoundsPerInventoryRead == 0)
    co_await add_absent_witnesses(found.leaderless, reports);
  for (const auto& [bucket, subject] : found.leaderless) {
    const ServerId complete = complete_replica(subject.bucket, reports[bucket]);
    if (complete == model::kNoServer) continue;
    log_warn("coordinator",
             "electing a replica outside the ISR that has every committed row table={} bucket={} leader={}",
             subject.path, bucket.bucket, complete);
    found.event.moves[bucket] = {MoveLeaders::Kind::kComplete, complete,
                                 subject.bucket.leadership.bucket_epoch};
  }
}

// A server unseals its records before it registers, and leads only in a later bucket epoch.
Task<void> LeaderMonitor::add_absent_witnesses(const Subjects& subjects, Reports& reports) {
  ReportQuestions absent;
  for (const auto& [bucket, subject] : subjects) {
    for (const ServerId witness : witnesses(subject.bucket.leadership)) {
      if (!coordinator_.state().servers.contains(witness)) absent[witness].push_back(bucket);
    }
  }
  for (const auto& [server, buckets] : absent) {
    const Result<SealedEnds> ends = co_await config_.sealed_ends(server);
    if (!ends.ok()) continue;
    for (const TableBucket& bucket : buckets) {
      if (const auto end = ends->find(bucket); end != ends->end())
        reports[bucket][server] = {.role = ReplicaReport::Role::kOffline, .sealed_end = end->second};
    }
  }
}

Task<void> LeaderMonitor::check_displaced(Survey& found) {
  ReportQuestions questions;
  for (const auto& [bucket, subject] : found.displaced) questions[subject.preferred].push_back(bucket);
  Reports reports = co_await ask(std::move(questions));
  size_t returns = 0;
  for (const auto& [bucket, subject] : found.displaced) {
    const LeaderAndIsr& now = subject.bucket.leadership;
    const ServerId preferred = subject.preferred;
    const ReplicaReport& report = reports[bucket][preferred];
    if (report.epoch != now.leader_epoch) continue;
    if (is_ready_to_lead(report)) {
      if (++returns <= kMaxReturnsPerRound)
        found.event.moves[bucket] = {MoveLeaders::Kind::kPreferred, preferred, now.bucket_epoch};
    } else if (report.keeps_standbys && !contains(now.standby_replicas, preferred)) {
      found.event.moves[bucket] = {MoveLeaders::Kind::kPrepare, preferred, now.bucket_epoch};
    }
  }
  if (returns > 0)
    log_info("coordinator", "returning leadership to preferred replicas buckets={}",
             std::min(returns, kMaxReturnsPerRound));
}

}  // namespace strom::coordinator
