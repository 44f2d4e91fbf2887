// The pure parts of the worker pool, against simple models. tests/process/http/test_http_sql.py has the pool.
#include <deque>
#include <map>
#include <random>

#include <gtest/gtest.h>

#include "serve/workers/backlog.h"
#include "serve/workers/fair_queue.h"
#include "serve/workers/request.h"

namespace strom::serve {
namespace {

TEST(WorkerFrames, AnOversizedOrUnknownFrameFailsBeforeItsPayload) {
  for (const std::string_view header : {"D\x7f\x01\x01\x01", "?\x01\x01\x01\x01"}) {
    WorkerFrameParser parser;
    parser.feed(header.substr(0, 4));
    EXPECT_FALSE(parser.next().value().has_value());
    parser.feed(header.substr(4));
    EXPECT_EQ(parser.next().code(), ErrorCode::kCorruptMessage);
    EXPECT_EQ(parser.next().code(), ErrorCode::kCorruptMessage);
  }
}

TEST(WorkerRequests, HaveOnePrincipalPerUserWhateverTheAddressOrPassword) {
  const auto principal = [](model::Properties login) {
    WorkerRequest request;
    request.options = std::move(login);
    return request.principal();
  };
  EXPECT_EQ(principal({{"login.act-as", "ada"}, {"login.act-as-address", "10.0.0.1"}}),
            principal({{"login.act-as", "ada"}, {"login.password", "new"}}));
  EXPECT_NE(principal({{"login.act-as", "ada"}}), principal({{"login.user", "ada"}}));
  EXPECT_NE(principal({{"login.user", "a b"}, {"login.act-as", "c"}}),
            principal({{"login.user", "a"}, {"login.act-as", "b c"}}));
}

TEST(FairQueue, KeepsEachLanesOrderAndServesNoLaneTwiceWhileAnotherWaits) {
  std::mt19937 random(1);
  FairQueue<std::pair<int, int>> queue;
  std::map<int, std::deque<int>> lanes;
  std::map<int, std::map<int, int>> overtaken;  // by a waiting lane, and the lane that was served
  for (int number = 0; number < 20'000; ++number) {
    if (queue.empty() || random() % 2 == 0) {
      const int lane = random() % 3 == 0 ? static_cast<int>(random() % 5) : 0;
      queue.push(std::to_string(lane), {lane, number});
      lanes[lane].push_back(number);
      continue;
    }
    const auto [lane, item] = *queue.pop([](const auto&) { return true; });
    ASSERT_EQ(item, lanes[lane].front());
    lanes[lane].pop_front();
    overtaken.erase(lane);
    for (const auto& [other, waiting] : lanes) {
      if (other == lane || waiting.empty()) continue;
      ASSERT_EQ(++overtaken[other][lane], 1);
    }
  }
}

TEST(FairQueue, ShedsFromTheLongestLaneAndSkipsIneligibleOnes) {
  FairQueue<int> queue;
  for (const int item : {1, 2, 3}) queue.push("many", item);
  for (const int item : {11, 12}) queue.push("few", item);
  EXPECT_EQ(queue.shed("few"), 3);
  EXPECT_EQ(queue.shed("few"), 12);
  EXPECT_EQ(queue.pop([](int item) { return item > 10; }), 11);
  EXPECT_EQ(queue.pop([](int item) { return item > 10; }), std::nullopt);
  queue.erase(1);
  EXPECT_EQ(queue.pop([](int) { return true; }), 2);
  EXPECT_TRUE(queue.empty());
}

TEST(Backlog, ReturnsItsFramesInOrderWhereverTheyAreAndStaysWithinItsSpace) {
  std::mt19937 random(1);
  SpoolSpace space{.total = size_t{2} << 20};
  int spills = 0;
  int refusals = 0;
  {
    Backlog backlog(space);
    std::deque<std::string> expected;
    for (int step = 0; step < 3000; ++step) {
      const auto choice = random() % 10;
      if (choice == 0) {
        ++(backlog.spill() ? spills : refusals);
      } else if (choice < 5 || expected.empty()) {
        expected.emplace_back(random() % 100'000, static_cast<char>('a' + step % 26));
        backlog.push({WorkerFrame::Kind::kData, expected.back()});
      } else {
        ASSERT_TRUE(backlog.pop().value().payload == expected.front()) << step;
        expected.pop_front();
      }
      ASSERT_EQ(backlog.empty(), expected.empty());
      ASSERT_LE(space.used, space.total / 4);
    }
  }
  EXPECT_EQ(space.used, 0U);
  EXPECT_GT(std::min(spills, refusals), 10);
}

}  // namespace
}  // namespace strom::serve
