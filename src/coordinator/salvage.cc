#include "coordinator/salvage.h"

#include <algorithm>

#include "async/join.h"
#include "base/logging.h"
#include "coordinator/best_log.h"
#include "coordinator/restore_election.h"
#include "coordinator/restored_ends.h"

namespace strom::coordinator {

using async::Task;
using namespace std::chrono_literals;

namespace {

constexpr async::Duration kAskTimeout = 5s;
constexpr async::Duration kAskAgainAfter = 1s;
// After so many, those that answer are enough: the others may be damaged for good.
constexpr int kMaxRounds = 10;
// After a restore, the replicas that were in sync are awaited for this many.
constexpr int kRestoreRounds = 30;

// Nobody may lead them by the rules, and some server is there that could.
std::vector<TableBucket> lost_buckets(const State& state, bool only_restored) {
  std::vector<TableBucket> lost;
  state.each_bucket([&](const BucketPlace& place, const TableBucket& bucket) {
    const LeaderAndIsr& now = place.bucket->leadership;
    if (only_restored && !awaits_restore_election(now)) return;
    const bool any_alive = std::ranges::any_of(
        place.bucket->replicas, [&](ServerId replica) { return state.is_usable(replica, bucket); });
    if (now.isr.empty() && now.eligible.empty() && any_alive) lost.push_back(bucket);
  });
  return lost;
}

size_t count_alive(const State& state, const TableBucket& bucket) {
  const auto place = state.find_bucket(bucket);
  if (!place) return 0;
  // A crash verdict must not hasten an unclean election: the server may restart with the longest log.
  return static_cast<size_t>(std::ranges::count_if(place->bucket->replicas, [&](ServerId replica) {
    return state.is_usable(replica, bucket) || state.crashed.contains(replica);
  }));
}

// Without the replica that left the ISR last, more may be lost than the rows that were not fsynced.
bool has_last_isr_member(const State& state, const TableBucket& bucket,
                         const std::map<ServerId, LogEnd>& ends) {
  const auto place = state.find_bucket(bucket);
  if (!place || ends.empty()) return false;
  const std::vector<ServerId>& unclean = place->bucket->leadership.unclean;
  return unclean.empty() || ends.contains(unclean.back());
}

}  // namespace

Task<void> Salvage::run() {
  while (!scope_.stopping()) {
    const State& state = coordinator_.state();
    auto lost = lost_buckets(state, min_in_sync(state, coordinator_.settings()) > 1);
    if (lost.empty()) {
      rounds_.clear();
      co_await coordinator_.changed().wait(scope_.until_stopped());
      continue;
    }
    co_await elect_longest(std::move(lost), true);
    co_await async::sleep_for(loop_, kAskAgainAfter, &scope_.stop_source());
  }
}

Task<bool> Salvage::elect_longest(std::vector<TableBucket> buckets, bool automatic) {
  Ends ends = co_await ask_ends(std::move(buckets));
  ElectLeaders event{.accept_loss = true, .automatic = automatic};
  const Elector elector = automatic ? Elector::kCoordinator : Elector::kOperator;
  std::vector<std::pair<TableBucket, model::Offset>> restored;
  for (auto& [bucket, of_servers] : ends) {
    const auto place = coordinator_.state().find_bucket(bucket);
    if (automatic && place && awaits_restore_election(place->bucket->leadership)) {
      // The wait for the others begins when there is a candidate.
      if (elect_after_restore(*place->bucket, of_servers, true) == model::kNoServer) continue;
      const ServerId leader =
          elect_after_restore(*place->bucket, of_servers, ++rounds_[bucket] > kRestoreRounds);
      if (leader == model::kNoServer) continue;
      event.leaders[bucket] = leader;
      restored.emplace_back(bucket, of_servers.at(leader).offset);
      continue;
    }
    if (automatic) {
      std::erase_if(of_servers, [](const auto& entry) { return entry.second.incomplete; });
      if (!has_last_isr_member(coordinator_.state(), bucket, of_servers)) continue;
    }
    const bool all_told = of_servers.size() >= count_alive(coordinator_.state(), bucket);
    if (automatic && !all_told && ++rounds_[bucket] < kMaxRounds) continue;
    std::vector<ServerId> reported;
    for (const auto& entry : of_servers) reported.push_back(entry.first);
    // The election reports a bucket that was dropped meanwhile.
    event.leaders[bucket] =
        place ? best_log(*place->bucket, reported, of_servers, elector) : reported.front();
  }
  if (event.leaders.empty()) co_return false;
  Status elected = co_await settle_restored_ends(coordinator_.store(), loop_, std::move(restored));
  if (elected.ok()) elected = co_await coordinator_.submit(std::move(event));
  if (!elected.ok() && coordinator_.leads())
    log_warn("coordinator", "unclean leader election postponed reason={}", elected.error().message);
  co_return elected.ok();
}

Task<Salvage::Ends> Salvage::ask_ends(std::vector<TableBucket> buckets) {
  std::map<ServerId, std::vector<TableBucket>> questions;
  const auto servers = coordinator_.state().servers;
  for (const TableBucket& bucket : buckets) {
    const auto place = coordinator_.state().find_bucket(bucket);
    if (!place) continue;
    for (ServerId replica : place->bucket->replicas) {
      if (coordinator_.state().is_usable(replica, bucket) ||
          coordinator_.state().is_incomplete(replica, bucket))
        questions[replica].push_back(bucket);
    }
  }
  std::vector<Task<Result<LogEnds>>> tasks;
  std::vector<ServerId> asked;
  for (auto& [server, of_server] : questions) {
    asked.push_back(server);
    tasks.push_back(control_.log_ends({server, servers.at(server).life.incarnation}, std::move(of_server),
                                      scope_.deadline_after(kAskTimeout)));
  }
  const std::vector<Result<LogEnds>> answers = co_await async::when_all(loop_, std::move(tasks));
  Ends ends;
  for (size_t i = 0; i < answers.size(); ++i) {
    if (!answers[i].ok()) continue;
    for (const auto& [bucket, end] : *answers[i]) ends[bucket][asked[i]] = end;
  }
  co_return ends;
}

Task<Result<ServerId>> Salvage::elect(TableBucket bucket, ServerId leader, bool accept_loss) {
  const auto before = coordinator_.state().find_bucket(bucket);
  Ends ends;
  if (before && awaits_restore_election(before->bucket->leadership)) ends = co_await ask_ends({bucket});
  Status done = co_await coordinator_.submit(ElectLeaders{{{bucket, leader}}, accept_loss});
  if (done.code() == ErrorCode::kIneligibleReplica && leader == model::kNoServer && accept_loss) {
    const bool elected = co_await elect_longest({bucket}, false);
    done = Status();
    if (!elected) done = co_await coordinator_.submit(ElectLeaders{{{bucket, leader}}, accept_loss});
  }
  if (!done.ok()) co_return done.error();
  const auto place = coordinator_.state().find_bucket(bucket);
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
