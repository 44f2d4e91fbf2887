// Compares the parser with nlohmann's own on random documents, and checks its limits and the accessors.
#include <random>

#include <gtest/gtest.h>

#include "json/object.h"

namespace strom::json {
namespace {

using enum ParseError::Kind;

// Member names repeat, and are not sorted.
std::string random_document(std::mt19937& random, int depth) {
  constexpr std::array kScalars{"null",          "true", "-7", "0.10", "1e300", "18446744073709551615",
                                R"("\"[\u00e9")"};
  if (depth == 0 || random() % 4 == 0) return kScalars[random() % kScalars.size()];
  const bool object = random() % 2 == 0;
  std::string text;
  for (size_t left = random() % 5; left > 0; --left) {
    if (object) text += fmt::format(R"("{}":)", random() % 6);
    text += random_document(random, depth - 1) + (left > 1 ? "," : "");
  }
  return object ? "{" + text + "}" : "[" + text + "]";
}

template <class Value>
void expect_same_as_library(std::string_view text) {
  const Value expected = Value::parse(text, nullptr, false);
  EXPECT_EQ(parse<Value>(text).ok(), !expected.is_discarded()) << text;
  EXPECT_EQ(print(parse_or_null<Value>(text)), expected.is_discarded() ? "null" : expected.dump()) << text;
}

TEST(JsonParser, AgreesWithTheLibraryOnValidAndCorruptText) {
  for (uint32_t seed = 0; seed < 2000; ++seed) {
    std::mt19937 random(seed);
    std::string text = random_document(random, 4);
    if (seed % 2 == 1) text[random() % text.size()] = static_cast<char>(random());
    expect_same_as_library<Sorted>(text);
    expect_same_as_library<Ordered>(text);
  }
}

template <class Value>
void expect_exact_limits(Value value) {
  constexpr std::string_view kText = R"({"a":[{"b":1,"c":[],"b":2}],"b":0.10})";
  EXPECT_FALSE(
      parse_into(value, kText, {.max_depth = 3, .max_members = 3, .max_values = 7, .keep_digits = true}));
  EXPECT_EQ(value["b"], Value::binary({'0', '.', '1', '0'}));
  EXPECT_EQ(parse_into(value, kText, {.max_depth = 2}).value().kind, kTooDeep);
  EXPECT_EQ(parse_into(value, kText, {.max_members = 2}).value().kind, kTooLarge);
  EXPECT_EQ(parse_into(value, kText, {.max_values = 6}).value().kind, kTooLarge);
  EXPECT_EQ(parse_into(value, kText, {.unique_names = true}).value().detail, "b");
  EXPECT_FALSE(parse<Value>(std::string(100'000, '[') + std::string(100'000, ']')).ok());
}

TEST(JsonParser, EnforcesEachLimit) {
  expect_exact_limits(Sorted());
  expect_exact_limits(Ordered());
}

TEST(JsonPrinter, ReplacesInvalidUtf8) {
  EXPECT_EQ(print(Sorted("é\xff")), "\"é\uFFFD\"");
  EXPECT_EQ(print(Ordered("é\xff"), {.ascii = true}), R"("\u00e9\ufffd")");
}

TEST(JsonObject, TakesOnlyIntegersInRange) {
  const auto read = [](const Sorted& value, Range range) {
    return guarded("test", [&] { return Object(Sorted{{"n", value}}).int32("n", range); });
  };
  for (const int32_t n : {INT32_MIN, -2, -1, 0, 1, 2, INT32_MAX}) {
    EXPECT_EQ(read(n, {}).value(), n);
    EXPECT_EQ(read(n, {-1, 1}).ok(), n >= -1 && n <= 1);
  }
  for (const Sorted& value : Sorted{INT32_MAX + 1L, INT32_MIN - 1L, UINT64_MAX, 1.0, "1", true, nullptr})
    EXPECT_EQ(read(value, {}).code(), ErrorCode::kCorruptRecord) << value;
}

TEST(JsonObject, KeepsTheFirstErrorWithItsPathAndWithoutTheValue) {
  const Sorted document = parse(R"({"a":{"b":[{"n":null},{"n":"secret"}]}})").value();
  Status status;
  const Object root(document, status);
  for (const Object& item : root.object("a").objects("b")) EXPECT_FALSE(item.optional_int64("n"));
  EXPECT_EQ(root.text("absent"), "");
  ASSERT_FALSE(status.ok());
  EXPECT_EQ(status.error().message, "invalid field a.b[1].n: expected an integer, found a JSON string");
}

}  // namespace
}  // namespace strom::json
