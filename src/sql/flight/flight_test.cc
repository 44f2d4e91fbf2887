// The pure parts of Flight SQL, against simple models and with seeded random input.
#include <random>
#include <regex>

#include <arrow/ipc/writer.h>
#include <arrow/record_batch.h>
#include <arrow/type.h>
#include <gtest/gtest.h>

#include "sql/flight/batches.h"
#include "sql/flight/call_slots.h"
#include "sql/flight/messages.h"

namespace strom::sql {
namespace {

TEST(FlightPatterns, MatchLikeARegularExpression) {
  const std::vector<std::pair<std::string, std::string>> parts{{"a", "a"}, {"b", "b"},   {"%", ".*"},
                                                               {"_", "."}, {"\\_", "_"}, {"\\%", "%"}};
  std::mt19937 random(1);
  for (int round = 0; round < 2000; ++round) {
    std::string pattern;
    std::string expression;
    std::string name;
    for (size_t count = 1 + random() % 4; count > 0; --count) {
      const auto& [like, regular] = parts[random() % parts.size()];
      pattern += like;
      expression += regular;
    }
    for (size_t count = random() % 5; count > 0; --count) name += "ab_"[random() % 3];
    ASSERT_EQ(matches_like_pattern(name, pattern), std::regex_match(name, std::regex(expression)))
        << name << " LIKE " << pattern;
  }
}

TEST(FlightBatches, SplitIntoAllRowsInOrderWithinTheLimit) {
  constexpr int64_t kLimit = 2000;
  std::mt19937 random(2);
  for (int round = 0; round < 50; ++round) {
    std::string rows;
    for (size_t count = random() % 60; count > 0; --count) {
      const std::string text(random() % (random() % 8 == 0 ? 3000 : 100),
                             static_cast<char>('a' + count % 26));
      rows += fmt::format(R"({}[["{}"]])", rows.empty() ? "" : ",", text);
    }
    const auto schema = arrow::schema({arrow::field("texts", arrow::list(arrow::utf8()))});
    const columnar::Batch batch = batch_from_json(schema, "[" + rows + "]").value();
    int64_t offset = 0;
    const std::vector<columnar::Batch> parts = split_by_bytes(batch, kLimit).value();
    for (const columnar::Batch& part : parts) {
      int64_t bytes = 0;
      ASSERT_TRUE(arrow::ipc::GetRecordBatchSize(*part, &bytes).ok());
      EXPECT_TRUE(bytes <= kLimit || part->num_rows() == 1);
      EXPECT_TRUE(part->Equals(*batch->Slice(offset, part->num_rows())));
      offset += part->num_rows();
    }
    EXPECT_EQ(offset, batch->num_rows());
  }
}

TEST(FlightCalls, ThatStallLeaveTheirPlaceUpToATotal) {
  CallSlots slots(CallSlots::Limits{.active = 1, .total = 2, .lifetime = std::chrono::seconds(10)});
  const auto take_at = [&](int second) {
    return slots.take(CallSlots::Time() + std::chrono::seconds(second));
  };
  CallSlots::Slot first = take_at(0);
  EXPECT_TRUE(first != nullptr);
  EXPECT_TRUE(take_at(9) == nullptr);
  const CallSlots::Slot second = take_at(10);
  EXPECT_TRUE(second != nullptr);
  EXPECT_TRUE(take_at(30) == nullptr);
  first.reset();
  EXPECT_TRUE(take_at(19) == nullptr);
  EXPECT_TRUE(take_at(30) != nullptr);
}

TEST(FlightParameters, AreNumberedFromOneAndLimited) {
  const auto schema = arrow::schema({arrow::field("0", arrow::int64()), arrow::field("name", arrow::utf8())});
  const auto write = [&](int64_t max_bytes) {
    columnar::Batch batch = batch_from_json(schema, R"([[1, "a"], [2, null]])").value();
    return write_parameters(
        schema, [&]() -> Result<columnar::Batch> { return std::exchange(batch, nullptr); }, max_bytes);
  };
  const std::string stream = write(1000).value();
  const ParameterRows parameters = read_parameters(stream).value();
  EXPECT_EQ(parameters.rows, 2);
  EXPECT_EQ(parameters.batches.at(0)->schema()->field_names(), (std::vector<std::string>{"1", "name"}));
  EXPECT_FALSE(write(100).ok());
  EXPECT_FALSE(read_parameters(stream.substr(0, stream.size() - 20)).ok());
}

}  // namespace
}  // namespace strom::sql
