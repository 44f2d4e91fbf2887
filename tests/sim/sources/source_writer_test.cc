// The contract of SourceWriter against whole servers, one situation at a time.
#include <random>

#include <gtest/gtest.h>

#include "client/kv_snapshots.h"
#include "tests/sim/sources/source_world.h"

namespace strom::sim {
namespace {

using client::SourceWriter;
using client::TablePositions;
using Histories = SourceWorld::Histories;
using namespace std::chrono_literals;

model::SourcePoint point(int64_t position, int64_t era = 0) {
  return {model::SourceId(7), model::era_start(era) + position};
}

// Gives row 1 each position from `first` to `last` as its value, and flushes.
Status write_positions(SourceWorld& w, SourceWriter& writer, int64_t first, int64_t last, int64_t era = 0) {
  for (int64_t i = first; i <= last; ++i)
    STROM_TRY(w.call([&] { return writer.write(point(i, era), source_row(1, i)); }));
  return w.run(writer.flush(w.until()));
}

Status copy_row(SourceWorld& w, SourceWriter& writer, model::SourcePoint at, int64_t value) {
  STROM_TRY(w.call([&] { return writer.copy(at, source_row(1, value)); }));
  return w.run(writer.flush(w.until()));
}

TEST(SourceWrites, SendsRowsWithoutAFlushAndKeepsOtherColumns) {
  SourceWorld w(1, {});
  SourceWriter& writer = *w.open().value();
  w.call([&] { return writer.write(point(1), source_row(1, 1, "kept")); }).value();
  w.call([&] { return writer.update(point(2), source_row(1, 2, {}), std::array{0, 1}); }).value();
  w.call([&] { return writer.remove(point(3), source_row(99, 0)); }).value();
  w.world.run_for(100ms);
  EXPECT_EQ(writer.totals().rows_written, 3U);
  EXPECT_EQ(w.logged_rows().back(), source_row(1, 2, "kept"));
  EXPECT_EQ(w.run(writer.checkpoint(w.until())).value().highest(point(3).source), point(3).position);
}

TEST(SourceWrites, ABadCallTakesNothingAlsoInAReplay) {
  SourceWorld w(1, {});
  const format::RowValue bad = source_row(2, 0, true);
  for (int replay = 0; replay < 2; ++replay) {
    SourceWriter& writer = *w.open().value();
    write_positions(w, writer, 1, 1).value();
    EXPECT_EQ(w.call([&] { return writer.write(point(2), bad); }).code(), ErrorCode::kCorruptRecord);
    EXPECT_EQ(w.call([&] { return writer.replace(point(2), source_row(1, 0), bad); }).code(),
              ErrorCode::kCorruptRecord);
    EXPECT_EQ(writer.update(point(2), bad, std::array{1}).code(), ErrorCode::kInvalidTargetColumn);
    EXPECT_EQ(write_positions(w, writer, 1, 1).code(), ErrorCode::kInvalidConfig);
    EXPECT_EQ(write_positions(w, writer, 5, 5, 1).code(), ErrorCode::kInvalidConfig);
    write_positions(w, writer, 2, 2).value();
  }
  EXPECT_EQ(w.histories(), (Histories{{1, {1, 2}}}));
}

TEST(SourceWrites, ALateCopyDoesNotOverwriteAChange) {
  SourceWorld w(1, {});
  SourceWriter& late = *w.open().value();
  write_positions(w, *w.open().value(), 1, 1).value();
  copy_row(w, late, point(0), 0).value();
  EXPECT_EQ(w.histories(), (Histories{{1, {1}}}));
}

// Returns whether the repair of row 1 was written.
bool repair_row(SourceWorld& w, SourceWriter& writer, int64_t at, int64_t value) {
  w.call([&] { return writer.repair(point(at), source_row(1, value)); }).value();
  w.run(writer.flush(w.until())).value();
  return writer.repair_holds(point(at).source);
}

TEST(SourceWrites, RepairsKeepTheirOrderAmongChangesAndTakeNoPosition) {
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    SourceWorld w(seed, {.buckets = 3});
    SourceWriter& writer = *w.open().value();
    w.run(writer.begin_repair(point(0), w.until())).value();
    std::mt19937_64 random(seed);
    Histories expected;
    int64_t position = 0;
    for (int64_t value = 1; value <= 200; ++value) {
      const auto id = static_cast<int64_t>(random() % 8);
      const format::RowValue row = source_row(id, value);
      std::vector<int64_t>& history = expected[id];
      const uint64_t kind = random() % (history.empty() || history.back() == SourceWorld::kDeleted ? 3 : 4);
      w.call([&] {
         if (kind == 0) return writer.write(point(++position), row);
         if (kind == 1) return writer.repair(point(position), row);
         if (kind == 2) return writer.repair(point(position), source_row(id, value, {}), std::array{0, 1});
         return writer.repair_remove(point(position), row);
       }).value();
      history.push_back(kind == 3 ? SourceWorld::kDeleted : value);
    }
    EXPECT_EQ(w.run(writer.checkpoint(w.until())).value().highest(point(0).source), point(position).position);
    EXPECT_TRUE(writer.repair_holds(point(0).source));
    EXPECT_EQ(w.histories(), expected);
  }
}

TEST(SourceWrites, APausedWriterDoesNotUndoALaterRepair) {
  for (const int64_t changes : {0, 1}) {
    SourceWorld w(1, {});
    SourceWriter& paused = *w.open().value();
    w.run(paused.begin_repair(point(0), w.until())).value();
    SourceWriter& successor = *w.open().value();
    w.run(successor.begin_repair(point(0), w.until())).value();
    EXPECT_TRUE(repair_row(w, successor, 0, 20));
    write_positions(w, paused, 1, changes).value();
    EXPECT_FALSE(repair_row(w, paused, changes, 10));
    EXPECT_EQ(w.histories(), changes == 0 ? (Histories{{1, {20}}}) : (Histories{{1, {20, 1}}}));
    w.run(paused.begin_repair(point(changes), w.until())).value();
    EXPECT_TRUE(repair_row(w, paused, changes, 30));
    EXPECT_EQ(w.histories().at(1).back(), 30);
  }
}

TEST(SourceWrites, ARepairDoesNotOverwriteALaterChange) {
  SourceWorld w(1, {});
  SourceWriter& late = *w.open().value();
  w.run(late.begin_repair(point(0), w.until())).value();
  write_positions(w, *w.open().value(), 1, 2).value();
  EXPECT_FALSE(repair_row(w, late, 0, 10));
  write_positions(w, late, 1, 1).value();
  w.run(late.begin_repair(point(1), w.until())).value();
  EXPECT_FALSE(repair_row(w, late, 1, 10));
  EXPECT_EQ(w.histories(), (Histories{{1, {1, 2}}}));
}

TEST(SourceWrites, NoChangeFollowsACopyThatMayBeLost) {
  SourceWorld w(1, {});
  SourceWriter& writer = *w.open().value();
  SourceWriter& idle = *w.open().value();
  copy_row(w, writer, point(0), 0).value();
  w.lose_power();
  EXPECT_EQ(write_positions(w, writer, 1, 1).code(), client::kSourceMustReplay);
  EXPECT_EQ(w.run(idle.checkpoint(w.until())).code(), client::kSourceMustReplay);
}

TEST(SourceWrites, AResyncFencesOlderWriters) {
  for (const bool keyed : {true, false}) {
    SourceWorld w(1, {.buckets = 2, .keyed = keyed});
    SourceWriter& resync = *w.open().value();
    SourceWriter& old = *w.open().value();
    write_positions(w, old, 1, 1).value();
    w.run(resync.advance(point(0, 1), w.until())).value();
    if (keyed) w.call([&] { return resync.erase(point(0, 1), source_row(1, 0)); }).value();
    w.run(resync.advance(point(1, 1), w.until())).value();
    EXPECT_EQ(copy_row(w, resync, point(1, 1), 50).ok(), keyed);
    EXPECT_EQ(write_positions(w, old, 2, 2).code(), client::kSourceFenced);
    EXPECT_EQ(write_positions(w, *w.open().value(), 2, 2).code(), client::kSourceFenced);
    write_positions(w, resync, 3, 3, 1).value();
    EXPECT_EQ(w.histories(),
              (keyed ? Histories{{1, {1, SourceWorld::kDeleted, 50, 3}}} : Histories{{1, {1, 3}}}));
  }
}

TEST(SourceWrites, FollowsAnAddedColumnAndNoticesARecreatedTable) {
  for (const bool keyed : {true, false}) {
    SourceWorld w(1, {.keyed = keyed});
    client::Admin admin(w.connection());
    SourceWriter& writer = *w.open({.linger = 1h}).value();
    w.call([&] { return writer.write(point(1), source_row(1, 1)); }).value();
    w.run(admin.add_columns(w.path, {{.name = "more", .type = model::DataType::string()}}, w.until()))
        .value();
    w.run(writer.refresh_schema(model::SchemaId(2), w.until())).value();
    const format::RowValue wide{{int64_t{1}, int64_t{2}, "note", "more"}};
    w.call([&] { return writer.write(point(2), wide); }).value();
    const TablePositions checkpoint = w.run(writer.checkpoint(w.until())).value();
    EXPECT_EQ(w.histories(), (Histories{{1, {1, 2}}}));
    EXPECT_EQ(w.logged_rows().back(), wide);

    w.run(admin.drop_table(w.path, client::IfMissing::kFail, w.until())).value();
    w.create_table();
    w.call([&] { return writer.write(point(3), wide); }).value();
    EXPECT_EQ(w.run(writer.flush(w.until())).code(), ErrorCode::kTableNotExist);
    EXPECT_EQ(w.open({.checkpoint = checkpoint}).code(), ErrorCode::kTableNotExist);
  }
}

TEST(SourceWrites, PositionsReturnWithAKvSnapshotOrTheRemoteLog) {
  for (const bool keyed : {true, false}) {
    SourceWorld w(1, {.keyed = keyed, .remote = true, .segment_bytes = keyed ? "1024m" : "2kb"});
    SourceWriter& writer = *w.open().value();
    write_positions(w, writer, 1, 1).value();
    const TablePositions checkpoint = w.run(writer.checkpoint(w.until())).value();
    for (int64_t i = 2; i <= 20; ++i) write_positions(w, writer, i, i).value();
    w.world.run_for(5s);
    w.lose_files();
    const client::BucketSources found =
        w.open({.checkpoint = checkpoint}).value()->initial_positions().buckets[0];
    EXPECT_GT(found.loss_epoch, checkpoint.buckets[0].loss_epoch);
    EXPECT_EQ(found.position(point(0).source).value, keyed ? 20 : found.log_end.value);
  }
}

// All logs survive the power loss whole, but that of server 0 is not known to be committed up to the KV
// snapshot, which would replace it.
TEST(SourceWrites, ACheckpointSurvivesAPowerLossAfterAReplicaRejoined) {
  SourceWorld w(1, {.servers = 3,
                    .remote = true,
                    .options = {{"kv.snapshot.interval", "1 min"},
                                {"log.flush.offset.checkpoint-interval", "500 ms"},
                                {"log.replica.high-watermark.checkpoint-interval", "1 h"}}});
  const auto snapshot_offset = [&] {
    const auto latest =
        w.run(client::latest_kv_snapshots(w.connection(), {w.path, std::nullopt}, w.until())).value();
    return latest.empty() ? model::Offset(0) : latest.begin()->second.log_offset;
  };
  w.cluster.tablet_server(0).crash(async::Crash::kProcess);
  SourceWriter& writer = *w.open().value();
  write_positions(w, writer, 1, 1).value();
  for (int second = 0; second < 130 && snapshot_offset() == model::Offset(0); ++second) w.world.run_for(1s);
  write_positions(w, writer, 2, 3).value();
  const TablePositions checkpoint = w.run(writer.checkpoint(w.until())).value();
  w.cluster.tablet_server(0).start().value();
  w.settle();
  w.world.run_for(2s);
  ASSERT_EQ(snapshot_offset(), model::Offset(1));
  w.lose_power();
  EXPECT_TRUE(w.open({.checkpoint = checkpoint}).ok());
  EXPECT_EQ(w.histories(), (Histories{{1, {1, 2, 3}}}));
}

TEST(SourceWrites, ReportsALossBelowTheCheckpoint) {
  SourceWorld w(1, {});
  SourceWriter& writer = *w.open().value();
  copy_row(w, writer, point(0), 0).value();
  const TablePositions checkpoint = w.run(writer.checkpoint(w.until())).value();
  w.lose_files();
  EXPECT_EQ(w.open({.checkpoint = checkpoint}).code(), client::kSourceTargetLost);
}

TEST(SourceWrites, AFailedWriterReleasesSharedMemory) {
  SourceWorld w(1, {});
  const auto memory = client::make_source_memory(w.connection().loop(), 1000);
  SourceWriter& writer = *w.open({.memory = memory, .delivery_timeout = 5s}).value();
  SourceWriter& other = *w.open({.memory = memory}).value();
  w.cluster.tablet_server(0).crash(async::Crash::kProcess);
  w.call([&] { return writer.write(point(1), source_row(1, 1, std::string(2000, 'x'))); }).value();
  EXPECT_TRUE(other.full());
  EXPECT_TRUE(w.run(other.wait_for_room(w.until())).ok());
  EXPECT_EQ(w.run(writer.flush(w.until())).code(), ErrorCode::kRequestTimeOut);
}

}  // namespace
}  // namespace strom::sim
