// The session's state machine, by the messages that it sends for scripted input. The process tests compare it
// with PostgreSQL.
#include <random>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "pg/session_testing.h"

namespace strom::pg::scripted {
namespace {

using ::testing::EndsWith;

// One word per message, after the first ReadyForQuery: its type, and what matters of its body.
std::string transcript(std::string_view input) {
  const std::string output = respond(input);
  std::string words;
  for (std::string_view rest = std::string_view(output).substr(6); !rest.empty();) {
    const size_t size = pgwire::message_size(rest).value().value();
    const char type = rest.front();
    std::string body(rest.substr(pgwire::kHeaderBytes, size - pgwire::kHeaderBytes));
    rest.remove_prefix(size);
    if (type == 'E' || type == 'N') body = pgwire::decode_diagnostic(body).value().sqlstate;
    if (type == 'D') body.erase(0, 6);
    if (type == 'T' || type == 't') body.clear();
    if (body.ends_with('\0')) body.pop_back();
    std::ranges::replace(body, '\0', '=');
    words += fmt::format("{}{}{}{}", words.empty() ? "" : " ", type, body.empty() ? "" : ":", body);
  }
  return words;
}

std::string synced(const std::string& messages) { return messages + message('S'); }

TEST(SessionTest, RunsTheStatementsOfAQueryUntilOneFails) {
  EXPECT_EQ(transcript(query("SELECT 1;; /* ; */ SELECT ';#' FROM t; SELECT #! FROM t; SELECT 2")),
            "T D:1 C:SELECT 1 T D:1 C:SELECT 1 T D:1 E:22012 Z:I");
  EXPECT_EQ(transcript(query(" ; -- nothing")), "I Z:I");
}

TEST(SessionTest, SplitsALongTextInSteps) {
  std::string list;
  for (int i = 0; i < 10'000; ++i) list += "a,";
  EXPECT_EQ(
      transcript(query(std::string(10'000, ';') + "SELECT " + list + "# FROM t; SELECT " + list + "$0")),
      "T D:1 C:SELECT 1 E:42P02 Z:I");
}

TEST(SessionTest, SkipsToSyncAfterAnError) {
  EXPECT_EQ(transcript(synced(bind_portal("", "missing") + parse("a", "SELECT 1") + query("SELECT 2")) +
                       synced(bind_portal("", "a"))),
            "E:26000 Z:I E:26000 Z:I");
}

TEST(SessionTest, SuspendsAPortalAtItsRowLimitAndDropsItWithTheTransaction) {
  const std::string open = parse("", "SELECT ### FROM t") + bind_portal("p", "") + execute("p", 2);
  EXPECT_EQ(transcript(synced(open + execute("p", 1) + execute("p", 1))),
            "1 2 D:1 D:2 s D:3 s C:SELECT 0 Z:I");
  EXPECT_EQ(transcript(synced(open) + synced(execute("p"))), "1 2 D:1 D:2 s Z:I E:34000 Z:I");
  EXPECT_EQ(transcript(query("BEGIN") + synced(open) + synced(execute("p"))),
            "C:BEGIN Z:T 1 2 D:1 D:2 s Z:T D:3 C:SELECT 1 Z:T");
}

TEST(SessionTest, ReportsAnErrorOnlyAfterTheRowsBeforeIt) {
  EXPECT_EQ(transcript(synced(parse("", "SELECT ##! FROM t") + bind_portal("", "") + execute("", 1) +
                              execute("", 5))),
            "1 2 D:1 s D:2 E:22012 Z:I");
}

TEST(SessionTest, AFailedTransactionAcceptsOnlyItsEnd) {
  EXPECT_EQ(
      transcript(query("BEGIN; SAVEPOINT a; DELETE FROM t") + query("SELECT 1") +
                 query("ROLLBACK TO a; RELEASE a") + query("RELEASE a") + query("COMMIT")),
      "C:BEGIN C:SAVEPOINT E:25006 Z:E E:25P02 Z:E C:ROLLBACK C:RELEASE Z:T E:3B001 Z:E C:ROLLBACK Z:I");
}

TEST(SessionTest, SettingsFollowTransactionsAndAreReportedOnce) {
  EXPECT_EQ(
      transcript(query("BEGIN; SET application_name = a; SET LOCAL application_name = b") + query("COMMIT") +
                 query("SET application_name = c; SELECT ! FROM t") + query("SHOW application_name")),
      "C:BEGIN C:SET C:SET S:application_name=b Z:T C:COMMIT S:application_name=a Z:I "
      "C:SET T E:22012 Z:I T D:a C:SHOW Z:I");
}

TEST(SessionTest, EndsAtAHeaderThatItCannotServe) {
  EXPECT_EQ(transcript("?"), "E:08P01");
  EXPECT_EQ(transcript(std::string("Q\0\0\0\3", 5)), "E:08P01");
  EXPECT_EQ(transcript("Q\x7f\xff\xff\xff"), "E:54000");
}

TEST(SessionTest, SurvivesAMalformedBody) {
  EXPECT_EQ(transcript(message('Q', {}, "no end") + synced(message('B', {"", ""})) + query("SELECT 7")),
            "E:08P01 Z:I E:08P01 Z:I T D:7 C:SELECT 1 Z:I");
}

TEST(SessionTest, BoundsWhatAClientCanMakeItKeep) {
  std::string statements;
  std::string portals = parse("", "SELECT 1");
  for (size_t i = 0; i <= Portals::kMaxPortals; ++i) {
    statements += parse(std::to_string(i), "SELECT " + std::string(10'000, 'x'));
    portals += bind_portal(std::to_string(i), "");
  }
  EXPECT_THAT(transcript(synced(statements) + query("DEALLOCATE ALL") + synced(parse("0", "SELECT 1"))),
              EndsWith("1 E:53200 Z:I C:DEALLOCATE ALL Z:I 1 Z:I"));
  EXPECT_THAT(transcript(synced(portals)), EndsWith("2 E:54000 Z:I"));
  EXPECT_EQ(transcript(query("SET a.b = '" + std::string(Settings::kMaxBytes, 'x') + "'")), "E:54000 Z:I");
}

TEST(SessionTest, AnswersEverySyncWhereverTheInputIsCut) {
  const std::vector<std::string> messages{parse("", "SELECT ## FROM t"),
                                          parse("a", "SELECT #! FROM t"),
                                          parse("b", "COMMIT"),
                                          parse("", "DISCARD ALL"),
                                          parse("", "EXECUTE a"),
                                          parse("", "SHOW ALL"),
                                          bind_portal("", ""),
                                          bind_portal("p", "a"),
                                          bind_portal("", "b"),
                                          execute(""),
                                          execute("p", 1),
                                          message('D', {"P"}),
                                          message('D', {"Sa"}),
                                          message('C', {"Pp"}),
                                          message('H'),
                                          synced(""),
                                          synced(""),
                                          synced("") + query("BEGIN"),
                                          synced("") + query("ROLLBACK")};
  for (uint32_t seed = 0; seed < 100; ++seed) {
    std::mt19937 random(seed);
    std::string input;
    size_t cycles = 0;
    for (int i = 0; i < 40; ++i) {
      const std::string& next = messages[random() % messages.size()];
      input += next;
      cycles += next.front() != 'S' ? 0 : next.size() == pgwire::kHeaderBytes ? 1 : 2;
    }
    ASSERT_EQ(respond(input, 1 + random() % 9), respond(input)) << "seed " << seed;
    const std::string words = transcript(input);
    size_t ready = 0;
    for (size_t at = words.find("Z:"); at != std::string::npos; at = words.find("Z:", at + 1)) ++ready;
    ASSERT_EQ(ready, cycles) << "seed " << seed;
  }
}

TEST(SessionMemoryTest, OtherSessionsKeepTheirGuaranteedPart) {
  PortMemory port{.limit = 4000};
  std::deque<SessionMemory> sessions;
  for (int i = 0; i < 4; ++i)
    ASSERT_FALSE(sessions.emplace_back(port).change(0, SessionMemory::kGuaranteedBytes + 1000));
  Charge charge(sessions.emplace_back(port));
  EXPECT_FALSE(charge.resize(SessionMemory::kGuaranteedBytes));
  EXPECT_TRUE(charge.resize(SessionMemory::kGuaranteedBytes + 1));
  ASSERT_FALSE(sessions.front().change(1000, 0));
  EXPECT_FALSE(charge.resize(SessionMemory::kGuaranteedBytes + 1000));
}

TEST(SettingsTest, AppliesStartupOptionsAndResolvesTheSearchPath) {
  Settings settings(std::make_shared<const SessionFacts>(SessionFacts{.user = "alice", .schema = "shop"}));
  ASSERT_FALSE(settings.set_from_startup(
      {{"application_name", "direct"},
       {"options", R"(-c search_path="$user",pg_catalog,public,\ "A""b" --statement-timeout=1.5s )"
                   "-capplication_name=option"}}));
  EXPECT_THAT(settings.search_path(), ::testing::ElementsAre("shop", "A\"b"));
  EXPECT_EQ(settings.statement_timeout(), Millis(1500));
  EXPECT_EQ(settings.find("APPLICATION_NAME")->second, "direct");
  EXPECT_EQ(settings.set_from_startup({{"options", "-x"}})->sqlstate, "42601");
  EXPECT_EQ(settings.set("search_path", "a b")->sqlstate, "22023");
}

}  // namespace
}  // namespace strom::pg::scripted
