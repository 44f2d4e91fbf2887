// The rows of a block give the batches, partitions and buckets that the same rows give one by one.
#include <random>

#include <gtest/gtest.h>

#include "client/batch_queue.h"
#include "client/block_router.h"
#include "client/log_batch_encoder.h"

namespace strom::client {
namespace {

// A table with random columns, and a block of random rows.
class RandomBlock {
 public:
  explicit RandomBlock(uint32_t seed) : random_(seed) {
    using model::DataType;
    const std::array types{DataType::boolean(),    DataType::tiny_int(),
                           DataType::small_int(),  DataType::integer(),
                           DataType::big_int(),    DataType::float32(),
                           DataType::float64(),    DataType::date(),
                           DataType::time(0),      DataType::decimal(20, 2),
                           DataType::timestamp(3), DataType::timestamp(9),
                           DataType::string(),     DataType::character(20),
                           DataType::bytes(),      DataType::array(DataType::integer())};
    model::SchemaBuilder columns;
    for (size_t i = 0, count = 1 + below(6); i < count; ++i) {
      const DataType& type = types[i == 0 ? seed % types.size() : below(types.size())];
      columns.column(fmt::format("c{}", i), type.with_nullable(below(4) > 0));
    }
    table.schema_id = model::SchemaId(1);
    table.schema = columns.build().value();
    block.emplace(std::make_shared<const DataType>(table.schema.row_type()), 1 + below(100));
    const size_t null_odds = 2 + below(50);
    while (!block->full()) {
      format::RowValue& row = rows.emplace_back();
      for (const model::Column& column : table.schema.columns()) {
        const bool null = below(column.type.nullable ? null_odds : 300) == 0;
        row.fields.push_back(null ? format::Value() : any_value(column.type));
      }
      block->add_row(row);
    }
  }

  size_t below(size_t bound) { return random_() % bound; }

  model::TableInfo table;
  std::optional<format::ColumnBlock> block;
  std::vector<format::RowValue> rows;

 private:
  format::Value any_value(const model::DataType& type) {
    using enum model::TypeRoot;
    const int64_t number = static_cast<int64_t>(random_()) >> below(64);
    if (type.root == kBoolean) return number % 2 == 0;
    if (type.root == kTinyInt) return static_cast<int8_t>(number);
    if (type.root == kSmallInt) return static_cast<int16_t>(number);
    if (type.root == kInteger) return static_cast<int32_t>(number);
    if (type.root == kDate || type.root == kTime) return static_cast<int32_t>(below(100'000));
    if (type.root == kBigInt) return number;
    if (type.root == kFloat) return static_cast<float>(number);
    if (type.root == kDouble) return static_cast<double>(number);
    if (type.root == kDecimal) return format::Decimal{number, 20, 2};
    if (type.root == kBytes) return Buffer(below(5), 7);
    if (type.root == kArray) return format::ArrayValue{{static_cast<int32_t>(number), format::Value()}};
    // A few of these are out of range for nanoseconds.
    if (type.root == kTimestamp)
      return format::Timestamp{number % (below(100) == 0 ? INT64_C(1) << 46 : 1'000'000), 1001};
    return std::string(below(12), static_cast<char>('a' + below(26)));
  }

  std::mt19937_64 random_;
};

// Seals the queue, and takes its batches out.
std::vector<std::string> batches_in(BatchQueue& queue) {
  queue.seal();
  std::vector<std::string> batches;
  while (PendingBatch* batch = queue.next_to_send(async::Instant(0))) {
    batches.push_back(to_hex(batch->bytes.flatten().view()));
    queue.sent(*batch, async::Instant(0));
    queue.answered(*batch, model::Offset(0));
    queue.pop_acknowledged();
  }
  return batches;
}

TEST(BlockRows, GiveTheBatchesOfSingleRows) {
  size_t refused = 0;
  for (uint32_t seed = 0; seed < 300; ++seed) {
    SCOPED_TRACE(seed);
    RandomBlock input(seed);
    input.table.options.arrow_compression = model::ArrowCompression::kNone;
    if (seed % 3 == 0) input.table.options.statistics = {model::StatisticsColumns::Mode::kAll};
    const QueueSettings settings{
        .make_encoder =
            [&](BatchNumber number) { return std::make_unique<LogBatchEncoder>(input.table, number); },
        .writer = model::WriterId(1),
        .batch_bytes = 1 + input.below(2000)};
    size_t row_memory = 0;
    size_t block_memory = 0;
    BatchQueue by_row(settings, row_memory);
    BatchQueue by_block(settings, block_memory);
    const format::arrow::BlockRows rows(*input.block);
    std::vector<uint32_t> chosen;
    for (uint32_t i = 0; i < rows.count(); ++i) {
      ASSERT_EQ(input.block->row(i), input.rows[i]);
      if (input.below(4) == 0) continue;
      chosen.push_back(i);
      ASSERT_TRUE(by_row.add(input.rows[i], format::ChangeType::kAppendOnly, async::Instant(0)).ok());
    }
    for (std::span<const uint32_t> left = chosen; !left.empty();)
      left = left.subspan(
          by_block.add_block_rows(rows, left.first(1 + input.below(left.size())), async::Instant(0)));
    ASSERT_EQ(block_memory, row_memory);
    ASSERT_EQ(batches_in(by_block), batches_in(by_row));
    if (rows.count() == input.rows.size()) continue;
    ++refused;
    ASSERT_FALSE(LogBatchEncoder(input.table).add(input.rows[rows.count()]).ok());
  }
  EXPECT_GT(refused, 10U);
}

template <class T>
std::string outcome_text(const Result<T>& result) {
  return result.ok() ? fmt::format("{}", *result) : "error: " + result.error().message;
}

TEST(BlockRouter, RoutesLikeRowRouter) {
  using model::LakeFormat;
  size_t routed = 0;
  for (uint32_t seed = 0; seed < 160; ++seed) {
    RandomBlock input(seed);
    const std::string last = input.table.schema.columns().back().name;
    input.table.partition_keys = {last};
    input.table.bucket_keys = {"c0"};
    if (last != "c0" && input.below(3) == 0) input.table.bucket_keys.push_back(last);
    for (const LakeFormat lake :
         {LakeFormat::kLance, LakeFormat::kPaimon, LakeFormat::kIceberg, LakeFormat::kHudi}) {
      input.table.options.lake_format = lake;
      const Result<RowRouter> by_row = RowRouter::make(input.table);
      if (!by_row.ok()) continue;
      BlockRouter by_block(*by_row);
      for (size_t i = 0; i < input.rows.size(); ++i, ++routed) {
        ASSERT_EQ(outcome_text(by_block.partition(*input.block, i)),
                  outcome_text(by_row->partition(input.rows[i])))
            << "seed " << seed;
        ASSERT_EQ(outcome_text(by_block.bucket(*input.block, i, 1009)),
                  outcome_text(by_row->bucket(input.rows[i], 1009)))
            << "seed " << seed;
      }
    }
  }
  EXPECT_GT(routed, 10'000U);
}

}  // namespace
}  // namespace strom::client
