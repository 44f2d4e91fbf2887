#include "kafka/table_records.h"

#include <random>

#include <gtest/gtest.h>

#include "format/log_batch_builder.h"
#include "kafka/record_batch.h"
#include "text/json_value.h"

namespace strom::kafka {
namespace {

using format::ChangeType;
using format::RowValue;
using format::Value;
using model::DataType;
using model::LogFormat;
using model::Offset;

model::TableInfo json_table(LogFormat format, bool has_key) {
  model::SchemaBuilder schema;
  schema.column("na\"me", DataType::string()).column("id", DataType::big_int());
  schema.column("n", DataType::integer()).column("tags", DataType::array(DataType::float64()));
  schema.column("at", DataType::timestamp(3));
  if (has_key) schema.primary_key({"id", "na\"me"});
  model::TableInfo table{
      .path = {"db", "t"}, .schema_id = model::SchemaId(2), .schema = schema.build().value()};
  table.options.log_format = format;
  return table;
}

RowValue random_json_row(std::mt19937_64& random) {
  const char* const names[] = {"", "plain ~", "quote \" and \\", "line\n", "\x7f", "grüße"};
  const auto maybe = [&](Value value) { return random() % 4 == 0 ? Value() : std::move(value); };
  return {{Value(names[random() % 6]), Value(static_cast<int64_t>(random())),
           maybe(static_cast<int32_t>(random())), maybe(format::ArrayValue{{Value(0.5), Value()}}),
           maybe(format::Timestamp{static_cast<int64_t>(random() % 2'000'000'000'000)})}};
}

using Changes = std::vector<std::pair<ChangeType, RowValue>>;

Buffer table_batch(const model::TableInfo& table, Offset base, const Changes& changes) {
  const bool append_only = !table.has_primary_key();
  format::LogBatchBuilder builder({.schema = table.schema_id,
                                   .append_only = append_only,
                                   .base_offset = base,
                                   .commit_timestamp = model::Timestamp(1000 + base.value)});
  const DataType type = table.schema.row_type();
  format::arrow::ArrowWriter writer(type, {.compression = format::arrow::Compression::kZstd});
  std::vector<ChangeType> types;
  for (const auto& [change, row] : changes) {
    if (!append_only) types.push_back(change);
    if (table.options.log_format == LogFormat::kArrow) {
      writer.add(row).value();
    } else {
      builder.add_row(change, encode_row(format::row_format(table.options.log_format), type, row).value());
    }
  }
  if (writer.record_count() > 0) builder.set_arrow(types, writer);
  return std::move(builder).finish();
}

// Returns "offset timestamp key value" of each record, and checks that the batches cover the offsets.
std::vector<std::string> consumed_lines(const TableRecords& converted, Offset from) {
  std::vector<std::string> lines;
  RawBuffer storage;
  for (ByteView rest = converted.batches; !rest.empty();) {
    const RecordBatch batch = RecordBatch::parse(rest).value();
    batch.check_crc().value();
    EXPECT_EQ(batch.header.base_offset, from);
    from = batch.header.last_offset().next();
    RecordReader reader = RecordReader::open(batch, storage).value();
    for (Record record; reader.next(record);) {
      lines.push_back(fmt::format("{} {} {} {}", record.offset, batch.header.max_timestamp,
                                  record.key ? as_text(*record.key) : "-",
                                  record.value ? as_text(*record.value) : "-"));
    }
    reader.status().value();
    rest = rest.subspan(batch.size());
  }
  EXPECT_EQ(from, converted.next);
  return lines;
}

TEST(TableRecords, ChangelogHasKeysGapsAndTombstones) {
  const model::TableInfo table = json_table(LogFormat::kArrow, true);
  const RowValue row{{Value("a"), Value(int64_t{7}), Value(), Value(), Value(format::Timestamp{1500})}};
  const Buffer batch = table_batch(
      table, Offset(10),
      {{ChangeType::kUpdateBefore, row}, {ChangeType::kUpdateAfter, row}, {ChangeType::kDelete, row}});
  const std::vector<std::string> expected{
      R"(11 1010 {"id":7,"na\"me":"a"} {"na\"me":"a","id":7,"n":null,"tags":null,"at":"1970-01-01 00:00:01.500"})",
      R"(12 1010 {"id":7,"na\"me":"a"} -)"};
  EXPECT_EQ(consumed_lines(table_records(table, batch, Offset(10), 1000).value(), Offset(10)), expected);
}

// A consumer with random fetch sizes gets each row once, as the JSON library prints it.
TEST(TableRecords, AnyFetchSizeGivesEveryRowOnce) {
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937_64 random(seed);
    const model::TableInfo table = json_table(static_cast<LogFormat>(seed % 3), seed % 2 == 0);
    const DataType key_type = DataType::row({{"id", DataType::big_int()}, {"na\"me", DataType::string()}});
    Buffer log;
    std::vector<std::string> expected;
    Offset end(0);
    while (end < Offset(60)) {
      Changes changes(random() % 9);
      for (size_t i = 0; i < changes.size(); ++i) {
        const auto change = static_cast<ChangeType>(table.has_primary_key() ? 1 + random() % 4 : 0);
        const RowValue row = random_json_row(random);
        changes[i] = {change, row};
        if (change == ChangeType::kUpdateBefore) continue;
        const std::string key = text::json_text(RowValue{{row.fields[1], row.fields[0]}}, key_type);
        expected.push_back(
            fmt::format("{} {} {} {}", end + static_cast<int64_t>(i), 1000 + end.value,
                        table.has_primary_key() ? key : "-",
                        change == ChangeType::kDelete ? "-" : text::json_text(row, table.schema.row_type())));
      }
      append(log, table_batch(table, end, changes));
      end = end + std::max<int64_t>(std::ssize(changes), 1);
    }
    std::vector<std::string> consumed;
    for (Offset from(0); from < end;) {
      const size_t max_bytes = random() % 1200;
      const TableRecords converted = table_records(table, log, from, max_bytes).value();
      const std::vector<std::string> lines = consumed_lines(converted, from);
      ASSERT_GT(converted.next, from);
      EXPECT_TRUE(converted.batches.size() <= max_bytes || lines.size() <= 1);
      consumed.insert(consumed.end(), lines.begin(), lines.end());
      from = converted.next;
    }
    EXPECT_EQ(consumed, expected);
  }
}

TEST(TableRecords, UnreadableBatchEndsTheResultAndIsNeverSkipped) {
  std::mt19937_64 random(1);
  const model::TableInfo table = json_table(LogFormat::kArrow, false);
  const Changes one{{ChangeType::kAppendOnly, random_json_row(random)}};
  model::TableInfo newer = table;
  newer.schema_id = model::SchemaId(3);
  format::LogBatchBuilder garbage({.schema = table.schema_id, .base_offset = Offset(1)});
  garbage.set_records(as_bytes("no Arrow message"), 1);
  const std::pair<Buffer, ErrorCode> cases[] = {{table_batch(newer, Offset(1), one), ErrorCode::kStorage},
                                                {std::move(garbage).finish(), ErrorCode::kCorruptRecord}};
  for (const auto& [bad, code] : cases) {
    Buffer log = table_batch(table, Offset(0), one);
    append(log, bad);
    append(log, table_batch(table, Offset(2), one));
    EXPECT_EQ(table_records(table, log, Offset(0), 1 << 20).value().next, Offset(1));
    EXPECT_EQ(table_records(table, log, Offset(1), 1 << 20).code(), code);
  }
}

}  // namespace
}  // namespace strom::kafka
