// A difference remains exactly as long as a model of the target differs from the source.
#include "ingest/database/differences.h"

#include <random>

#include <gtest/gtest.h>

namespace strom::ingest::database {
namespace {

TEST(Differences, RemainUntilEachColumnIsOverwritten) {
  using model::DataType;
  model::SchemaBuilder builder;
  builder.column("a", DataType::integer()).column("b", DataType::integer()).column("id", DataType::string());
  const model::Schema schema = builder.primary_key({"id"}).build().value();
  std::mt19937 random(1);
  for (int round = 0; round < 200; ++round) {
    Differences differences;
    std::vector<format::RowValue> source;
    std::vector<format::RowValue> target;
    for (const char last : {'x', 'y', 'z'}) {
      const std::string key = std::string(500, 'k') + last;
      source.push_back({{0, 0, key}});
      target.push_back({{static_cast<int32_t>(random() % 2), static_cast<int32_t>(random() % 2), key}});
      differences.compare(source.back(), target.back(), schema);
    }
    while (source != target) {
      ASSERT_FALSE(differences.empty()) << round;
      format::RowValue& row = target[random() % target.size()];
      const size_t column = random() % 2;
      row.fields[column] = 0;
      differences.overwrite(row, std::vector{static_cast<int32_t>(column), 2}, schema);
    }
    ASSERT_TRUE(differences.empty()) << round;
  }
}

}  // namespace
}  // namespace strom::ingest::database
