// Skipping never loses a wanted row: row groups are checked against a model of the file, and the key sieve
// against the keys that were added.
#include <random>

#include <arrow/api.h>
#include <arrow/io/memory.h>
#include <gtest/gtest.h>
#include <parquet/arrow/writer.h>

#include "columnar/key_sieve.h"
#include "columnar/parquet_reader.h"
#include "lake/memory_store_testing.h"

namespace strom::columnar {
namespace {

constexpr int64_t kGroupRows = 100;
constexpr int64_t kFileRows = 1000;

// Row i has the ID i, and a time half a second after second i.
Batch numbered_rows(int64_t first, int64_t end) {
  arrow::Int32Builder ids;
  arrow::StringBuilder names;
  arrow::TimestampBuilder times(arrow::timestamp(arrow::TimeUnit::MILLI), arrow::default_memory_pool());
  for (int64_t id = first; id < end; ++id) {
    EXPECT_TRUE(ids.Append(static_cast<int32_t>(id)).ok());
    EXPECT_TRUE(names.Append(id % 2 == 0 ? "even" : "odd").ok());
    EXPECT_TRUE(times.Append(id * 1000 + 500).ok());
  }
  const auto schema = arrow::schema({arrow::field("id", arrow::int32()), arrow::field("name", arrow::utf8()),
                                     arrow::field("time", times.type())});
  return arrow::RecordBatch::Make(schema, end - first, {*ids.Finish(), *names.Finish(), *times.Finish()});
}

class RowGroupSelection : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(initialize_arrow().ok());
    const auto sink = *arrow::io::BufferOutputStream::Create();
    const auto table = *arrow::Table::FromRecordBatches({numbered_rows(0, kFileRows)});
    ASSERT_TRUE(parquet::arrow::WriteTable(*table, arrow::default_memory_pool(), sink, kGroupRows).ok());
    const auto content = *sink->Finish();
    bytes = content->size();
    ASSERT_TRUE(store.write("/file", Buffer(content->data(), content->data() + bytes)).ok());
  }

  // The ID is read as a wider integer, and the time in a coarser unit.
  Result<std::vector<int64_t>> read_ids(const ParquetSelection& selection) {
    const auto schema =
        arrow::schema({arrow::field("id", arrow::int64()), arrow::field("name", arrow::utf8()),
                       arrow::field("time", arrow::timestamp(arrow::TimeUnit::SECOND))});
    BatchStream stream = STROM_TRY(read_parquet(store, "/file", bytes, schema, {}, selection));
    std::vector<int64_t> ids;
    while (const Batch batch = STROM_TRY(stream())) {
      EXPECT_EQ(batch->column(1)->type_id() == arrow::Type::DICTIONARY, !selection.compact.empty());
      const auto names = STROM_TRY(convert(batch->column(1), arrow::utf8()));
      for (int64_t row = 0; row < batch->num_rows(); ++row) {
        ids.push_back(value_at(*batch->column(0), row).get<int64_t>());
        EXPECT_EQ(value_at(*names, row).get<std::string>(), ids.back() % 2 == 0 ? "even" : "odd");
      }
    }
    return ids;
  }

  lake::MemoryStore store;
  int64_t bytes = 0;
};

TEST_F(RowGroupSelection, SharesOfAFileReturnTheLiveRowsOfTheMatchingGroupsOnce) {
  for (unsigned seed = 1; seed <= 50; ++seed) {
    std::mt19937 random(seed);
    const auto any_row = [&] { return static_cast<int64_t>(random() % kFileRows); };
    const int64_t min = any_row();
    const int64_t max = min + any_row();
    auto deleted = std::make_shared<std::vector<bool>>();
    for (int64_t row = any_row(); row > 0; --row) deleted->push_back(random() % 3 == 0);
    std::vector<int64_t> expected;
    for (int64_t id = min / kGroupRows * kGroupRows; id < kFileRows && id / kGroupRows <= max / kGroupRows;
         ++id) {
      if (id >= std::ssize(*deleted) || !(*deleted)[static_cast<size_t>(id)]) expected.push_back(id);
    }
    ParquetSelection selection{.ranges = {{"id", min, max}}, .end_row = any_row(), .deleted = deleted};
    if (seed % 2 == 0) selection.compact = {"name"};
    std::vector<int64_t> ids = read_ids(selection).value();
    selection.first_row = std::exchange(selection.end_row, INT64_MAX);
    const std::vector<int64_t> later = read_ids(selection).value();
    ids.insert(ids.end(), later.begin(), later.end());
    EXPECT_EQ(ids, expected) << "seed " << seed;
  }
}

TEST_F(RowGroupSelection, ATimestampThatIsRoundedDownIntoTheRangeIsKept) {
  const format::Timestamp second{kGroupRows * 1000};
  const std::vector<int64_t> ids = read_ids({.ranges = {{"time", second, second}}}).value();
  ASSERT_EQ(std::ssize(ids), kGroupRows);
  EXPECT_EQ(ids.front(), kGroupRows);
}

TEST_F(RowGroupSelection, ARangeOfAnotherTypeSkipsNothing) {
  EXPECT_EQ(std::ssize(read_ids({.ranges = {{"name", int64_t{1}, int64_t{2}}}}).value()), kFileRows);
}

TEST_F(RowGroupSelection, AnotherRowCountThanTheManifestsIsCorruption) {
  EXPECT_EQ(read_ids({.file_rows = kFileRows + 1}).code(), ErrorCode::kCorruptRecord);
}

// Returns the row's value in a column of this precision. The first two are its extremes, and some are null.
std::optional<arrow::Decimal128> decimal_at(int32_t precision, int64_t row) {
  const arrow::Decimal128 most = arrow::Decimal128::GetMaxValue(precision);
  if (row < 2) return row == 0 ? most : arrow::Decimal128(-most);
  return row % 7 == 0 ? std::nullopt : std::optional(arrow::Decimal128(row - 500));
}

TEST(NarrowDecimals, HaveTheSameValuesAndAreReadOnlyIfEveryDecimalMayBe) {
  ASSERT_TRUE(initialize_arrow().ok());
  const std::map<std::string, int32_t> precisions{{"a", 3}, {"b", 9}, {"c", 10}, {"d", 18}, {"wide", 19}};
  arrow::FieldVector fields;
  arrow::ArrayVector columns;
  for (const auto& [name, precision] : precisions) {
    arrow::Decimal128Builder builder(arrow::decimal128(precision, 2));
    for (int64_t row = 0; row < kFileRows; ++row) {
      const auto value = decimal_at(precision, row);
      ASSERT_TRUE((value ? builder.Append(*value) : builder.AppendNull()).ok());
    }
    columns.push_back(*builder.Finish());
    fields.push_back(arrow::field(name, builder.type()));
  }
  lake::MemoryStore store;
  const auto sink = *arrow::io::BufferOutputStream::Create();
  const auto properties = parquet::WriterProperties::Builder().enable_store_decimal_as_integer()->build();
  ASSERT_TRUE(parquet::arrow::WriteTable(*arrow::Table::Make(arrow::schema(fields), columns),
                                         arrow::default_memory_pool(), sink, kGroupRows, properties)
                  .ok());
  const auto content = *sink->Finish();
  ASSERT_TRUE(store.write("/file", Buffer(content->data(), content->data() + content->size())).ok());
  int narrow_reads = 0;
  for (unsigned seed = 1; seed <= 100; ++seed) {
    std::mt19937 random(seed);
    auto deleted = std::make_shared<std::vector<bool>>(kFileRows);
    for (size_t row = 2; row < deleted->size(); ++row)
      (*deleted)[row] = random() % (seed % 2 == 0 ? 2 : 50) == 0;
    ParquetSelection selection{.deleted = deleted};
    arrow::FieldVector wanted;
    bool is_narrow = true;
    for (const auto& field : fields) {
      if (random() % 2 == 0) continue;
      const uint32_t kind = random() % 10;
      wanted.push_back(kind == 0 ? field->WithType(arrow::decimal128(20, 2)) : field);
      if (kind != 1) selection.compact.insert(field->name());
      is_narrow = is_narrow && kind > 1 && field->name() != "wide";
    }
    narrow_reads += is_narrow && !wanted.empty() ? 1 : 0;
    BatchStream stream =
        read_parquet(store, "/file", content->size(), arrow::schema(wanted), {}, selection).value();
    int64_t row = 0;
    while (const Batch batch = stream().value()) {
      for (const auto& column : batch->columns())
        ASSERT_EQ(column->type_id() != arrow::Type::DECIMAL128, is_narrow) << "seed " << seed;
      const Batch plain = conform(batch, arrow::schema(wanted)).value();
      for (int64_t at = 0; at < plain->num_rows(); ++at, ++row) {
        while ((*deleted)[static_cast<size_t>(row)]) ++row;
        for (int i = 0; i < plain->num_columns(); ++i) {
          const auto& values = static_cast<const arrow::Decimal128Array&>(*plain->column(i));
          ASSERT_EQ(values.IsNull(at) ? std::nullopt : std::optional(arrow::Decimal128(values.Value(at))),
                    decimal_at(precisions.at(plain->column_name(i)), row))
              << "seed " << seed;
        }
      }
    }
    EXPECT_EQ(std::count(deleted->begin() + row, deleted->end(), false), 0) << "seed " << seed;
  }
  EXPECT_GT(narrow_reads, 10);
}

// Returns incompressible columns, and stores them as "/wide".
std::shared_ptr<arrow::Table> write_random_table(lake::Store& store, int64_t rows, int64_t group_rows,
                                                 std::mt19937_64& random) {
  arrow::FieldVector fields;
  arrow::ArrayVector columns;
  for (const char* name : {"a", "b", "c", "d"}) {
    std::vector<uint64_t> values(static_cast<size_t>(rows));
    std::ranges::generate(values, std::ref(random));
    fields.push_back(arrow::field(name, arrow::int64()));
    columns.push_back(
        std::make_shared<arrow::Int64Array>(rows, arrow::Buffer::FromVector(std::move(values))));
  }
  auto table = arrow::Table::Make(arrow::schema(fields), columns);
  const auto sink = *arrow::io::BufferOutputStream::Create();
  EXPECT_TRUE(parquet::arrow::WriteTable(*table, arrow::default_memory_pool(), sink, group_rows).ok());
  const auto content = *sink->Finish();
  EXPECT_TRUE(store.write("/wide", Buffer(content->data(), content->data() + content->size())).ok());
  return table;
}

TEST(CoalescedReads, ReturnAnyColumnsUnchangedAndNeighboursInOneRequestPerRowGroup) {
  ASSERT_TRUE(initialize_arrow().ok());
  constexpr int64_t kRows = 80'000;
  std::mt19937_64 random(1);
  for (const int64_t group_rows : {500, 8000, 40'000}) {
    lake::MemoryStore store;
    const auto table = write_random_table(store, kRows, group_rows, random);
    const int64_t bytes = std::ssize(store.read("/wide").value().value());
    for (std::vector<int> columns{0, 1, 2, 3}; !columns.empty(); columns.pop_back()) {
      std::ranges::shuffle(columns, random);
      const auto expected = *table->SelectColumns(columns);
      store.requests = 0;
      BatchStream stream =
          read_parquet(store, "/wide", bytes, expected->schema(), {}, {.coalesce_reads = true}).value();
      arrow::RecordBatchVector batches;
      while (const Batch batch = stream().value()) batches.push_back(batch);
      EXPECT_TRUE(expected->Equals(**arrow::Table::FromRecordBatches(batches))) << group_rows;
      if (columns.size() == 4) EXPECT_LE(store.requests.load(), 1 + (kRows / group_rows));
    }
  }
}

TEST(KeySieve, PassesEveryAddedKeyAndFewOthersAsItGrows) {
  std::mt19937 random(1);
  KeySieve sieve({"id", "name", "time"});
  int64_t added = 0;
  for (int round = 0; round < 30; ++round) {
    const int64_t end = added + static_cast<int64_t>(random() % 200);
    sieve.add(*numbered_rows(std::exchange(added, end), end));
    EXPECT_EQ(std::ssize(sieve.candidates(*numbered_rows(0, added)).value()), added);
    EXPECT_LT(sieve.candidates(*numbered_rows(added, added + 1000)).value().size(), 200U);
  }
  EXPECT_EQ(KeySieve({"name"}).candidates(*numbered_rows(0, 1)), std::nullopt);
}

}  // namespace
}  // namespace strom::columnar
