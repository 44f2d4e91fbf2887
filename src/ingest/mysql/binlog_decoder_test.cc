// The decoder gives exact values and resumable positions, and never passes over a change in silence.
#include <random>

#include <gtest/gtest.h>

#include "ingest/mysql/binary_json.h"
#include "ingest/mysql/binlog_testing.h"
#include "ingest/mysql/packed_values.h"

namespace strom::ingest::mysql {
namespace {

struct TestStream {
  TestStream() { decoder.decode(format_event().framed(0)).value(); }

  // Each event takes 100 bytes of the file.
  Status feed(const std::vector<TestEvent>& events) {
    for (const TestEvent& event : events) {
      offset += 100;
      const Buffer bytes = event.framed(offset);
      STROM_TRY(decoder.decode(bytes));
      while (decoder.has_more()) STROM_TRY(decoder.decode_more());
    }
    return {};
  }
  // Returns a character per event: u for an upsert, ! for a doubt about a table, * for one about all, and |
  // for a boundary.
  std::string outline(const std::vector<TestEvent>& events) {
    feed(events).value();
    std::string text;
    for (const SourceEvent& event : decoder.take_output())
      text += event.kind == SourceEvent::Kind::kDoubt && !event.table ? '*'
                                                                      : "udb!|"[static_cast<int>(event.kind)];
    return text;
  }

  FakeCatalog catalog;
  PendingDoubts pending;
  uint32_t offset = 100;
  BinlogDecoder decoder{{.mariadb = true}, catalog, pending, log_position(1, offset)};
};

TestEvent rotate_event(const std::string& file) {
  return {EventType::kRotate, from_hex("0400000000000000" + to_hex(as_bytes(file)))};
}

TEST(BinlogDecoder, DecodesValuesBetweenBoundaries) {
  for (const TestColumn& column : test_columns()) {
    TestStream stream;
    stream.feed(transaction_events(column)).value();
    const auto events = stream.decoder.take_output();
    ASSERT_EQ(events.at(0).reason, "") << column.expected;
    const SourceRow& row = events[0].row;
    EXPECT_EQ(row.invalid.empty() ? format::debug_text(row.values.fields.at(1)) : row.invalid[0].text,
              column.expected);
    EXPECT_EQ(events[0].position, log_position(1, 100));
    EXPECT_EQ(events.at(1).position, log_position(1, 500));
  }
}

TEST(BinlogDecoder, RefusesEveryFlippedBit) {
  const Buffer event = query_event("BEGIN").framed(200);
  for (size_t bit = 0; bit < 8 * event.size(); ++bit) {
    Buffer flipped = event;
    flipped[bit / 8] ^= 1 << bit % 8;
    EXPECT_EQ(TestStream().decoder.decode(flipped).code(), ErrorCode::kCorruptMessage) << bit;
  }
}

TEST(BinlogDecoder, NeverSkipsAMutatedRow) {
  std::mt19937 random(1);
  for (const TestColumn& column : test_columns()) {
    for (int round = 0; round < 300; ++round) {
      auto events = transaction_events(column);
      const bool in_map = random() % 2 == 0;
      Buffer& body = events[in_map ? 1 : 2].body;
      const size_t name_end = in_map ? 14 : 8;
      body[name_end + random() % (body.size() - name_end)] = random();
      EXPECT_NE(TestStream().outline(events), "|") << to_hex(body);
    }
  }
}

TEST(BinlogDecoder, DoubtsRowsThatWereNotCommitted) {
  const TestEvent begin = query_event("BEGIN"), savepoint = query_event("SAVEPOINT a");
  const TestEvent undo = query_event("ROLLBACK TO a"), commit = query_event("COMMIT");
  const TestEvent map = table_map_event(test_columns()[0]), row = insert_event(test_columns()[0]);
  EXPECT_EQ(TestStream().outline({begin, map, row, savepoint, undo, commit}), "u|");
  EXPECT_EQ(TestStream().outline({begin, savepoint, map, row, undo, commit}), "u!|");
  EXPECT_EQ(TestStream().outline({begin, map, row, query_event("ROLLBACK")}), "u!|");
  EXPECT_EQ(TestStream().outline({begin, map, row, rotate_event("b.000002")}), "u!");
}

TEST(BinlogDecoder, DoubtsTheTablesOfAnXaTransactionAtItsCommit) {
  std::vector<TestEvent> prepare{query_event("XA START X'78',X'',1"),
                                 table_map_event(test_columns()[0]),
                                 insert_event(test_columns()[0]),
                                 query_event("XA END X'78',X'',1"),
                                 {EventType::kXaPrepare, {0}}};
  const TestEvent commit = query_event("XA COMMIT X'78',X'',1");
  TestStream stream;
  EXPECT_EQ(stream.outline(prepare), "|");
  EXPECT_EQ(stream.outline({query_event("XA ROLLBACK X'78',X'',1")}), "|");
  EXPECT_EQ(stream.outline(prepare), "|");
  EXPECT_EQ(stream.outline({commit}), "!|");
  EXPECT_EQ(stream.outline({commit}), "*|");
  prepare.back().body = {1};
  EXPECT_EQ(stream.outline(prepare), "!|");
}

TEST(BinlogDecoder, DoubtsChildrenOnlyIfTheReferencedColumnChanges) {
  TestStream stream;
  stream.catalog.keys[{"d", "t"}] = {{{"d", "child"}, {"parent"}, {"v"}}};
  EXPECT_EQ(stream.outline(transaction_events(test_columns()[0])), "u|");
  EXPECT_EQ(stream.outline(update_events("0303000105000205")), "u|");
  EXPECT_EQ(stream.outline(update_events("0303000105000106")), "u!|");
  EXPECT_EQ(stream.outline(update_events("0303000105000106", "0200")), "u|");
}

TEST(BinlogDecoder, AppliesAnUpdateThatOmitsAColumnAndDoubtsItUnlessExcluded) {
  TestStream stream;
  stream.feed(update_events("010100010001")).value();
  const auto events = stream.decoder.take_output();
  EXPECT_EQ(events.at(0).row.unchanged, std::vector<size_t>{1});
  EXPECT_EQ(events.at(1).doubt, Doubt::Kind::kUnlogged);
  TestStream excluding;
  excluding.catalog.pipeline_rules.rules = {model::TableRule::parse("exclude-columns", "t.v").value()};
  EXPECT_EQ(excluding.outline(update_events("010100010001")), "u|");
}

TEST(BinlogDecoder, JudgesALoggedStatementByItsTablesUntilATriggerIsDropped) {
  TestStream stream;
  EXPECT_EQ(stream.outline({query_event("DROP TRIGGER g")}), "|");
  EXPECT_EQ(stream.outline({query_event("INSERT INTO e.u SELECT * FROM triggered")}), "|");
  EXPECT_EQ(stream.outline({query_event("DELETE FROM t")}), "!|");
  EXPECT_EQ(stream.outline({query_event("DELETE FROM e.triggered")}), "*|");
  EXPECT_EQ(stream.outline({query_event("INSERT INTO e.u SELECT * FROM e.view")}), "*|");
  EXPECT_EQ(stream.outline({query_event("DROP TRIGGER g")}), "*|");
}

TEST(BinlogDecoder, ReportsAndSkipsTransactionsByGtid) {
  auto events = transaction_events(test_columns()[0]);
  events.insert(events.begin(), tagged_gtid_event());
  TestStream stream;
  EXPECT_EQ(stream.outline(events), "u|");
  EXPECT_EQ(stream.decoder.take_transactions().at(0).end, stream.decoder.boundary());
  stream.decoder.skip(GtidSet::parse("8EB5F8E5-03ee-11f2-8104-02fc00000001:7-29:tag:1").value());
  EXPECT_EQ(stream.outline(events), "|");
}

TEST(BinlogDecoder, ReportsGaps) {
  EXPECT_EQ(TestStream().outline({{EventType::kIncident}}), "*|");
  EXPECT_EQ(TestStream().outline({{EventType{99}}}), "*|");
  EXPECT_EQ(TestStream().feed({rotate_event("b.000001")}).code(), kHistoryLost);
  EXPECT_EQ(TestStream().feed({rotate_event("b.000003")}).code(), kHistoryLost);
}

TEST(BinlogDecoder, HasNoBoundaryPastFourGibibytes) {
  TestStream stream;
  stream.offset = UINT32_MAX - 250;
  EXPECT_EQ(stream.outline(transaction_events(test_columns()[0])), "u");
  EXPECT_EQ(stream.outline({rotate_event("b.000002"), format_event()}), "|");
  EXPECT_EQ(file_of(stream.decoder.boundary()), 2U);
}

TEST(BinlogDecoder, AcceptsEventsWithoutOffsetsInsideATransaction) {
  const auto events = transaction_events(test_columns()[0]);
  for (const auto& [start, expected] : {std::pair{100U, "u|"}, std::pair{UINT32_MAX - 110, "u"}}) {
    TestStream stream;
    stream.offset = start;
    stream.feed({events[0]}).value();
    for (const size_t inner : {1, 2}) stream.decoder.decode(events[inner].framed(0)).value();
    stream.offset = 400;
    EXPECT_EQ(stream.outline({events[3]}), expected);
    EXPECT_EQ(stream.decoder.boundary(), log_position(1, start == 100 ? 500 : 100));
  }
}

TEST(BinlogDecoder, DecodesACompressedTransactionStepByStep) {
  TestStream stream;
  const Buffer payload = payload_event(transaction_events(test_columns()[0], 10'000)).framed(200);
  stream.decoder.decode(payload).value();
  size_t events = 0;
  while (stream.decoder.has_more()) {
    stream.decoder.decode_more().value();
    ASSERT_LT(stream.decoder.output_bytes(), 1000U);
    events += stream.decoder.take_output().size();
  }
  EXPECT_EQ(events, 10'001U);
}

TEST(BinlogValues, RandomDecimalsKeepTheirDigits) {
  std::mt19937 random(2);
  for (int round = 0; round < 1000; ++round) {
    const uint16_t high = 1 + random() % 9999;
    const uint32_t low = random() % 1'000'000'000;
    const uint8_t cents = random() % 100;
    Buffer bytes = from_hex(fmt::format("{:04x}{:08x}{:02x}", high | 0x8000, low, cents));
    const std::string expected = fmt::format("{}{:09}.{:02}", high, low, cents);
    EXPECT_EQ(*unpack_decimal(bytes, 15, 2), expected);
    for (uint8_t& next : bytes) next = ~next;
    EXPECT_EQ(*unpack_decimal(bytes, 15, 2), '-' + expected);
  }
}

TEST(BinlogValues, RefusesJsonThatContainsItselfOrSharesValues) {
  EXPECT_FALSE(binary_json_text(from_hex("0201000700020000")).ok());
  std::string shared = "02";
  for (int depth = 0; depth < 60; ++depth) shared += "02000a00020a00020a00";
  EXPECT_FALSE(binary_json_text(from_hex(shared + "00000400")).ok());
}

}  // namespace

}  // namespace strom::ingest::mysql
