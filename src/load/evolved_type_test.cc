// For random types, an evolved type is stable and keeps the column's values, or refuses them.
#include "load/evolved_type.h"

#include <random>

#include <gtest/gtest.h>

#include "text/cell_text.h"
#include "text/value_text.h"

namespace strom::load {
namespace {

using model::DataType;

DataType random_leaf_type(std::mt19937& random) {
  const auto scale = static_cast<int32_t>(random() % 4);
  const std::vector<DataType> types{DataType::tiny_int(),
                                    DataType::integer(),
                                    DataType::big_int(),
                                    DataType::float32(),
                                    DataType::float64(),
                                    DataType::string(),
                                    DataType::decimal(scale + 3 + static_cast<int32_t>(random() % 9), scale)};
  return types[random() % types.size()];
}

TEST(EvolvedType, IsStableAndKeepsStoredValues) {
  for (unsigned seed = 1; seed <= 2000; ++seed) {
    std::mt19937 random(seed);
    const DataType leaf = random_leaf_type(random);
    const DataType column = DataType::row({{"a", DataType::array(leaf)}});
    const DataType field =
        DataType::row({{"b", DataType::date()}, {"a", DataType::array(random_leaf_type(random))}});
    std::set<std::string> zeros;
    if (random() % 2 == 0) zeros.insert(part_path(column, column.fields[0].type.element()).value());
    const DataType evolved = evolved_type(column, field, zeros);
    SCOPED_TRACE(fmt::format("seed {}: {} becomes {}", seed, column, evolved));
    ASSERT_EQ(evolved_type(evolved, field, zeros), evolved);
    ASSERT_EQ(evolved.fields.size(), 2U);
    const DataType& evolved_leaf = evolved.fields[0].type.element();
    ASSERT_TRUE(!zeros.empty() || evolved_leaf.root != model::TypeRoot::kString || evolved_leaf == leaf);

    const std::string number = std::to_string(static_cast<int>(random() % 200) - 100);
    format::ArrayValue stored;
    stored.elements.push_back(text::parse_value(number, leaf).value());
    format::RowValue row;
    row.fields.emplace_back(std::move(stored));
    const format::Value value = evolved_value(format::Value(std::move(row)), column, evolved).value();
    const std::vector<format::Value>& fields = value.get<format::RowValue>().fields;
    ASSERT_TRUE(fields.at(1).is_null());
    const format::Value& element = fields[0].get<format::ArrayValue>().elements.at(0);
    ASSERT_EQ(text::plain_digits(text::value_text(element, evolved_leaf)), number);
  }
}

TEST(EvolvedType, AnIntegerThatADoubleWouldRoundIsRefused) {
  EXPECT_TRUE(evolved_value(format::Value(int64_t{1} << 53), DataType::big_int(), DataType::float64()).ok());
  EXPECT_FALSE(
      evolved_value(format::Value((int64_t{1} << 53) + 1), DataType::big_int(), DataType::float64()).ok());
}

}  // namespace
}  // namespace strom::load
