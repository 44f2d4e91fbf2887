// One tablet on a simulated machine: what puts write, what lookups see, what is left after a crash. Long runs
// against a model are in model_test.cc.
#include "kv/kv_tablet.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "async/join.h"
#include "kv/recovery.h"
#include "kv/tablet_testing.h"

namespace strom::kv {
namespace {

using async::Started;
using format::Value;
using model::DataType;
using model::Offset;
using testing::PutRow;
using testing::RowValue;
using testing::TableSpec;
using testing::TabletSite;

TableSpec names(model::Properties properties = {}) {
  return {.schema = model::SchemaBuilder()
                        .column("id", DataType::integer())
                        .column("name", DataType::string())
                        .primary_key({"id"})
                        .build()
                        .value(),
          .properties = std::move(properties)};
}

PutRow row(int32_t id, const std::string& name) { return {.row = {{Value(id), Value(std::string(name))}}}; }
PutRow gone(int32_t id) { return {.row = {{Value(id), Value()}}, .removed = true}; }
RowValue key(int32_t id) { return {{Value(id), Value()}}; }
std::string found(TabletSite& site, int32_t id) {
  auto values = site.lookup(key(id));
  return values ? testing::text_of(*values) : "nothing";
}

// Inserts, updates and deletes are logged with what was there before; a put that changes nothing takes one
// offset (D-14). Records of one batch see each other.
TEST(KvTablet, LogsWhatChanges) {
  TabletSite site(names());
  EXPECT_EQ(site.put({row(1, "a"), row(2, "b")})->end, Offset(2));
  EXPECT_EQ(site.put({row(1, "c"), gone(2), gone(3)})->end, Offset(5));
  EXPECT_EQ(site.put({gone(2)})->end, Offset(6));
  EXPECT_EQ(site.put({row(4, "x"), row(4, "y"), gone(4), row(4, "z")})->end, Offset(11));
  EXPECT_EQ(site.changelog(),
            "+I(1, a) +I(2, b) -U(1, a) +U(1, c) -D(2, b) [] +I(4, x) -U(4, x) +U(4, y) -D(4, y) +I(4, z)");
  EXPECT_EQ(found(site, 1), "1, c");
  EXPECT_EQ(found(site, 2), "nothing");
  EXPECT_EQ(found(site, 4), "4, z");
  EXPECT_EQ(site.tablet->row_count().value(), 2);
}

// With results only, nobody asks what was there before, except for deletes; the rows are not counted.
TEST(KvTablet, LogsResultsOnly) {
  TabletSite site(names({{std::string(model::kChangelogImageKey), "WAL"}}));
  site.put({row(1, "a"), row(1, "b")}).value();
  site.put({row(1, "c"), gone(1), gone(2), row(3, "d")}).value();
  site.put({gone(3)}).value();
  EXPECT_EQ(site.changelog(), "+U(1, a) +U(1, b) +U(1, c) -D(1, c) +U(3, d) -D(3, d)");
  EXPECT_EQ(site.tablet->row_count().code(), ErrorCode::kInvalidTable);
  site.crash(async::Crash::kProcess);
  EXPECT_TRUE(site.rows().empty());
  EXPECT_EQ(site.tablet->row_count().code(), ErrorCode::kInvalidTable);
}

// Lookups see what lies below the watermark, puts see all that came before them.
TEST(KvTablet, ShowsWhatIsBelowTheWatermark) {
  TabletSite site(names());
  site.run(site.tablet->put({.records = site.batch({row(1, "a")})})).value();
  site.run(site.tablet->put({.records = site.batch({row(1, "b")})})).value();
  EXPECT_EQ(found(site, 1), "nothing");
  EXPECT_EQ(site.tablet->row_count().value(), 0);
  EXPECT_EQ(site.tablet->apply_until(Offset(1)), Offset(1));
  EXPECT_EQ(found(site, 1), "1, a");
  EXPECT_GT(site.tablet->buffered_bytes(), 0u);
  EXPECT_EQ(site.tablet->apply_until(Offset(3)), Offset(3));
  EXPECT_EQ(found(site, 1), "1, b");
  EXPECT_EQ(site.tablet->buffered_bytes(), 0u);
  EXPECT_EQ(site.buffers.used_bytes, 0u);
  EXPECT_EQ(site.changelog(), "+I(1, a) -U(1, a) +U(1, b)");
}

// Puts that are on their way together merge in their order, also when old rows come from the disk.
TEST(KvTablet, PutsInFlightSeeEachOther) {
  TabletSite site(names());
  site.put({row(1, "0"), row(2, "0")}).value();
  for (bool misses : {false, true}) {
    site.misses_cache = misses;
    const Offset from = site.log->end_offset();
    std::vector<Started<Result<PutResult>>> started;
    site.site.loop().post([&] {
      for (const char* name : {"a", "b", "c"})
        started.push_back(async::start(
            site.site.loop(), site.tablet->put({.records = site.batch({row(1, name), row(2, name)})})));
    });
    site.site.world.run_for(std::chrono::seconds(1));
    for (auto& one : started) EXPECT_TRUE(site.run(one.join()).ok());
    const std::string before = misses ? "c" : "0";
    EXPECT_EQ(site.changelog(from),
              fmt::format("-U(1, {0}) +U(1, a) -U(2, {0}) +U(2, a) -U(1, a) +U(1, b) -U(2, a) +U(2, b) "
                          "-U(1, b) +U(1, c) -U(2, b) +U(2, c)",
                          before));
    site.tablet->apply_until(site.log->end_offset());
    EXPECT_EQ(found(site, 2), "2, c");
  }
}

// D-44: a batch that is sent again changes nothing, whether it was applied or not, and the next one goes on.
TEST(KvTablet, DuplicatesChangeNothing) {
  TabletSite site(names());
  auto batch = [&](const char* name, int32_t sequence) {
    return site.batch({row(1, name)}, {model::WriterId(5), model::BatchSequence(sequence)});
  };
  EXPECT_EQ(site.put({.records = batch("a", 0)})->end, Offset(1));
  EXPECT_EQ(site.run(site.tablet->put({.records = batch("b", 1)}))->end, Offset(3));
  EXPECT_EQ(site.put({.records = batch("b", 1)})->end, Offset(3));
  EXPECT_EQ(site.put({.records = batch("a", 0)})->end, Offset(1));
  EXPECT_EQ(site.tablet->buffered_bytes(), 0u);
  EXPECT_EQ(found(site, 1), "1, b");
  EXPECT_EQ(site.put({.records = batch("d", 3)}).code(), ErrorCode::kOutOfOrderSequence);
  EXPECT_EQ(site.put({.records = batch("c", 2)})->end, Offset(5));
  EXPECT_EQ(site.changelog(), "+I(1, a) -U(1, a) +U(1, b) -U(1, b) +U(1, c)");
  EXPECT_EQ(site.tablet->row_count().value(), 1);
}

// What can't be read, or is of a schema that nobody has, is refused as a whole. Only what the network may
// have damaged is worth sending again.
TEST(KvTablet, RefusesBadBatches) {
  TabletSite site(names());
  auto refused = [&](Buffer batch) { return site.put({.records = Slice::own(std::move(batch))}).code(); };
  const Slice good = site.batch({row(1, "a")});
  Buffer bytes(good.view().begin(), good.view().end());
  Buffer damaged = bytes;
  damaged.back() ^= 1;
  EXPECT_EQ(refused(damaged), ErrorCode::kCorruptRecord);
  Buffer two = bytes;
  append(two, bytes);
  EXPECT_EQ(refused(two), ErrorCode::kUnknownServerError);
  bytes.pop_back();
  EXPECT_EQ(refused(bytes), ErrorCode::kCorruptMessage);
  for (int32_t schema : {0, -1, 2}) {
    format::KvBatchBuilder other({.schema = model::SchemaId(schema)});
    other.put(as_bytes("k"), as_bytes("r"));
    EXPECT_EQ(refused(std::move(other).finish()), ErrorCode::kSchemaNotExist) << schema;
  }
  format::KvBatchBuilder garbage({.schema = model::SchemaId(1)});
  garbage.put(as_bytes("k"), Buffer{0, 1, 0xff});
  EXPECT_EQ(refused(std::move(garbage).finish()), ErrorCode::kUnknownServerError);
  EXPECT_EQ(site.log->end_offset(), Offset(0));
  EXPECT_EQ(site.tablet->buffered_bytes(), 0u);
}

// The changelog has rows without their keys: a row under another key than its columns give would have moved
// when a state is rebuilt (INV-6). So the put is refused as a whole, for good.
TEST(KvTablet, RefusesRowsOfOtherKeys) {
  for (const char* format : {"COMPACTED", "INDEXED"}) {
    TabletSite site(names({{"table.kv.format", format}}));
    const auto put = [&](int32_t id, std::vector<int32_t> columns) {
      format::KvBatchBuilder batch({.schema = model::SchemaId(1)});
      const model::DataType& type = site.table->schemas().latest().row_type;
      for (const int32_t in_row : {5, id})
        batch.put(site.key(key(5)).view(),
                  format::encode_row(site.table->rows()->format, type, row(in_row, "a").row).value());
      batch.remove(site.key(key(9)).view());
      return site.put(
          {.records = Slice::own(std::move(batch).finish()), .target_columns = std::move(columns)});
    };
    EXPECT_EQ(put(6, {}).code(), ErrorCode::kUnknownServerError);
    EXPECT_EQ(put(6, {0, 1}).code(), ErrorCode::kUnknownServerError);
    EXPECT_EQ(site.log->end_offset(), Offset(0));
    EXPECT_TRUE(put(5, {}).ok());
  }
}

// So would a row whose key has more digits of a time than an ARROW changelog keeps; the client has chosen the
// bucket by them, so they can't be cut.
TEST(KvTablet, RefusesKeysThatCantBeLogged) {
  const auto spec = [](const char* log_format) {
    return TableSpec{.schema = model::SchemaBuilder()
                                   .column("at", DataType::timestamp(6))
                                   .column("name", DataType::string())
                                   .primary_key({"at"})
                                   .build()
                                   .value(),
                     .properties = {{"table.log.format", log_format}}};
  };
  const RowValue exact{{format::Timestamp{.millis = 5, .nanos_of_milli = 1}, "a"}};
  const RowValue cut{{format::Timestamp{.millis = 5, .nanos_of_milli = 1000}, "b"}};
  TabletSite arrow(spec("ARROW"));
  EXPECT_EQ(arrow.put({PutRow{exact}}).code(), ErrorCode::kUnknownServerError);
  EXPECT_EQ(arrow.run(arrow.tablet->lookup_or_insert({arrow.key(exact)})).code(),
            ErrorCode::kUnknownServerError);
  EXPECT_TRUE(arrow.put({PutRow{cut}, PutRow{exact, true}}).ok());
  EXPECT_EQ(arrow.lookup(cut), cut);
  TabletSite compacted(spec("COMPACTED"));
  EXPECT_TRUE(compacted.put({PutRow{exact}}).ok());
  compacted.close();
  compacted.lose_state();
  ASSERT_TRUE(compacted.open().ok());
  EXPECT_EQ(compacted.lookup(exact), exact);
}

// Rows have room for more digits of a time than an ARROW changelog: a state that is rebuilt from it has the
// same rows as before.
TEST(KvTablet, HasTimesAsTheyAreLogged) {
  TabletSite site({.schema = model::SchemaBuilder()
                                 .column("id", DataType::integer())
                                 .column("at", DataType::timestamp(6))
                                 .column("on", DataType::time(0))
                                 .column("all", DataType::array(DataType::timestamp_ltz(6)))
                                 .column("by", DataType::map(DataType::timestamp(0), DataType::time(0)))
                                 .column("in", DataType::row({{"id", DataType::integer()},
                                                              {"at", DataType::timestamp(6)},
                                                              {"to", DataType::timestamp(9)}}))
                                 .primary_key({"id"})
                                 .build()
                                 .value()});
  using format::Timestamp;
  const auto row = [](int32_t id, Timestamp time, int64_t seconds, int32_t time_of_day) {
    return RowValue{{id, time, time_of_day, format::ArrayValue{{time, nullptr}},
                     format::MapValue{{Timestamp{.millis = seconds}}, {time_of_day}},
                     RowValue{{id, time, Timestamp{.millis = 1, .nanos_of_milli = 1}}}}};
  };
  const Timestamp exact{.millis = 1'700'000'000'123, .nanos_of_milli = 456'789};
  const Timestamp micros{.millis = 1'700'000'000'123, .nanos_of_milli = 456'000};
  const RowValue logged = row(1, micros, 5'000, 12'000);
  const RowValue nulls{{int32_t{2}, micros, nullptr, nullptr, nullptr, nullptr}};
  site.put({PutRow{row(1, exact, 5'001, 12'345)}, PutRow{nulls}}).value();
  const std::map<std::string, RowValue> rows = site.rows();
  EXPECT_EQ(site.lookup(logged), logged);
  EXPECT_EQ(site.lookup(nulls), nulls);
  site.close();
  site.lose_state();
  ASSERT_TRUE(site.open().ok());
  EXPECT_EQ(site.rows(), rows);
}

// Such a time is cut before its row is merged, and stays as it was cut.
TEST(KvTablet, MergesTimesAsTheyAreLogged) {
  TabletSite site(
      {.schema =
           model::SchemaBuilder()
               .column("sum", DataType::integer(), std::nullopt, model::AggFunction{.type = "sum"})
               .column("at", DataType::timestamp(6), std::nullopt, model::AggFunction{.type = "last_value"})
               .column("id", DataType::integer())
               .primary_key({"id"})
               .build()
               .value(),
       .properties = {{"table.merge-engine", "aggregation"}}});
  const auto row = [](int32_t sum, int32_t nanos) {
    return RowValue{
        {sum, format::Timestamp{.millis = 1'700'000'000'123, .nanos_of_milli = nanos}, int32_t{1}}};
  };
  site.put({PutRow{row(1, 456'789)}}).value();
  site.put({PutRow{row(2, 567'891)}, PutRow{row(3, 678'912)}}).value();
  EXPECT_EQ(site.lookup(row(0, 0)), row(6, 678'000));
}

// D-61: a store that takes no more holds the state where it is, and writers hear of it, until it goes on.
TEST(KvTablet, TellsWritersOfAFullStore) {
  TabletSite site(names());
  site.put({row(1, "a")}).value();
  site.is_full = true;
  const PutResult late = site.put({row(1, "b")}).value();
  EXPECT_EQ(late.end, Offset(3));
  EXPECT_EQ(site.tablet->mark().applied, Offset(1));
  EXPECT_EQ(site.tablet->pressure(), 1);
  EXPECT_EQ(site.put({row(1, "c")}).code(), ErrorCode::kStorageBackpressure);
  EXPECT_EQ(found(site, 1), "1, a");
  site.is_full = false;
  EXPECT_EQ(site.tablet->apply_until(Offset(3)), Offset(3));
  EXPECT_EQ(found(site, 1), "1, b");
  EXPECT_TRUE(site.put({row(1, "c")}).ok());
}

// D-70: the memory of puts that wait is what they have, give or take a tenth.
TEST(KvTablet, CountsTheMemoryOfItsBuffer) {
  TabletSite site(names());
  size_t bytes = 0;
  for (int32_t put = 0; put < 20; ++put) {
    std::vector<PutRow> rows;
    for (int32_t i = 0; i < 33; ++i) {
      rows.push_back(row(put * 100 + i, std::string(400 + static_cast<size_t>(put) * 20, 'x')));
      bytes += site.key(rows.back().row).size() + rows.back().row.fields[1].get<std::string>().size();
    }
    site.run(site.tablet->put({.records = site.batch(rows)})).value();
  }
  EXPECT_NEAR(static_cast<double>(site.buffers.used_bytes), static_cast<double>(bytes),
              static_cast<double>(bytes) / 10);
  EXPECT_EQ(site.tablet->buffered_bytes(), site.buffers.used_bytes);
  site.tablet->apply_until(site.log->end_offset());
  EXPECT_EQ(site.buffers.used_bytes, 0u);
}

// The buffers of all tablets share their memory; one put passes when nothing else waits.
TEST(KvTablet, BoundsItsBuffer) {
  TabletSite site(names());
  site.buffers.max_bytes = 10'000;
  const std::string large(9'000, 'x');
  EXPECT_TRUE(site.run(site.tablet->put({.records = site.batch({row(1, large)})})).ok());
  EXPECT_GT(site.tablet->pressure(), 0.8F);
  EXPECT_EQ(site.run(site.tablet->put({.records = site.batch({row(2, large)})})).code(),
            ErrorCode::kStorageBackpressure);
  site.tablet->apply_until(site.log->end_offset());
  EXPECT_TRUE(site.put({row(2, large)}).ok());
}

// A lookup that inserts gives what is there, also rows whose put is still on its way to the log; when the log
// fails, they never were.
TEST(KvTablet, LooksUpOrInserts) {
  TabletSite site(names());
  site.put({row(1, "a")}).value();
  const auto look_up = [&site] {
    return site.tablet->lookup_or_insert({site.key(key(1)), site.key(key(2))});
  };
  const auto texts = [&site](const Result<KvTablet::Inserted>& found) {
    std::vector<std::string> texts;
    for (const auto& value : found.value().values)
      texts.push_back(testing::text_of(site.values(value->view())));
    return texts;
  };
  EXPECT_THAT(texts(site.run(look_up())), ::testing::ElementsAre("1, a", "2, null"));
  EXPECT_THAT(texts(site.run(look_up())), ::testing::ElementsAre("1, a", "2, null"));
  EXPECT_EQ(site.changelog(), "+I(1, a) +I(2, null)");

  site.site.disk().set_capacity(site.site.disk().used_bytes());
  std::optional<Started<Result<PutResult>>> lost;
  std::optional<Started<Result<KvTablet::Inserted>>> found;
  site.site.loop().post([&] {
    lost = async::start(site.site.loop(), site.tablet->put({.records = site.batch({row(1, "b")})}));
    found = async::start(site.site.loop(), look_up());
  });
  site.site.world.run_for(std::chrono::seconds(1));
  EXPECT_EQ(site.run(lost->join()).code(), ErrorCode::kLogStorage);
  EXPECT_EQ(site.run(found->join()).code(), ErrorCode::kLogStorage);
  site.site.disk().set_capacity(UINT64_MAX);
}

// After an added column, rows of both schemas are read and logged with the newest; batches of the old one are
// still taken.
TEST(KvTablet, KnowsAddedColumns) {
  TabletSite site(names());
  const Slice old = site.batch({row(2, "b")});
  site.put({row(1, "a")}).value();
  site.table = testing::with_column(*site.table, "age", DataType::integer());
  site.tablet->set_table(site.table);
  site.put({.records = old}).value();
  site.put({PutRow{.row = {{Value(1), Value("c"), Value(7)}}}}).value();
  EXPECT_EQ(found(site, 2), "2, b, null");
  EXPECT_EQ(site.changelog(Offset(1)), "+I(2, b, null) -U(1, a, null) +U(1, c, 7)");
  site.lose_state();
  ASSERT_TRUE(site.open().ok());
  EXPECT_EQ(found(site, 1), "1, c, 7");
  EXPECT_EQ(found(site, 2), "2, b, null");
}

// A prefix finds the rows whose keys begin with its bytes, all of them and no others (D-65).
TEST(KvTablet, LooksUpPrefixes) {
  const TableSpec spec{.schema = model::SchemaBuilder()
                                     .column("a", DataType::integer())
                                     .column("b", DataType::string())
                                     .primary_key({"a", "b"})
                                     .build()
                                     .value()};
  TabletSite site(spec);
  site.put({row(1, "a"), row(1, "ab"), row(10, "a")}).value();
  auto found = site.prefix_lookup({Slice::own(Buffer{1}), Slice::own(Buffer{2}), Slice::own(Buffer{10})});
  std::vector<std::string> texts;
  for (const auto& values : found) {
    std::string& text = texts.emplace_back();
    for (const Slice& value : values) text += testing::text_of(site.values(value.view())) + ";";
  }
  EXPECT_THAT(texts, ::testing::ElementsAre("1, a;1, ab;", "", "10, a;"));
}

// The state comes back as it was: after an orderly stop from its files, after a kill with what follows in the
// changelog, after a power loss as far as the log goes.
TEST(KvTablet, Recovers) {
  TabletSite site(names());
  for (int32_t i = 0; i < 20; ++i) site.put({row(i, fmt::format("{}", i)), gone(i - 1)}).value();
  const auto rows = site.rows();
  EXPECT_EQ(rows.size(), 1u);
  site.restart();
  EXPECT_EQ(site.rows(), rows);
  EXPECT_EQ(site.tablet->mark().row_count, 1);
  for (int32_t i = 30; i < 40; ++i) site.put({row(i, "x")}).value();
  site.crash(async::Crash::kProcess);
  EXPECT_EQ(site.rows().size(), 11u);
  EXPECT_EQ(site.tablet->row_count().value(), 11);
  site.crash(async::Crash::kPowerLoss);
  EXPECT_EQ(site.tablet->mark().applied, site.log->end_offset());
  EXPECT_EQ(site.tablet->row_count().value(), static_cast<int64_t>(site.rows().size()));
  EXPECT_TRUE(site.put({row(50, "y")}).ok());
}

// Without its files and without the beginning of the changelog a state is rebuilt from a snapshot; without a
// snapshot it is refused, and the error says why.
TEST(KvTablet, RecoversFromASnapshot) {
  log::LogConfig segments;
  segments.segment_bytes = 2000;
  TabletSite site(names(), 1, segments);
  for (int32_t i = 0; i < 40; ++i) site.put({row(i % 7, fmt::format("{}", i))}).value();
  const StateMark mark = site.run(site.tablet->checkpoint("/data/copy")).value();
  EXPECT_EQ(mark, site.tablet->mark());
  for (int32_t i = 40; i < 45; ++i) site.put({row(i % 7, fmt::format("{}", i))}).value();
  const auto rows = site.rows();
  ASSERT_GT(
      site.run(site.log->delete_segments_before(mark.applied, [](const auto&) { return true; })).value(), 0u);
  site.lose_state();
  const Status refused = site.open();
  EXPECT_EQ(refused.code(), ErrorCode::kKvStorage);
  EXPECT_THAT(refused.error().message, ::testing::HasSubstr("there is no snapshot"));
  site.close();
  site.snapshots->directory = "/data/copy";
  site.snapshots->mark = mark;
  ASSERT_TRUE(site.open().ok());
  EXPECT_EQ(site.rows(), rows);
  EXPECT_EQ(site.tablet->row_count().value(), 7);
}

class SnapshotWithoutRoom final : public SnapshotSource {
 public:
  async::Task<Result<std::optional<SnapshotExtent>>> newest(model::TableBucket, Offset log_end) override {
    co_return SnapshotExtent{log_end};
  }
  async::Task<Result<std::optional<StateMark>>> restore(model::PhysicalTablePath, model::TableBucket,
                                                        std::string, Offset, async::StopSource*) override {
    co_return make_error(ErrorCode::kDiskWriteLocked, "the disk has no room for the snapshot");
  }
};

// Replaying the changelog instead would fill the disk, which takes all its logs offline.
TEST(KvTablet, AStandbyWithoutRoomForTheSnapshotReplaysNothingOnRetry) {
  TabletSite site(names({{"table.log.arrow.compression.type", "NONE"}}));
  for (int32_t i = 0; i < 80; ++i) site.put({row(i, std::string(64 << 10, 'x'))}).value();
  SnapshotWithoutRoom snapshots;
  const TabletSurroundings around{*site.site.runtime, site.site.loop(), *site.stores,  site.ids,
                                  snapshots,          site.buffers,     site.row_cache};
  async::StopSource stop;
  RecoveredState state;
  for (int attempt = 0; attempt < 2; ++attempt) {
    const Status advanced =
        site.run(advance_standby(around, {log::testing::table(), "/data/standby", site.table}, *site.log,
                                 site.log->end_offset(), stop, state));
    EXPECT_EQ(advanced.code(), ErrorCode::kDiskWriteLocked);
    EXPECT_EQ(state.applied.applied, Offset(0));
  }
}

// A tablet that closes ends its scans and refuses calls; remove() leaves nothing.
TEST(KvTablet, Closes) {
  TabletSite site(names());
  site.put({row(1, "a"), row(2, "b")}).value();
  auto scan = site.tablet->scan().value();
  EXPECT_TRUE(site.run(scan->next({.rows = 1}))->more);
  ASSERT_TRUE(site.run(site.tablet->remove()).ok());
  EXPECT_EQ(site.run(scan->next({.rows = 1})).code(), ErrorCode::kNotLeaderOrFollower);
  EXPECT_EQ(site.run(site.tablet->lookup({site.key(key(1))})).code(), ErrorCode::kNotLeaderOrFollower);
  EXPECT_EQ(site.run(site.tablet->put({.records = site.batch({row(1, "a")})})).code(),
            ErrorCode::kNotLeaderOrFollower);
  EXPECT_EQ(site.tablet->scan().code(), ErrorCode::kNotLeaderOrFollower);
  for (const std::string& file : site.site.disk().files())
    EXPECT_THAT(file, ::testing::Not(::testing::HasSubstr("/kv-0")));
}

}  // namespace
}  // namespace strom::kv
