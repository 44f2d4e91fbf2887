// Removals take turns, live only while their clients ask, and end the round of a client that is gone.
#include "coordinator/lake/removal_queue.h"

#include <gtest/gtest.h>

namespace strom::coordinator {
namespace {

constexpr model::TableId kRemovalTable{7};
constexpr async::Instant kRemovalStart{0};

TEST(RemovalQueue, RemovalsOfOneTableTakeTurns) {
  RemovalQueue queue;
  for (const int64_t id : {1, 2, 1}) queue.add(kRemovalTable, {.id = id}, kRemovalStart).value();
  EXPECT_EQ(queue.first_of(model::TableId(8)), nullptr);
  for (const int64_t id : {1, 2}) {
    EXPECT_EQ(queue.first_of(kRemovalTable)->order->id, id);
    queue.erase({kRemovalTable, id});
  }
  EXPECT_EQ(queue.first_of(kRemovalTable), nullptr);
}

TEST(RemovalQueue, ARemovalLapsesWithoutRequestsAndEndsOnlyItsOwnRound) {
  RemovalQueue queue;
  for (const int64_t id : {1, 2}) queue.add(kRemovalTable, {.id = id}, kRemovalStart).value();
  queue.first_of(kRemovalTable)->epoch = 5;
  queue.renew({kRemovalTable, 2}, kRemovalStart + std::chrono::seconds(1));
  queue.abandon_lapsed(kRemovalStart + RemovalQueue::kLease);
  EXPECT_EQ(queue.renew({kRemovalTable, 1}, kRemovalStart + RemovalQueue::kLease), nullptr);
  EXPECT_TRUE(queue.take_abandoned({kRemovalTable, 5}));
  queue.first_of(kRemovalTable)->epoch = 6;
  queue.abandon({kRemovalTable, 2});
  EXPECT_FALSE(queue.take_abandoned({kRemovalTable, 7}));
}

TEST(RemovalQueue, AFullQueueRefusesNewRemovalsOnly) {
  RemovalQueue queue;
  for (size_t id = 0; id < RemovalQueue::kMaxRemovals; ++id)
    queue.add(kRemovalTable, {.id = static_cast<int64_t>(id)}, kRemovalStart).value();
  EXPECT_TRUE(queue.add(kRemovalTable, {.id = 0}, kRemovalStart).ok());
  EXPECT_EQ(queue.add(kRemovalTable, {.id = -1}, kRemovalStart).code(), ErrorCode::kInvalidTable);
}

}  // namespace
}  // namespace strom::coordinator
