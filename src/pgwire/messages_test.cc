#include "pgwire/messages.h"

#include <gtest/gtest.h>

namespace strom::pgwire {
namespace {

using namespace std::string_view_literals;

TEST(MessagesTest, DecodesBindAndRejectsEveryTruncation) {
  constexpr std::string_view kBody = "p\0s\0\0\1\0\1\0\2\0\0\0\2hi\xff\xff\xff\xff\0\2\0\0\0\1"sv;
  Bind bind;
  ASSERT_TRUE(decode_bind(kBody, bind).ok());
  EXPECT_EQ(bind.portal, "p");
  EXPECT_EQ(bind.statement, "s");
  EXPECT_EQ(bind.values, (std::vector<std::optional<std::string_view>>{"hi", std::nullopt}));
  EXPECT_TRUE(is_binary(bind.value_formats, 1));
  EXPECT_EQ(bind.result_formats, (std::vector<int16_t>{0, 1}));
  for (size_t size = 0; size < kBody.size(); ++size)
    EXPECT_EQ(decode_bind(kBody.substr(0, size), bind).code(), ErrorCode::kCorruptMessage) << size;
  EXPECT_FALSE(decode_bind(std::string(kBody) + "x", bind).ok());
}

TEST(MessagesTest, RejectsFormatsThatDoNotFitTheValues) {
  Bind bind;
  EXPECT_FALSE(decode_bind("\0\0\0\2\0\0\0\0\0\0\0\0"sv, bind).ok());
  EXPECT_FALSE(decode_bind("\0\0\0\0\0\0\0\1\0\2"sv, bind).ok());
  EXPECT_FALSE(decode_bind("\0\0\0\0\0\1\xff\xff\xff\xfe\0\0"sv, bind).ok());
}

TEST(MessagesTest, TellsTheKindsOfStartupApart) {
  const Startup session = decode_startup("\0\3\0\2user\0ann\0options\0\0\0"sv).value();
  EXPECT_EQ(session.minor, 2);
  EXPECT_EQ(session.parameters, (decltype(session.parameters){{"user", "ann"}, {"options", ""}}));
  EXPECT_FALSE(decode_startup("\0\3\0\0user\0ann\0"sv).ok());
  EXPECT_EQ(decode_startup("\x04\xd2\x16\x2f"sv).value().kind, Startup::Kind::kTlsRequest);
  const Startup cancel = decode_startup("\x04\xd2\x16\x2e\0\0\0\7keys"sv).value();
  EXPECT_EQ(cancel.process_id, 7);
  EXPECT_EQ(cancel.secret, "keys");
}

TEST(MessagesTest, ReadsTheDescriptionThatItWrites) {
  const std::vector<Field> fields{{"id", 20, 8, -1, 16384, 1}, {"", 1700, -1, 655366}};
  std::string out;
  write_row_description(out, fields);
  EXPECT_EQ(message_size(out).value(), out.size());
  EXPECT_EQ(decode_row_description(std::string_view(out).substr(kHeaderBytes)).value(), fields);
}

TEST(MessagesTest, AClientsTextCannotForgeAFieldOfAnError) {
  std::string out;
  write_diagnostic(out, Severity::kError, {.sqlstate = "42601", .message = std::string("a\0C00000\xff"sv)});
  const Diagnostic read = decode_diagnostic(std::string_view(out).substr(kHeaderBytes)).value();
  EXPECT_EQ(read.sqlstate, "42601");
  EXPECT_EQ(read.message, "a?C00000?");
}

}  // namespace
}  // namespace strom::pgwire
