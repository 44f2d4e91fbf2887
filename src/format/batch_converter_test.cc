#include "format/batch_converter.h"

#include <random>

#include <gtest/gtest.h>

#include "format/arrow/golden_rows_testing.h"
#include "format/arrow/reader.h"
#include "format/batch_filter.h"
#include "format/log_batch_builder.h"
#include "format/log_batch_records.h"
#include "format/projection.h"
#include "format/statistics_collector.h"

namespace strom::format {
namespace {

using arrow::Compression;
using model::DataType;
using model::LogFormat;
using model::Schema;
using model::SchemaId;

constexpr SchemaId kOld{1};
constexpr SchemaId kNew{2};

// A column before and after a change, with some values of each. The expected values are written out, so that
// they do not depend on the code under test.
struct Sample {
  DataType before;
  DataType after;
  std::vector<Value> stored;
  std::vector<Value> expected;
};

std::vector<Sample> samples() {
  const std::vector<Value> tiny = {int8_t{-128}, int8_t{127}};
  const std::vector<Value> small = {int16_t{-32768}, int16_t{300}};
  const std::vector<Value> cents = {Decimal{-99999, 5, 2}, Decimal{1, 5, 2}};
  const Int128 huge = Int128{1} << 64;
  std::vector<Sample> all = {
      {DataType::tiny_int(), DataType::small_int(), tiny, {int16_t{-128}, int16_t{127}}},
      {DataType::tiny_int(), DataType::integer(), tiny, {int32_t{-128}, int32_t{127}}},
      {DataType::tiny_int(), DataType::big_int(), tiny, {int64_t{-128}, int64_t{127}}},
      {DataType::small_int(), DataType::integer(), small, {int32_t{-32768}, int32_t{300}}},
      {DataType::small_int(), DataType::big_int(), small, {int64_t{-32768}, int64_t{300}}},
      {DataType::integer(),
       DataType::big_int(),
       {INT32_MIN, -1, 7},
       {int64_t{INT32_MIN}, int64_t{-1}, int64_t{7}}},
      {DataType::float32(), DataType::float64(), {-0.0F, 1.5F}, {-0.0, 1.5}},
      {DataType::decimal(5, 2), DataType::decimal(18, 2), cents, {Decimal{-99999, 18, 2}, Decimal{1, 18, 2}}},
      {DataType::decimal(5, 2), DataType::decimal(19, 2), cents, {Decimal{-99999, 19, 2}, Decimal{1, 19, 2}}},
      {DataType::decimal(20, 0), DataType::decimal(38, 0), {Decimal{-huge, 20, 0}}, {Decimal{-huge, 38, 0}}},
      {DataType::character(4), DataType::string(), {"ab", "wxyz"}, {"ab", "wxyz"}},
      {DataType::binary(3),
       DataType::bytes(),
       {Buffer{1, 0, 0}, Buffer{7, 8, 9}},
       {Buffer{1, 0, 0}, Buffer{7, 8, 9}}},
  };
  const auto add_unchanged = [&all](const Schema& schema, const std::vector<RowValue>& rows) {
    for (size_t i = 0; i < schema.columns().size(); ++i) {
      const DataType type = schema.columns()[i].type.with_nullable(true);
      Sample sample{type, type, {}, {}};
      for (const RowValue& row : rows) sample.stored.push_back(row.fields[i]);
      all.push_back(sample);
    }
  };
  add_unchanged(arrow::types_schema(), arrow::types_rows());
  add_unchanged(arrow::nested_schema(), arrow::nested_rows());
  return all;
}

ChangeType change_of(size_t row) { return row % 3 == 0 ? ChangeType::kDelete : ChangeType::kInsert; }

Buffer encode_batch(LogFormat format, Compression compression, const LogBatchSpec& spec, const Schema& schema,
                    const std::vector<RowValue>& rows) {
  LogBatchBuilder builder(spec);
  arrow::ArrowWriter writer(schema.row_type(), {.compression = compression});
  const DataType type = schema.row_type();
  std::vector<ChangeType> changes;
  for (size_t i = 0; i < rows.size(); ++i) {
    if (!spec.append_only) changes.push_back(change_of(i));
    if (format == LogFormat::kArrow) {
      writer.add(rows[i]).value();
    } else {
      builder.add_row(spec.append_only ? ChangeType::kAppendOnly : change_of(i),
                      encode_row(row_format(format), type, rows[i]).value());
    }
  }
  if (format == LogFormat::kArrow && !rows.empty()) builder.set_arrow(changes, writer);
  return std::move(builder).finish();
}

// Also checks the change types.
std::vector<RowValue> decode_batch(LogFormat format, const LogBatchView& batch, const DataType& type) {
  std::vector<RowValue> rows;
  if (batch.header().is_empty()) return rows;
  if (format == LogFormat::kArrow) {
    const ArrowRecords records = batch.arrow_records().value();
    for (size_t i = 0; i < records.change_types.size(); ++i)
      EXPECT_EQ(records.change_types[i], static_cast<uint8_t>(change_of(i)));
    return arrow::read_rows(records.message, type).value();
  }
  RowRecordIterator records(batch.records(), batch.record_count());
  while (records.next().value()) {
    EXPECT_EQ(records.record().change,
              batch.append_only() ? ChangeType::kAppendOnly : change_of(rows.size()));
    rows.push_back(decode_row(row_format(format), type, records.record().row).value());
  }
  return rows;
}

Buffer flatten(const ConvertedBatches& converted) {
  Buffer bytes;
  for (const Slice& part : converted.parts) append(bytes, part.view());
  return bytes;
}

Conversion conversion_of(LogFormat format, const Schema& from, const Schema& to,
                         const std::vector<int32_t>& positions = {}) {
  return {.target = kNew,
          .converters = {{kOld, std::make_shared<const BatchConverter>(
                                    BatchConverter::make(format, from, to, positions).value())}},
          .projected = !positions.empty()};
}

// A random batch, and a random change that drops, widens, moves and adds columns.
class RandomChange {
 public:
  explicit RandomChange(uint32_t seed) : random_(seed) {
    static const std::vector<Sample> kSamples = samples();
    format = std::array{LogFormat::kArrow, LogFormat::kArrow, LogFormat::kIndexed,
                        LogFormat::kCompacted}[below(4)];
    const size_t stored = 1 + below(6);
    model::SchemaBuilder old_columns;
    model::SchemaBuilder new_columns;
    for (size_t i = 0; i < stored + 2; ++i) {
      const Sample& sample = *columns_.emplace_back(&kSamples[below(kSamples.size())]);
      if (i < stored) old_columns.column(fmt::format("old{}", i), sample.before);
      new_columns.column(fmt::format("new{}", i), sample.after);
      if (below(3) > 0 || (i == stored && order_.empty())) order_.push_back(i);
    }
    if (below(2) == 0) std::ranges::shuffle(order_, random_);
    from = old_columns.build().value();
    const Schema all = new_columns.build().value();
    Schema::Parts parts;
    for (const size_t i : order_) parts.columns.push_back(all.columns()[i]);
    to = Schema::make(std::move(parts)).value();
    make_batch(stored);
  }

  size_t below(size_t bound) { return random_() % bound; }

  LogFormat format;
  Schema from;
  Schema to;
  Buffer batch;
  std::vector<RowValue> expected;

 private:
  void make_batch(size_t stored) {
    std::vector<RowValue> rows(std::array<size_t, 5>{0, 1, 9, 64, 400}[below(5)]);
    std::vector<size_t> picks;
    for (RowValue& row : rows) {
      for (size_t i = 0; i < stored; ++i) {
        const size_t pick = picks.emplace_back(below(columns_[i]->stored.size() + 1));
        row.fields.push_back(pick < columns_[i]->stored.size() ? columns_[i]->stored[pick] : Value());
      }
    }
    const auto magic = static_cast<LogMagic>(below(3));
    const LogBatchSpec spec{.magic = magic,
                            .append_only = below(2) == 0,
                            .writer = model::WriterId(5),
                            .base_offset = model::Offset(100),
                            .commit_timestamp = model::Timestamp(77),
                            .statistics = Buffer(magic == LogMagic::kV0 ? 0 : below(20), 1)};
    batch = encode_batch(format, static_cast<Compression>(below(3)), spec, from, rows);
    rows =
        decode_batch(format, LogBatchView::parse(batch).value(), from.row_type());  // as formats round them
    for (size_t r = 0; r < rows.size(); ++r) {
      RowValue& row = expected.emplace_back();
      for (const size_t i : order_) {
        const bool widened = i < stored && picks[r * stored + i] < columns_[i]->expected.size();
        row.fields.push_back(widened      ? columns_[i]->expected[picks[r * stored + i]]
                             : i < stored ? rows[r].fields[i]
                                          : Value());
      }
    }
  }

  std::mt19937 random_;
  std::vector<const Sample*> columns_;  // those of `from`, then the ones that may be added
  std::vector<size_t> order_;           // of `to`, as indexes into columns_
};

TEST(BatchConverter, RandomChangesKeepValuesAndHeaderFields) {
  for (uint32_t seed = 0; seed < 400; ++seed) {
    SCOPED_TRACE(seed);
    const RandomChange change(seed);
    const Buffer bytes = flatten(
        convert_batches(Slice::copy(change.batch), conversion_of(change.format, change.from, change.to))
            .value());
    const LogBatchView source = LogBatchView::parse(change.batch).value();
    const LogBatchView found = LogBatchView::parse(bytes).value();
    ASSERT_EQ(found.size(), bytes.size());
    ASSERT_TRUE(found.crc_ok());
    ASSERT_EQ(found.schema(), kNew);
    ASSERT_TRUE(found.statistics().empty());
    ASSERT_EQ(found.base_offset(), source.base_offset());
    ASSERT_EQ(found.next_offset(), source.next_offset());
    ASSERT_EQ(found.commit_timestamp(), source.commit_timestamp());
    ASSERT_EQ(found.writer(), source.writer());
    ASSERT_EQ(decode_batch(change.format, found, change.to.row_type()), change.expected);
  }
}

TEST(BatchConverter, RandomProjectionsReferToTheTargetSchema) {
  for (uint32_t seed = 1000; seed < 1400; ++seed) {
    SCOPED_TRACE(seed);
    RandomChange change(seed);
    std::vector<int32_t> positions;
    for (size_t i = 0; i < change.to.columns().size(); ++i) {
      if (change.below(2) == 0) positions.push_back(static_cast<int32_t>(i));
    }
    if (change.format != LogFormat::kArrow || positions.empty()) continue;
    const Conversion conversion = conversion_of(change.format, change.from, change.to, positions);
    const auto plan = ProjectionPlan::make(change.from, conversion.converters.at(kOld)->source_positions());
    auto projected = project_batch(LogBatchHeader::parse(change.batch).value(), change.batch, *plan).value();
    for (const auto& part : projected.parts)
      append(projected.head, ByteView(change.batch).subspan(part.start, part.size));
    const Buffer bytes = flatten(convert_batches(Slice::copy(projected.head), conversion).value());
    ASSERT_EQ(decode_batch(change.format, LogBatchView::parse(bytes).value(),
                           arrow::projected(change.to, positions).row_type()),
              arrow::projected(change.expected, positions));
  }
}

TEST(BatchConverter, CorruptionNeverGetsAValidChecksum) {
  for (uint32_t seed = 2000; seed < 2300; ++seed) {
    SCOPED_TRACE(seed);
    RandomChange change(seed);
    if (change.batch.size() <= kMaxLogBatchHeaderSize) continue;
    change.batch[kMaxLogBatchHeaderSize + change.below(change.batch.size() - kMaxLogBatchHeaderSize)] ^= 0x10;
    const auto converted =
        convert_batches(Slice::copy(change.batch), conversion_of(change.format, change.from, change.to));
    const Buffer bytes = flatten(converted.value());
    ASSERT_FALSE(LogBatchView::parse(bytes).value().crc_ok());
  }
}

class AddedColumn : public ::testing::Test {
 protected:
  Buffer batch(SchemaId id, int64_t base, size_t count, Compression compression = Compression::kNone) const {
    const RowValue row = id == kOld ? RowValue{{int64_t{7}}} : RowValue{{int64_t{7}, int64_t{8}}};
    return encode_batch(LogFormat::kArrow, compression, {.schema = id, .base_offset = model::Offset(base)},
                        id == kOld ? from_ : to_, std::vector<RowValue>(count, row));
  }

  const Schema from_ = model::SchemaBuilder().column("a", DataType::big_int()).build().value();
  const Schema to_ = model::SchemaBuilder(from_).column("b", DataType::big_int()).build().value();
  Conversion conversion_ = conversion_of(LogFormat::kArrow, from_, to_);
};

TEST_F(AddedColumn, SharesStoredBytes) {
  Buffer bytes = batch(kOld, 0, 1000);
  const size_t old_size = bytes.size();
  append(bytes, batch(kNew, 1000, 1000));
  const Slice source = Slice::own(std::move(bytes));
  EXPECT_EQ(other_schemas(source.view(), kNew), std::vector{kOld});
  const ConvertedBatches converted = convert_batches(source, conversion_).value();
  ASSERT_EQ(converted.parts.size(), 4U) << "new head, stored body, null column, current batch";
  EXPECT_EQ(converted.parts[1].owner(), source.owner());
  EXPECT_EQ(converted.parts[3].data(), source.data() + old_size);
}

TEST_F(AddedColumn, NullsSpanSeveralZstdBlocks) {
  const Slice stored = Slice::own(batch(kOld, 0, 20'000, Compression::kZstd));
  const Buffer bytes = flatten(convert_batches(stored, conversion_).value());
  EXPECT_LT(bytes.size() - stored.size(), 20'000U / 8 + 500) << "at most the validity bitmap is uncompressed";
  EXPECT_EQ(decode_batch(LogFormat::kArrow, LogBatchView::parse(bytes).value(), to_.row_type()),
            std::vector<RowValue>(20'000, RowValue{{int64_t{7}, Value()}}));
}

TEST_F(AddedColumn, LimitsApplyToTheConvertedSize) {
  Buffer bytes = batch(kOld, 0, 100);
  append(bytes, batch(kOld, 100, 100));
  const Slice source = Slice::own(std::move(bytes));
  const size_t each = flatten(convert_batches(source, conversion_).value()).size() / 2;
  ASSERT_GT(2 * each, source.size());

  conversion_.max_bytes = 1;
  ConvertedBatches converted = convert_batches(source, conversion_).value();
  EXPECT_EQ(flatten(converted).size(), each);
  EXPECT_EQ(converted.stopped_at, model::Offset(100));
  EXPECT_EQ(converted.too_large, 0U);

  conversion_.largest_batch = each - 1;
  converted = convert_batches(source, conversion_).value();
  EXPECT_TRUE(converted.parts.empty());
  EXPECT_EQ(converted.stopped_at, model::Offset(0));
  EXPECT_EQ(converted.too_large, each);
}

TEST_F(AddedColumn, NullsAboveTheBatchLimitAreAnError) {
  const Schema wide = model::SchemaBuilder(from_).column("b", DataType::binary(1 << 20)).build().value();
  EXPECT_EQ(
      convert_batches(Slice::own(batch(kOld, 0, 1000)), conversion_of(LogFormat::kArrow, from_, wide)).code(),
      ErrorCode::kRecordTooLarge);
}

TEST(BatchConverter, RefusesToNarrow) {
  const Schema wide = model::SchemaBuilder().column("a", DataType::big_int()).build().value();
  const Schema narrow = model::SchemaBuilder().column("a", DataType::integer()).build().value();
  EXPECT_EQ(BatchConverter::make(LogFormat::kArrow, wide, narrow).code(),
            ErrorCode::kInvalidColumnProjection);
}

// In both directions: a new filter on an old batch, and an old filter on a new batch.
TEST(BatchConverter, FiltersCompareWidenedColumnsByValue) {
  for (const Sample& sample : samples()) {
    if (sample.expected.size() < 2 || sample.before.root == model::TypeRoot::kBinary) continue;
    SCOPED_TRACE(sample.before.to_string() + " to " + sample.after.to_string());
    const std::map<SchemaId, std::shared_ptr<const Schema>> schemas = {
        {kOld, std::make_shared<Schema>(model::SchemaBuilder().column("a", sample.before).build().value())},
        {kNew, std::make_shared<Schema>(model::SchemaBuilder().column("a", sample.after).build().value())}};
    const auto values = [&](SchemaId id) { return id == kOld ? sample.stored : sample.expected; };
    for (const auto& [reader, writer] : {std::pair(kNew, kOld), std::pair(kOld, kNew)}) {
      const RowValue row{{values(writer)[0]}};
      StatisticsCollector collector(*schemas.at(writer), {0});
      collector.add(row);
      const Buffer statistics = collector.finish().value();
      const bool has_bounds = writer == kNew || sample.before.root != model::TypeRoot::kChar;
      for (const size_t literal : {0, 1}) {
        const auto equals =
            Predicate::compare(*schemas.at(reader), 0, Operator::kEqual, {values(reader)[literal]});
        EXPECT_EQ(equals->for_schema(*schemas.at(reader), *schemas.at(writer)).matches(row), literal == 0);
        EXPECT_EQ(BatchFilter(*equals, reader, schemas)
                      .may_match({.schema = writer, .record_count = 1}, statistics),
                  literal == 0 || !has_bounds);
      }
    }
  }
}

}  // namespace
}  // namespace strom::format
