// The judge's verdicts on a model cluster, whose servers run the probes that the polls ask for.
#include "coordinator/stall/judge.h"

#include <algorithm>
#include <random>

#include <gtest/gtest.h>

namespace strom::coordinator {
namespace {

using namespace std::chrono_literals;
using model::ServerId;

constexpr async::Duration kJudgedTimeout = 10s;

class JudgedCluster {
 public:
  explicit JudgedCluster(int32_t size) {
    for (int32_t id = 0; id < size; ++id) servers[ServerId(id)] = model::Incarnation(1);
    run(1min);
  }

  void set_fault(int32_t server, StallCause cause, bool broken = true) {
    Fault& fault = faults_[{ServerId(server), cause}];
    if (fault.broken != broken) fault = {broken, now_};
  }
  void run(async::Duration time) {
    for (; time > 0s; time -= 1s) {
      now_ = now_ + 1s;
      judge->track(servers, now_);
      for (const auto& [id, incarnation] : servers) {
        if (!truth(id, StallCause::kSilent).failing) judge->hear(id, incarnation, answer(id), now_);
      }
      stalls = judge->judge(now_ + 200ms);
    }
  }
  // Gives up after an hour.
  async::Duration time_until_stalled(int32_t server, bool stalled = true) {
    const async::Instant begin = now_;
    while (stalls.contains(ServerId(server)) != stalled && now_ - begin < 1h) run(1s);
    return now_ - begin;
  }
  // Returns what a probe shows that began at `began`.
  ProbeResult truth(ServerId server, StallCause cause, async::Instant began = {}) {
    const Fault fault = faults_[{server, cause}];
    const async::Duration age = now_ - std::max(fault.since, began);
    return fault.broken ? ProbeResult{.failing = age} : ProbeResult{.passing = age};
  }

  std::optional<StallJudge> judge{std::in_place, kJudgedTimeout};
  std::map<ServerId, model::Incarnation> servers;
  std::set<ServerId> outdated;  // These report no findings.
  std::set<ServerId> blind;     // These reach no peer.
  Stalls stalls;

 private:
  struct Fault {
    bool broken = false;
    async::Instant since;
  };

  // Each server fetches from its predecessor, and knows of the others only on request.
  std::optional<Findings> answer(ServerId id) {
    if (outdated.contains(id)) return std::nullopt;
    const StallPoll poll = judge->poll_for(id);
    Findings findings{truth(id, StallCause::kDisk), truth(id, StallCause::kSpace),
                      truth(id, StallCause::kStore)};
    if (poll.probe_store) {
      findings.store = truth(id, StallCause::kStore, idle_at_[{id, id}] + 1s);
    } else {
      idle_at_[{id, id}] = now_;
    }
    for (const auto& [peer, incarnation] : servers) {
      if (peer == id) continue;
      if ((peer.value + 1) % std::ssize(servers) == id.value || poll.probe_peers.contains(peer)) {
        findings.peers[peer] = blind.contains(id)
                                   ? ProbeResult{.failing = now_ - idle_at_[{id, peer}]}
                                   : truth(peer, StallCause::kUnreachable, idle_at_[{id, peer}] + 1s);
      } else {
        idle_at_[{id, peer}] = now_;
      }
    }
    return findings;
  }

  async::Instant now_;
  std::map<std::pair<ServerId, StallCause>, Fault> faults_;
  std::map<std::pair<ServerId, ServerId>, async::Instant> idle_at_;
};

class StallJudgeByCause : public ::testing::TestWithParam<StallCause> {
 protected:
  JudgedCluster cluster_{3};
};

INSTANTIATE_TEST_SUITE_P(All, StallJudgeByCause,
                         ::testing::Values(StallCause::kDisk, StallCause::kSpace, StallCause::kStore,
                                           StallCause::kSilent, StallCause::kUnreachable),
                         [](const auto& test) { return std::string(stall_cause_name(test.param)); });

TEST_P(StallJudgeByCause, AVerdictComesAfterTheTimeoutAndLastsWithTheFault) {
  cluster_.set_fault(1, GetParam());
  const async::Duration took = cluster_.time_until_stalled(1);
  EXPECT_GE(took, kJudgedTimeout);
  ASSERT_LE(took, kJudgedTimeout + 1s);
  const Stall stall = cluster_.stalls.at(ServerId(1));
  EXPECT_TRUE(stall.reasons.contains(GetParam()));
  EXPECT_EQ(stall.diskless_successors, (std::set{ServerId(0), ServerId(2)}));
  EXPECT_EQ(stall.successors.empty(), GetParam() == StallCause::kStore);
  EXPECT_EQ(stall.silent, GetParam() == StallCause::kSilent);
  EXPECT_EQ(cluster_.time_until_stalled(1, false), 1h);
}

TEST_P(StallJudgeByCause, ASharedFaultMovesNothingEvenIfItBeginsAndEndsUnevenly) {
  for (const bool broken : {true, false}) {
    for (int32_t second = 0; second < 100; ++second) {
      if (second < 12) cluster_.set_fault(second / 4, GetParam(), broken);
      cluster_.run(1s);
      ASSERT_TRUE(cluster_.stalls.empty()) << second;
    }
  }
}

TEST_P(StallJudgeByCause, ProbationDoublesWithEachRelapseUntilAnHourIsQuiet) {
  for (const auto expected : {1min, 2min, 4min, 8min, 16min, 30min, 30min, 1min}) {
    if (expected == 1min) cluster_.run(61min);
    cluster_.set_fault(0, GetParam());
    cluster_.time_until_stalled(0);
    cluster_.set_fault(0, GetParam(), false);
    EXPECT_EQ(cluster_.time_until_stalled(0, false), expected + 1s);
  }
}

TEST_P(StallJudgeByCause, ANewCoordinatorRepeatsTheVerdict) {
  cluster_.set_fault(2, GetParam());
  cluster_.run(1min);
  cluster_.judge.emplace(kJudgedTimeout);
  cluster_.stalls.clear();
  EXPECT_TRUE(cluster_.judge->defers_shrinks(ServerId(2)));
  EXPECT_LE(cluster_.time_until_stalled(2),
            GetParam() <= StallCause::kSpace ? async::Duration(1s) : kJudgedTimeout + 2s);
}

TEST_P(StallJudgeByCause, VerdictsWaitUntilAllServersReport) {
  cluster_.outdated = {ServerId(0)};
  cluster_.set_fault(1, GetParam());
  cluster_.run(5s);
  EXPECT_FALSE(cluster_.judge->defers_shrinks(ServerId(1)));
  EXPECT_EQ(cluster_.time_until_stalled(1), 1h);
  cluster_.outdated.clear();
  EXPECT_LE(cluster_.time_until_stalled(1), kJudgedTimeout + 2s);
}

TEST_P(StallJudgeByCause, ARecoveredServerMakesRoomForAStalledOne) {
  cluster_.set_fault(0, StallCause::kDisk);
  cluster_.time_until_stalled(0);
  cluster_.set_fault(0, StallCause::kDisk, false);
  cluster_.set_fault(1, GetParam());
  EXPECT_LE(cluster_.time_until_stalled(1), kJudgedTimeout + 1s);
  EXPECT_EQ(cluster_.stalls.size(), 1u);
}

TEST(StallJudgeTest, ShrinksAreDeferredForOneTimeout) {
  JudgedCluster cluster(3);
  for (int32_t id = 0; id < 3; ++id) cluster.set_fault(id, StallCause::kDisk);
  for (async::Duration time = 0s; time < 1min; time += 1s) {
    EXPECT_EQ(cluster.judge->defers_shrinks(ServerId(0)), time > 0s && time <= kJudgedTimeout);
    cluster.run(1s);
  }
}

TEST(StallJudgeTest, AnObserverThatIsCutOffConvictsNobody) {
  JudgedCluster follower(3);
  follower.blind = {ServerId(1)};
  EXPECT_EQ(follower.time_until_stalled(0), 1h);
  for (int second = 0; second < 5; ++second) {
    follower.run(1s);
    EXPECT_FALSE(follower.judge->defers_shrinks(ServerId(0)));
  }
  JudgedCluster coordinator(3);
  coordinator.set_fault(1, StallCause::kSilent);
  coordinator.set_fault(2, StallCause::kSilent);
  coordinator.run(1min);
  EXPECT_TRUE(coordinator.stalls.empty());
  coordinator.set_fault(1, StallCause::kSilent, false);
  EXPECT_EQ(coordinator.time_until_stalled(2), kJudgedTimeout + 1s);
}

TEST(StallJudgeTest, AWriteAheadLogGetsOneTimeoutToResumeAfterAnOutage) {
  StallJudge judge(kJudgedTimeout);
  const model::Incarnation first(1);
  judge.track({{ServerId(0), first}, {ServerId(1), first}}, {});
  for (async::Duration since = 1s; since <= kJudgedTimeout; since += 1s) {
    const async::Instant now = async::Instant() + since;
    judge.hear(ServerId(0), first, Findings{.wal = {.failing = 1h}, .store = {.passing = since}}, now);
    judge.hear(ServerId(1), first, Findings{.store = {.passing = since}}, now);
    EXPECT_EQ(judge.judge(now).contains(ServerId(0)), since == kJudgedTimeout);
  }
}

TEST(StallJudgeTest, AHealthyClusterProbesNothing) {
  const StallPoll poll = JudgedCluster(3).judge->poll_for(ServerId(0));
  EXPECT_FALSE(poll.probe_store);
  EXPECT_TRUE(poll.probe_peers.empty());
}

TEST(StallJudgeTest, ARestartEndsTheVerdict) {
  JudgedCluster cluster(3);
  cluster.set_fault(0, StallCause::kDisk);
  cluster.time_until_stalled(0);
  cluster.set_fault(0, StallCause::kDisk, false);
  cluster.servers[ServerId(0)] = model::Incarnation(2);
  EXPECT_EQ(cluster.time_until_stalled(0, false), 1s);
}

TEST(StallJudgeTest, RandomFaultsGiveFewVerdictsWithLastingFaultsAndHealthySuccessors) {
  size_t checked = 0;
  for (uint32_t seed = 0; seed < 40; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    const uint32_t size = 2 + seed % 6;
    JudgedCluster cluster(static_cast<int32_t>(size));
    for (int second = 0; second < 500; ++second) {
      const auto server = static_cast<int32_t>(random() % size);
      const auto fault = static_cast<StallCause>(random() % 5);
      cluster.set_fault(server, fault, random() % 8 == 0);
      cluster.run(1s);
      ASSERT_TRUE(cluster.stalls.size() <= 1 || 2 * cluster.stalls.size() < size);
      for (const auto& [id, stall] : cluster.stalls) {
        for (const ServerId successor : stall.diskless_successors) {
          // The judge's knowledge is up to two polls old.
          const auto justifies = [&](const auto& reason) {
            const ProbeResult own = cluster.truth(id, reason.first);
            const ProbeResult other = cluster.truth(successor, reason.first);
            return (own.failing >= kJudgedTimeout || own.passing.value_or(1h) <= 2s) &&
                   other.failing.value_or(0s) <= 2s;
          };
          ASSERT_TRUE(std::ranges::any_of(stall.reasons, justifies)) << second;
          ++checked;
        }
      }
    }
  }
  EXPECT_GT(checked, 1000u);
}

TEST(StallJudge, AReplacementDoesNotInheritWhatPeersFoundOfItsPredecessor) {
  JudgedCluster cluster(3);
  cluster.set_fault(1, StallCause::kUnreachable);
  cluster.run(1min);
  ASSERT_TRUE(cluster.stalls.contains(ServerId(1)));
  cluster.servers[ServerId(1)] = model::Incarnation(2);
  cluster.run(1s);
  const async::Duration waited = cluster.time_until_stalled(1);
  EXPECT_GE(waited, kJudgedTimeout - 1s);
  EXPECT_LE(waited, 2 * kJudgedTimeout);
}

}  // namespace
}  // namespace strom::coordinator
