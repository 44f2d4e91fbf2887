// The rules of decision 10 (docs/decisions/0010-replication.md), each by what would go wrong without it.
#include <gtest/gtest.h>

#include "async/sim_disk.h"
#include "async/sim_net.h"
#include "tests/sim/replicated_log.h"
#include "tests/sim/seeds.h"

namespace strom::sim {
namespace {

using async::Crash;
using namespace std::chrono_literals;

std::string machine(int32_t server) { return fmt::format("server-{}", server); }

class ReplicationRules : public ::testing::Test {
 protected:
  ReplicationRules() { set_up_logging(); }

  // Runs `test` on a log of each seed; the seed is printed when something of it fails.
  template <class F>
  static void for_each_seed(F test, ServerSettings settings = {}) {
    for (const uint64_t seed : seeds(3, 300)) {
      SCOPED_TRACE(run_again(seed));
      ReplicatedLog log(seed, settings);
      log.append(3);
      log.expect_in_sync(3);
      test(log);
      EXPECT_EQ(log.violation(), "");
      if (HasFailure()) break;
    }
  }
};

// Contents are compared, not lengths: a leader died with a batch that nobody else has, and comes back to one
// that has as many other rows in its place.
TEST_F(ReplicationRules, EqualLengthsAreNotEqualRows) {
  for_each_seed([](ReplicatedLog& log) {
    const int32_t dead = log.leader();
    for (int32_t other : log.others(dead)) log.world().fabric().cut(machine(dead), machine(other));
    log.next_batch();
    EXPECT_FALSE(log.send());
    const model::Offset end = log.end_on(dead);
    log.crash(dead, Crash::kProcess);
    for (int32_t other : log.others(dead)) log.world().fabric().heal(machine(dead), machine(other));
    log.change_writer();
    while (log.leader() < 0 || log.end_on(log.leader()) < end) log.append(1);
    log.start(dead);
    log.expect_same();
  });
}

// Nothing is removed below a watermark that can be trusted: a leader whose disk has lost its rows does not
// wipe those of the others.
TEST_F(ReplicationRules, DamagedLeadersWipeNothing) {
  for_each_seed(
      [](ReplicatedLog& log) {
        log.world().run_for(1s);  // the watermarks are written down
        const int32_t damaged = log.leader();
        const std::vector<int32_t> good = log.others(damaged);
        log.crash_all({{damaged, Crash::kProcess}, {good[0], Crash::kProcess}, {good[1], Crash::kProcess}});
        async::SimDiskImage& disk = log.cluster().tablet_server(damaged).machine().disk_image();
        for (const std::string& file : disk.files()) {
          if (file.starts_with("data/db/") && file.ends_with(".log")) disk.flip_bit(file, 30, 0);
        }
        log.start(damaged);
        log.world().run_for(1s);
        EXPECT_EQ(log.leader(), damaged);
        EXPECT_EQ(log.end_on(damaged), model::Offset(0));
        for (int32_t server : good) log.start(server);
        log.next_batch();
        log.deliver();
        log.check();
        log.expect_same();
      },
      {.flush_interval = "1 h"});
}

// Who leaves the in-sync replicas while they get fewer than the minimum may lead: the last one has lost its
// power, and with it what it took alone, which nobody has seen. One that left before may not.
TEST_F(ReplicationRules, TheLastInSyncMayBeLost) {
  for_each_seed([](ReplicatedLog& log) {
    const int32_t last = log.leader();
    const std::vector<int32_t> others = log.others(last);
    log.crash(others[0], Crash::kProcess);
    log.append(2);
    log.crash(others[1], Crash::kProcess);
    log.expect_in_sync(1);
    log.next_batch();
    EXPECT_FALSE(log.send());
    EXPECT_TRUE(log.append_on_leader());
    log.check();
    log.crash(last, Crash::kPowerLoss);
    log.start(others[0]);
    log.watch(5s);
    EXPECT_EQ(log.leader(), model::kNoServer.value);
    log.start(others[1]);
    log.deliver();
    log.check();
    log.start(last);
    log.expect_same();
  });
}

// A new leader's watermark lags behind what readers have seen. Until it has caught up, it does not say where
// the bucket ends.
TEST_F(ReplicationRules, ReadersWaitForTheNewLeader) {
  for_each_seed([](ReplicatedLog& log) {
    async::SimFabric& links = log.world().fabric();
    const int32_t old = log.leader();
    const int32_t heir = log.others(old)[0];
    const int32_t third = log.others(old)[1];
    const model::Offset before = log.end_on(heir);
    log.next_batch();
    log.begin_to_send(old);
    EXPECT_TRUE(log.world().run_until([&] { return log.end_on(heir) > before; }, 10s));
    links.stall(machine(old), machine(heir));  // it has the rows, and does not hear that all have them
    EXPECT_TRUE(log.finish_to_send());
    links.cut(machine(heir), machine(third));
    log.crash(old, Crash::kProcess);
    links.release(machine(old), machine(heir));
    log.expect_another_leads(old);
    EXPECT_EQ(log.leader(), heir);
    EXPECT_EQ(log.latest_offset(heir).code(), ErrorCode::kLeaderNotAvailable);
    links.heal(machine(heir), machine(third));
    log.check();
  });
}

// A leader says which start of a server it means: its late word does not bring a server back among those in
// sync that has lost rows meanwhile.
TEST_F(ReplicationRules, LateWordsAreAboutTheDead) {
  for_each_seed([](ReplicatedLog& log) {
    async::SimFabric& links = log.world().fabric();
    const int32_t leader = log.leader();
    const int32_t lost = log.others(leader)[1];
    log.crash(lost, Crash::kProcess);
    log.append(1);
    log.expect_in_sync(2);
    links.stall(machine(leader), "coordinator");
    log.start(lost);
    EXPECT_TRUE(log.world().run_until([&] { return log.end_on(lost) == log.end_on(leader); }, 5s));
    log.append(3);  // it has them, too, but not on its disk yet
    log.crash(lost, Crash::kPowerLoss);
    links.cut(machine(leader), machine(lost));
    log.start(lost);
    links.release(machine(leader), "coordinator");
    log.watch(500ms);
    EXPECT_EQ(log.state().isr.size(), 2u);
    links.heal(machine(leader), machine(lost));
    log.expect_same();
  });
}

// A follower discards a corrupt log while the leader's proposal to take it back is delayed.
TEST_F(ReplicationRules, AReplacedLogIsNotCreditedWithItsOldPosition) {
  for_each_seed(
      [](ReplicatedLog& log) {
        async::SimFabric& links = log.world().fabric();
        const int32_t leader = log.leader();
        const int32_t corrupt = log.others(leader)[1];
        log.append(30);
        async::SimDiskImage& disk = log.cluster().tablet_server(corrupt).machine().disk_image();
        for (const std::string& file : disk.files()) {
          if (file.starts_with("data/db/") && file.ends_with("/00000000000000000000.log"))
            disk.flip_bit(file, 30, 0);
        }
        log.expect_in_sync(2);
        links.cut(machine(leader), machine(corrupt));
        log.watch(50ms);
        links.stall(machine(leader), "coordinator");
        log.watch(2500ms);
        links.release(machine(leader), "coordinator");
        log.watch(500ms);
        EXPECT_EQ(log.state().isr.size(), 2u);
        links.heal(machine(leader), machine(corrupt));
        log.expect_same();
      },
      {.segment_bytes = "1kb"});
}

// INV-12. All die at once, one of them with its power, and that one is back first: it may have lost rows, so
// it waits for the others.
TEST_F(ReplicationRules, TheFirstBackMayHaveLostRows) {
  for_each_seed([](ReplicatedLog& log) {
    log.append(3);
    const int32_t leader = log.leader();
    const std::vector<int32_t> others = log.others(leader);
    log.crash_all({{leader, Crash::kPowerLoss}, {others[0], Crash::kProcess}, {others[1], Crash::kProcess}});
    log.start(leader);
    log.watch(5s);
    EXPECT_EQ(log.leader(), model::kNoServer.value);
    log.start(others[1]);
    log.append(1);
    log.check();
    log.start(others[0]);
    log.expect_same();
  });
}

// When all have lost their power, nobody leads until the operator says so. What was synced is there, and all
// replicas agree, whatever they knew to be certain before.
TEST_F(ReplicationRules, OperatorsDecideAfterALoss) {
  for_each_seed([](ReplicatedLog& log) {
    log.world().run_for(1s);
    log.history().synced_before(log.world().now());
    log.append(5);
    log.crash_all({{0, Crash::kPowerLoss}, {1, Crash::kPowerLoss}, {2, Crash::kPowerLoss}});
    for (int32_t server : {0, 1, 2}) log.start(server);
    log.world().run_for(5s);
    EXPECT_EQ(log.leader(), model::kNoServer.value);
    EXPECT_TRUE(log.elect_with_loss());
    log.expect_in_sync(3);
    log.check(Loss::kUnsynced);
    log.change_writer();
    log.append(3);
    log.expect_same();
    log.check();
  });
}

// A leader that was paused while another took over acknowledges nothing afterwards. It takes a batch when it
// is back, as nothing speaks against the first one of a writer, but nobody confirms it.
TEST_F(ReplicationRules, PausedLeadersWereReplaced) {
  for_each_seed([](ReplicatedLog& log) {
    const int32_t paused = log.leader();
    SimServer& server = log.cluster().tablet_server(paused);
    server.pause();
    log.cluster().metadata().expire_sessions(&server.server().services().loop());
    log.expect_another_leads(paused);
    log.append(3);
    log.change_writer();
    log.next_batch();
    log.begin_to_send(paused);
    server.resume();
    EXPECT_FALSE(log.finish_to_send());
    log.deliver();
    log.check();
    log.expect_same();
  });
}

// A writer has gone on with the next leader when the one before is back, which has not heard of that. It
// lacks what comes before the next batch, and must not say that this one is wrong: a writer gives up then.
TEST_F(ReplicationRules, PausedLeadersSendWritersAway) {
  for_each_seed([](ReplicatedLog& log) {
    const int32_t paused = log.leader();
    SimServer& server = log.cluster().tablet_server(paused);
    server.pause();
    log.cluster().metadata().expire_sessions(&server.server().services().loop());
    log.expect_another_leads(paused);
    log.append(3);
    log.world().run_for(3s);  // some rounds of its followers
    log.next_batch();
    log.begin_to_send(paused);
    server.resume();
    EXPECT_FALSE(log.finish_to_send());
    log.deliver();
    log.check();
    log.expect_same();
  });
}

// A follower says in which epoch its log is the same as the leader's. A fetch comes late, when that server
// leads again and has as many rows as then, but another last one: who sent it is not in sync.
TEST_F(ReplicationRules, ClaimsAreOfOneEpoch) {
  for_each_seed([](ReplicatedLog& log) {
    async::SimFabric& links = log.world().fabric();
    const int32_t first = log.leader();
    const int32_t second = log.others(first)[0];
    const int32_t late = log.others(first)[1];
    const model::Offset before = log.end_on(late);
    links.cut(machine(first), machine(second));
    links.cut("coordinator", machine(late));
    log.next_batch(2);
    EXPECT_FALSE(log.send());  // only `late` has it, too
    EXPECT_GT(log.end_on(late), before);
    links.stall(machine(late), machine(first));
    log.world().run_for(1s);  // a fetch is on its way
    SimServer& server = log.cluster().tablet_server(first);
    server.pause();
    log.cluster().metadata().expire_sessions(&server.server().services().loop());
    log.expect_another_leads(first);
    EXPECT_EQ(log.leader(), second);
    links.heal(machine(first), machine(second));
    server.resume();
    log.change_writer();
    log.next_batch(2);
    log.deliver();
    log.expect_in_sync(2);
    log.crash(second, Crash::kProcess);
    log.expect_another_leads(second);
    EXPECT_EQ(log.leader(), first);
    links.stall(machine(first), machine(late));  // it does not hear that it was wrong
    links.release(machine(late), machine(first));
    log.watch(500ms);
    EXPECT_EQ(log.state().isr.size(), 1u);
    links.release(machine(first), machine(late));
    links.heal("coordinator", machine(late));
    log.start(second);
    log.append(1);
    log.check();
    log.expect_same();
  });
}

// INV-4, D-101. A server that is back before its session has ended takes its place again, and leads in a new
// epoch only.
TEST_F(ReplicationRules, QuickRestartsBeginNewEpochs) {
  for_each_seed(
      [](ReplicatedLog& log) {
        log.cluster().metadata().set_session_time(1min);
        for (int round = 0; round < 3; ++round) {
          const int32_t leader = log.leader();
          const model::LeaderEpoch epoch = log.state().leader_epoch;
          log.append(1);
          log.crash(leader, Crash::kProcess);
          EXPECT_EQ(log.leader(), leader);
          log.start(leader);
          log.watch(500ms);
          EXPECT_GT(log.state().leader_epoch, epoch);
          log.append(1);
        }
        log.check();
        log.expect_same();
      },
      {.fast_failover = false});
}

}  // namespace
}  // namespace strom::sim
