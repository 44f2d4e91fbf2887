// What people write is read as the type that is meant, and what is no type is refused at the right place.
#include "model/type_text.h"

#include <gtest/gtest.h>

namespace strom::model {
namespace {

// Each type is read from what it prints.
TEST(TypeText, ReadsWhatIsPrinted) {
  const DataType row = DataType::row(
      {{"x", DataType::integer().not_null()}, {"with space", DataType::array(DataType::decimal(38, 10))}});
  for (const DataType& type :
       {DataType::boolean(), DataType::tiny_int(), DataType::small_int(), DataType::integer(),
        DataType::big_int(), DataType::float32(), DataType::float64(), DataType::string(), DataType::bytes(),
        DataType::date(), DataType::character(7), DataType::binary(16), DataType::decimal(10, 2),
        DataType::time(3), DataType::timestamp(9), DataType::timestamp_ltz(0),
        DataType::map(DataType::string().not_null(), row), row}) {
    for (const DataType& variant : {type, type.not_null()}) {
      const auto read = parse_type(variant.to_string());
      ASSERT_TRUE(read.ok()) << variant.to_string() << ": " << read.error().message;
      EXPECT_EQ(*read, variant) << variant.to_string();
    }
  }
}

// Case and spaces don't matter, and parameters have the defaults of SQL.
TEST(TypeText, DefaultsAndSpelling) {
  EXPECT_EQ(parse_type(" big\tint").code(), ErrorCode::kInvalidTable);
  EXPECT_EQ(parse_type("Integer not  null").value(), DataType::integer().not_null());
  EXPECT_EQ(parse_type("decimal").value(), DataType::decimal(10, 0));
  EXPECT_EQ(parse_type("decimal(5)").value(), DataType::decimal(5, 0));
  EXPECT_EQ(parse_type("timestamp").value(), DataType::timestamp(6));
  EXPECT_EQ(parse_type("array < int >").value(), DataType::array(DataType::integer()));
}

TEST(TypeText, Columns) {
  const Column column = parse_column("`my id` BIGINT NOT NULL COMMENT 'it''s the key'").value();
  EXPECT_EQ(column.name, "my id");
  EXPECT_EQ(column.type, DataType::big_int().not_null());
  EXPECT_EQ(column.comment, "it's the key");
  EXPECT_EQ(parse_column("timestamp TIMESTAMP(3)").value().name, "timestamp");
}

// The message shows where it went wrong.
TEST(TypeText, Refuses) {
  const auto message = [](std::string_view text) {
    const auto column = parse_column(text);
    return column.ok() ? "accepted" : column.error().message;
  };
  EXPECT_EQ(message("a VARCHOR(5)"),
            "expected a type such as BIGINT, STRING, DECIMAL(10, 2) or TIMESTAMP(3) at 'VARCHOR(5)' in 'a "
            "VARCHOR(5)'");
  EXPECT_EQ(message("a"),
            "expected a type such as BIGINT, STRING, DECIMAL(10, 2) or TIMESTAMP(3) at the end of 'a'");
  EXPECT_EQ(message(""), "expected a name at the end of ''");
  EXPECT_EQ(message("a INT b"), "expected the end at 'b' in 'a INT b'");
  EXPECT_EQ(message("a ARRAY<INT"), "expected '>' at the end of 'a ARRAY<INT'");
  EXPECT_EQ(message("a INT COMMENT 'x"), "expected the closing ' at the end of 'a INT COMMENT 'x'");
  EXPECT_NE(message("a CHAR(0)"), "accepted");
  EXPECT_NE(message("a CHAR(99999999999)"), "accepted");
  std::string deep = "a ";
  for (int i = 0; i < 100'000; ++i) deep += "ARRAY<";
  EXPECT_NE(message(deep), "accepted");
}

}  // namespace
}  // namespace strom::model
