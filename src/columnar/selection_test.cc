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
      EXPECT_EQ(batch->column(1)->type_id() == arrow::Type::DICTIONARY, !selection.dictionaries.empty());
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
    if (seed % 2 == 0) selection.dictionaries = {"name"};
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
