#include "format/partition_check.h"

#include <random>

#include <gtest/gtest.h>

#include "format/arrow/writer.h"
#include "format/log_batch_builder.h"

namespace strom::format {
namespace {

struct PartitionValues {
  model::DataType type;
  Value own;
  Value other;
};

Buffer partitioned_batch(model::LogFormat format, arrow::Compression compression, const model::DataType& type,
                         const std::vector<RowValue>& rows) {
  LogBatchBuilder batch({});
  arrow::ArrowWriter writer(type, {.compression = compression});
  for (const RowValue& row : rows) {
    if (format == model::LogFormat::kArrow) {
      EXPECT_TRUE(writer.add(row).ok());
    } else {
      batch.add_row(ChangeType::kAppendOnly, encode_row(row_format(format), type, row).value());
    }
  }
  if (format == model::LogFormat::kArrow) batch.set_arrow({}, writer);
  return std::move(batch).finish();
}

TEST(PartitionCheck, FindsOneForeignRowInAnyPlaceFormatAndCompression) {
  using model::DataType;
  const std::vector<PartitionValues> kinds{{DataType::boolean(), true, false},
                                           {DataType::string(), "eu", "eu0"},
                                           {DataType::string(), "eu", ""},
                                           {DataType::bytes(), Buffer{1}, Buffer{1, 0}},
                                           {DataType::big_int(), int64_t{300}, int64_t{-300}},
                                           {DataType::date(), int32_t{20'000}, int32_t{20'001}},
                                           {DataType::timestamp(6), Timestamp{5, 1000}, Timestamp{5, 2000}}};
  for (uint32_t seed = 0; seed < 1000; ++seed) {
    std::mt19937 random(seed);
    const std::array keys{kinds[random() % kinds.size()], kinds[random() % kinds.size()]};
    const model::Schema schema = model::SchemaBuilder()
                                     .column("tags", DataType::array(DataType::string()))
                                     .column("a", keys[0].type)
                                     .column("b", keys[1].type)
                                     .build()
                                     .value();
    const model::ResolvedPartition partition{{"b", "a"},
                                             {*partition_value_name(keys[1].own, keys[1].type.root),
                                              *partition_value_name(keys[0].own, keys[0].type.root)}};
    std::vector<RowValue> rows(1 + random() % 70, RowValue{{ArrayValue{{"x"}}, keys[0].own, keys[1].own}});
    const auto format = static_cast<model::LogFormat>(random() % 3);
    const auto compression = static_cast<arrow::Compression>(random() % 3);
    const auto checked = [&] {
      const Buffer batch = partitioned_batch(format, compression, schema.row_type(), rows);
      return check_partition(LogBatchView::parse(batch).value(), format, schema, partition);
    };
    ASSERT_TRUE(checked().ok()) << "seed " << seed;
    const size_t key = random() % 2;
    rows[random() % rows.size()].fields[1 + key] = seed % 3 == 0 ? Value() : keys[key].other;
    ASSERT_EQ(checked().code(), ErrorCode::kPartitionSpecInvalid) << "seed " << seed;
  }
}

TEST(PartitionCheck, AcceptsEachClientsSpelling) {
  const model::DataType number{.root = model::TypeRoot::kDouble};
  EXPECT_TRUE(is_partition_value(1e10, number, "1_0E10"));
  EXPECT_TRUE(is_partition_value(1e10, number, "10000000000"));
  EXPECT_FALSE(is_partition_value(1.5, number, "1_5x"));
  const model::DataType time = model::DataType::timestamp(3);
  for (const std::string fraction : {"12", "120", "120456000"})
    EXPECT_TRUE(is_partition_value(Timestamp{120, 0}, time, "1970-01-01-00-00-00_" + fraction));
  EXPECT_FALSE(is_partition_value(Timestamp{120, 0}, time, "1970-01-01-00-00-00_121"));
}

}  // namespace
}  // namespace strom::format
