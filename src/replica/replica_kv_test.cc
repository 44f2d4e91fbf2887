// Buckets of primary-key tables as replicas: reading one's writes, a state that follows the watermark, roles,
// retention, and what deletion leaves.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "replica/replica_testing.h"

namespace strom::replica {
namespace {

using namespace std::chrono_literals;
using testing::bucket;
using testing::Offset;
using testing::ReplicaSite;

const model::TableBucket kUsers = bucket(0, 9);

std::string found(ReplicaSite& site, Replica& replica, int32_t a) {
  auto value = site.lookup(replica, a);
  return value.ok() ? value->value_or("nothing") : std::string(error_name(value.code()));
}

std::vector<std::string> state_files(ReplicaSite& site) {
  std::vector<std::string> files = site.site.disk().files();
  std::erase_if(files, [](const std::string& file) { return !file.contains("/kv-"); });
  return files;
}

async::Task<bool> reopen(ReplicaSet& set) {
  co_await set.reopen_failed_states();
  co_return true;
}

// What was acknowledged by all replicas is seen by the next lookup, also after a kill; rows can't be
// appended.
TEST(ReplicaKv, ReadsItsWrites) {
  ReplicaSite site;
  auto replica = site.leader(kUsers);
  EXPECT_EQ(site.put(*replica, {{1, "a"}, {2, "b"}})->end, Offset(2));
  EXPECT_EQ(found(site, *replica, 1), "a");
  EXPECT_EQ(site.put(*replica, {{1, "c"}}, Acks::kLeader)->end, Offset(4));
  EXPECT_EQ(found(site, *replica, 1), "c");
  EXPECT_EQ(replica->high_watermark(), Offset(4));
  EXPECT_EQ(site.append(*replica, 1).code(), ErrorCode::kInvalidTable);
  EXPECT_EQ(site.leader()->kv().code(), ErrorCode::kNonPrimaryKeyTable);

  replica.reset();
  site.crash(async::Crash::kProcess);
  replica = site.leader(kUsers, 1);
  EXPECT_EQ(found(site, *replica, 1), "c");
  EXPECT_EQ(found(site, *replica, 2), "b");
  EXPECT_EQ(found(site, *replica, 3), "nothing");
}

// With another replica in sync that has not confirmed, lookups don't see a put, and later puts do (INV-6).
TEST(ReplicaKv, LookupsWaitForReplicas) {
  ReplicaSite site;
  ASSERT_EQ(site.lead(ReplicaSite::order(kUsers, 0, {0, 1})), ErrorCode::kNone);
  auto replica = site.find(kUsers);
  EXPECT_TRUE(site.put(*replica, {{1, "a"}}, Acks::kLeader).ok());
  EXPECT_EQ(site.put(*replica, {{1, "b"}}, Acks::kAll).code(), ErrorCode::kRequestTimeOut);
  EXPECT_EQ(found(site, *replica, 1), "nothing");
  ASSERT_EQ(site.lead(ReplicaSite::order(kUsers, 0, {0}, 0, 1)), ErrorCode::kNone);
  EXPECT_EQ(found(site, *replica, 1), "b");
  EXPECT_EQ(replica->log().end_offset(), Offset(3)) << "+I(a) -U(a) +U(b)";
}

// A store that takes no more holds the watermark; it moves by itself when the store goes on, and writers that
// waited are answered.
TEST(ReplicaKv, WatermarkFollowsTheState) {
  ReplicaSite site;
  auto replica = site.leader(kUsers);
  ASSERT_TRUE(site.put(*replica, {{1, "a"}}).ok());
  site.state_is_full = true;
  EXPECT_EQ(site.put(*replica, {{1, "b"}}).code(), ErrorCode::kRequestTimeOut);
  EXPECT_EQ(replica->high_watermark(), Offset(1));
  EXPECT_EQ(site.put(*replica, {{1, "c"}}).code(), ErrorCode::kStorageBackpressure);
  EXPECT_EQ(found(site, *replica, 1), "a");
  site.state_is_full = false;
  site.site.world.run_for(100ms);
  EXPECT_EQ(replica->high_watermark(), Offset(3));
  EXPECT_EQ(found(site, *replica, 1), "b");
}

// A store that has failed holds the watermark and refuses puts, until it is opened again: all that was
// acknowledged is there then.
TEST(ReplicaKv, OpensAFailedStateAgain) {
  ReplicaSite site;
  auto replica = site.leader(kUsers);
  ASSERT_TRUE(site.put(*replica, {{1, "a"}}).ok());
  site.site.disk().fail_next_sync();
  EXPECT_EQ(site.site.run(replica->kv().value()->checkpoint("/data/copy")).code(), ErrorCode::kKvStorage);
  EXPECT_EQ(site.put(*replica, {{1, "b"}}).code(), ErrorCode::kRequestTimeOut);
  EXPECT_EQ(site.put(*replica, {{1, "c"}}).code(), ErrorCode::kKvStorage);
  EXPECT_EQ(replica->high_watermark(), Offset(1));
  site.site.disk().fail_next_sync(false);
  site.site.run(reopen(*site.set));
  EXPECT_EQ(replica->high_watermark(), Offset(3));
  EXPECT_EQ(found(site, *replica, 1), "b");
  EXPECT_TRUE(site.put(*replica, {{1, "c"}}).ok());
}

// A server that stops does not wait until a state is open.
TEST(ReplicaKv, AStopEndsOpening) {
  ReplicaSite site;
  ASSERT_TRUE(site.put(*site.leader(kUsers), {{1, "a"}}).ok());
  const std::string directory = site.site.directory->state_path(site.find(kUsers)->path(), kUsers);
  site.restart();
  ASSERT_TRUE(site.site.runtime->disk().remove_all(directory).ok());
  site.state_is_full = true;  // so that it takes nothing of the changelog
  std::optional<BucketErrors> opened;
  async::TaskScope scope(site.site.loop());
  scope.spawn(log::testing::keep_result(site.set->lead_or_follow({ReplicaSite::order(kUsers, 1)}), &opened));
  site.site.world.run_for(10s);
  ASSERT_FALSE(opened.has_value());
  site.set->stop_opening();
  site.site.world.run_for(1s);
  ASSERT_TRUE(opened.has_value());
  ASSERT_EQ(opened->size(), 1u);
  EXPECT_EQ(opened->front().second.code, ErrorCode::kKvStorage);
}

// INV-2: an order is sent again, and the leader, alone in sync, has to open its failed state first. Meanwhile
// another replica comes in sync: from then on nothing counts that it does not have.
TEST(ReplicaKv, OthersComeInSyncWhileTheStateIsOpened) {
  ReplicaSite site;
  Leadership order = ReplicaSite::order(kUsers, 3, {0, 1});
  order.state.isr = {model::ServerId(0)};
  ASSERT_EQ(site.lead(order), ErrorCode::kNone);
  auto replica = site.find(kUsers);
  site.site.world.run_for(1s);  // The leader epoch is recorded in the background, with an fsync.
  site.site.disk().fail_next_sync();
  EXPECT_FALSE(site.site.run(replica->kv().value()->checkpoint("/data/copy")).ok());
  site.site.disk().fail_next_sync(false);
  ASSERT_TRUE(site.put(*replica, {{1, "a"}}, Acks::kLeader).ok());

  std::optional<BucketErrors> again;
  async::TaskScope scope(site.site.loop());
  scope.spawn(log::testing::keep_result(site.set->lead_or_follow({order}), &again));
  const Follower follower{model::ServerId(1), model::Incarnation(9), model::LeaderEpoch(3)};
  ASSERT_TRUE(site.site.run(replica->copy({.follower = follower, .from = Offset(0)})).ok());
  EXPECT_FALSE(again.has_value());
  site.site.world.run_for(1s);
  ASSERT_TRUE(again && again->empty());
  EXPECT_EQ(replica->state().isr.size(), 2u);
  EXPECT_EQ(replica->high_watermark(), Offset(0));
  EXPECT_EQ(found(site, *replica, 1), "nothing");
  ASSERT_TRUE(site.site.run(replica->copy({.follower = follower, .from = Offset(1)})).ok());
  EXPECT_EQ(found(site, *replica, 1), "a");
}

// A follower serves no state; when it leads again, its state is there.
TEST(ReplicaKv, FollowsAndLeadsAgain) {
  ReplicaSite site;
  auto replica = site.leader(kUsers);
  ASSERT_TRUE(site.put(*replica, {{1, "a"}}).ok());
  ASSERT_EQ(site.lead(ReplicaSite::order(kUsers, 1, {0, 1}, 1)), ErrorCode::kNone);
  EXPECT_EQ(found(site, *replica, 1), "NOT_LEADER_OR_FOLLOWER");
  ASSERT_EQ(site.lead(ReplicaSite::order(kUsers, 2)), ErrorCode::kNone);
  EXPECT_EQ(found(site, *replica, 1), "a");
}

// D-68: a dropped bucket leaves no state, whether this server leads, follows, or only has the files.
TEST(ReplicaKv, DropsTheState) {
  for (const char* role : {"leader", "follower", "neither"}) {
    ReplicaSite site;
    auto replica = site.leader(kUsers);
    ASSERT_TRUE(site.put(*replica, {{1, "a"}}).ok());
    if (role == std::string("follower"))
      ASSERT_EQ(site.lead(ReplicaSite::order(kUsers, 1, {0, 1}, 1)), ErrorCode::kNone);
    replica.reset();
    if (role == std::string("neither")) site.restart();
    ASSERT_TRUE(role == std::string("leader") || !state_files(site).empty());
    std::vector<ReplicaStop> stops{{kUsers, true, model::LeaderEpoch(9)}};
    EXPECT_TRUE(site.site.run(site.set->stop_replicas(std::move(stops))).empty());
    EXPECT_THAT(state_files(site), ::testing::IsEmpty()) << role;
  }
}

// The changelog is kept from the newest snapshot on, however old it is (INV-7).
TEST(ReplicaKv, KeepsTheChangelogOfItsSnapshot) {
  ReplicaSite site;
  site.restart();
  auto replica = site.leader(kUsers);
  std::vector<Offset> ends;
  for (int32_t i = 0; i < 6; ++i) {
    ends.push_back(site.put(*replica, {{i, "x"}})->end);
    ASSERT_TRUE(site.site.run(replica->log().roll()).ok());
  }
  const model::Timestamp later = model::Timestamp(site.site.runtime->clock().wall_ms()) + 100LL * 86'400'000;
  ASSERT_TRUE(site.site.run(replica->expire_segments(later, false)).ok());
  EXPECT_EQ(replica->log().start_offset(), Offset(0));
  replica->set_min_retain_offset(ends[2]);
  replica->set_min_retain_offset(ends[1]);
  ASSERT_TRUE(site.site.run(replica->expire_segments(later, false)).ok());
  EXPECT_EQ(replica->log().start_offset(), ends[2]);
}

// A bucket whose state can't be rebuilt is offline with the reason; its log stays, and another order tries
// again.
TEST(ReplicaKv, IsOfflineWithoutItsState) {
  ReplicaSite site;
  auto replica = site.leader(kUsers);
  for (int32_t i = 0; i < 3; ++i) {
    ASSERT_TRUE(site.put(*replica, {{i, "x"}}).ok());
    ASSERT_TRUE(site.site.run(replica->log().roll()).ok());
  }
  const kv::StateMark mark = site.site.run(replica->kv().value()->checkpoint("/data/copy")).value();
  ASSERT_TRUE(
      site.site.run(replica->log().delete_segments_before(Offset(2), [](const auto&) { return true; })).ok());
  const std::string directory = site.site.directory->state_path(replica->path(), kUsers);
  replica.reset();
  site.restart();
  ASSERT_TRUE(site.site.runtime->disk().remove_all(directory).ok());
  EXPECT_EQ(site.lead(ReplicaSite::order(kUsers, 1)), ErrorCode::kKvStorage);
  auto offline = site.set->find(kUsers);
  EXPECT_EQ(offline.code(), ErrorCode::kStorage);
  EXPECT_THAT(offline.error().message, ::testing::HasSubstr("starts at offset 2"));
  site.snapshots->directory = "/data/copy";
  site.snapshots->mark = mark;
  replica = site.leader(kUsers, 1);
  EXPECT_EQ(found(site, *replica, 0), "x");
}

// A server follows `leader` until it has all of its log.
void copy_all(ReplicaSite& leader, ReplicaSite& follower) {
  const auto from = leader.find(kUsers), to = follower.find(kUsers);
  for (int i = 0; i < 10 && to->log().end_offset() < from->log().end_offset(); ++i) {
    const auto next = to->next_copy();
    ASSERT_TRUE(next.has_value());
    auto answer =
        leader.site.run(from->copy({.follower = {model::ServerId(1), model::Incarnation(9), next->epoch},
                                    .from = next->from,
                                    .max_bytes = 10'000,
                                    .largest_batch = 10'000}));
    ASSERT_TRUE(answer.ok()) << answer.error().message;
    const Status followed = follower.site.run(to->follow(next->epoch, *std::move(answer)));
    ASSERT_TRUE(followed.ok()) << followed.error().message;
  }
  EXPECT_EQ(to->log().end_offset(), from->log().end_offset());
}

// INV-6: the power took rows from the log, but not from the state, and the next leader gave their offsets to
// others. When the server leads again, only those are there.
TEST(ReplicaKv, ForgetsWhatItsLogLost) {
  int lost = 0;
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    ReplicaSite site(1, seed), other;
    auto replica = site.leader(kUsers);
    ASSERT_TRUE(site.put(*replica, {{1, "lost"}}).ok());
    ASSERT_TRUE(site.site.run(replica->kv().value()->checkpoint("/data/copy")).ok()) << "writes the state";
    replica.reset();
    site.crash(async::Crash::kPowerLoss);

    Leadership order = ReplicaSite::order(kUsers, 5, {0, 1});
    order.state.loss_epoch = model::LeaderEpoch(5);
    ASSERT_EQ(other.lead(order), ErrorCode::kNone);
    ASSERT_TRUE(other.put(*other.find(kUsers), {{2, "new"}, {3, "new"}}, Acks::kLeader).ok());
    order.state.leader = model::ServerId(1);
    ASSERT_EQ(site.lead(order), ErrorCode::kNone);
    lost += site.find(kUsers)->log().end_offset() == Offset(0);
    copy_all(other, site);

    replica = site.leader(kUsers, 6);
    EXPECT_EQ(found(site, *replica, 1), "nothing") << "seed " << seed;
    EXPECT_EQ(found(site, *replica, 2), "new") << "seed " << seed;
  }
  EXPECT_GT(lost, 0);
}

}  // namespace
}  // namespace strom::replica
