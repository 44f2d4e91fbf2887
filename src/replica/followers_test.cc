// What a leader concludes from the fetches of its followers: one test for each rule of
// docs/decisions/0010-replication.md. Server 0 leads in epoch 5, in which its log began at 10.
#include "replica/followers.h"

#include <gtest/gtest.h>

#include "replica/changed_buckets.h"

namespace strom::replica {
namespace {

using namespace std::chrono_literals;
using model::Incarnation;
using model::LeaderEpoch;
using model::Offset;
using model::ServerId;

std::vector<ServerId> servers(const std::vector<int32_t>& numbers) {
  std::vector<ServerId> all;
  for (int32_t number : numbers) all.emplace_back(number);
  return all;
}

struct Bucket {
  explicit Bucket(const std::vector<int32_t>& isr, size_t min_in_sync = 1)
      : followers({{ServerId(0), Incarnation(100)}, LeaderEpoch(5), Offset(10), now},
                  {.min_in_sync = min_in_sync, .max_lag = 30s}) {
    state.isr = servers(isr);
  }

  // The error's name, or nothing.
  std::string fetch(int32_t server, int64_t position, int64_t incarnation = 100, int32_t epoch = 5) {
    const Status heard = followers.hear(
        {ServerId(server), Incarnation(incarnation), LeaderEpoch(epoch), Offset(position)}, end, now);
    return heard.ok() ? "" : std::string(error_name(heard.code()));
  }
  // Moves the watermark as the leader does, and tells it.
  int64_t advance() {
    if (auto common = followers.common_end(state, end)) watermark = std::max(watermark, *common);
    return watermark.value;
  }
  // The set that is to be asked for: "0 1 2", with another incarnation than 100 "0 1@101"; "" for none.
  std::string change() const {
    const auto wanted = followers.change(replicas, state, watermark, now);
    std::string text;
    for (const auto& member : wanted.value_or(std::vector<Followers::Member>())) {
      text += fmt::format("{}{}", text.empty() ? "" : " ", member.server);
      if (member.incarnation != Incarnation(100)) text += fmt::format("@{}", member.incarnation);
    }
    return text;
  }

  async::Instant now{1'000'000'000'000};
  std::vector<ServerId> replicas = servers({0, 1, 2});
  model::LeaderAndIsr state{.leader = ServerId(0), .leader_epoch = LeaderEpoch(5), .isr = {}};
  Offset end{10};
  Offset watermark{7};
  Followers followers;
};

// The watermark is the least position of all that are in sync; it does not wait for others.
TEST(Followers, WatermarkIsTheLeastPosition) {
  Bucket bucket({0, 1, 2});
  bucket.end = Offset(20);
  bucket.fetch(1, 18);
  EXPECT_EQ(bucket.advance(), 7) << "server 2 has said nothing yet";
  bucket.fetch(2, 15);
  EXPECT_EQ(bucket.advance(), 15);
  bucket.state.isr = servers({0, 1});
  EXPECT_EQ(bucket.advance(), 18);
  bucket.state.isr = servers({0});
  EXPECT_EQ(bucket.advance(), 20);
}

// Before a follower has reached the start of the epoch, its log may have other rows at the same offsets; and
// a log that is longer than the leader's is not the same.
TEST(Followers, PositionsCountFromTheStartOfTheEpoch) {
  Bucket bucket({0, 1});
  bucket.end = Offset(12);
  for (int64_t position : {8, 9, 13}) {
    bucket.fetch(1, position);
    EXPECT_EQ(bucket.advance(), 7) << position;
  }
  bucket.fetch(1, 10);
  EXPECT_EQ(bucket.advance(), 10);
}

// A fetch of another epoch, or of a start before the last one, is refused and moves nothing.
TEST(Followers, ClaimsHoldForOneEpochAndIncarnation) {
  Bucket bucket({0, 1});
  bucket.end = Offset(20);
  EXPECT_EQ(bucket.fetch(1, 20, 100, 4), "FENCED_LEADER_EPOCH_EXCEPTION");
  EXPECT_EQ(bucket.fetch(1, 20, 100, 6), "NOT_LEADER_OR_FOLLOWER");
  EXPECT_EQ(bucket.advance(), 7);
  EXPECT_EQ(bucket.fetch(1, 15), "");
  EXPECT_EQ(bucket.advance(), 15);
  // It started anew: what it had counts no more, and late fetches of the process before change nothing.
  EXPECT_EQ(bucket.fetch(1, 8, 101), "");
  EXPECT_EQ(bucket.fetch(1, 20, 100), "FENCED_LEADER_EPOCH_EXCEPTION");
  EXPECT_FALSE(bucket.followers.common_end(bucket.state, bucket.end).has_value());
  EXPECT_EQ(bucket.fetch(1, 18, 101), "");
  EXPECT_EQ(bucket.advance(), 18);
}

// With fewer members than the minimum, or with eligible replicas, the watermark stands still, though all that
// are in sync have more.
TEST(Followers, WatermarkStandsStill) {
  Bucket bucket({0}, 2);
  bucket.end = Offset(20);
  EXPECT_EQ(bucket.advance(), 7);
  bucket.followers.set_min_in_sync(1);
  bucket.state.eligible = servers({1});
  EXPECT_EQ(bucket.advance(), 7);
  bucket.state.eligible.clear();
  EXPECT_EQ(bucket.advance(), 20);
}

// While a change is asked for and not answered, nobody knows which of both sets the next leader is from.
TEST(Followers, BothSetsCountUntilTheAnswer) {
  Bucket bucket({0, 1});
  bucket.end = Offset(20);
  bucket.fetch(1, 20);
  bucket.fetch(2, 15);
  bucket.followers.ask({{ServerId(0)}, {ServerId(2)}});
  EXPECT_EQ(bucket.advance(), 15) << "2 may be in sync already";
  bucket.fetch(2, 20);
  bucket.fetch(1, 20);
  bucket.end = Offset(22);
  bucket.fetch(2, 22);
  EXPECT_EQ(bucket.advance(), 20) << "1 may still be";
  bucket.state.isr = servers({0, 2});
  bucket.followers.settle();
  EXPECT_EQ(bucket.advance(), 22);
}

// INV-11: a replica joins with all that lies below the watermark and below the start of the epoch, and with
// the incarnation that has it.
TEST(Followers, ReplicasJoinWithAll) {
  Bucket bucket({0});
  bucket.end = Offset(20);
  bucket.fetch(1, 9);
  EXPECT_EQ(bucket.change(), "") << "above the watermark of 7, but below the start";
  bucket.fetch(1, 10);
  EXPECT_EQ(bucket.change(), "0 1");
  EXPECT_EQ(bucket.advance(), 20);
  EXPECT_EQ(bucket.change(), "") << "below the watermark";
  bucket.fetch(1, 20, 101);
  EXPECT_EQ(bucket.change(), "0 1@101");
  // Who takes no fetch any more is not asked for, however much it had.
  bucket.now = bucket.now + 31s;
  EXPECT_EQ(bucket.change(), "");
}

// D-23: nobody leaves before it had its time since the election; then who was not caught up for so long does.
TEST(Followers, ReplicasLeaveWhenTheyLag) {
  Bucket bucket({0, 1, 2});
  bucket.now = bucket.now + 30s;
  EXPECT_EQ(bucket.change(), "");
  bucket.fetch(1, 10);
  bucket.now = bucket.now + 1s;
  EXPECT_EQ(bucket.change(), "0 1") << "2 was never heard";
  // Always a little behind a log that grows is caught up: it has what there was at its fetch before.
  for (int i = 0; i < 10; ++i) {
    const int64_t before = bucket.end.value;
    bucket.end = bucket.end + 5;
    bucket.now = bucket.now + 10s;
    bucket.fetch(1, before);
    bucket.fetch(2, 10);
  }
  EXPECT_EQ(bucket.change(), "0 1");
  bucket.state.isr = servers({0, 1});
  EXPECT_EQ(bucket.change(), "");
  bucket.now = bucket.now + 31s;
  EXPECT_EQ(bucket.change(), "0");
}

// Server 1 fetches in a session, which names the bucket only when the test says so.
struct SessionBucket : Bucket {
  SessionBucket() : Bucket({0, 1}) {
    replicas = servers({0, 1});
    name_at(10);
  }

  void name_at(int64_t position) {
    const Followers::Claim claim{ServerId(1), Incarnation(100), LeaderEpoch(5), Offset(position),
                                 subscription};
    EXPECT_TRUE(followers.hear(claim, end, now).ok());
  }
  // Requests go on for this time.
  void poll_for(async::Duration time) {
    for (const async::Instant until = now + time; now < until;) {
      now = now + 500ms;
      session->note_request(now);
    }
  }

  std::shared_ptr<ChangedBuckets> session = std::make_shared<ChangedBuckets>(now, 2s);
  std::shared_ptr<Subscription> subscription = std::make_shared<Subscription>(session, model::TableBucket{});
};

TEST(Followers, RequestsOfASessionKeepAQuietBucketInSync) {
  SessionBucket bucket;
  bucket.poll_for(10min);
  EXPECT_EQ(bucket.change(), "");
  EXPECT_TRUE(bucket.followers.is_followed(bucket.state, bucket.now));
  EXPECT_TRUE(bucket.followers.is_active_at(ServerId(1), Offset(10), bucket.now));
  bucket.now = bucket.now + 30s;
  EXPECT_EQ(bucket.change(), "");
  EXPECT_FALSE(bucket.followers.is_active_at(ServerId(1), Offset(10), bucket.now));
  bucket.now = bucket.now + 1ms;
  EXPECT_EQ(bucket.change(), "0");
}

// The lag counts from the append, neither from the last read of the bucket nor from the last request.
TEST(Followers, ASessionLagsFromTheFirstAppendThatItLacks) {
  SessionBucket bucket;
  bucket.poll_for(10min);
  bucket.end = Offset(12);
  bucket.followers.note_append();
  for (int second = 0; second < 30; ++second) {
    bucket.poll_for(1s);
    bucket.name_at(10);
    EXPECT_EQ(bucket.change(), "");
  }
  EXPECT_EQ(bucket.advance(), 10) << "INV-2";
  bucket.poll_for(500ms);
  EXPECT_EQ(bucket.change(), "0");
}

TEST(Followers, ABucketThatLeavesItsSessionLeavesTheIsr) {
  SessionBucket bucket;
  bucket.poll_for(10min);
  bucket.subscription->end();
  bucket.poll_for(30s);
  EXPECT_EQ(bucket.change(), "");
  EXPECT_FALSE(bucket.followers.is_followed(bucket.state, bucket.now));
  bucket.poll_for(500ms);
  EXPECT_EQ(bucket.change(), "0");
}

// A request from a connection that the follower has given up may be read last.
TEST(Followers, AStaleSessionDoesNotDisplaceTheCurrentOne) {
  SessionBucket bucket;
  const auto stale =
      std::make_shared<Subscription>(std::make_shared<ChangedBuckets>(bucket.now, 2s), model::TableBucket{});
  const Followers::Claim claim{ServerId(1), Incarnation(100), LeaderEpoch(5), Offset(10), stale};
  ASSERT_TRUE(bucket.followers.hear(claim, bucket.end, bucket.now).ok());
  bucket.fetch(1, 9);
  bucket.poll_for(10min);
  EXPECT_EQ(bucket.change(), "");
}

TEST(Followers, TheSessionOfAnEarlierIncarnationCountsForNothing) {
  SessionBucket bucket;
  bucket.fetch(1, 0, 101);
  bucket.poll_for(31s);
  EXPECT_EQ(bucket.change(), "0");
  EXPECT_EQ(bucket.advance(), 7);
}

// INV-4: after a pause, a request that was under way proves nothing yet.
TEST(Followers, ASessionThatWasSilentMayFollowAnother) {
  SessionBucket bucket;
  bucket.poll_for(1min);
  bucket.now = bucket.now + 5s;
  bucket.poll_for(2s);
  EXPECT_FALSE(bucket.followers.is_followed(bucket.state, bucket.now));
  bucket.poll_for(500ms);
  EXPECT_TRUE(bucket.followers.is_followed(bucket.state, bucket.now));
}

// A leader is sure that it leads while all that are in sync go on asking it, and at first, since it was just
// told.
TEST(Followers, SilentOnesMayFollowAnother) {
  Bucket bucket({0, 1});
  const auto is_followed = [&] { return bucket.followers.is_followed(bucket.state, bucket.now); };
  const auto pass = [&](async::Duration time) { bucket.now = bucket.now + time; };
  pass(2s);
  EXPECT_TRUE(is_followed());
  pass(1ms);
  EXPECT_FALSE(is_followed());
  // This one may have been sent long ago.
  bucket.fetch(1, 10);
  EXPECT_FALSE(is_followed());
  for (int i = 0; i < 4; ++i) {
    EXPECT_FALSE(is_followed());
    pass(500ms);
    bucket.fetch(1, 10);
  }
  EXPECT_TRUE(is_followed());
  bucket.state.isr = servers({0, 1, 2});
  EXPECT_FALSE(is_followed()) << "2 was never heard";
  bucket.state.isr = servers({0});
  pass(1min);
  EXPECT_TRUE(is_followed()) << "nobody else may lead";
}

// A change names the start of each member's server: while one that stays has not been heard, it has to wait.
TEST(Followers, ChangesWaitForAllMembers) {
  Bucket bucket({0, 1});
  bucket.fetch(2, 10);
  EXPECT_EQ(bucket.change(), "");
  bucket.fetch(1, 8);
  EXPECT_EQ(bucket.change(), "0 1 2");
}

// With enough members again, the coordinator is asked for the same set, so that nobody is eligible any more.
TEST(Followers, EligibleReplicasAreFreed) {
  Bucket bucket({0, 1}, 3);
  bucket.fetch(1, 10);
  bucket.state.eligible = servers({2});
  EXPECT_EQ(bucket.change(), "");
  bucket.followers.set_min_in_sync(2);
  EXPECT_EQ(bucket.change(), "0 1");
}

// Each follower hears once of each watermark; a new process knows of none.
TEST(Followers, HearOfTheWatermark) {
  Bucket bucket({0, 1});
  bucket.fetch(1, 10);
  EXPECT_TRUE(bucket.followers.tell(ServerId(1), Offset(7)));
  EXPECT_FALSE(bucket.followers.tell(ServerId(1), Offset(7)));
  EXPECT_TRUE(bucket.followers.tell(ServerId(1), Offset(10)));
  bucket.fetch(1, 10, 101);
  EXPECT_TRUE(bucket.followers.tell(ServerId(1), Offset(10)));
  EXPECT_FALSE(bucket.followers.tell(ServerId(2), Offset(10))) << "it said nothing that can be relied on";
}

// What a replica claimed that the bucket has no more is forgotten: it comes back without its data.
TEST(Followers, RemovedReplicasAreForgotten) {
  Bucket bucket({0, 1});
  bucket.end = Offset(20);
  bucket.fetch(1, 20);
  bucket.followers.keep_only(servers({0, 2}));
  EXPECT_EQ(bucket.advance(), 7);
}

// Nobody waits for a replica that was to join and was taken away instead.
TEST(Followers, RemovedReplicasAreNotWaitedFor) {
  Bucket bucket({0});
  bucket.end = Offset(20);
  bucket.followers.ask({{ServerId(0)}, {ServerId(1)}});
  EXPECT_EQ(bucket.advance(), 7);
  bucket.followers.keep_only(servers({0, 2}));
  EXPECT_EQ(bucket.advance(), 20);
}

}  // namespace
}  // namespace strom::replica
