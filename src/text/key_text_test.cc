// Keys on the command line: one value, or several as in a line of CSV.
#include "text/key_text.h"

#include <gtest/gtest.h>

namespace strom::text {
namespace {

using model::DataType;

std::string parsed(const std::string& text, const std::vector<model::Column>& columns) {
  const auto key = parse_key(text, columns);
  return key.ok() ? format::debug_text(*key) : key.error().message;
}

TEST(KeyText, OneColumn) {
  const std::vector<model::Column> name{{"name", DataType::string()}};
  EXPECT_EQ(parsed("a,b", name), "(\"a,b\")");
  EXPECT_EQ(parsed("", name), "(\"\")");
  const std::vector<model::Column> id{{"id", DataType::integer().not_null()}};
  EXPECT_EQ(parsed("-7", id), "(-7)");
  EXPECT_EQ(parsed("x", id), "id: expected INT NOT NULL, found 'x'");
}

TEST(KeyText, SeveralColumns) {
  const std::vector<model::Column> key{{"region", DataType::string()}, {"id", DataType::integer()}};
  EXPECT_EQ(parsed("eu,7", key), "(\"eu\", 7)");
  EXPECT_EQ(parsed("\"a,b\",7", key), "(\"a,b\", 7)");
  EXPECT_EQ(parsed("eu", key), "expected comma-separated values for region, id, found 1 value");
  EXPECT_EQ(parsed("eu,7,8", key), "expected comma-separated values for region, id, found 3 values");
  const auto several = parse_keys({"eu,7", "eu,x"}, key);
  ASSERT_FALSE(several.ok());
  EXPECT_EQ(several.error().message, "key 'eu,x': id: expected INT, found 'x'");
}

}  // namespace
}  // namespace strom::text
