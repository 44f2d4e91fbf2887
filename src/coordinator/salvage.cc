#include "coordinator/salvage.h"

#include <algorithm>

#include "base/contains.h"
#include "base/logging.h"
#include "coordinator/log_survey.h"
#include "coordinator/restore_election.h"
#include "coordinator/restored_ends.h"

namespace strom::coordinator {

using async::Task;
using namespace std::chrono_literals;

namespace {

constexpr async::Duration kAskAgainAfter = 1s;

bool has_no_whole_replica(const LeaderAndIsr& now) { return now.isr.empty() && now.eligible.empty(); }

// Nobody may lead them by the rules, and some server is there that could.
std::vector<TableBucket> lost_buckets(const Coordinator& coordinator) {
  const State& state = coordinator.state();
  const bool only_restored = min_in_sync(state, coordinator.settings()) > 1;
  std::vector<TableBucket> lost;
  state.each_bucket([&](const BucketPlace& place, const TableBucket& bucket) {
    const LeaderAndIsr& now = place.bucket->leadership;
    if (only_restored && !awaits_restore_election(now)) return;
    const bool any_alive = std::ranges::any_of(
        place.bucket->replicas, [&](ServerId replica) { return state.is_usable(replica, bucket); });
    if (has_no_whole_replica(now) && any_alive) lost.push_back(bucket);
  });
  return lost;
}

// Reads the records of the servers that have not reported a log. A restore leaves none.
Task<Result<std::map<ServerId, LogEnds>>> records_of_absent(const State& state,
                                                            const std::map<TableBucket, ReplicaLogs>& found,
                                                            const Salvage::ReadRecords& read) {
  std::map<ServerId, LogEnds> records;
  for (const auto& [name, logs] : found) {
    const auto place = state.find_bucket(name);
    if (!place || awaits_restore_election(place->bucket->leadership)) continue;
    for (const ServerId server : place->bucket->replicas) {
      if (!logs.contains(server)) records.try_emplace(server);
    }
  }
  for (auto& entry : records) entry.second = STROM_CO_TRY(co_await read(entry.first));
  co_return records;
}

// A replica that is still opening its log may have the most rows, so it is asked again.
Task<Result<ReplicaLogs>> logs_of_all_online(LogSurvey survey, TableBucket name) {
  constexpr async::Duration kPatience = 5s;
  const async::Deadline deadline = survey.scope.deadline_after(kPatience);
  while (true) {
    auto found = co_await survey.ask({name});
    ReplicaLogs logs = std::move(found[name]);
    const auto place = survey.state.find_bucket(name);
    if (!place || logs.empty()) co_return logs;
    const auto silent = std::ranges::find_if(place->bucket->replicas, [&](ServerId server) {
      return survey.state.is_usable(server, name) && !logs.contains(server);
    });
    if (silent == place->bucket->replicas.end()) co_return logs;
    if (survey.scope.stopping() || deadline.passed(survey.scope.loop())) {
      co_return make_error(ErrorCode::kIneligibleReplica,
                           "bucket {}: server {} has not reported its log, which may have the most rows; "
                           "retry, or choose a server with --leader",
                           name, *silent);
    }
    co_await async::sleep_for(survey.scope.loop(), kAskAgainAfter, &survey.scope.stop_source());
  }
}

// Without the replica that left the ISR last, more may be lost than the rows that were not fsynced.
ServerId elect_after_power_loss(const BucketState& bucket, ReplicaLogs logs) {
  std::erase_if(logs, [](const auto& entry) { return entry.second.incomplete; });
  const std::vector<ServerId>& unclean = bucket.leadership.unclean;
  if (!unclean.empty() && !logs.contains(unclean.back())) return model::kNoServer;
  return best_log(bucket, bucket.replicas, logs, Elector::kCoordinator);
}

// An empty mount point looks like a lost disk. The log that is left may then be an old copy, so it leads only
// if it reaches the remote log, and at most half of the former ISR is blank. Returns the servers to wait for.
std::vector<ServerId> suspected_mounts(const BucketState& bucket, const ReplicaLogs& logs,
                                       model::Offset best) {
  std::vector<ServerId> blank = bucket.leadership.unclean;
  std::erase_if(blank, [&](ServerId server) {
    return !logs.contains(server) || logs.at(server).offset > model::Offset(0) ||
           logs.at(server).epoch != LeaderEpoch(-1);
  });
  const bool is_doubtful = 2 * blank.size() > bucket.leadership.unclean.size() ||
                           (bucket.remote_log && bucket.remote_log->end > best);
  return is_doubtful && best > model::Offset(0) ? blank : std::vector<ServerId>();
}

}  // namespace

Task<void> Salvage::run() {
  while (!scope_.stopping()) {
    if (lost_buckets(coordinator_).empty()) {
      waits_.clear();
      origins_.clear();
      co_await coordinator_.changed().wait(scope_.until_stopped());
      continue;
    }
    const Result<size_t> elected = co_await elect_without({});
    if (!elected.ok() && coordinator_.leads())
      log_warn("coordinator", "unclean leader election postponed reason={}", elected.error().message);
    co_await async::sleep_for(loop_, kAskAgainAfter, &scope_.stop_source());
  }
}

std::optional<Salvage::Origin> Salvage::origin_of(const TableBucket& bucket) const {
  auto found = origins_.find({bucket.table, bucket.partition});
  if (found == origins_.end()) found = origins_.find({bucket.table, std::nullopt});
  return found == origins_.end() ? std::nullopt : std::optional(found->second);
}

// An empty log may be one that was deleted while its table was dropped.
bool Salvage::may_skip_offline(const TableBucket& bucket, const LeaderAndIsr& now,
                               const ReplicaLogs& logs) const {
  if (!origin_of(bucket)) return false;
  const auto has_reported = [&](ServerId server) { return logs.contains(server); };
  const auto has_rows = [&](ServerId server) {
    return has_reported(server) && logs.at(server).offset > model::Offset(0);
  };
  return origin_of(bucket) == Origin::kCopy || std::ranges::any_of(now.unclean, has_rows) ||
         std::ranges::all_of(now.unclean, has_reported);
}

Task<Result<size_t>> Salvage::elect_without(std::vector<ServerId> given_up) {
  const State& state = coordinator_.state();
  const LogSurvey survey{state, control_, scope_};
  const auto found = co_await survey.ask(lost_buckets(coordinator_));
  auto records = STROM_CO_TRY(co_await records_of_absent(state, found, read_records_));
  ElectLeaders event{.accept_loss = true, .automatic = true};
  std::vector<std::pair<TableBucket, model::Offset>> restored;
  waits_.clear();
  for (const auto& [name, logs] : found) {
    const auto place = state.find_bucket(name);
    if (!place || !has_no_whole_replica(place->bucket->leadership)) continue;
    const BucketState& bucket = *place->bucket;
    const bool is_restored = awaits_restore_election(bucket.leadership);
    const ServerId leader =
        is_restored ? elect_after_restore(bucket, logs) : elect_after_power_loss(bucket, logs);
    if (leader == model::kNoServer && !is_restored) continue;
    const auto may_have_more = [&](ServerId server) {
      const LeaderAndIsr& now = bucket.leadership;
      if (logs.contains(server)) {
        return is_restored && leader != model::kNoServer && !origin_of(name) &&
               contains(suspected_mounts(bucket, logs, logs.at(leader).offset), server);
      }
      if (state.is_usable(server, name)) return true;
      if (is_restored) return !may_skip_offline(name, now, logs);
      // A crash verdict must not hasten an unclean election: the server may restart with the longest log.
      if (contains(now.unclean, server) || state.crashed.contains(server)) return true;
      // Servers that lose power together leave the ISR one by one, as their sessions end.
      const LogEnd& record = records[server][name];
      return record.epoch >= now.loss_epoch && record.offset > logs.at(leader).offset;
    };
    std::vector<ServerId> awaited = bucket.replicas;
    std::erase_if(awaited, [&](ServerId one) { return contains(given_up, one) || !may_have_more(one); });
    if (leader == model::kNoServer || !awaited.empty()) {
      waits_[name] = std::move(awaited);
      continue;
    }
    STROM_CHECK(!logs.at(leader).incomplete, "INV-13: bucket {} would elect an incomplete log", name);
    event.leaders[name] = leader;
    if (is_restored) restored.emplace_back(name, logs.at(leader).offset);
  }
  const size_t elected = event.leaders.size();
  if (elected == 0) co_return elected;
  STROM_CO_TRY(co_await settle_restored_ends(coordinator_.store(), loop_, std::move(restored)));
  STROM_CO_TRY(co_await coordinator_.submit(std::move(event)));
  co_return elected;
}

Task<Result<ServerId>> Salvage::elect(TableBucket bucket, ServerId leader, bool accept_loss) {
  const LogSurvey survey{coordinator_.state(), control_, scope_};
  auto place = coordinator_.state().find_bucket(bucket);
  std::map<TableBucket, ReplicaLogs> ends;
  const bool is_restored = place && awaits_restore_election(place->bucket->leadership);
  if (is_restored) ends = co_await survey.ask({bucket});
  Status done = co_await coordinator_.submit(ElectLeaders{{{bucket, leader}}, accept_loss});
  if (done.code() == ErrorCode::kIneligibleReplica && leader == model::kNoServer && accept_loss) {
    ReplicaLogs logs = STROM_CO_TRY(co_await logs_of_all_online(survey, bucket));
    if (is_restored) ends[bucket] = logs;
    STROM_CO_TRY(co_await survey.measure_incomplete(bucket, logs));
    place = coordinator_.state().find_bucket(bucket);
    const ServerId best =
        place ? best_log(*place->bucket, place->bucket->replicas, logs, Elector::kOperator) : leader;
    done = co_await coordinator_.submit(ElectLeaders{{{bucket, best}}, accept_loss});
    // A replica with all rows may have returned meanwhile.
    if (!done.ok()) done = co_await coordinator_.submit(ElectLeaders{{{bucket, leader}}, accept_loss});
  }
  if (!done.ok()) co_return done.error();
  place = coordinator_.state().find_bucket(bucket);
  if (!place)
    co_return make_error(ErrorCode::kUnknownTableOrBucket, "bucket {} was dropped concurrently", bucket);
  const ServerId elected = place->bucket->leadership.leader;
  if (!ends.empty()) {
    const LogEnd end = ends[bucket][elected];
    std::vector restored{std::pair(bucket, end.incomplete ? model::Offset(0) : end.offset)};
    STROM_CO_TRY(co_await settle_restored_ends(coordinator_.store(), loop_, std::move(restored)));
  }
  co_return elected;
}

}  // namespace strom::coordinator
