#include "model/logical_type.h"

#include <random>

#include <gtest/gtest.h>

#include "base/strings.h"

namespace strom::model {
namespace {

using LogicalKind = LogicalType::Kind;

TEST(LogicalType, ItsStoredTextIsStable) {
  const LogicalType number{.kind = LogicalKind::kNumeric, .scale = 2, .padded_scale = 3};
  EXPECT_EQ(LogicalType::parse_json(R"({"type":"numeric","scale":2,"padded_scale":3})").value(), number);
  const LogicalType level{.kind = LogicalKind::kEnum, .name = "level", .labels = {"low", "a \"b\""}};
  EXPECT_EQ(LogicalType::parse_json(R"({"type":"enum","name":"level","labels":["low","a \"b\""]})").value(),
            level);
  for (const LogicalType& type : {number, level})
    EXPECT_EQ(LogicalType::parse_json(type.to_json()).value(), type);
}

TEST(LogicalType, AKindOfALaterReleaseHasOnlyItsEquality) {
  EXPECT_EQ(LogicalType::parse_json(R"({"type":"vector"})").value().kind, LogicalKind::kOther);
  for (const char* invalid : {"", "[]", "{}", R"({"type":"char","length":-1})"})
    EXPECT_EQ(LogicalType::parse_json(invalid).code(), ErrorCode::kInvalidConfig) << invalid;
}

TEST(LogicalType, ANumericCoversTheDigitsOfEveryValue) {
  std::mt19937 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp)
  for (int round = 0; round < 200; ++round) {
    LogicalType type{.kind = LogicalKind::kNumeric, .padded_scale = 0};
    size_t most = 0;
    size_t most_padded = 0;
    for (int value = 0; value < 5; ++value) {
      const size_t digits = random() % 6;
      const size_t zeros = random() % 4;
      const std::string text =
          digits + zeros == 0 ? "-100" : "10." + std::string(digits, '7') + std::string(zeros, '0');
      EXPECT_EQ(type.cover(text), digits > most || digits + zeros > most_padded) << text;
      most = std::max(most, digits);
      most_padded = std::max(most_padded, digits + zeros);
      EXPECT_TRUE(std::cmp_equal(type.scale, most) &&
                  std::cmp_equal(type.padded_scale.value_or(-1), most_padded));
    }
  }
}

TEST(LogicalType, ALabelThatOnlyRowsHaveIsNoneOfTheSource) {
  LogicalType level{.kind = LogicalKind::kEnum, .name = "level", .labels = {"low", "high"}};
  for (const char* label : {"old", "low", "", "old"}) level.cover(label);
  EXPECT_EQ(level.labels, (std::vector<std::string>{"low", "high", "old", ""}));
  EXPECT_EQ(LogicalType::parse_json(level.to_json())->source_labels(),
            (std::vector<std::string>{"low", "high"}));
  EXPECT_TRUE(LogicalType::parse_json(R"({"type":"enum","labels":["a"],"former_labels":9})")
                  ->source_labels()
                  .empty());
}

TEST(LogicalType, ACopyFollowsItsColumnsByName) {
  const auto schema = [](const std::vector<std::string>& names) {
    SchemaBuilder builder;
    for (const std::string& name : names) builder.column(name, DataType::string());
    return builder.build().value();
  };
  Properties custom{{logical_type_key(0), "first"}, {logical_type_key(2), "third"}, {"team", "sales"}};
  renumber_logical_types(custom, schema({"a", "b", "c"}), schema({"c", "b"}));
  EXPECT_EQ(custom, (Properties{{logical_type_key(0), "third"}, {"team", "sales"}}));
}

TEST(TextFold, EachLevelIgnoresWhatThePreviousOneDoes) {
  EXPECT_EQ(fold_text("ÉmILE", Fold::kAsciiCase), "Émile");
  EXPECT_EQ(fold_text("ÉmILE", Fold::kCase), "émile");
  EXPECT_EQ(fold_text("ÉmILE", Fold::kAccents), "emile");
  EXPECT_EQ(fold_text("A\xff", kLastFold), "a\xff");
  const std::vector<std::string> letters = {"a", "A", "é", "É", "Ø", "ß", "Ж", "İ", " ", "\xc3", "日", "́"};
  std::mt19937 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp)
  for (int round = 0; round < 2000; ++round) {
    std::string text;
    for (size_t length = random() % 6; length > 0; --length) text += letters[random() % letters.size()];
    for (const Fold fold : {Fold::kAsciiCase, Fold::kCase, Fold::kAccents, Fold::kMarks}) {
      const std::string lower = fold_text(text, static_cast<Fold>(static_cast<int>(fold) - 1));
      EXPECT_EQ(fold_text(lower, fold), fold_text(text, fold)) << text;
    }
  }
}

TEST(TextFold, AFoldedTextStaysAsItIs) {
  for (char32_t code = 1; code < 0x20000; ++code) {
    if (code >= 0xd800 && code < 0xe000) continue;
    std::string text;
    append_utf8(text, code);
    for (const Fold fold : {Fold::kCase, Fold::kAccents, Fold::kMarks}) {
      const std::string once = fold_text(text, fold);
      ASSERT_EQ(fold_text(once, fold), once) << text;
    }
  }
}

}  // namespace
}  // namespace strom::model
