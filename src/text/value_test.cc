// Values of every type become text and JSON that people know, and come back from it; what is no value of a
// type is refused with what was expected.
#include <gtest/gtest.h>

#include "text/json_value.h"
#include "text/value_text.h"

namespace strom::text {
namespace {

using format::Decimal;
using format::Timestamp;
using format::Value;
using model::DataType;

struct Sample {
  DataType type;
  Value value;
  std::string text;
  std::string json;
};

std::vector<Sample> samples() {
  const DataType row = DataType::row({{"x", DataType::integer()}, {"y", DataType::string()}});
  return {
      {DataType::boolean(), Value(true), "true", "true"},
      {DataType::tiny_int(), Value(int8_t{-128}), "-128", "-128"},
      {DataType::small_int(), Value(int16_t{-5}), "-5", "-5"},
      {DataType::integer(), Value(int32_t{7}), "7", "7"},
      {DataType::big_int(), Value(int64_t{9007199254740993}), "9007199254740993", "9007199254740993"},
      {DataType::float32(), Value(0.1F), "0.1", "0.1"},
      {DataType::float64(), Value(-2.5e300), "-2.5e+300", "-2.5e+300"},
      {DataType::float64(), Value(-std::numeric_limits<double>::infinity()), "-Infinity", "\"-Infinity\""},
      {DataType::character(3), Value("a\"b"), "a\"b", "\"a\\\"b\""},
      {DataType::string(), Value("Grüße"), "Grüße", "\"Grüße\""},
      {DataType::binary(2), Value(Buffer{0, 255}), "00ff", "\"00ff\""},
      {DataType::bytes(), Value(Buffer{}), "", "\"\""},
      {DataType::decimal(20, 2), Value(Decimal{-1230, 20, 2}), "-12.30", "\"-12.30\""},
      {DataType::date(), Value(int32_t{19782}), "2024-02-29", "\"2024-02-29\""},
      {DataType::date(), Value(int32_t{-1}), "1969-12-31", "\"1969-12-31\""},
      {DataType::time(3), Value(int32_t{49'507'120}), "13:45:07.120", "\"13:45:07.120\""},
      {DataType::timestamp(3), Value(Timestamp{-1, 0}), "1969-12-31 23:59:59.999",
       "\"1969-12-31 23:59:59.999\""},
      {DataType::timestamp(6), Value(Timestamp{0, 1000}), "1970-01-01 00:00:00.000001",
       "\"1970-01-01 00:00:00.000001\""},
      {DataType::timestamp_ltz(9), Value(Timestamp{1500, 1}), "1970-01-01 00:00:01.500000001Z",
       "\"1970-01-01 00:00:01.500000001Z\""},
      {DataType::array(DataType::integer()), Value(format::ArrayValue{{Value(int32_t{1}), Value()}}),
       "[1,null]", "[1,null]"},
      {DataType::map(DataType::date(), DataType::boolean()),
       Value(format::MapValue{{Value(int32_t{0})}, {Value(false)}}), "{\"1970-01-01\":false}",
       "{\"1970-01-01\":false}"},
      {row, Value(format::RowValue{{Value(int32_t{1}), Value()}}), "{\"x\":1,\"y\":null}",
       "{\"x\":1,\"y\":null}"},
  };
}

TEST(Values, TextAndBack) {
  for (const Sample& sample : samples()) {
    EXPECT_EQ(value_text(sample.value, sample.type), sample.text) << sample.type.to_string();
    const auto read = parse_value(sample.text, sample.type);
    ASSERT_TRUE(read.ok()) << sample.text << ": " << read.error().message;
    EXPECT_EQ(*read, sample.value) << sample.text;
  }
}

TEST(Values, JsonAndBack) {
  for (const Sample& sample : samples()) {
    EXPECT_EQ(json_text(sample.value, sample.type), sample.json) << sample.type.to_string();
    const auto read = parse_json_text(sample.json, sample.type);
    ASSERT_TRUE(read.ok()) << sample.json << ": " << read.error().message;
    EXPECT_EQ(*read, sample.value) << sample.json;
  }
}

// Time zones other than UTC, a T instead of the space, and what may be left out.
TEST(Values, Times) {
  const auto millis = [](std::string_view text) {
    const auto value = parse_value(text, DataType::timestamp_ltz(3));
    return value.ok() ? value->get<Timestamp>().millis : -1;
  };
  EXPECT_EQ(millis("1970-01-02"), 86'400'000);
  EXPECT_EQ(millis("1970-01-01T01:00"), 3'600'000);
  EXPECT_EQ(millis("1970-01-01T01:00:00+01:00"), 0);
  EXPECT_EQ(millis("1970-01-01T01:00:00-00:30"), 5'400'000);
  EXPECT_FALSE(parse_value("1970-01-01T01:00:00Z", DataType::timestamp(3)).ok());
  for (const char* bad :
       {"1970-02-30", "1970-01-01T24:00", "1970-01-01T", "1970-01-01 10:00:", "1970-1-1", "x", ""}) {
    EXPECT_FALSE(parse_value(bad, DataType::timestamp_ltz(3)).ok()) << bad;
  }
}

std::string complaint(std::string_view text, const DataType& type) {
  const auto value = parse_value(text, type);
  return value.ok() ? "accepted" : value.error().message;
}

TEST(Values, RefusedText) {
  EXPECT_EQ(complaint("12a", DataType::integer()), "expected INT, found '12a'");
  EXPECT_EQ(complaint("", DataType::integer()), "expected INT, found ''");
  EXPECT_EQ(complaint("128", DataType::tiny_int()), "128 is out of range for TINYINT");
  EXPECT_EQ(complaint("0f0", DataType::bytes()), "expected BYTES as pairs of hex digits, found '0f0'");
  EXPECT_EQ(complaint("[1", DataType::array(DataType::integer())), "expected ARRAY<INT> as JSON, found '[1'");
  EXPECT_NE(complaint("1.234", DataType::decimal(5, 2)), "accepted");
}

TEST(Values, RefusedJson) {
  const DataType row =
      DataType::row({{"x", DataType::integer().not_null()}, {"y", DataType::array(DataType::date())}});
  const auto said = [&](std::string_view json) {
    const auto value = parse_json_text(json, row);
    return value.ok() ? "accepted" : value.error().message;
  };
  EXPECT_EQ(said(R"({"x": 1})"), "accepted");
  EXPECT_EQ(said(R"({"y": []})"), "x: expected INT NOT NULL, found null or no value");
  EXPECT_EQ(said(R"({"x": true})"), "x: expected INT NOT NULL, found true");
  EXPECT_EQ(said(R"({"x": 1, "y": 5})"), "y: expected a JSON array, found 5");
  EXPECT_EQ(said(R"({"x": 1, "z": 5})"), "unknown column 'z'; valid columns: x, y");
  EXPECT_EQ(said("7"), "expected a JSON object, found 7");
}

TEST(Values, DecimalsDoNotWrapAround) {
  EXPECT_NE(complaint("35" + std::string(37, '0'), DataType::decimal(38, 0)), "accepted");
  EXPECT_NE(complaint("35", DataType::decimal(38, 37)), "accepted");
  EXPECT_EQ(complaint(std::string(38, '9'), DataType::decimal(38, 0)), "accepted");
}

}  // namespace
}  // namespace strom::text
