// filter_rows() agrees with take() for every kind of column and every density of kept rows.
#include <random>

#include <arrow/api.h>
#include <arrow/compute/api.h>
#include <gtest/gtest.h>

#include "columnar/batch.h"

namespace strom::columnar {
namespace {

Batch rows_of_every_width(std::mt19937& random, int64_t rows) {
  arrow::Int32Builder numbers;
  arrow::Int32Builder with_nulls;
  for (int64_t row = 0; row < rows; ++row) {
    EXPECT_TRUE(numbers.Append(static_cast<int32_t>(random() % 100)).ok());
    EXPECT_TRUE((random() % 40 == 0 ? with_nulls.AppendNull() : with_nulls.Append(7)).ok());
  }
  arrow::ArrayVector columns{numbers.Finish().ValueOrDie(), with_nulls.Finish().ValueOrDie()};
  for (const auto& type :
       {arrow::int8(), arrow::float64(), arrow::decimal128(20, 2), arrow::boolean(), arrow::utf8()})
    columns.push_back(arrow::compute::Cast(*columns[0], type).ValueOrDie());
  columns.push_back(arrow::compute::DictionaryEncode(columns.back()).ValueOrDie().make_array());
  columns.push_back(std::make_shared<arrow::NullArray>(rows));
  arrow::FieldVector fields;
  for (const auto& column : columns)
    fields.push_back(arrow::field(std::to_string(fields.size()), column->type()));
  return arrow::RecordBatch::Make(arrow::schema(fields), rows, columns);
}

TEST(FilterRows, EqualsTake) {
  std::mt19937 random(1);
  for (int run = 0; run < 200; ++run) {
    const auto first = static_cast<int64_t>(random() % 70);
    const Batch batch = rows_of_every_width(random, 500)->Slice(first, static_cast<int64_t>(random() % 400));
    const uint32_t dropped_percent = std::array{0U, 1U, 5U, 50U, 99U, 100U}[random() % 6];
    std::vector<uint8_t> kept(64);
    std::vector<int32_t> rows;
    for (int32_t row = 0; row < batch->num_rows(); ++row) {
      if (random() % 100 < dropped_percent || (run % 2 == 0 && batch->column(1)->IsNull(row))) continue;
      arrow::bit_util::SetBit(kept.data(), row);
      rows.push_back(row);
    }
    const Batch filtered = filter_rows(batch, kept).value();
    ASSERT_TRUE(filtered->ValidateFull().ok()) << run;
    ASSERT_TRUE(filtered->Equals(*take(batch, rows).value())) << run;
  }
}

}  // namespace
}  // namespace strom::columnar
