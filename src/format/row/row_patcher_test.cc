// The patcher gives the bytes of the general converter, for random schemas and for corrupt records.
#include "format/row/row_patcher.h"

#include <random>

#include <gtest/gtest.h>

#include "base/endian.h"
#include "format/batch_converter.h"
#include "format/log_batch_builder.h"
#include "format/log_batch_records.h"

namespace strom::format {
namespace {

using model::DataType;

// Random records, and a schema that appends columns to theirs.
class AppendedColumns {
 public:
  explicit AppendedColumns(uint32_t seed) : random_(seed) {
    log_format = seed % 3 == 0 ? model::LogFormat::kIndexed : model::LogFormat::kCompacted;
    model::SchemaBuilder columns;
    const size_t stored = seed % 10 == 0 ? 60 + below(10) : 1 + below(17);
    for (size_t i = 0; i < stored; ++i) columns.column(fmt::format("c{}", i), any_type());
    from = columns.build().value();
    for (size_t i = 1 + below(seed % 2 == 0 ? 2 : 20); i > 0; --i)
      columns.column(fmt::format("added{}", i), any_type());
    to = columns.build().value();
    converter = RowConverter::make(row_format(log_format), from.row_type(), to.row_type()).value();
    count = std::array{1, 5, 32, 70, 130}[below(5)];
    add_records(from.row_type());
  }

  size_t below(size_t bound) { return random_() % bound; }

  // Changes a byte, most often one that says where something ends.
  Buffer corrupted() {
    Buffer bytes = records;
    const size_t at = below(2) == 0 ? below(bytes.size()) : starts_[below(starts_.size())] + below(12);
    if (at >= bytes.size()) {
      bytes.pop_back();
    } else {
      bytes[at] = static_cast<uint8_t>(
          std::array<int, 4>{bytes[at] ^ 1 << below(8), bytes[at] ^ 0x80, 0, 0x7f}[below(4)]);
    }
    return bytes;
  }

  // The result of the general converter, or nothing if it fails.
  std::optional<Buffer> converted(ByteView bytes, int32_t rows) const {
    Buffer result;
    RowConverter::Scratch scratch;
    for (RowRecordIterator each(bytes, rows);;) {
      const Result<bool> more = each.next();
      if (!more.ok()) return std::nullopt;
      if (!*more) return result;
      Buffer row;
      if (!converter->convert(each.record().row, scratch, row).ok()) return std::nullopt;
      append_row_record(result, each.record().change, row);
    }
  }
  std::optional<Buffer> patched(ByteView bytes, int32_t rows) const {
    const Slice source = Slice::copy(bytes);
    Splice out(source);
    if (!RowPatcher::make(*converter)->patch(source.view(), rows, out)) {
      EXPECT_EQ(out.size(), 0U);
      return std::nullopt;
    }
    const Slice result = std::move(out).finish().at(0);
    return Buffer(result.view().begin(), result.view().end());
  }

  model::LogFormat log_format;
  model::Schema from;
  model::Schema to;
  std::optional<RowConverter> converter;
  Buffer records;
  int32_t count;

 private:
  DataType any_type() {
    static const std::array kTypes{DataType::boolean(),    DataType::small_int(),    DataType::integer(),
                                   DataType::big_int(),    DataType::float64(),      DataType::string(),
                                   DataType::character(3), DataType::decimal(30, 2), DataType::timestamp(3),
                                   DataType::timestamp(9)};
    return kTypes[below(kTypes.size())];
  }

  Value any_value(const DataType& type) {
    using enum model::TypeRoot;
    const auto number = static_cast<int64_t>(random_() >> below(64));
    if (type.root == kBoolean) return number % 2 == 0;
    if (type.root == kSmallInt) return static_cast<int16_t>(number);
    if (type.root == kInteger) return static_cast<int32_t>(number);
    if (type.root == kBigInt) return number;
    if (type.root == kDouble) return static_cast<double>(number);
    if (type.root == kDecimal) return Decimal{number, 30, 2};
    if (type.root == kTimestamp)
      return Timestamp{number, type.precision > 3 ? static_cast<int32_t>(below(1'000'000)) : 0};
    return std::string(type.root == kChar ? below(4) : below(8) == 0 ? 120 + below(20) : below(9), 'x');
  }

  void add_records(const DataType& type) {
    const size_t nullable_columns = below(type.fields.size() + 1);
    for (int32_t i = 0; i < count; ++i) {
      RowValue row;
      for (const model::DataField& field : type.fields) {
        const bool null = type.fields.size() - row.fields.size() <= nullable_columns && below(4) == 0;
        row.fields.push_back(null ? Value() : any_value(field.type));
      }
      starts_.push_back(records.size());
      append_row_record(records, static_cast<ChangeType>(below(5)),
                        encode_row(row_format(log_format), type, row).value());
    }
  }

  std::mt19937_64 random_;
  std::vector<size_t> starts_;
};

TEST(RowPatcher, PatchesValidRecordsLikeTheConverter) {
  for (uint32_t seed = 0; seed < 200; ++seed) {
    const AppendedColumns change(seed);
    ASSERT_EQ(change.patched(change.records, change.count),
              change.converted(change.records, change.count).value())
        << "seed " << seed;
    for (const int32_t wrong_count : {change.count - 1, change.count + 1, -1, INT32_MAX})
      ASSERT_EQ(change.patched(change.records, wrong_count), std::nullopt) << "seed " << seed;
  }
}

// A batch that the converter rejects is served as stored.
TEST(RowPatcher, CorruptBatchesAreServedAsByTheConverter) {
  size_t accepted = 0;
  size_t rejected = 0;
  for (uint32_t seed = 1000; seed < 1150; ++seed) {
    AppendedColumns change(seed);
    const Conversion conversion{
        .target = model::SchemaId(2),
        .converters = {{model::SchemaId(1),
                        std::make_shared<const BatchConverter>(
                            BatchConverter::make(change.log_format, change.from, change.to).value())}}};
    for (int round = 0; round < 30; ++round) {
      const Buffer records = change.corrupted();
      const std::optional<Buffer> converted = change.converted(records, change.count);
      ++(converted ? accepted : rejected);
      LogBatchBuilder stored({.schema = model::SchemaId(1)});
      stored.set_records(records, change.count);
      LogBatchBuilder expected({.schema = model::SchemaId(converted ? 2 : 1)});
      expected.set_records(converted.value_or(records), change.count);
      Buffer served;
      const auto result = convert_batches(Slice::own(std::move(stored).finish()), conversion).value();
      for (const Slice& part : result.parts) append(served, part.view());
      ASSERT_TRUE(served == std::move(expected).finish()) << "seed " << seed << ", round " << round;
    }
  }
  EXPECT_GT(accepted, 500U);
  EXPECT_GT(rejected, 500U);
}

class PatchedStrings : public ::testing::Test {
 protected:
  // Returns the patched row, or nothing if the patcher declines.
  std::optional<Buffer> patch(RowFormat format, const Buffer& row) const {
    Buffer record;
    append_row_record(record, ChangeType::kAppendOnly, row);
    Splice out{Slice()};
    const auto converter = RowConverter::make(format, from_.row_type(), to_.row_type()).value();
    if (!RowPatcher::make(converter)->patch(record, 1, out)) return std::nullopt;
    const Slice result = std::move(out).finish().at(0);
    return Buffer(result.view().begin() + 5, result.view().end());
  }

  const model::Schema from_ = model::SchemaBuilder().column("a", DataType::string()).build().value();
  const model::Schema to_ = model::SchemaBuilder(from_).column("b", DataType::string()).build().value();
};

TEST_F(PatchedStrings, ClearsUnusedBitsAndLengths) {
  EXPECT_EQ(patch(RowFormat::kIndexed, {0xf1, 9, 9, 9, 9}), (Buffer{3, 0, 0, 0, 0, 0, 0, 0, 0}));
}

TEST_F(PatchedStrings, LeavesOverlongLengthsToTheConverter) {
  EXPECT_EQ(patch(RowFormat::kCompacted, {0, 1, 'x'}), (Buffer{2, 1, 'x'}));
  EXPECT_EQ(patch(RowFormat::kCompacted, {0, 0x81, 0, 'x'}), std::nullopt);
}

}  // namespace
}  // namespace strom::format
