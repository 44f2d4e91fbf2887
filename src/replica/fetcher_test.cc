// The long polls of a server that follows, against a leader that the test plays.
#include "replica/fetcher.h"

#include <gtest/gtest.h>

#include "replica/replica_testing.h"

namespace strom::replica {
namespace {

using namespace std::chrono_literals;
using async::Task;
using rpc::FetchLogRequest;
using rpc::FetchLogResponse;
using testing::bucket;
using testing::Offset;
using testing::ReplicaSite;

// Server 1, which leads all buckets; a log is a row of batches with one record each.
class FakeLeader {
 public:
  explicit FakeLeader(ReplicaSite& site) : site_(site), changed_(site.site.loop()) { come(); }

  void come() {
    site_.leaders.answer = [this](model::ServerId, FetchLogRequest request, async::Deadline deadline) {
      return has_sessions ? answer_in_session(std::move(request), deadline)
                          : answer(std::move(request), deadline);
    };
  }
  void go() { site_.leaders.answer = nullptr; }
  void append(int32_t number) {
    const auto end = static_cast<int64_t>(logs_[number].size());
    logs_[number].push_back(log::testing::make_batch({.base_offset = end}));
    changed_.notify_all();
  }

  std::map<int32_t, ErrorCode> errors;  // of buckets
  int requests = 0;
  bool has_sessions = false;
  int full_requests = 0;
  size_t named = 0;                                    // buckets, in all requests
  std::map<int32_t, FetchLogRequest::Bucket> session;  // clearing it evicts the session

 private:
  // Returns the buckets that the request names, and those with records or an error.
  Task<Result<FetchLogResponse>> answer_in_session(FetchLogRequest request, async::Deadline deadline) {
    if (request.session.is_incremental && session.empty()) co_return FetchLogResponse();
    if (!request.session.is_incremental) {
      ++full_requests;
      session.clear();
    }
    for (const auto& forgotten : request.session.forgotten) session.erase(forgotten.bucket.value);
    std::set<int32_t> due;
    for (const auto& table : request.tables) {
      for (const auto& asked : table.buckets) {
        session.insert_or_assign(asked.bucket.value, asked);
        due.insert(asked.bucket.value);
      }
    }
    named += due.size();
    const async::Instant until = changed_.loop().now() + async::Duration(*request.max_wait);
    while (true) {
      FetchLogResponse response{.tables = {{.table = bucket(0).table}},
                                .session_epoch = request.session.epoch};
      bool has_records = false;
      for (const auto& [number, asked] : session) {
        FetchLogResponse::Bucket found = read(asked, has_records);
        if (due.contains(number) || found.error || !found.records->empty())
          response.tables[0].buckets.push_back(std::move(found));
      }
      if (has_records || changed_.loop().now() >= until) co_return response;
      if (co_await changed_.wait({until, deadline.stop}) == async::WaitResult::kStopped)
        co_return make_error(ErrorCode::kNetwork, "the caller has gone");
    }
  }

  Task<Result<FetchLogResponse>> answer(FetchLogRequest request, async::Deadline deadline) {
    ++requests;
    const async::Instant until = changed_.loop().now() + async::Duration(*request.max_wait);
    while (true) {
      FetchLogResponse response;
      bool has_records = false;
      for (const auto& table : request.tables) {
        auto& answers = response.tables.emplace_back(table.table).buckets;
        for (const auto& asked : table.buckets) answers.push_back(read(asked, has_records));
      }
      if (has_records || changed_.loop().now() >= until) co_return response;
      if (co_await changed_.wait({until, deadline.stop}) == async::WaitResult::kStopped)
        co_return make_error(ErrorCode::kNetwork, "the caller has gone");
    }
  }

  FetchLogResponse::Bucket read(const FetchLogRequest::Bucket& asked, bool& has_records) {
    FetchLogResponse::Bucket bucket{.bucket = asked.bucket};
    if (const auto error = errors.find(asked.bucket.value); error != errors.end()) {
      bucket.error = make_error(error->second, "as the test says");
      return bucket;
    }
    const auto& log = logs_[asked.bucket.value];
    bucket.log_start_offset = bucket.leader_start = Offset(0);
    bucket.leader_end = bucket.high_watermark = Offset(static_cast<int64_t>(log.size()));
    const auto from = static_cast<size_t>(asked.fetch_offset.value);
    Buffer records;
    for (size_t i = from; i < log.size(); ++i) strom::append(records, log[i]);
    has_records = has_records || !records.empty();
    bucket.records = rpc::Payload(Slice::own(std::move(records)));
    return bucket;
  }

  ReplicaSite& site_;
  async::WaitList changed_;
  std::map<int32_t, std::vector<Buffer>> logs_;
};

Task<bool> stop(ReplicaSet& replicas) {
  co_await replicas.stop_fetching();
  co_return true;
}

class FetcherTest : public ::testing::Test {
 protected:
  // Before the leader goes, whose answers are awaited.
  ~FetcherTest() override { site_.site.run(stop(*site_.set)); }

  // This server follows in these buckets.
  void follow(const std::vector<int32_t>& numbers, int32_t epoch = 0, int32_t leader = 1) {
    std::vector<Leadership> orders;
    for (int32_t number : numbers)
      orders.push_back(ReplicaSite::order(bucket(number), epoch, {0, 1}, leader));
    EXPECT_TRUE(site_.site.run(site_.set->lead_or_follow(std::move(orders))).empty());
  }
  int64_t end(int32_t number) { return site_.find(bucket(number))->log().end_offset().value; }
  void pass(async::Duration time) { site_.site.world.run_for(time); }

  ReplicaSite site_;
  FakeLeader leader_{site_};
};

TEST_F(FetcherTest, ReportsALeaderThatDoesNotRespond) {
  const auto silent_since = [this] { return site_.set->fetcher().silent_since(1s); };
  const model::ServerId leader(1);
  follow({0});
  pass(5s);
  EXPECT_FALSE(silent_since().at(leader)) << "an idle poll is answered";
  const async::Instant latest = site_.in(1s);
  leader_.go();
  pass(20s);
  EXPECT_LE(silent_since().at(leader).value().ns, latest.ns) << "retries do not restart the period";
  leader_.come();
  pass(3s);
  EXPECT_FALSE(silent_since().at(leader));
  follow({0}, 1, 0);
  pass(1s);
  EXPECT_TRUE(silent_since().empty());
}

// One request for all buckets waits at the leader until one of them has something.
TEST_F(FetcherTest, OnePollForAllBuckets) {
  follow({0, 1, 2});
  pass(5s);
  const int idle = leader_.requests;
  EXPECT_LE(idle, 13) << "polls of half a second";
  leader_.append(1);
  pass(10ms);
  EXPECT_EQ(end(0), 0);
  EXPECT_EQ(end(1), 1);
  EXPECT_EQ(site_.find(bucket(1))->high_watermark(), Offset(1));
  EXPECT_LE(leader_.requests, idle + 2);
}

// D-22, D-26: a bucket that its leader refuses is asked for now and then. The others go on as if it were not
// there, and so does it when the leader has heard that it leads.
TEST_F(FetcherTest, D26OneBucketDoesNotHoldUpOthers) {
  leader_.errors[1] = ErrorCode::kNotLeaderOrFollower;
  follow({0, 1, 2});
  for (int i = 0; i < 20; ++i) {
    leader_.append(0);
    leader_.append(1);
    pass(500ms);
    EXPECT_EQ(end(0), i + 1);
  }
  EXPECT_EQ(end(1), 0);
  EXPECT_LE(leader_.requests, 50) << "in ten seconds, of which 20 brought something";
  leader_.errors.clear();
  pass(2s);
  EXPECT_EQ(end(1), 20);
}

// D-33: nobody is asked for a bucket without a leader.
TEST_F(FetcherTest, D33NoLeaderNoFetch) {
  follow({0}, 0, -1);
  pass(10s);
  EXPECT_EQ(leader_.requests, 0);
}

// D-21: after an order the leader is asked at once, whatever pause there was, and though a poll is open.
TEST_F(FetcherTest, D21OrdersEndPauses) {
  leader_.go();
  follow({0});
  pass(1min);
  leader_.come();
  leader_.append(0);
  leader_.append(1);
  follow({0}, 1);
  pass(10ms);
  EXPECT_EQ(end(0), 1);
  follow({1});
  pass(10ms);
  EXPECT_EQ(end(1), 1);
}

// A replica that may not follow its leader is offline with the reason, of which the coordinator hears; the
// others follow. Clients are sent to the leader.
TEST_F(FetcherTest, WhatCantFollowIsOffline) {
  auto replica = site_.leader(bucket(0));
  site_.append(*replica, 1).value();  // and confirmed
  replica.reset();
  follow({0, 1}, 1);
  leader_.append(1);
  pass(1s);
  EXPECT_EQ(end(1), 1);
  const auto found = site_.set->find(bucket(0));
  ASSERT_EQ(found.code(), ErrorCode::kNotLeaderOrFollower);
  EXPECT_NE(found.error().message.find("below the high watermark"), std::string::npos)
      << found.error().message;
  ASSERT_EQ(site_.failed.size(), 1u);
  EXPECT_EQ(site_.failed[0].bucket, bucket(0));
  EXPECT_EQ(site_.failed[0].leader_epoch, model::LeaderEpoch(1));
}

class FetcherSessionTest : public FetcherTest {
 protected:
  FetcherSessionTest() {
    leader_.has_sessions = true;
    follow({0, 1, 2});
    pass(2s);
    leader_.named = 0;
    leader_.full_requests = 0;
  }

  bool serves_its_rack(int32_t number) {
    const auto reader = std::make_shared<const RackReader>(RackReader{"peer", {model::ServerId(0)}});
    return site_.fetch(*site_.find(bucket(number)), {.from = Offset(0), .rack_reader = reader}).ok();
  }
};

TEST_F(FetcherSessionTest, NamesOnlyTheBucketsThatHaveMoved) {
  pass(1min);
  EXPECT_EQ(leader_.named, 0u);
  leader_.append(1);
  pass(1min);
  EXPECT_EQ(end(1), 1);
  EXPECT_EQ(leader_.named, 1u);
  EXPECT_EQ(leader_.session.at(1).fetch_offset, Offset(1));
  EXPECT_EQ(leader_.full_requests, 0);
}

TEST_F(FetcherSessionTest, SendsAFullRequestAfterAnyDoubt) {
  leader_.session.clear();
  leader_.append(2);
  pass(2s);
  EXPECT_EQ(leader_.full_requests, 1) << "after an eviction";
  EXPECT_EQ(end(2), 1);
  leader_.go();
  pass(1s);
  leader_.come();
  pass(3s);
  EXPECT_EQ(leader_.full_requests, 2) << "after a failed request";
  follow({3});
  pass(2s);
  EXPECT_EQ(leader_.full_requests, 3) << "after a cancelled request";
  EXPECT_EQ(leader_.session.size(), 4u);
}

TEST_F(FetcherSessionTest, BucketsThatDoNotFetchLeaveTheSession) {
  const auto leaves = [this](int32_t number) {
    return site_.site.world.run_until([&] { return !leader_.session.contains(number); }, 3s);
  };
  leader_.errors[0] = ErrorCode::kNotLeaderOrFollower;
  EXPECT_TRUE(leaves(0)) << "it pauses";
  leader_.errors.clear();
  site_.set->fetcher().hold_if([](const Replica& replica) { return replica.bucket() == bucket(1); });
  EXPECT_TRUE(leaves(1)) << "it is held";
  follow({2}, 1, -1);
  EXPECT_TRUE(leaves(2)) << "it has no leader";
  site_.set->fetcher().hold_if(nullptr);
  for (const int32_t number : {0, 1, 2}) leader_.append(number);
  pass(3s);
  EXPECT_EQ((std::vector{end(0), end(1), end(2)}), (std::vector<int64_t>{1, 1, 0}));
}

TEST_F(FetcherSessionTest, AQuietFollowerServesItsRackWhileItsSessionLasts) {
  pass(1min);
  EXPECT_TRUE(serves_its_rack(0));
  leader_.errors[1] = ErrorCode::kNotLeaderOrFollower;
  pass(7s);
  EXPECT_TRUE(serves_its_rack(0));
  EXPECT_FALSE(serves_its_rack(1));
  leader_.go();
  pass(7s);
  EXPECT_FALSE(serves_its_rack(0));
}

}  // namespace
}  // namespace strom::replica
