// Filters see a record as it is shown, with SQL's logic of nulls.
#include "text/record_filter.h"

#include <random>

#include <gmock/gmock.h>

namespace strom::text {
namespace {

format::Value record_bytes(std::string_view text) { return Buffer(text.begin(), text.end()); }

bool record_matches(const std::string& condition, format::Value key, format::Value value) {
  format::ArrayValue headers;
  headers.elements.emplace_back(format::RowValue{{format::Value("from"), record_bytes("web")}});
  const std::vector<format::Value> fields{std::move(key), std::move(value), format::Timestamp{86'400'000},
                                          std::move(headers)};
  const DecodeFramed refuse = [](int32_t, ByteView) -> Result<PartText> {
    return Error{ErrorCode::kSchemaNotExist, "unknown"};
  };
  RecordText record(fields, refuse);
  return RecordFilter::parse(condition).value().matches(record);
}

TEST(RecordText, ShowsOnlyTextAsText) {
  EXPECT_EQ(part_text(record_bytes("é\n"))->format, PartFormat::kText);
  EXPECT_EQ(part_text(record_bytes(" [1]"))->format, PartFormat::kJson);
  EXPECT_EQ(part_text(record_bytes("{1"))->format, PartFormat::kText);
  EXPECT_EQ(part_text(record_bytes("\x01\x02"))->text, "0x0102");
  EXPECT_EQ(part_text(record_bytes("a\xff"))->text, "0x61ff");
  EXPECT_FALSE(part_text(format::Value()).has_value());
}

TEST(RecordFilter, ComparesTextAndJsonFields) {
  const format::Value value =
      record_bytes(R"({"url":"/é","n":9007199254740993,"cart":[{"sum":10.50}],"no":null})");
  for (const char* condition :
       {"key = 'user1'", "key BETWEEN 'u' AND 'user1'", "key IN ('a', 'user1')", "value LIKE '%url%'",
        "value->>'url' LIKE '/_'", "(value->>'url') = '/é'", "value->'cart'->0->>'sum' > 9",
        "value->>'$.cart[0].sum' = '10.50'", "value->'cart'->-1->>'sum' = 10.5",
        "value->>'n' > 9007199254740992", "value->>'no' IS NULL", "key ILIKE 'USER%'",
        "headers->>'from' = 'web'", "timestamp = '1970-01-02 00:00:00Z'", "key->>'a' IS NULL",
        "value->>'x' = 1 OR key <> 'a'", "NOT (value->>'x' = 1 AND key = 'a')"})
    EXPECT_TRUE(record_matches(condition, record_bytes("user1"), value)) << condition;
  for (const char* condition :
       {"key = '7573657231'", "value->>'x' <> 'a'", "NOT value->>'x' = 'a'", "value->>'url' NOT IN (1)",
        "key NOT LIKE 'u%1'", "key NOT BETWEEN 'u' AND 'v'", "key LIKE 'user\\_'"})
    EXPECT_FALSE(record_matches(condition, record_bytes("user1"), value)) << condition;
  EXPECT_TRUE(
      record_matches("key = '0x01FF' AND key = '01ff' AND value IS NULL", record_bytes("\x01\xff"), {}));
}

TEST(RecordFilter, TheFieldsOfAnUndecodedValueAreUnknown) {
  for (const char* condition : {"value->>'a' IS NULL", "value->>'a' IS NOT NULL"})
    EXPECT_FALSE(record_matches(condition, {}, Buffer{0, 0, 0, 0, 1, 2}));
}

TEST(RecordFilter, SaysWhatItExpected) {
  for (const auto& [condition, reason] :
       {std::pair("url = 'a'", "character 1: expected key, value"), std::pair("key = user1", "'quotes'"),
        std::pair("value->>'$.*' = 1", "a path such as"), std::pair("key = 'a' b", "AND, OR or the end")})
    EXPECT_THAT(RecordFilter::parse(condition).error().message, ::testing::HasSubstr(reason));
}

bool like_by_definition(std::string_view text, std::string_view pattern) {
  if (pattern.empty()) return text.empty();
  if (pattern[0] == '%')
    return like_by_definition(text, pattern.substr(1)) ||
           (!text.empty() && like_by_definition(text.substr(1), pattern));
  return !text.empty() && (pattern[0] == '_' || pattern[0] == text[0]) &&
         like_by_definition(text.substr(1), pattern.substr(1));
}

TEST(RecordFilter, LikeEqualsItsDefinition) {
  for (uint32_t seed = 0; seed < 2000; ++seed) {
    std::mt19937 random(seed);
    std::string text(random() % 7, ' ');
    std::string pattern(random() % 6, ' ');
    for (char& c : text) c = "ab"[random() % 2];
    for (char& c : pattern) c = "ab%_"[random() % 4];
    ASSERT_EQ(record_matches("key LIKE '" + pattern + "'", record_bytes(text), {}),
              like_by_definition(text, pattern))
        << "seed " << seed;
  }
}

}  // namespace
}  // namespace strom::text
