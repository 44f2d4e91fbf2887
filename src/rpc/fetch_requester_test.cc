// A requester against a model of the server, which loses requests, responses and sessions at random.
#include "rpc/fetch_requester.h"

#include <random>

#include <gtest/gtest.h>

namespace strom::rpc {
namespace {

using SessionOffsets = std::map<model::TableBucket, model::Offset>;

struct SessionModel {
  FetchLogResponse serve(const FetchLogRequest& request) {
    if (request.session.is_incremental && (!epoch || request.session.epoch != *epoch + 1)) {
      epoch.reset();
      return {};
    }
    if (!request.session.is_incremental) offsets.clear();
    for (const model::TableBucket& bucket : request.session.forgotten) offsets.erase(bucket);
    for (const auto& table : request.tables) {
      for (const auto& bucket : table.buckets)
        offsets[{table.table, bucket.partition, bucket.bucket}] = bucket.fetch_offset;
    }
    epoch = request.session.epoch;
    return {.session_epoch = epoch};
  }

  std::optional<int64_t> epoch;
  SessionOffsets offsets;
};

// Adds, moves or drops a few buckets.
void change_wanted(std::mt19937& random, FetchRequester& requester, SessionOffsets& wanted) {
  for (auto changes = random() % 4; changes > 0; --changes) {
    const model::TableBucket key{model::TableId(static_cast<int64_t>(random() % 2)), std::nullopt,
                                 model::BucketId(static_cast<int32_t>(random() % 4))};
    if (random() % 3 == 0) {
      wanted.erase(key);
      requester.drop(key);
    } else {
      wanted[key] = model::Offset(static_cast<int64_t>(random() % 3));
      requester.want(key.table, {.bucket = key.bucket, .fetch_offset = wanted[key]});
    }
  }
}

TEST(FetchRequester, TheServerHasWhatWasWantedWheneverAResponseIsAccepted) {
  for (uint32_t seed = 1; seed <= 20; ++seed) {
    std::mt19937 random(seed);
    FetchRequester requester(1);
    SessionModel server;
    SessionOffsets wanted;
    int incremental = 0;
    for (int step = 0; step < 300; ++step) {
      change_wanted(random, requester, wanted);
      FetchLogRequest request;
      requester.fill(request);
      const SessionOffsets sent = wanted;
      change_wanted(random, requester, wanted);  // while the request is in flight
      const auto fault = random() % 16;
      if (fault == 0) continue;  // The request is lost.
      if (fault == 1) server.epoch.reset();
      const FetchLogResponse response = server.serve(request);
      if (fault == 2) continue;  // The response is lost.
      if (fault == 3) requester.reset();
      if (!requester.accept(response)) continue;
      ASSERT_TRUE(server.offsets == sent) << "seed " << seed << ", step " << step;
      if (request.session.is_incremental) ++incremental;
    }
    EXPECT_GT(incremental, 100) << "seed " << seed;
  }
}

TEST(FetchRequester, AServerWithoutSessionsGetsFullRequests) {
  FetchRequester requester(1);
  requester.want(model::TableId(1), {.bucket = model::BucketId(0)});
  for (int i = 0; i < 3; ++i) {
    FetchLogRequest request;
    requester.fill(request);
    EXPECT_FALSE(request.session.is_incremental);
    EXPECT_EQ(request.tables.at(0).buckets.size(), 1u);
    EXPECT_TRUE(requester.accept({}));
  }
}

TEST(FetchRequester, NamesABucketAgainAfterAnError) {
  FetchRequester requester(1);
  for (const int32_t bucket : {0, 1}) requester.want(model::TableId(1), {.bucket = model::BucketId(bucket)});
  FetchLogRequest request;
  requester.fill(request);
  FetchLogResponse response{.session_epoch = request.session.epoch};
  response.tables.push_back({.table = model::TableId(1)});
  response.tables[0].buckets.push_back({.bucket = model::BucketId(0)});
  response.tables[0].buckets.push_back(
      {.bucket = model::BucketId(1), .error = Error{ErrorCode::kAuthorization, "refused"}});
  ASSERT_TRUE(requester.accept(response));
  requester.fill(request);
  EXPECT_TRUE(request.session.is_incremental);
  ASSERT_EQ(request.tables.at(0).buckets.size(), 1u);
  EXPECT_EQ(request.tables[0].buckets[0].bucket, model::BucketId(1));
}

}  // namespace
}  // namespace strom::rpc
