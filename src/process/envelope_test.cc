#include "process/envelope.h"

#include <gtest/gtest.h>

namespace strom::process {
namespace {

Result<Message> echo_rows(const Message& message) { return Message{{"rows", message.at("rows")}}; }

TEST(EnvelopeTest, OnlyAFailureHasAMessage) {
  EXPECT_EQ(json::print(respond(R"({"rows":[]})", echo_rows)), R"({"error_code":0,"rows":[]})");
  const Message failed =
      respond("{}", [](const Message&) { return Error{ErrorCode::kTableNotExist, "a\n"}; });
  EXPECT_EQ(json::print(failed), R"({"error_code":7,"message":"a\n"})");
}

TEST(EnvelopeTest, ReadsTheResponsesOfOlderChildren) {
  EXPECT_TRUE(read_response(R"({"error_code":0,"message":""})", response_status).ok());
  EXPECT_TRUE(read_response(R"({"values":[null]})", response_status).ok());
  EXPECT_EQ(read_response(R"({"message":"gone","retry":true})", response_status).error().message, "gone");
}

TEST(EnvelopeTest, AMalformedMessageIsAnErrorThatQuotesNoSecret) {
  for (const char* line : {"", "[]", R"({"key":"secret)", R"({"key":"secret"})"}) {
    const Status refused = response_status(respond(line, echo_rows));
    ASSERT_EQ(refused.code(), ErrorCode::kInvalidConfig) << line;
    EXPECT_FALSE(refused.error().message.contains("secret"));
    EXPECT_EQ(read_response(line, echo_rows).code(), ErrorCode::kUnknownServerError) << line;
  }
}

}  // namespace
}  // namespace strom::process
