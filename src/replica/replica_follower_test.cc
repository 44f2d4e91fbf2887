// One bucket that copies its leader: two servers, whose requests and answers the test carries from one to the
// other. Each is server 0 for itself and server 1 for the other.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "replica/replica_testing.h"

namespace strom::replica {
namespace {

using namespace std::chrono_literals;
using testing::bucket;
using testing::Offset;
using testing::ReplicaSite;

class Following : public ::testing::Test {
 protected:
  // The first leads, the second follows. `loss`: since which epoch rows are known to be lost.
  void elect(ReplicaSite& leader, ReplicaSite& follower, int32_t epoch, int32_t loss = -1) {
    for (ReplicaSite* site : {&leader, &follower}) {
      Leadership order = ReplicaSite::order(bucket(), epoch, {0, 1}, site == &leader ? 0 : 1);
      order.state.loss_epoch = model::LeaderEpoch(loss);
      ASSERT_EQ(site->lead(std::move(order)), ErrorCode::kNone);
    }
  }
  static Replica& replica(ReplicaSite& site) { return *site.find(bucket()); }

  // Copies until the follower has all that the leader has, and the same watermark.
  static Status copy(ReplicaSite& leader, ReplicaSite& follower, size_t max_bytes = 10'000) {
    for (int i = 0; i < 100; ++i) {
      const auto next = replica(follower).next_copy();
      STROM_CHECK(next.has_value(), "it does not follow");
      auto answer = STROM_TRY(leader.site.run(
          replica(leader).copy({.follower = {model::ServerId(1), model::Incarnation(100), next->epoch},
                                .from = next->from,
                                .max_bytes = max_bytes,
                                .largest_batch = 10'000})));
      STROM_TRY(follower.site.run(replica(follower).follow(next->epoch, std::move(answer))));
      if (replica(follower).high_watermark() == replica(leader).log().end_offset() &&
          replica(follower).log().end_offset() == replica(leader).log().end_offset()) {
        return {};
      }
    }
    return make_error(ErrorCode::kRequestTimeOut, "the logs don't become the same");
  }

  static Buffer bytes(ReplicaSite& site) {
    log::Log& log = replica(site).log();
    Buffer all;
    for (Offset from = log.start_offset(); from < log.end_offset();) {
      const auto read =
          site.site.run(log.read({.from = from, .upper_bound = log::testing::kNoBound, .check_crc = true}))
              .value();
      append(all, read.records.view());
      from = read.next_offset;
    }
    return all;
  }
  static std::string batches(ReplicaSite& site) {
    return ReplicaSite::batches(rpc::Payload(Slice::own(bytes(site))));
  }

  // Fetches as a reader whose rack has only that server.
  static Result<FetchAnswer> fetch_near(ReplicaSite& site, int32_t server, int64_t from,
                                        std::string peer = "x") {
    auto reader = std::make_shared<const RackReader>(RackReader{std::move(peer), {model::ServerId(server)}});
    return site.fetch(replica(site),
                      {.from = Offset(from), .max_bytes = 10'000, .rack_reader = std::move(reader)});
  }

  ReplicaSite a_;
  ReplicaSite b_;
};

// A follower gets the batches as they are, and the watermark after them; when it leads, it has all of it.
TEST_F(Following, CopiesItsLeader) {
  elect(a_, b_, 0);
  for (int32_t records : {2, 1, 3}) a_.append(replica(a_), records).value();
  const Status copied = copy(a_, b_, 100);
  ASSERT_TRUE(copied.ok()) << copied.error().message;
  EXPECT_EQ(batches(b_), "0+2 2+1 3+3");
  EXPECT_EQ(bytes(a_), bytes(b_));
  EXPECT_EQ(replica(a_).high_watermark(), Offset(6));
  EXPECT_EQ(replica(b_).high_watermark(), Offset(6));

  elect(b_, a_, 1);
  EXPECT_EQ(replica(b_).leader_start(), Offset(6));
  EXPECT_EQ(b_.append(replica(b_), 1).value(), Offset(6));
  ASSERT_TRUE(copy(b_, a_).ok());
  EXPECT_EQ(bytes(a_), bytes(b_));
}

TEST_F(Following, ServesCommittedRecordsInItsRackWhileItIsCurrent) {
  elect(a_, b_, 0);
  EXPECT_EQ(fetch_near(b_, 0, 0).code(), ErrorCode::kNotLeaderOrFollower);
  a_.append(replica(a_), 2).value();
  ASSERT_TRUE(copy(a_, b_).ok());
  a_.append(replica(a_), 3).value();
  const model::LeaderEpoch epoch(0);
  auto uncommitted =
      a_.site.run(replica(a_).copy({.follower = {model::ServerId(1), model::Incarnation(100), epoch},
                                    .from = Offset(2),
                                    .max_bytes = 10'000}));
  ASSERT_TRUE(b_.site.run(replica(b_).follow(epoch, std::move(uncommitted).value())).ok());
  ASSERT_EQ(batches(b_), "0+2 2+3");
  EXPECT_EQ(ReplicaSite::batches(fetch_near(b_, 0, 0).value().records), "0+2");
  EXPECT_TRUE(fetch_near(b_, 0, 5).value().records.empty());
  EXPECT_EQ(fetch_near(b_, 0, 6).code(), ErrorCode::kNotLeaderOrFollower);
  EXPECT_EQ(fetch_near(b_, 1, 0).code(), ErrorCode::kNotLeaderOrFollower);

  b_.site.world.run_for(6s);
  EXPECT_EQ(fetch_near(b_, 0, 0).code(), ErrorCode::kNotLeaderOrFollower);
  ASSERT_TRUE(copy(a_, b_).ok());
  EXPECT_EQ(ReplicaSite::batches(fetch_near(b_, 0, 2).value().records), "2+3");
  // After an unclean election, its records may be abandoned ones.
  elect(a_, b_, 1, 1);
  EXPECT_EQ(fetch_near(b_, 0, 0).code(), ErrorCode::kNotLeaderOrFollower);
}

TEST_F(Following, ALeaderRedirectsOnceAndOnlyToAnActiveFollower) {
  elect(a_, b_, 0);
  a_.append(replica(a_), 2).value();
  EXPECT_FALSE(fetch_near(a_, 1, 0).value().read_replica);
  ASSERT_TRUE(copy(a_, b_).ok());
  EXPECT_FALSE(fetch_near(a_, 0, 0).value().read_replica);
  EXPECT_EQ(fetch_near(a_, 1, 0).value().read_replica, model::ServerId(1));
  EXPECT_EQ(ReplicaSite::batches(fetch_near(a_, 1, 0).value().records), "0+2");
  a_.site.world.run_for(3s);
  EXPECT_FALSE(fetch_near(a_, 1, 0, "y").value().read_replica);
}

TEST(RecentRedirects, IsBoundedAndForgets) {
  RecentRedirects redirects;
  const async::Instant start{0};
  for (size_t i = 0; i < RecentRedirects::kMaxReaders; ++i)
    ASSERT_TRUE(redirects.admit(std::to_string(i), start));
  EXPECT_FALSE(redirects.admit("more", start));
  EXPECT_TRUE(redirects.admit("0", start + RecentRedirects::kInterval));
}

// INV-3: rows that were written to one leader and never confirmed give way to those of the next, also when
// both logs are as long; what lies below the watermark stays, after a restart, too.
TEST_F(Following, GivesUpWhatWasNotConfirmed) {
  elect(a_, b_, 0);
  a_.append(replica(a_), 2).value();
  ASSERT_TRUE(copy(a_, b_).ok());
  a_.append(replica(a_), 1).value();
  a_.append(replica(a_), 2).value();
  elect(b_, a_, 1);
  b_.append(replica(b_), 3).value();
  EXPECT_EQ(replica(a_).log().end_offset(), replica(b_).log().end_offset());
  a_.crash(async::Crash::kProcess);
  elect(b_, a_, 1);
  ASSERT_TRUE(copy(b_, a_).ok());
  EXPECT_EQ(batches(a_), "0+2 2+3");
  EXPECT_EQ(bytes(a_), bytes(b_));
}

// What a leader was writing when it heard of the next one is compared as well.
TEST_F(Following, GivesUpWhatWasBeingWritten) {
  elect(a_, b_, 0);
  a_.append(replica(a_), 1).value();
  ASSERT_TRUE(copy(a_, b_).ok());
  std::optional<Result<AppendAnswer>> written;
  async::TaskScope scope(a_.site.loop());
  a_.site.loop().post([&] {
    scope.spawn(log::testing::keep_result(
        replica(a_).append(log::testing::batch({.records = 2}), Acks::kLeader, a_.in(1s)), &written));
  });
  elect(b_, a_, 1);
  EXPECT_TRUE(written.has_value());
  b_.append(replica(b_), 3).value();
  const Status copied = copy(b_, a_);
  ASSERT_TRUE(copied.ok()) << copied.error().message;
  EXPECT_EQ(batches(a_), "0+1 1+3");
  EXPECT_EQ(bytes(a_), bytes(b_));
}

// INV-3: a leader that lacks what was confirmed is not followed. The replica says so, and keeps its log.
TEST_F(Following, KeepsWhatWasConfirmed) {
  elect(a_, b_, 0);
  a_.append(replica(a_), 2).value();
  a_.append(replica(a_), 1).value();
  ASSERT_TRUE(copy(a_, b_).ok());
  a_.site.run(replica(a_).log().truncate_to(Offset(2))).value();
  a_.restart();
  elect(a_, b_, 1);
  const Status copied = copy(a_, b_);
  EXPECT_EQ(copied.code(), ErrorCode::kLogStorage);
  EXPECT_THAT(copied.error().message, ::testing::HasSubstr("below the high watermark 3"));
  EXPECT_EQ(batches(b_), "0+2 2+1");

  // After a loss that the coordinator knows of it has to give way.
  elect(a_, b_, 2, 2);
  a_.append(replica(a_), 4).value();
  ASSERT_TRUE(copy(a_, b_).ok());
  EXPECT_EQ(batches(b_), "0+2 2+4");
}

// D-13: a follower whose leader's log begins behind what it has copies from there on, and knows the writers.
TEST_F(Following, StartsAnewBehindAGap) {
  elect(a_, b_, 0);
  a_.append(replica(a_), 2).value();
  ASSERT_TRUE(copy(a_, b_).ok());
  auto of = [](int32_t sequence) {
    return log::testing::batch({.records = 1, .writer = 7, .sequence = sequence});
  };
  a_.site.run(replica(a_).append(of(0), Acks::kLeader, a_.in(1s))).value();
  a_.site.run(replica(a_).log().roll()).value();
  a_.site.run(replica(a_).log().delete_segments_before(Offset(3), [](const auto&) { return true; })).value();
  ASSERT_EQ(replica(a_).log().start_offset(), Offset(3));
  ASSERT_TRUE(copy(a_, b_).ok());
  EXPECT_EQ(replica(b_).log().start_offset(), Offset(3));
  elect(b_, a_, 1);
  EXPECT_EQ(b_.site.run(replica(b_).append(of(1), Acks::kLeader, b_.in(1s)))->base_offset, Offset(3));
}

// An order may come while an answer of the last leader is being written: the new role begins behind it, and a
// late answer changes nothing.
TEST_F(Following, RolesWaitForTheLog) {
  elect(a_, b_, 0);
  a_.append(replica(a_), 2).value();
  const auto answer = a_.site.run(replica(a_).copy(
      {.follower = {model::ServerId(1)}, .from = Offset(0), .max_bytes = 10'000, .largest_batch = 10'000}));
  auto follower = b_.find(bucket());
  std::optional<Status> followed;
  async::TaskScope scope(b_.site.loop());
  b_.site.loop().post([&] {
    scope.spawn(log::testing::keep_result(follower->follow(model::LeaderEpoch(0), *answer), &followed));
  });
  ASSERT_EQ(b_.lead(ReplicaSite::order(bucket(), 1, {0, 1}, 0)), ErrorCode::kNone);
  EXPECT_TRUE(followed.has_value());
  EXPECT_EQ(follower->leader_start(), follower->log().end_offset());
  EXPECT_TRUE(b_.site.run(follower->follow(model::LeaderEpoch(0), *answer)).ok());
  EXPECT_EQ(follower->leader_start(), follower->log().end_offset());
}

}  // namespace
}  // namespace strom::replica
