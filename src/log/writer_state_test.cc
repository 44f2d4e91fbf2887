#include "log/writer_state.h"

#include <gtest/gtest.h>

#include "log/writer_snapshot.h"
#include "model/writer_ranges.h"

namespace strom::log {
namespace {

using model::BatchSequence;
using model::Offset;
using model::Timestamp;
using model::WriterId;

constexpr WriterId kWriter{42};

WrittenBatch written(int32_t sequence, int64_t offset) {
  return {BatchSequence(sequence), Offset(offset), 0, Timestamp(1000 + offset)};
}

Result<std::optional<WrittenBatch>> append(WriterState& state, int32_t sequence, int64_t offset,
                                           AppendOrigin origin = AppendOrigin::kLeader,
                                           WriterId writer = kWriter) {
  WriterStateUpdate update(state, origin);
  auto result = update.add(writer, written(sequence, offset));
  if (result.ok() && !*result) update.commit();
  return result;
}

// A writer that is not known must start at 0 on the leader; a follower takes whatever its leader took.
TEST(WriterState, NewWriter) {
  WriterState state;
  EXPECT_EQ(append(state, 3, 0).code(), ErrorCode::kOutOfOrderSequence);
  EXPECT_EQ(state.size(), 0u);
  EXPECT_TRUE(append(state, 0, 0).ok());
  EXPECT_TRUE(append(state, 3, 1, AppendOrigin::kFollower, WriterId(43)).ok());
  EXPECT_EQ(state.size(), 2u);
}

// The sequence of a single-batch writer is a fingerprint: the same one is a duplicate, and no other is taken.
TEST(WriterState, SingleBatchWriterRefusesAnotherFingerprint) {
  WriterState first;
  const WriterId writer = model::kSingleBatchWriters.id_of(7);
  EXPECT_FALSE(append(first, 500, 3, AppendOrigin::kLeader, writer).value().has_value());
  WriterState state = parse_writer_snapshot(make_writer_snapshot(first, Offset(4)).json, Offset(4)).value();
  EXPECT_EQ(append(state, 500, 9, AppendOrigin::kLeader, writer).value(), written(500, 3));
  for (const int32_t other : {0, 499, 501})
    EXPECT_EQ(append(state, other, 9, AppendOrigin::kLeader, writer).code(), ErrorCode::kOutOfOrderSequence);
  EXPECT_FALSE(append(state, 500, 9, AppendOrigin::kFollower, writer).value().has_value());
}

// Writers of single requests expire after their range's lifetime, and other writers do not.
TEST(WriterState, RequestWritersExpireEarly) {
  for (const model::WriterRange& range : {model::kShortLivedWriters, model::kSingleBatchWriters}) {
    WriterState state;
    state.restore(kWriter, written(0, 0));
    state.restore(range.id_of(1), written(0, 1));
    state.restore(range.id_of(2), written(0, 2));
    state.restore(range.id_of(UINT64_MAX), written(0, 2 + range.lifetime.count()));
    EXPECT_EQ(state.expire(Timestamp(0)), 1u);
    EXPECT_FALSE(state.windows().contains(range.id_of(1)));
  }
}

// D-41: the last five batches are duplicates with their original offsets; an older one is out of order.
TEST(WriterState, WindowOfFive) {
  WriterState state;
  for (int32_t i = 0; i < 8; ++i) ASSERT_TRUE(append(state, i, 100 + i).ok());
  for (int32_t i = 3; i < 8; ++i) {
    auto original = append(state, i, 200).value();
    ASSERT_TRUE(original.has_value()) << i;
    EXPECT_EQ(original->last_offset, Offset(100 + i));
  }
  EXPECT_EQ(append(state, 2, 200).code(), ErrorCode::kOutOfOrderSequence);
  EXPECT_FALSE(append(state, 8, 200).value().has_value());
}

// D-42: with batch 9 late, 10 and 11 are refused and change nothing; after 9 they are taken, in order.
TEST(WriterState, GapThenResend) {
  WriterState state;
  for (int32_t i = 0; i < 9; ++i) ASSERT_TRUE(append(state, i, i).ok());
  EXPECT_EQ(append(state, 10, 9).code(), ErrorCode::kOutOfOrderSequence);
  EXPECT_EQ(append(state, 11, 9).code(), ErrorCode::kOutOfOrderSequence);
  for (int32_t i = 9; i < 12; ++i) EXPECT_TRUE(append(state, i, i).ok()) << i;
}

// After the greatest sequence comes 0, and the window reaches across.
TEST(WriterState, SequenceWraps) {
  WriterState state;
  state.restore(kWriter, written(INT32_MAX - 1, 10));
  ASSERT_TRUE(append(state, INT32_MAX, 11).ok());
  EXPECT_EQ(append(state, 1, 12).code(), ErrorCode::kOutOfOrderSequence);
  ASSERT_TRUE(append(state, 0, 12).ok());
  EXPECT_EQ(append(state, INT32_MAX, 13).value()->last_offset, Offset(11));
  EXPECT_TRUE(append(state, 1, 13).ok());
}

// A leader that had forgotten a writer takes it anew from 0 on. Its followers, which still know the writer,
// take that, too, and know afterwards what the leader knows.
TEST(WriterState, FollowerForgetsWithItsLeader) {
  WriterState state;
  for (int32_t i = 0; i < 4; ++i) ASSERT_TRUE(append(state, i, i, AppendOrigin::kFollower).ok());
  EXPECT_FALSE(append(state, 0, 4, AppendOrigin::kFollower).value().has_value());
  EXPECT_EQ(append(state, 3, 5).code(), ErrorCode::kOutOfOrderSequence);
  EXPECT_EQ(append(state, 0, 5).value()->last_offset, Offset(4));
  EXPECT_TRUE(append(state, 1, 5).ok());
}

// Several batches of one append see each other, and nothing is kept unless the append is committed.
TEST(WriterState, UpdateIsAllOrNothing) {
  WriterState state;
  {
    WriterStateUpdate update(state, AppendOrigin::kLeader);
    ASSERT_TRUE(update.add(kWriter, written(0, 0)).ok());
    ASSERT_TRUE(update.add(kWriter, written(1, 1)).ok());
    EXPECT_EQ(update.add(kWriter, written(3, 2)).code(), ErrorCode::kOutOfOrderSequence);
  }
  EXPECT_EQ(state.size(), 0u);
  EXPECT_TRUE(append(state, 0, 0).ok());
}

// Writers may take turns within one append: each goes on where it was.
TEST(WriterState, UpdateOfSeveralWriters) {
  WriterState state;
  const WriterId other(43);
  ASSERT_TRUE(append(state, 0, 0).ok());
  WriterStateUpdate update(state, AppendOrigin::kLeader);
  int64_t offset = 1;
  for (int32_t i = 0; i < 3; ++i) {
    EXPECT_TRUE(update.add(other, written(i, offset++)).ok()) << i;
    EXPECT_TRUE(update.add(kWriter, written(i + 1, offset++)).ok()) << i;
  }
  EXPECT_EQ(update.add(other, written(1, offset)).value()->last_offset, Offset(3));
  EXPECT_EQ(update.add(kWriter, written(5, offset)).code(), ErrorCode::kOutOfOrderSequence);
  EXPECT_EQ(state.size(), 1u);
  update.commit();
  EXPECT_EQ(state.windows().at(kWriter).last(), written(3, 6));
  EXPECT_EQ(state.windows().at(other).last(), written(2, 5));
}

// Writers whose last batch is older than the limit are forgotten, the others stay.
TEST(WriterState, Expiry) {
  WriterState state;
  ASSERT_TRUE(append(state, 0, 10).ok());
  ASSERT_TRUE(append(state, 0, 20, AppendOrigin::kLeader, WriterId(43)).ok());
  EXPECT_EQ(state.expire(Timestamp(1020)), 1u);
  EXPECT_EQ(append(state, 1, 30).code(), ErrorCode::kOutOfOrderSequence);
  EXPECT_TRUE(append(state, 1, 30, AppendOrigin::kLeader, WriterId(43)).ok());
}

// The snapshot is the document that Fluss writes, with two more members, and gives back each writer's window
// (INV-5).
TEST(WriterSnapshot, RoundTrip) {
  WriterState state;
  for (int32_t i = 0; i < 6; ++i) ASSERT_TRUE(append(state, i, 94 + i).ok());
  state.restore(WriterId(1), {BatchSequence(5), Offset(80), 9, Timestamp(17000)});
  WriterSnapshot snapshot = make_writer_snapshot(state, Offset(100));
  EXPECT_EQ(snapshot.json,
            R"({"version":1,"writer_id_entries":[)"
            R"({"writer_id":1,"last_batch_sequence":5,"last_batch_base_offset":80,"offset_delta":9,)"
            R"("last_batch_timestamp":17000},)"
            R"({"writer_id":42,"last_batch_sequence":5,"last_batch_base_offset":99,"offset_delta":0,)"
            R"("last_batch_timestamp":1099,"earlier_batches":[)"
            R"({"sequence":1,"last_offset":95,"offset_delta":0,"timestamp":1095},)"
            R"({"sequence":2,"last_offset":96,"offset_delta":0,"timestamp":1096},)"
            R"({"sequence":3,"last_offset":97,"offset_delta":0,"timestamp":1097},)"
            R"({"sequence":4,"last_offset":98,"offset_delta":0,"timestamp":1098}]}],"crc32c":518847434})");
  WriterState loaded = parse_writer_snapshot(snapshot.json, Offset(100)).value();
  EXPECT_EQ(loaded.size(), 2u);
  EXPECT_EQ(loaded.windows().at(kWriter).last(), written(5, 99));
  for (int32_t i = 1; i < 6; ++i) EXPECT_EQ(append(loaded, i, 100).value()->last_offset, Offset(94 + i));
  EXPECT_EQ(append(loaded, 0, 100).code(), ErrorCode::kOutOfOrderSequence);
  EXPECT_TRUE(append(loaded, 6, 100).ok());
}

// Whatever is no snapshot of that offset is refused: cut at each byte, other documents, numbers that can't
// be.
TEST(WriterSnapshot, RefusesDamage) {
  WriterState state;
  state.restore(kWriter, written(5, 99));
  const std::string json = make_writer_snapshot(state, Offset(100)).json;
  ASSERT_TRUE(parse_writer_snapshot(json, Offset(100)).ok());
  for (size_t size = 0; size < json.size(); ++size) {
    EXPECT_FALSE(parse_writer_snapshot(std::string_view(json).substr(0, size), Offset(100)).ok()) << size;
  }
  for (size_t bit = 0; bit < json.size() * 8; ++bit) {
    std::string damaged = json;
    damaged[bit / 8] = static_cast<char>(damaged[bit / 8] ^ (1 << (bit % 8)));
    auto parsed = parse_writer_snapshot(damaged, Offset(100));
    if (parsed.ok()) EXPECT_EQ(parsed->windows().at(kWriter).last(), written(5, 99)) << damaged;
  }
  EXPECT_FALSE(parse_writer_snapshot(json, Offset(99)).ok());  // a batch behind its end
  EXPECT_FALSE(parse_writer_snapshot(std::string(200, '\0'), Offset(100)).ok());
  EXPECT_FALSE(parse_writer_snapshot("[]", Offset(100)).ok());
  EXPECT_FALSE(parse_writer_snapshot(R"({"version":2,"writer_id_entries":[]})", Offset(100)).ok());
  EXPECT_FALSE(parse_writer_snapshot(R"({"version":1,"writer_id_entries":[7]})", Offset(100)).ok());
  EXPECT_FALSE(parse_writer_snapshot(R"({"version":1})", Offset(100)).ok());
  const std::string_view entry =
      R"({{"version":1,"writer_id_entries":[{{"writer_id":1,"last_batch_sequence":5,"last_batch_base_offset":9,)"
      R"("offset_delta":0,"last_batch_timestamp":1,"earlier_batches":{}}}]}})";
  const std::string batch = R"({"sequence":4,"last_offset":8,"offset_delta":0,"timestamp":1})";
  auto with = [&](const std::string& earlier) { return fmt::format(fmt::runtime(entry), earlier); };
  EXPECT_TRUE(parse_writer_snapshot(with("[" + batch + "]"), Offset(100)).ok());
  EXPECT_FALSE(parse_writer_snapshot(with("[" + batch + "]"), Offset(8)).ok());
  EXPECT_FALSE(parse_writer_snapshot(with(batch), Offset(100)).ok());
  EXPECT_FALSE(parse_writer_snapshot(with("[{}]"), Offset(100)).ok());
  EXPECT_FALSE(parse_writer_snapshot(with(fmt::format("[{0},{0},{0},{0},{0}]", batch)), Offset(100)).ok());
}

}  // namespace
}  // namespace strom::log
