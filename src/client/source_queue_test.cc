// SourceQueue never separates the rows of a change, and checkpoints of positions reveal every kind of loss.
#include "client/source_queue.h"

#include <random>

#include <gtest/gtest.h>

#include "client/source_positions.h"
#include "format/kv_batch.h"

namespace strom::client {
namespace {

using model::SourcePosition;

// Deletes one key per row, which is the row's position as text.
SourceBatch deletions_at(const std::vector<SourcePosition>& rows, bool moves = true) {
  const model::SourcePoint end{{}, rows.back()};
  format::KvBatchBuilder builder({model::SchemaId(1), end.writer(), end.sequence()});
  for (const SourcePosition row : rows) builder.remove(as_bytes(std::to_string(row.value)));
  return {.end = rows.back(), .moves = moves, .rows = rows, .bytes = Slice::own(std::move(builder).finish())};
}

TEST(SourceQueue, SplitsAndSkipsOnlyWholeChanges) {
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937_64 random(seed);
    std::vector<SourcePosition> rows;
    for (int64_t position = 2; position <= 20; position += 2)
      rows.insert(rows.end(), 1 + random() % 2, SourcePosition(position));
    SourceQueue queue({}, true);
    queue.push(deletions_at(rows));
    const SourcePosition stored(static_cast<int64_t>(random() % 22));
    EXPECT_EQ(queue.skip_to(stored).value(), std::erase_if(rows, [&](auto row) { return row <= stored; }));
    while (!queue.empty()) {
      if (queue.halve_first()) continue;
      const std::vector<SourcePosition> change(rows.begin(), std::ranges::upper_bound(rows, rows.at(0)));
      EXPECT_EQ(as_text(queue.sealed().front().bytes.view()), as_text(deletions_at(change).bytes.view()));
      queue.acknowledge();
      std::erase(rows, queue.stored());
    }
    EXPECT_TRUE(rows.empty());
    EXPECT_EQ(queue.memory_bytes(), 0U);
  }
}

TEST(SourceQueue, NothingIsSentBehindAnUnacknowledgedCopy) {
  SourceQueue queue({}, true);
  queue.push(deletions_at({SourcePosition(0)}, false));
  queue.push(deletions_at({SourcePosition(1)}));
  queue.push(deletions_at({SourcePosition(2)}));
  EXPECT_EQ(queue.skip_to(SourcePosition(0)).value(), 0U);
  EXPECT_EQ(queue.window(), 1U);
  queue.acknowledge();
  EXPECT_EQ(queue.window(), 2U);
}

TEST(TablePositions, VerificationFindsEachKindOfLoss) {
  const auto verify = [](std::string_view now) {
    const TablePositions parsed = TablePositions::parse(now).value();
    EXPECT_EQ(parsed.to_text(), now);
    return parsed.verify(TablePositions::parse("v1:3;0,0,0,-1;10,8,0,-1,7=5").value()).code();
  };
  EXPECT_EQ(verify("v1:3;0,0,0,2;12,12,10,2,7=5,8=1"), ErrorCode::kNone);
  EXPECT_EQ(verify("v1:4;0,0,0,-1;10,8,0,-1,7=5"), ErrorCode::kTableNotExist);
  for (const char* lost : {"v1:3;0,0,0,-1;9,8,0,1,7=5", "v1:3;0,0,0,-1;20,7,0,1,7=5",
                           "v1:3;0,0,0,-1;20,20,0,1,7=4,8=9", "v1:3;4,0,4,1;10,8,0,-1,7=5"})
    EXPECT_EQ(verify(lost), ErrorCode::kLogOffsetOutOfRange) << lost;
  for (const char* bad : {"", "v2:3", "v1:3;", "v1:3;1,1,0", "v1:3;1,1,0,0,7=-1", "v1:3;1,1,0,0,7=1,7=2"})
    EXPECT_EQ(TablePositions::parse(bad).code(), ErrorCode::kInvalidConfig) << bad;
}

}  // namespace
}  // namespace strom::client
