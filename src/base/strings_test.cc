// Checks the string functions against known values, and that the encodings round-trip.
#include "base/strings.h"

#include <random>

#include <gtest/gtest.h>

#include "base/display_text.h"

namespace strom {

TEST(Strings, MatchesKnownValues) {
  EXPECT_EQ(split(" a ,,b\n", ','), (std::vector<std::string_view>{"a", "", "b"}));
  EXPECT_EQ(to_upper("az@[`{é") + to_lower("AZ@[`{É"), "AZ@[`{éaz@[`{É");
  EXPECT_EQ(percent_encode("aZ0~ /é"), "aZ0~%20%2F%C3%A9");
  EXPECT_EQ(percent_decode("%2f+%zz%-1%4") + form_decode("+%2B"), "/+%zz%-1%4 +");
  for (const char* escape : {"%", "%4", "%4g", "%%41"})
    EXPECT_FALSE(percent_decode_strictly(escape)) << escape;
  for (const char* bytes : {"", "\x80", "\xc0\x80", "\xe2\x82", "\xed\xa0\x80", "\xf4\x90\x80\x80"})
    EXPECT_EQ(first_character(bytes).size, 0U) << printable(bytes);
}

TEST(Strings, RandomTextRoundTrips) {
  std::mt19937 random(7);
  std::string text;
  for (size_t count = 1; count <= 500; ++count) {
    auto code = static_cast<char32_t>(random() % 0x10f800 >> random() % 16);
    if (code >= 0xd800) code += 0x800;
    const std::string before = text;
    append_utf8(text, code);
    ASSERT_EQ(first_character(text.substr(before.size())).code, code);
    ASSERT_EQ(count_characters(text), count);
    ASSERT_EQ(utf8_prefix(text, text.size() - 1), before);
    ASSERT_EQ(percent_decode_strictly(percent_encode(text)), text);
  }
}

}  // namespace strom
