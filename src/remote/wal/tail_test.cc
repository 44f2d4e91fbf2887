#include <algorithm>
#include <random>

#include <gtest/gtest.h>

#include "model/wal_tail.h"

namespace strom::model {
namespace {

TEST(WalTail, HasThePinnedText) {
  const WalTail tail{
      Offset(4),
      {{wal_stream_name(ServerId(3), 0xab), LeaderEpoch(1), Offset(2)}, {"", LeaderEpoch(5), Offset(9)}},
      ServerId(0)};
  EXPECT_EQ(tail.to_json(),
            R"({"consolidated":4,"spans":[{"stream":"3-00000000000000ab","epoch":1,"start":2},)"
            R"({"stream":"","epoch":5,"start":9}],"home":0})");
  EXPECT_EQ(WalTail::parse_json(tail.to_json()).value(), tail);
}

TEST(WalTail, KeepsTheLossOffsetThroughLaterTerms) {
  const LeaderEpoch loss(3);
  for (const int32_t first : {2, 3}) {
    WalTail tail{Offset(0), {{"", LeaderEpoch(first), Offset(9)}}};
    EXPECT_EQ(tail.loss_offset(LeaderEpoch(-1), Offset(9)), Offset(0));
    for (int32_t epoch = 4; epoch < 8; ++epoch) {
      const Offset end(5 + epoch);
      tail.lost_at = tail.loss_offset(loss, end);
      EXPECT_EQ(tail.lost_at, Offset(9));
      tail.attach({"", LeaderEpoch(epoch), end});
      tail.consolidate(end);
      tail = WalTail::parse_json(tail.to_json()).value();
    }
  }
}

TEST(WalTail, RejectsUnorderedSpansAndInvalidStreamNames) {
  const WalSpan first{"", LeaderEpoch(1), Offset(2)};
  for (const WalSpan& second :
       {WalSpan{"", LeaderEpoch(1), Offset(3)}, WalSpan{"", LeaderEpoch(2), Offset(2)},
        WalSpan{"3-ab", LeaderEpoch(2), Offset(3)},
        WalSpan{"3-00000000000000ab/..", LeaderEpoch(2), Offset(3)}}) {
    const std::string json = WalTail{.spans = {first, second}}.to_json();
    EXPECT_FALSE(WalTail::parse_json(json).ok()) << json;
  }
}

TEST(WalTail, NamesTheEpochOfEachUnconsolidatedOffsetAndNoOther) {
  for (uint32_t seed = 0; seed < 30; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    WalTail tail;
    std::vector<LeaderEpoch> epochs;  // by offset
    for (int32_t step = 0; step < 30; ++step) {
      if (step == 0 || random() % 2 == 0)
        tail.attach(
            {wal_stream_name(ServerId(step), random()), LeaderEpoch(step), Offset(std::ssize(epochs))});
      epochs.resize(epochs.size() + random() % 3, tail.last_epoch());
      if (random() % 3 == 0) tail.consolidate(Offset(static_cast<int64_t>(random() % (epochs.size() + 1))));
      std::vector<LeaderEpoch> needed(epochs.begin() + tail.consolidated.value, epochs.end());
      needed.push_back(tail.last_epoch());
      needed.erase(std::ranges::unique(needed).begin(), needed.end());
      ASSERT_TRUE(std::ranges::equal(needed, tail.spans, {}, {}, &WalSpan::epoch)) << tail.to_json();
      Offset end(0);
      for (const LeaderEpoch epoch : epochs) {
        end = end + 1;
        ASSERT_EQ(tail.needs(epoch, end), end > tail.consolidated);
      }
      ASSERT_TRUE(tail.needs(tail.last_epoch().next(), end));
      ASSERT_EQ(WalTail::parse_json(tail.to_json()).value(), tail);
    }
  }
}

}  // namespace
}  // namespace strom::model
