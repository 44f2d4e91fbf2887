// The JSON form of /api/v2 is valid for any bytes, and a parameter keeps every digit.
#include "text/typed_json.h"

#include <random>

#include <gtest/gtest.h>

#include "base/display_text.h"
#include "text/json_parameter.h"

namespace strom::text {
namespace {

TEST(TypedJson, AnyBytesBecomeValidJsonAndOnlyInvalidUtf8IsReported) {
  for (unsigned seed = 0; seed < 2000; ++seed) {
    std::mt19937 random(seed);
    std::string bytes;
    for (size_t left = random() % 6; left > 0; --left) {
      bytes += random() % 4 == 0 ? std::string("é") : std::string(1, static_cast<char>(random() % 160));
    }
    TypedJson typed;
    std::string out;
    typed.append_string(out, bytes);
    std::vector<std::string> warnings;
    typed.add_warnings(warnings);
    const auto parsed = json::parse(out);
    ASSERT_TRUE(parsed.ok()) << "seed " << seed;
    EXPECT_EQ(parsed->get<std::string>() == bytes, is_utf8(bytes)) << "seed " << seed;
    EXPECT_EQ(warnings.empty(), is_utf8(bytes)) << "seed " << seed;
  }
}

// Returns the parameter's type and its value.
std::string bound_text(std::string_view source, const std::optional<model::DataType>& expected) {
  const Json given = parse_json(source, model::DataType::string()).value();
  const auto bound = bind_json_parameter(given, expected ? &*expected : nullptr);
  if (!bound.ok()) return "error";
  std::string out = bound->type.to_string() + " ";
  TypedJson().append(out, bound->value, bound->type);
  return out;
}

TEST(TypedJson, AParameterGetsAWiderTypeInsteadOfLosingADigit) {
  using model::DataType;
  EXPECT_EQ(bound_text("9.499", DataType::decimal(4, 2)), R"(DECIMAL(4, 3) "9.499")");
  EXPECT_EQ(bound_text("1.5", DataType::integer()), R"(DECIMAL(2, 1) "1.5")");
  EXPECT_EQ(bound_text(R"("9007199254740993")", DataType::integer()), "BIGINT 9007199254740993");
  EXPECT_EQ(bound_text("18446744073709551616", std::nullopt), R"(DECIMAL(20, 0) "18446744073709551616")");
  EXPECT_EQ(bound_text("[1, null, 2.5]", std::nullopt), "ARRAY<DOUBLE> [1.0,null,2.5]");
  EXPECT_EQ(bound_text(R"("00ff")", DataType::binary(2)), R"(BYTES "00ff")");
  EXPECT_EQ(bound_text(R"("0g")", DataType::bytes()), "error");
  EXPECT_EQ(bound_text("[1, [2]]", std::nullopt), "error");
}

}  // namespace
}  // namespace strom::text
