// SourceQueue never separates the rows of a change, and checkpoints of positions reveal every kind of loss.
#include "client/source_queue.h"

#include <random>
#include <set>

#include <gtest/gtest.h>

#include "client/source_positions.h"
#include "client/source_writer.h"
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

TablePositions random_positions(std::mt19937_64& random, size_t buckets, int32_t sources) {
  TablePositions made{.table = model::TableId(3), .partition = model::PartitionId(9)};
  const auto rows = static_cast<int64_t>(random() >> (2 + random() % 60));
  while (made.buckets.size() < buckets) {
    BucketSources& bucket = made.buckets.emplace_back();
    bucket.log_end = model::Offset(rows + 1 + static_cast<int64_t>(random() % 10'000));
    for (int32_t source = 0; source < sources; ++source)
      bucket.positions[model::SourceId(source)].value = rows + 1 + static_cast<int64_t>(random() % 500);
  }
  return made;
}

TEST(TablePositions, ACompactCheckpointFindsLossesWithoutListingSources) {
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937_64 random(seed);
    const TablePositions stored = random_positions(random, 64, 16);
    const std::string text = stored.to_compact_text();
    EXPECT_LE(text.size(), 40U + (64 * 6));
    const TablePositions checkpoint = TablePositions::parse(text).value();
    EXPECT_EQ(checkpoint.to_text(), text);
    EXPECT_EQ(TablePositions::parse(stored.to_text()).value(), stored);
    const auto verify = [&](int64_t offsets, int64_t positions) {
      TablePositions now = stored;
      now.buckets[random() % 64].log_end.value += offsets;
      now.buckets[random() % 64].positions.begin()->second.value += positions;
      return now.verify(checkpoint).code();
    };
    EXPECT_EQ(verify(0, 0), ErrorCode::kNone);
    EXPECT_EQ(verify(5, 5), ErrorCode::kNone);
    EXPECT_EQ(verify(-1, 5), ErrorCode::kLogOffsetOutOfRange);
    EXPECT_EQ(verify(5, -1), ErrorCode::kLogOffsetOutOfRange);
    TablePositions recreated = stored;
    recreated.partition = model::PartitionId(10);
    EXPECT_EQ(recreated.verify(checkpoint).code(), ErrorCode::kPartitionNotExists);
  }
  for (const char* bad :
       {"v2:3;", "v2:3/;AA", "v2:3;A", "v2:3;Ag", "v2:3;BA", "v2:3;A,", "v2:3;A____________Q"})
    EXPECT_EQ(TablePositions::parse(bad).code(), ErrorCode::kInvalidConfig) << bad;
}

TEST(SourceMirror, RowsWithoutAKeyUseEveryBucketAndMixNoSourcesUnlessTheyMust) {
  for (int32_t sources = 1; sources <= 9; ++sources) {
    for (int32_t buckets = 1; buckets <= 9; ++buckets) {
      const SourceMirror mirror{.first_source = model::SourceId(70), .source_buckets = sources};
      std::set<std::pair<int32_t, int32_t>> routes;
      std::set<int32_t> used;
      for (int32_t row = 0; row < sources * buckets; ++row) {
        const model::SourcePoint at{model::SourceId(70 + (row % sources)), SourcePosition(row / sources)};
        routes.emplace(at.source.value, mirror.bucket_of(at, buckets).value);
        used.insert(mirror.bucket_of(at, buckets).value);
      }
      EXPECT_EQ(std::ssize(routes), std::max(sources, buckets));
      EXPECT_EQ(std::ssize(used), buckets);
      EXPECT_EQ(*used.rbegin(), buckets - 1);
    }
  }
}

}  // namespace
}  // namespace strom::client
