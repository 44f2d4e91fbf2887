// Logs on three servers, of which some die: what was acknowledged by all in-sync replicas stays, once and in
// order, whoever leads (INV-1, INV-2, INV-3, INV-5). A failure prints its seed.
#include <gtest/gtest.h>

#include "tests/sim/replicated_log.h"
#include "tests/sim/seeds.h"

namespace strom::sim {
namespace {

using async::Crash;
using namespace std::chrono_literals;

class Replication : public ::testing::Test {
 protected:
  Replication() { set_up_logging(); }
};

// Leaders are killed one after the other, each with a batch in its hands, and come back at once as followers:
// they give up what nobody else has, and get what they missed.
TEST_F(Replication, KilledLeadersFollow) {
  for (uint64_t seed : seeds(4, 500)) {
    ReplicatedLog log(seed);
    for (int round = 0; round < 5 && log.violation().empty(); ++round) {
      log.append(5);
      const int32_t dead = log.crash_leader(Crash::kProcess);
      log.expect_another_leads(dead);
      log.start(dead);
      log.deliver();
      log.check();
    }
    EXPECT_EQ(log.violation(), "") << "seed " << seed;
    EXPECT_GE(log.batches(), 30u);
  }
}

// The leader dies again and again, by a kill or with its power. The others go on at once; it comes back, gets
// what it missed, and may lead again.
TEST_F(Replication, LeadersComeAndGo) {
  for (uint64_t seed : seeds(4, 500)) {
    ReplicatedLog log(seed);
    for (int round = 0; round < 4 && log.violation().empty(); ++round) {
      log.append(5);
      log.expect_in_sync(3);
      const int32_t dead = log.crash_leader(round % 2 == 0 ? Crash::kProcess : Crash::kPowerLoss);
      log.deliver();
      log.append(5);
      log.check();
      log.start(dead);
      log.expect_in_sync(3);
    }
    log.check();
    EXPECT_EQ(log.violation(), "") << "seed " << seed;
    EXPECT_GE(log.batches(), 44u);
  }
}

// D-1: a second server dies before the first is back. The last one takes no writes alone; when one of the
// others is back they go on, and whatever was acknowledged is there.
TEST_F(Replication, D1TwoServersInTurn) {
  for (uint64_t seed : seeds(4, 500)) {
    ReplicatedLog log(seed);
    for (int round = 0; round < 3 && log.violation().empty(); ++round) {
      log.append(3);
      log.expect_in_sync(3);
      const int32_t first = log.crash_leader(Crash::kProcess);
      log.deliver();
      log.append(3);
      const int32_t second = log.crash_leader(Crash::kProcess);
      EXPECT_FALSE(log.send()) << "one of three is not enough";
      log.start(round % 2 == 0 ? first : second);
      log.deliver();
      log.check();
      log.start(round % 2 == 0 ? second : first);
      log.append(3);
      log.expect_in_sync(3);
    }
    log.check();
    EXPECT_EQ(log.violation(), "") << "seed " << seed;
  }
}

// The last server is stopped while a writer waits for the others, which are gone. It does not wait as long.
TEST_F(Replication, AServerStopsBeforeItsWriters) {
  ReplicatedLog log(1, {.shards = 2, .fast_failover = false});
  log.append(3);
  const int32_t leader = log.leader();
  log.cluster().metadata().set_session_time(15s);  // so long they count as in sync
  std::vector<std::pair<int32_t, Crash>> gone;
  for (const int32_t other : log.others(leader)) gone.emplace_back(other, Crash::kProcess);
  log.crash_all(gone);
  log.next_batch();
  log.begin_to_send(leader, 2min);
  log.expect_in_sync(1);
  const async::Instant begin = log.world().now();
  EXPECT_TRUE(log.cluster().tablet_server(leader).stop().ok());
  EXPECT_LT(log.world().now() - begin, 20s);
  EXPECT_FALSE(log.finish_to_send());
  EXPECT_EQ(log.violation(), "");
}

}  // namespace
}  // namespace strom::sim
