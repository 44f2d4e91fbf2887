// Keys sort as their values do, and Parquet files return what was written, with exact statistics.
#include <random>

#include <arrow/api.h>
#include <arrow/json/from_string.h>
#include <gtest/gtest.h>

#include "columnar/keys.h"
#include "columnar/parquet_reader.h"
#include "columnar/parquet_writer.h"
#include "lake/memory_store_testing.h"

namespace strom::columnar {
namespace {

using format::Value;

class Columnar : public testing::Test {
 protected:
  static void SetUpTestSuite() {
    ASSERT_TRUE(initialize_arrow().ok());
  }  // NOLINT(readability-identifier-naming)

  std::vector<ParquetFile> write(const std::vector<Batch>& batches, ParquetOptions options = {}) {
    ParquetWriter writer(store, batches[0]->schema(), [this] { return "/t/" + store.uuid(); }, options);
    for (const Batch& batch : batches) EXPECT_TRUE(writer.write(batch).ok());
    return writer.finish().value();
  }
  Result<Batch> read(const ParquetFile& file, const SchemaPtr& schema) {
    BatchStream stream = STROM_TRY(read_parquet(store, file.path, file.bytes, schema));
    std::vector<Batch> batches;
    while (Batch batch = STROM_TRY(stream())) batches.push_back(std::move(batch));
    return concatenate(batches);
  }

  lake::MemoryStore store;
};

Batch batch_of(const arrow::FieldVector& fields, const std::string& json) {
  return arrow::RecordBatch::FromStructArray(
             arrow::json::ArrayFromJSONString(arrow::struct_(fields), json).ValueOrDie())
      .ValueOrDie();
}

TEST_F(Columnar, TheLastRowOfEachKeyIsFoundInKeyOrder) {
  for (unsigned seed = 1; seed <= 50; ++seed) {
    std::mt19937 random(seed);
    std::map<std::tuple<std::string, int64_t, double>, int32_t> model;
    std::string json = "[";
    for (int32_t row = 0; row < 200; ++row) {
      std::string text;
      std::string escaped;
      for (size_t i = random() % 3; i > 0; --i) {
        text += static_cast<char>(random() % 3);
        escaped += fmt::format("\\u{:04x}", static_cast<int>(text.back()));
      }
      const int64_t number = (static_cast<int64_t>(random() % 5) - 2) * (int64_t{1} << (random() % 2 * 40));
      const double fraction = static_cast<double>(random() % 4) - 1.5;
      json += fmt::format("{}[\"{}\", {}, {}]", row == 0 ? "" : ",", escaped, number, fraction);
      model[{text, number, fraction}] = row;
    }
    const Batch batch = batch_of({arrow::field("s", arrow::utf8()), arrow::field("i", arrow::int64()),
                                  arrow::field("d", arrow::float64())},
                                 json + "]");
    std::vector<int32_t> expected;
    expected.reserve(model.size());
    for (const auto& [key, row] : model) expected.push_back(row);
    EXPECT_EQ(last_row_per_key(Keys::of(*batch, {"s", "i", "d"}).value()), expected) << "seed " << seed;
  }
}

TEST_F(Columnar, StatisticsLeaveOutNullAndNan) {
  const arrow::FieldVector fields{
      arrow::field("d", arrow::float64()), arrow::field("l", arrow::list(arrow::int8())),
      arrow::field("t", arrow::timestamp(arrow::TimeUnit::SECOND)),
      arrow::field("m", arrow::decimal128(30, 1)), arrow::field("s", arrow::utf8())};
  const Batch batch = batch_of(
      fields, R"([[NaN, [1], -1, "-0.5", "é"], [2.5, null, 3, null, "z"], [null, [], null, "7.0", null]])");
  const ParquetFile file = write({batch}).at(0);
  EXPECT_EQ(file.columns[0].nan_count, 1);
  EXPECT_EQ(file.columns[0].null_count, 1);
  EXPECT_EQ(file.columns[0].max, Value(2.5));
  EXPECT_EQ(file.columns[1].null_count, std::nullopt);
  EXPECT_EQ(file.columns[2].min, Value(format::Timestamp{-1000}));
  EXPECT_EQ(file.columns[3].min, Value(format::Decimal{-5, 30, 1}));
  EXPECT_EQ(file.columns[4].max, Value("é"));
  EXPECT_TRUE(read(file, batch->schema()).value()->Equals(*batch, arrow::EqualOptions().nans_equal(true)));
}

TEST_F(Columnar, Int96KeepsNanosecondsAndDistantYears) {
  const Batch batch = batch_of({arrow::field("far", arrow::timestamp(arrow::TimeUnit::MILLI)),
                                arrow::field("fine", arrow::timestamp(arrow::TimeUnit::NANO))},
                               "[[253402300799000, 1700000000123456789]]");
  EXPECT_TRUE(
      read(write({batch}, {.int96_timestamps = true}).at(0), batch->schema()).value()->Equals(*batch));
}

TEST_F(Columnar, ColumnsAreFoundByFieldId) {
  const ParquetFile file =
      write({batch_of({with_field_id(arrow::field("a", arrow::int32()), 1)}, "[[5]]")}).at(0);
  const arrow::FieldVector wanted{with_field_id(arrow::field("a", arrow::int32()), 2),
                                  with_field_id(arrow::field("b", arrow::int64()), 1)};
  EXPECT_TRUE(read(file, arrow::schema(wanted)).value()->Equals(*batch_of(wanted, "[[null, 5]]")));
  EXPECT_EQ(read(file, arrow::schema(arrow::FieldVector())).value()->num_rows(), 1);
  ASSERT_TRUE(store.write(file.path, Buffer(static_cast<size_t>(file.bytes))).ok());
  EXPECT_TRUE(read(file, arrow::schema(wanted)).error().message.contains(file.path));
}

TEST_F(Columnar, TimestampsAreRoundedDownAndNeverOverflow) {
  const auto in = [](arrow::TimeUnit::type unit) {
    return arrow::FieldVector{arrow::field("t", arrow::timestamp(unit))};
  };
  const Batch coarse = conform(batch_of(in(arrow::TimeUnit::NANO), "[[7], [-1], [1999]]")->Slice(1),
                               arrow::schema(in(arrow::TimeUnit::MICRO)))
                           .value();
  EXPECT_TRUE(coarse->Equals(*batch_of(in(arrow::TimeUnit::MICRO), "[[-1], [1]]")));
  EXPECT_FALSE(conform(batch_of(in(arrow::TimeUnit::SECOND), "[[253402300799]]"),
                       arrow::schema(in(arrow::TimeUnit::NANO)))
                   .ok());
}

}  // namespace
}  // namespace strom::columnar
