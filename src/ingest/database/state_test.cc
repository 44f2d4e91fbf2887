// A checkpoint keeps every member, and a later version is refused.
#include "ingest/database/state.h"

#include <gtest/gtest.h>

namespace strom::ingest::database {
namespace {

TEST(DatabaseState, SurvivesItsDocument) {
  const TableState table{
      .name = {"a.b", "\"c\""},
      .target = "c",
      .resync = 3,
      .replace = true,
      .phase = Phase::kCopying,
      .broken = "why",
      .other_reader = true,
      .id = "7",
      .marker = "m",
      .position = UINT64_MAX,
      .count = model::era_start(9) + 1,
      .last_key = {"", std::string("\xff\0", 2)},
      .copied_rows = 4,
      .consistent_at = 5,
      .buckets = client::TablePositions{model::TableId(6), {{.log_end = model::Offset(8)}}},
      .successor = R"({"version":1})"};
  const State state{"source", {table, TableState{}}};
  EXPECT_EQ(State::parse_json(state.to_json()).value(), state);
  EXPECT_EQ(State::parse_json(R"({"version":3,"source":"","tables":[]})").code(), ErrorCode::kInvalidConfig);
}

TEST(DatabaseState, KeepsDoubtsAndFindings) {
  const TableState table{
      .unverified = {.reason = "why", .truncated = true, .resynced = true},
      .queued = {.reason = "why", .cascaded = true, .resumed = true, .partitions = {1, UINT32_MAX}},
      .held = true,
      .keeps_rows = true,
      .rejoins = true,
      .gone = true,
      .lost_log_repair_ms = 1,
      .verified_ms = 2,
      .repaired_rows = 3,
      .last_pass = model::PassFindings{model::Timestamp(4), 5, true, 6, 7, 8, 9, 10},
      .last_verify = model::PassFindings{.skipped = "because"}};
  const State state{"source", {table, {.unverified = {"why"}, .queued = {"why"}}}, true};
  EXPECT_EQ(State::parse_json(state.to_json()).value(), state);
}

TEST(DatabaseState, SurvivesCompression) {
  const State state{"source", std::vector<TableState>(model::kMaxPipelineTables, {.target = "t"})};
  std::string text = state.to_compressed_json();
  EXPECT_LT(text.size(), state.to_json().size() / 10);
  EXPECT_EQ(State::parse_json(text).value(), state);
  EXPECT_EQ(State::parse_json(text.erase(text.size() / 2, 4)).code(), ErrorCode::kInvalidConfig);
}

TEST(DatabaseState, ASwapEndsEveryConsentToDeletions) {
  const TableState table{.replace = true,
                         .phase = Phase::kCopied,
                         .unverified = {.reason = "why", .resynced = true},
                         .queued = {.reason = "why", .cascaded = true}};
  const TableState swapped = table.interrupted({Doubt::Kind::kSwapped, "swap"});
  EXPECT_EQ(swapped.doubts(), Doubts::of({Doubt::Kind::kSwapped, "swap"}));
  EXPECT_TRUE(swapped.needs_history() && !swapped.needs_log() && !swapped.replace);
}

TEST(DatabaseState, OnlyAnOldCheckpointNamesAnotherReaderInItsMessage) {
  std::string text = State{"", {{.broken = "slot s was advanced to 0/1"}}}.to_json();
  EXPECT_FALSE(State::parse_json(text)->tables[0].other_reader);
  text.insert(text.find("other_reader"), "no_");
  EXPECT_TRUE(State::parse_json(text)->tables[0].other_reader);
}

}  // namespace
}  // namespace strom::ingest::database
