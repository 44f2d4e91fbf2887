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

// A crash verdict must not hasten an unclean election: the server may restart with the longest log.
bool is_awaited_replica(const State& state, const LeaderAndIsr& now, const Replica& replica) {
  const auto& [server, bucket] = replica;
  return awaits_restore_election(now) || contains(now.unclean, server) || state.is_usable(server, bucket) ||
         state.crashed.contains(server);
}

// Without the replica that left the ISR last, more may be lost than the rows that were not fsynced.
ServerId elect_after_power_loss(const BucketState& bucket, ReplicaLogs logs) {
  std::erase_if(logs, [](const auto& entry) { return entry.second.incomplete; });
  const std::vector<ServerId>& unclean = bucket.leadership.unclean;
  if (!unclean.empty() && !logs.contains(unclean.back())) return model::kNoServer;
  return best_log(bucket, bucket.replicas, logs, Elector::kCoordinator);
}

}  // namespace

Task<void> Salvage::run() {
  while (!scope_.stopping()) {
    if (lost_buckets(coordinator_).empty()) {
      waits_.clear();
      co_await coordinator_.changed().wait(scope_.until_stopped());
      continue;
    }
    const Result<size_t> elected = co_await elect_without({});
    if (!elected.ok() && coordinator_.leads())
      log_warn("coordinator", "unclean leader election postponed reason={}", elected.error().message);
    co_await async::sleep_for(loop_, kAskAgainAfter, &scope_.stop_source());
  }
}

Task<Result<size_t>> Salvage::elect_without(std::vector<ServerId> given_up) {
  const State& state = coordinator_.state();
  const LogSurvey survey{state, control_, scope_};
  const auto found = co_await survey.ask(lost_buckets(coordinator_));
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
    std::vector<ServerId> awaited = bucket.replicas;
    std::erase_if(awaited, [&](ServerId server) {
      return logs.contains(server) || contains(given_up, server) ||
             !is_awaited_replica(state, bucket.leadership, {server, name});
    });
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
  if (place && awaits_restore_election(place->bucket->leadership)) ends = co_await survey.ask({bucket});
  Status done = co_await coordinator_.submit(ElectLeaders{{{bucket, leader}}, accept_loss});
  if (done.code() == ErrorCode::kIneligibleReplica && leader == model::kNoServer && accept_loss) {
    auto found = co_await survey.ask({bucket});
    STROM_CO_TRY(co_await survey.measure_incomplete(bucket, found[bucket]));
    place = coordinator_.state().find_bucket(bucket);
    const ServerId best =
        place ? best_log(*place->bucket, place->bucket->replicas, found[bucket], Elector::kOperator) : leader;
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
