// Topics with endless backlogs poll in a seeded order, and some stop polling for good. Their inboxes must
// stay within the budget, and every other topic must keep getting its records in order.
#include "ingest/topic/read_budget.h"

#include <random>

#include <gtest/gtest.h>

namespace strom::ingest::topic {
namespace {

struct EndlessTopic {
  EndlessTopic(ReadBudget& budget, size_t record_bytes)
      : budget(budget), record_bytes(record_bytes), inbox(budget, [this] { fetching = false; }) {
    inbox.open({PartitionState()});
  }
  ~EndlessTopic() { inbox.close(); }

  void begin(async::Instant now) {
    if (inbox.begin_poll(now)) {
      EXPECT_FALSE(std::exchange(fetching, true));
      fetched = inbox.next_offsets()[0];
    }
    for (size_t bytes = 0; fetching && bytes < budget.prefetch_bytes(); bytes += record_bytes) {
      if (inbox.has_turn() && inbox.full()) break;
      inbox.add({.offset = fetched++, .value = Buffer(record_bytes)});
      budget.enforce();
    }
    if (inbox.turn_is_over(now, false)) inbox.end_turn(false);
  }

  // Returns the bytes.
  size_t take(async::Instant now) {
    const std::vector<Message> messages = inbox.take(now).messages;
    for (const Message& message : messages) EXPECT_EQ(message.offset, taken++);
    return messages.size() * record_bytes;
  }

  ReadBudget& budget;
  size_t record_bytes;
  Inbox inbox;
  bool fetching = false;
  bool stuck = false;
  int64_t fetched = 0;
  int64_t taken = 0;
};

TEST(ReadBudget, BoundsMemoryAndStarvesNoTopic) {
  constexpr size_t kBudget = 1 << 20;
  for (unsigned seed = 0; seed < 20; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    ReadBudget budget(kBudget);
    std::deque<EndlessTopic> topics;
    async::Instant now{};
    for (size_t left = 1 + random() % 40; left > 0; --left)
      topics.emplace_back(budget, 1000 + random() % 20'000).begin(now);
    for (int step = 0; step < 2000; ++step) {
      now = now + Millis(25);
      for (EndlessTopic& topic : topics) {
        if (topic.stuck || random() % 4 == 0) continue;
        topic.take(now);
        topic.stuck = topic.inbox.has_turn() && random() % 300 == 0;
        if (!topic.stuck) topic.begin(now);
      }
    }
    size_t held = 0;
    for (EndlessTopic& topic : topics) {
      EXPECT_TRUE(topic.stuck || static_cast<size_t>(topic.taken) * topic.record_bytes > kBudget / 2);
      while (!topic.inbox.empty()) held += topic.take(now);
    }
    EXPECT_LE(held, kBudget);
  }
}

}  // namespace
}  // namespace strom::ingest::topic
