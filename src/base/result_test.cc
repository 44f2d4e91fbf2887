#include "base/result.h"

#include <algorithm>
#include <memory>
#include <random>

#include <gtest/gtest.h>

namespace strom {
namespace {

Result<int> parse_digit(char c) {
  if (c < '0' || c > '9') return make_error(ErrorCode::kInvalidConfig, "expected a digit, found '{}'", c);
  return c - '0';
}

Result<int> sum(char a, char b) {
  int left = STROM_TRY(parse_digit(a));
  return left + STROM_TRY(parse_digit(b));
}

Status only_digits(std::string_view text) {
  for (char c : text) STROM_TRY(parse_digit(c));
  return {};
}

// STROM_TRY yields the value, or leaves the function with the first error and its message.
TEST(Result, TryYieldsTheValueOrReturnsTheError) {
  EXPECT_EQ(sum('3', '4').value(), 7);
  Result<int> failed = sum('3', 'x');
  ASSERT_FALSE(failed.ok());
  EXPECT_EQ(failed.code(), ErrorCode::kInvalidConfig);
  EXPECT_EQ(failed.error().message, "expected a digit, found 'x'");
  EXPECT_TRUE(only_digits("0123").ok());
  EXPECT_FALSE(only_digits("01a3").ok());
}

// Copies, moves and assignments between all states keep the content, and destroy every value exactly once.
TEST(Result, CopiesAndMovesLikeAValue) {
  using Shared = Result<std::shared_ptr<int>>;
  static_assert(!std::is_copy_constructible_v<Result<std::unique_ptr<int>>>);
  const auto value = std::make_shared<int>(7);
  const Error error{ErrorCode::kStorage, std::string(100, 'e')};
  std::vector<Shared> results(4, Shared(error));
  std::vector<bool> holds(4, false);
  std::mt19937 random(1);
  for (int step = 0; step < 1000; ++step) {
    const size_t from = random() % 4;
    const size_t to = random() % 4;
    if (const auto kind = random() % 4; kind < 2) {
      results[to] = kind == 0 ? Shared(value) : Shared(error);
      holds[to] = kind == 0;
    } else {
      Shared copy = results[from];
      results[to] = kind == 2 ? results[from] : std::move(copy);
      holds[to] = holds[from];
    }
    ASSERT_EQ(results[to].ok(), holds[to]);
    ASSERT_TRUE(holds[to] ? *results[to] == value : results[to].error().message == error.message);
    ASSERT_EQ(value.use_count(), 1 + std::ranges::count(holds, true));
  }
}

TEST(Result, StatusKeepsItsErrorThroughCopiesAndMoves) {
  std::vector<Status> statuses(4);
  std::vector<std::string> messages(4);
  std::mt19937 random(1);
  for (int step = 0; step < 1000; ++step) {
    const size_t from = random() % 4;
    const size_t to = random() % 4;
    if (const auto kind = random() % 4; kind < 2) {
      messages[to] = std::string(kind * (1 + random() % 40), 'e');
      statuses[to] = kind == 0 ? Status() : make_error(ErrorCode::kStorage, "{}", messages[to]);
    } else {
      Status copy = statuses[from];
      statuses[to] = kind == 2 ? statuses[from] : std::move(copy);
      messages[to] = messages[from];
    }
    ASSERT_EQ(statuses[to].code(), messages[to].empty() ? ErrorCode::kNone : ErrorCode::kStorage);
    ASSERT_EQ(statuses[to].ok() ? "" : statuses[to].error().message, messages[to]);
  }
}

// Values that can only be moved go through a Result and STROM_TRY.
TEST(Result, CarriesMoveOnlyValues) {
  auto make = []() -> Result<std::unique_ptr<int>> { return std::make_unique<int>(5); };
  auto use = [&]() -> Result<int> {
    auto owned = STROM_TRY(make());
    return *owned;
  };
  EXPECT_EQ(use().value(), 5);
}

// Codes have the names and the retry rule of the protocol.
TEST(ErrorCode, HasNameAndRetryRule) {
  EXPECT_EQ(error_name(ErrorCode::kTableNotExist), "TABLE_NOT_EXIST");
  EXPECT_EQ(static_cast<int>(ErrorCode::kInvalidBucketRouting), 74);
  EXPECT_EQ(static_cast<int>(ErrorCode::kUnknownServerError), -1);
  EXPECT_TRUE(is_retriable(ErrorCode::kNotLeaderOrFollower));
  EXPECT_FALSE(is_retriable(ErrorCode::kLogOffsetOutOfRange));
  EXPECT_EQ(error_name(static_cast<ErrorCode>(12345)), "UNKNOWN");
}

TEST(Result, ACauseSurvivesNewMessages) {
  const Error missing = make_error(ErrorCode::kStorage, Cause::kNotFound, "no {}", "file");
  const Status status = in_context(reword(missing, "{}; retry", missing.message), "table {}", 7);
  const auto [code, message] = status.error();
  EXPECT_EQ(code, ErrorCode::kStorage);
  EXPECT_EQ(message, "table 7: no file; retry");
  EXPECT_EQ(status.cause(), Cause::kNotFound);
}

}  // namespace
}  // namespace strom
