// Messages and values are decoded exactly or refused, and a replay is told from another history.
#include <random>

#include <gtest/gtest.h>

#include "ingest/postgres/history.h"
#include "ingest/postgres/pgoutput_testing.h"

namespace strom::ingest::postgres {
namespace {

TEST(Pgoutput, DecodesATransactionAndRefusesEachTruncatedMessage) {
  Decoder decoder(scalar_type);
  std::vector<SourceEvent> events;
  for (const std::string& message :
       {messages::begin(100), messages::relation({{oid::kInt4}, {oid::kText}, {oid::kDate}}),
        messages::change('U', messages::row('N', {"1", "u", "infinity"})),
        messages::change('U', messages::row('O', {"1", "old", "n"}) + messages::row('N', {"2", "u", "n"})),
        messages::change('D', messages::row('K', {"2", "n", "n"})), messages::truncate()}) {
    for (size_t size = 0; size < message.size(); ++size)
      EXPECT_FALSE(decoder.decode(as_bytes(message).first(size), events).ok());
    ASSERT_TRUE(decoder.decode(as_bytes(message), events).ok());
  }
  ASSERT_TRUE(decoder.decode(as_bytes(messages::commit(100, 140)), events).ok());
  ASSERT_EQ(events.size(), 5U);
  EXPECT_EQ(events[0].row.unchanged, std::vector<size_t>{1});
  EXPECT_EQ(events[0].row.invalid.at(0).text, "infinity");
  EXPECT_EQ(events[1].row.values, (format::RowValue{{2, "old", nullptr}}));
  EXPECT_EQ(events[2].kind, SourceEvent::Kind::kDelete);
  EXPECT_EQ(events[3].kind, SourceEvent::Kind::kDoubt);
  EXPECT_EQ(events[3].doubt, Doubt::Kind::kTruncated);
  EXPECT_EQ(events[3].position, 100U);
  EXPECT_EQ(events[4].position, 140U);
}

TEST(PostgresValues, KeepsTheSignOfZero) {
  format::Value value;
  ASSERT_TRUE(parse_value("-0", model::DataType::float64(), value));
  EXPECT_EQ(value, format::Value(-0.0));
}

TEST(PostgresValues, RefusesWhatTheTypeCannotHold) {
  using model::DataType;
  const DataType integers = DataType::array(DataType::integer());
  const std::vector<std::pair<std::string, DataType>> cases{{"NaN", DataType::decimal(5, 2)},
                                                            {"24:00:00", DataType::time(3)},
                                                            {"01:00:00.0001", DataType::time(3)},
                                                            {"-infinity", DataType::timestamp()},
                                                            {"294276-12-31 00:00:00", DataType::timestamp()},
                                                            {"32768", DataType::small_int()},
                                                            {"\xff", DataType::string()},
                                                            {"\\x0", DataType::bytes()},
                                                            {"[0:0]={1}", integers},
                                                            {"{{1}}", integers},
                                                            {"{1,}", integers}};
  for (const auto& [text, type] : cases) {
    format::Value value;
    EXPECT_FALSE(parse_value(text, type, value)) << text;
  }
}

TEST(PostgresValues, RandomArraysSurviveBothLevelsOfEscaping) {
  constexpr std::string_view kAlphabet = "\\\"{},N\t\n";
  std::mt19937 random(1);
  const SourceTable table{.columns = {{"a", model::DataType::array(model::DataType::string())},
                                      {"b", model::DataType::string()}}};
  for (int round = 0; round < 500; ++round) {
    format::ArrayValue expected{{nullptr}};
    std::string line = "{NULL";
    while (random() % 3 != 0) {
      std::string element;
      line += ",\"";
      while (random() % 4 != 0) {
        const char c = kAlphabet[random() % kAlphabet.size()];
        element += c;
        if (c == '\\' || c == '"') line += "\\\\";
        line += c == '\\' ? "\\\\" : c == '\t' ? "\\t" : c == '\n' ? "\\n" : std::string(1, c);
      }
      line += '"';
      expected.elements.emplace_back(element);
    }
    line += "}\t\\N\n";
    std::vector<Cell> cells;
    split_copy_line(line, cells);
    ASSERT_EQ(decode_row(cells, table).values, (format::RowValue{{expected, nullptr}})) << round;
    format::Value reread;
    ASSERT_TRUE(parse_value(input_text(expected, table.columns[0].type), table.columns[0].type, reread));
    ASSERT_EQ(reread, format::Value(expected)) << round;
  }
}

TEST(PostgresHistory, AcceptsAReplayButNoOtherTransactions) {
  History first(ServerState{.system = "system"});
  ASSERT_TRUE(first.pass_begin({.commit = 100, .time = 5}).ok());
  ASSERT_TRUE(first.pass_boundary(200).ok());
  const auto restarted = [&](LogPosition confirmed) {
    History history = History::parse(first.to_text()).value();
    history.start_stream(confirmed);
    return history;
  };
  History replay = restarted(10);
  for (const LogPosition commit : {50, 100, 200})
    EXPECT_TRUE(replay.pass_begin({.commit = commit, .time = 5}).ok());
  EXPECT_TRUE(restarted(150).pass_begin({.commit = 200}).ok());
  EXPECT_EQ(restarted(10).pass_begin({.commit = 100, .time = 6}).code(), kHistoryLost);
  EXPECT_EQ(restarted(10).pass_begin({.commit = 300}).code(), kHistoryLost);
  EXPECT_EQ(restarted(10).pass_boundary(101).code(), kHistoryLost);
  EXPECT_EQ(restarted(150).pass_begin({.commit = 160}).code(), kHistoryLost);
  EXPECT_EQ(first.check_server({.system = "system", .flushed = 199}).code(), kHistoryLost);
}

}  // namespace
}  // namespace strom::ingest::postgres
