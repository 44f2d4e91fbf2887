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
  // Returns a character per event: u for an upsert, ! for a break and | for a boundary.
  std::string outline(const std::vector<TestEvent>& events) {
    feed(events).value();
    std::string text;
    for (const SourceEvent& event : decoder.take_output()) text += "ud!|"[static_cast<int>(event.kind)];
    return text;
  }

  FakeCatalog catalog;
  uint32_t offset = 100;
  BinlogDecoder decoder{{.mariadb = true}, catalog, log_position(1, offset)};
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

TEST(BinlogDecoder, BreaksOnRowsThatWereNotCommitted) {
  const TestEvent begin = query_event("BEGIN"), savepoint = query_event("SAVEPOINT a");
  const TestEvent undo = query_event("ROLLBACK TO a"), commit = query_event("COMMIT");
  const TestEvent map = table_map_event(test_columns()[0]), row = insert_event(test_columns()[0]);
  EXPECT_EQ(TestStream().outline({begin, map, row, savepoint, undo, commit}), "u|");
  EXPECT_EQ(TestStream().outline({begin, savepoint, map, row, undo, commit}), "u!|");
  EXPECT_EQ(TestStream().outline({begin, map, row, query_event("ROLLBACK")}), "u!|");
  EXPECT_EQ(TestStream().outline({begin, map, row, rotate_event("b.000002")}), "u!");
  EXPECT_EQ(TestStream().outline({query_event("XA START 'x'"), map, row, {EventType::kXaPrepare}}), "!|");
}

TEST(BinlogDecoder, ReportsGaps) {
  EXPECT_EQ(TestStream().outline({{EventType::kIncident}}), "!|");
  EXPECT_EQ(TestStream().outline({{EventType{99}}}), "!|");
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
