// Row TTL and the rewrite after a widening, on one tablet of a simulated machine.
#include <gtest/gtest.h>

#include "base/endian.h"
#include "kv/tablet_testing.h"

namespace strom::kv {
namespace {

using format::Value;
using model::DataType;
using testing::PutRow;
using testing::TabletSite;

constexpr std::chrono::minutes kTtl(60);

testing::TableSpec id_and_value(DataType type, bool ttl = false, bool event_time = false) {
  testing::TableSpec spec{.schema = model::SchemaBuilder()
                                        .column("id", DataType::integer())
                                        .column("value", std::move(type))
                                        .primary_key({"id"})
                                        .build()
                                        .value()};
  if (ttl) spec.properties.set(model::kKvTtlKey, "1 h");
  if (ttl) spec.properties.set(model::kKvValueLayoutKey, "2");
  if (event_time) spec.properties.set(model::kKvTtlTimeColumnKey, "value");
  return spec;
}

PutRow row_of(int32_t id, Value value) { return {.row = {{Value(id), std::move(value)}}}; }
bool has_row(TabletSite& site, int32_t id) { return site.lookup(row_of(id, {}).row).has_value(); }

void widen_value(TabletSite& site, DataType type) {
  std::vector<model::Column> columns = site.table->info()->schema.columns();
  columns[1].type = std::move(type);
  site.alter(std::move(columns));
}

void await_widening(TabletSite& site) {
  ASSERT_TRUE(
      site.site.world.run_until([&] { return !site.tablet->is_widening(); }, std::chrono::minutes(1)));
}

TEST(RowTtl, TagIsTheCommitTimeAlsoAfterARebuild) {
  TabletSite site(id_and_value(DataType::string(), true));
  ASSERT_TRUE(site.put({row_of(1, "a")}).ok());
  Buffer expected = from_hex("0000000000000000010000010161");
  store_be(expected.data(), testing::read_log(site).front().commit_time.value);
  EXPECT_EQ(site.snapshot().values, std::vector<Buffer>{expected});
  site.site.world.run_for(kTtl / 2);
  site.lose_state();
  ASSERT_TRUE(site.open().ok());
  EXPECT_EQ(site.snapshot().values, std::vector<Buffer>{expected});
}

TEST(RowTtl, ExpiredRowsAreHiddenAtOnceAndPurgedLater) {
  TabletSite site(id_and_value(DataType::string(), true));
  ASSERT_TRUE(site.put({row_of(1, "a"), row_of(2, "b"), row_of(3, "c")}).ok());
  const int64_t expiry = testing::read_log(site).front().commit_time.value + Millis(kTtl).count();
  site.site.world.run_for(kTtl / 2);
  ASSERT_TRUE(site.put({row_of(2, "again")}).ok());
  site.site.world.run_for(Millis(expiry - 1 - site.now_ms()));
  EXPECT_TRUE(has_row(site, 1));
  site.site.world.run_for(Millis(1));
  EXPECT_FALSE(has_row(site, 1));
  EXPECT_EQ(site.run(site.tablet->count_rows()).value(), 1);
  EXPECT_EQ(site.snapshot().values.size(), 3U);

  const model::Offset end = site.log->end_offset();
  const auto inserted = site.run(site.tablet->lookup_or_insert({site.key(row_of(3, {}).row)})).value();
  EXPECT_EQ(testing::text_of(site.values(inserted.values[0]->view())), "3, null");
  site.tablet->apply_until(site.log->end_offset());
  site.site.world.run_for(kTtl / 3);
  EXPECT_EQ(site.snapshot().values.size(), 2U);
  EXPECT_EQ(site.changelog(end), "+I(3, null)");
}

TEST(RowTtl, EventTimeOfEachType) {
  for (const DataType& type : {DataType::big_int(), DataType::timestamp_ltz(3), DataType::timestamp_ltz(9),
                               DataType::timestamp(6)}) {
    TabletSite site(id_and_value(type, true, true));
    const int64_t offset_ms =
        type.root == model::TypeRoot::kTimestamp
            ? int64_t{1000} * model::TimeZone::of_machine().offset_at(site.now_ms() / 1000)
            : 0;
    const auto aged = [&](Millis age) {
      const int64_t millis = site.now_ms() + offset_ms - age.count();
      return type.root == model::TypeRoot::kBigInt ? Value(millis) : Value(format::Timestamp{millis, 0});
    };
    ASSERT_TRUE(site.put({row_of(1, aged(kTtl)), row_of(2, aged(kTtl / 2)), row_of(3, {})}).ok());
    EXPECT_FALSE(has_row(site, 1)) << type.to_string();
    EXPECT_TRUE(has_row(site, 2)) << type.to_string();
    site.site.world.run_for(kTtl);
    EXPECT_FALSE(has_row(site, 2)) << type.to_string();
    EXPECT_TRUE(has_row(site, 3)) << type.to_string();
  }
}

// Several steps, between and during which rows are written.
TEST(Widening, RewritesEveryRowAndLosesNoConcurrentWrite) {
  constexpr int32_t kRows = 9000;
  TabletSite site(id_and_value(DataType::integer()));
  std::vector<PutRow> rows;
  rows.reserve(kRows);
  for (int32_t id = 0; id < kRows; ++id) rows.push_back(row_of(id, -id));
  ASSERT_TRUE(site.put(rows).ok());
  widen_value(site, DataType::big_int());
  int32_t written = 0;
  for (; site.tablet->is_widening(); ++written) {
    ASSERT_LT(written, kRows);
    ASSERT_TRUE(site.put({row_of(written, int64_t{1} << 40)}).ok());
  }
  EXPECT_GT(written, 0);
  EXPECT_EQ(site.log->end_offset().value, kRows + 2 * written) << "the rewrite is not logged";
  const TabletSite::Snapshot snapshot = site.snapshot();
  EXPECT_EQ(snapshot.mark.widened_to, model::SchemaId(2));
  ASSERT_EQ(snapshot.values.size(), static_cast<size_t>(kRows));
  for (const Buffer& value : snapshot.values) {
    const format::RowValue row = site.values(value);
    const int32_t id = row.fields[0].get<int32_t>();
    ASSERT_EQ(row.fields[1], Value(id < written ? int64_t{1} << 40 : int64_t{-id}));
  }
}

TEST(Widening, IsRepeatedAfterTheRestoreOfAnOlderSnapshotOnly) {
  TabletSite site(id_and_value(DataType::integer()));
  ASSERT_TRUE(site.put({row_of(1, -1)}).ok());
  site.snapshots->directory = "/data/narrow";
  site.snapshots->mark = site.run(site.tablet->checkpoint(site.snapshots->directory)).value();
  widen_value(site, DataType::big_int());
  await_widening(site);
  site.restart();
  EXPECT_FALSE(site.tablet->is_widening());

  ASSERT_TRUE(site.run(site.log->roll()).ok());
  ASSERT_TRUE(
      site.run(site.log->delete_segments_before(model::Offset(1), [](const auto&) { return true; })).ok());
  site.lose_state();
  ASSERT_TRUE(site.open().ok());
  await_widening(site);
  EXPECT_EQ(site.tablet->swept_rows(), 1U);
  EXPECT_EQ(testing::text_of(site.values(site.snapshot().values.at(0))), "1, -1");
}

// Through lookups, a put of the old schema, and a rebuild from changelog batches of the old schema.
TEST(Widening, EveryTypeInEveryFormat) {
  const struct {
    DataType from, to;
    Value narrow, wide;
  } cases[] = {{DataType::tiny_int(), DataType::integer(), int8_t{-5}, -5},
               {DataType::float32(), DataType::float64(), 1.5F, 1.5},
               {DataType::decimal(10, 2), DataType::decimal(30, 2), format::Decimal{-1234, 10, 2},
                format::Decimal{-1234, 30, 2}},
               {DataType::character(5), DataType::string(), "ab", "ab"},
               {DataType::binary(2), DataType::bytes(), Buffer{1, 0}, Buffer{1, 0}}};
  const std::pair<const char*, const char*> formats[] = {{"ARROW", "COMPACTED"},
                                                         {"ARROW", "INDEXED"},
                                                         {"COMPACTED", "COMPACTED"},
                                                         {"COMPACTED", "INDEXED"},
                                                         {"INDEXED", "INDEXED"}};
  for (const auto& [from, to, narrow, wide] : cases) {
    for (const auto& [log_format, kv_format] : formats) {
      SCOPED_TRACE(fmt::format("{}, log {}, KV {}", from, log_format, kv_format));
      testing::TableSpec spec = id_and_value(from);
      spec.properties.set(model::kLogFormatKey, log_format);
      spec.properties.set("table.kv.format", kv_format);
      TabletSite site(spec);
      ASSERT_TRUE(site.put({row_of(1, narrow)}).ok());
      widen_value(site, to);
      EXPECT_EQ(site.lookup(row_of(1, {}).row), row_of(1, wide).row);
      ASSERT_TRUE(site.put(PutRequest{site.batch({row_of(2, narrow)}, {.schema = model::SchemaId(1)})}).ok());
      site.lose_state();
      ASSERT_TRUE(site.open().ok());
      EXPECT_FALSE(site.tablet->is_widening());
      for (const int32_t id : {1, 2}) EXPECT_EQ(site.lookup(row_of(id, {}).row), row_of(id, wide).row);
    }
  }
}

}  // namespace
}  // namespace strom::kv
