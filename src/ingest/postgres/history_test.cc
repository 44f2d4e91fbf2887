// A failover is told from a rollback, markers yield the right doubts, and only logged keys are chosen.
#include "ingest/postgres/history.h"

#include <random>

#include <gtest/gtest.h>

#include "ingest/postgres/footprint.h"

namespace strom::ingest::postgres {
namespace {

ServerState server_at(LogPosition flushed) {
  return {.system = "s",
          .database = 5,
          .timeline = 10,
          .flushed = flushed,
          .publication = "7.8",
          .slot = ServerState::Slot::kIntact};
}

std::vector<Doubt::Kind> doubt_kinds(const std::string& earlier, const std::string& later) {
  Footprint now = Footprint::parse(later).value();
  EXPECT_EQ(now.to_text(), later);
  now.partitioned = later.contains('p');
  std::vector<Doubt::Kind> kinds;
  for (const Doubt& doubt : now.doubts_since(Footprint::parse(earlier).value())) kinds.push_back(doubt.kind);
  return kinds;
}

TEST(PostgresHistory, ContinuesExactlyOnTimelinesThatHaveEverythingIngested) {
  std::mt19937 random(1);
  for (int round = 0; round < 2000; ++round) {
    History history(server_at(10));
    LogPosition end = 10;
    LogPosition ingested = end;
    for (int step = 0; step < 6; ++step) {
      const auto event = random() % 3;
      if (event == 0) ASSERT_TRUE(history.pass_begin({.commit = end}).ok());
      end += 10;
      if (event == 1) history.note_needed(end);
      if (event != 2) ingested = end;
      ASSERT_TRUE(history.pass_boundary(end).ok());
    }
    history = History::parse(history.to_text()).value();
    const LogPosition fork = random() % 9 * 10;
    ServerState promoted = server_at(fork + 1);
    promoted.timeline = 11;
    promoted.fork = fork;
    ServerState without_slot = promoted;
    without_slot.slot = ServerState::Slot::kMissing;
    ASSERT_EQ(history.check_server(without_slot).code(), fork < ingested ? kHistoryLost : kLogLost) << round;
    ASSERT_EQ(history.check_server(promoted).ok(), fork >= ingested) << round;
    if (fork < ingested) continue;
    EXPECT_EQ(history.move_to(promoted).rewound_to.has_value(), fork < end);
    promoted.fork.reset();
    EXPECT_TRUE(history.check_server(promoted).ok());
    EXPECT_TRUE(history.pass_begin({.commit = fork}).ok());
    EXPECT_EQ(history.check_server(server_at(1000)).code(), kHistoryLost);
  }
}

TEST(PostgresHistory, AnOlderCheckpointTellsALostLogFromAnotherReader) {
  const History history = History::parse("s A 7.6 100 100 50 1 2").value();
  EXPECT_EQ(history.first_publication_version(), 6U);
  EXPECT_TRUE(history.to_text().starts_with("s A 7.6 100 100 50 1 2 0 100 100 "));
  ServerState server = server_at(200);
  EXPECT_TRUE(history.check_server(server).ok());
  server.publication = "9.9";
  EXPECT_EQ(history.check_server(server).code(), kLogLost);
  server.confirmed = 101;
  EXPECT_EQ(history.check_server(server).cause(), Cause::kOtherReader);
  server.slot = ServerState::Slot::kMissing;
  EXPECT_EQ(history.check_server(server).code(), kHistoryLost);
}

TEST(PostgresHistory, FindsTheEndOfAnAncestorTimeline) {
  const std::string file = "1\t0/30A0\tno target\n\n# 2 0/1\n12\t1A/FF\tno target\n";
  EXPECT_EQ(timeline_end(file, 1), 0x30A0U);
  EXPECT_EQ(timeline_end(file, 12), 0x1A'0000'00FFU);
  EXPECT_EQ(timeline_end(file, 2), std::nullopt);
}

TEST(PostgresFootprint, NamesTheKindOfEachChange) {
  using enum Doubt::Kind;
  const std::string plain = "9 c1 7 23 f6 6 v0 v1 v0 v2 v3";
  EXPECT_TRUE(doubt_kinds("9 c1 7 23 v5 f6 6", plain).empty());
  EXPECT_TRUE(doubt_kinds(plain, "9 c1 7 23 c2 8 23 f6 6 v0 v1 v0 v2 v3").empty());
  EXPECT_EQ(doubt_kinds(plain, "9 c1 7 23 f6 6 v0 v1 v0 v3 v3"), std::vector{kDefinition});
  EXPECT_EQ(doubt_kinds(plain, "9 c1 7 23 f6 6 v0 v4 v0 v2 v3"), std::vector{kUnlogged});
  EXPECT_EQ(doubt_kinds(plain, "8 c1 7 23 f6 6 v0 v1 v0 v2 v3"), std::vector{kLogGap});
  EXPECT_EQ(doubt_kinds("9 f6 6 p6 1", "9 f6 7 p6 1"), std::vector{kMaybeTruncated});
  EXPECT_EQ(doubt_kinds("9 f6 6 p6 1", "9 f6 6 f7 7 p6 1 p7 2"), std::vector{kNewPartition});
  EXPECT_EQ(doubt_kinds("9 f6 6 p6 1", "9 f6 6 p6 2"), (std::vector{kTruncated, kNewPartition}));
}

TEST(PostgresKeys, PrefersALoggedKeyAndThenTheEarlierOne) {
  const KeyCandidate unique{KeyOrigin::kUnique, {"b", "c"}, "u"};
  TableKeys keys{{{KeyOrigin::kPrimary, {"a"}, "p"}, unique}, {{.sql_name = "t", .full = true}}};
  EXPECT_EQ(keys.choose(0)->sql_index, "p");
  EXPECT_EQ(keys.choose(unique.hash())->sql_index, "u");
  keys.members = {{.sql_name = "t", .columns = {"c", "b"}}};
  EXPECT_EQ(keys.choose(0)->sql_index, "u");
  keys.members = {{.sql_name = "t", .columns = {"a"}}};
  EXPECT_EQ(keys.choose(unique.hash())->sql_index, "p");
  EXPECT_EQ(keys.statements_to_log(keys.named({"c", "b"})), "ALTER TABLE t REPLICA IDENTITY USING INDEX u;");
  EXPECT_EQ(keys.statements_to_log(keys.named({"c"})), "ALTER TABLE t REPLICA IDENTITY FULL;");
}

}  // namespace
}  // namespace strom::ingest::postgres
