// Transcripts of advance(). Each file in testdata is a list of commands, and each command is followed by
// "----" and the table after it. With STROM_REWRITE=1, a run writes what it finds into the files. Besides
// the events of parse_event(), there are these commands:
//   table [manual] [keep] [stop]     starts again with a new table, under --repair and --on-truncate
//   reach POSITION                   moves the stream
//   wait HOURS                       lets time pass
//   restart                          loads the table from its checkpoint, as a new worker does
#include "ingest/database/lifecycle.h"

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <random>
#include <sstream>

#include <gtest/gtest.h>

#include "base/source_tree_testing.h"

namespace strom::ingest::database {
namespace {

using PassKind = RunningPass::Kind;

Event parse_event(const std::string& name, const std::string& word, const Lifecycle& table) {
  using enum Doubt::Kind;
  static const std::map<std::string, Doubt::Kind> doubts = {
      {"definition", kDefinition}, {"unlogged", kUnlogged}, {"truncated", kTruncated}, {"swapped", kSwapped}};
  const auto number = static_cast<LogPosition>(std::strtol(word.c_str(), nullptr, 10));
  const model::SourcePosition era = model::era_start(model::era_of(table.state.count) + 1);
  const std::map<std::string, Event> events = {
      {"listed", event::Listed{word}},
      {"missing", event::Missing{}},
      {"drains", event::Drains{number}},
      {"evicted", event::Evicted{}},
      {"waited", event::Waited{}},
      {"restarted", event::Restarted{}},
      {"started", event::Started{{table.state.name, "7"}, number, era, table.state.replace}},
      {"emptied", event::Emptied{}},
      {"copied", event::Copied{number}},
      {"joined", event::Joined{}},
      {"left", event::Left{}},
      {"doubted", event::Doubted{{doubts.contains(word) ? doubts.at(word) : kCascade, word}}},
      {"lost-log", event::LostLog{"gap"}},
      {"interrupted", event::Interrupted{"interrupted", word == "recreates"}},
      {"admission", event::PassBegan{{PassKind::kAdmission}}},
      {"verification", event::PassBegan{{PassKind::kVerification, static_cast<int64_t>(number)}}},
      {"repair", event::PassBegan{{PassKind::kRepair}}},
      {"abandoned", event::PassAbandoned{}},
      {"admitted", event::Admitted{KeyCount{10, 1}}},
      {"finished", event::PassFinished{}},
      {"failed", event::Failed{word}},
      {"broke", event::Broke{word}},
      {"refused", event::Refused{word}}};
  return events.at(name);
}

std::string describe_table(const Lifecycle& table) {
  constexpr std::array kStages = {"waiting", "copying", "held",    "joining", "following", "deferred",
                                  "blocked", "gone",    "stopped", "broken",  "foreign",   "forgotten"};
  constexpr std::array kPasses = {"admission", "verification", "repair"};
  const TableState& state = table.state;
  std::string text = kStages.at(static_cast<size_t>(table.stage));
  if (state.needs_log())
    text += fmt::format(" era={} position={}", model::era_of(state.count), state.position);
  if (table.drains_to) text += fmt::format(" drains-to={}", *table.drains_to);
  if (table.pass) text += fmt::format(" pass={}", kPasses.at(static_cast<size_t>(table.pass->kind)));
  if (!state.unverified.empty()) text += fmt::format(" unverified='{}'", state.unverified.reason);
  if (!state.queued.empty()) text += fmt::format(" queued='{}'", state.queued.reason);
  for (const auto& [name, is_set] :
       {std::pair("replaces", state.replace), std::pair("rejoins", state.rejoins),
        std::pair("recreates", state.recreates), std::pair("keeps-rows", state.keeps_rows),
        std::pair("counted", table.admitted.has_value())}) {
    if (is_set) text += fmt::format(" {}", name);
  }
  return table.error.empty() ? text : fmt::format("{}\nerror: {}", text, table.error);
}

struct TableHistory {
  model::Pipeline pipeline{.name = "shop"};
  model::PipelineRules rules{.auto_repair = true, .on_truncate = model::OnTruncate::kDelete};
  Facts facts{pipeline, rules, true, 0, 100 * 3'600'000};
  Lifecycle table{{.name = {"public", "orders"}, .target = "orders"}};

  TableState stored() const {
    return State::parse_json(State{"source", {table.state}}.to_json()).value().tables.at(0);
  }

  std::string run(const std::string& line) {
    std::string name;
    std::string word;
    std::istringstream(line) >> name >> word;
    if (name == "table") {
      rules.auto_repair = !line.contains("manual");
      rules.on_truncate = line.contains("keep")   ? model::OnTruncate::kKeep
                          : line.contains("stop") ? model::OnTruncate::kStop
                                                  : model::OnTruncate::kDelete;
      table = Lifecycle({.name = table.state.name, .target = "orders"});
      facts.reached = 0;
    } else if (name == "reach") {
      facts.reached = std::stoul(word);
    } else if (name == "wait") {
      facts.now_ms += std::stol(word) * 3'600'000;
    } else if (name == "restart") {
      table = Lifecycle(stored());
    } else {
      advance(table, parse_event(name, word, table), facts);
    }
    return describe_table(table);
  }
};

TEST(Lifecycle, FollowsItsTranscripts) {
  int files = 0;
  for (const auto& entry : std::filesystem::directory_iterator(source_path("src/ingest/database/testdata"))) {
    std::stringstream content;
    content << std::ifstream(entry.path()).rdbuf();
    TableHistory history;
    std::string found;
    for (std::string line, skipped; std::getline(content, line);) {
      found += line + "\n";
      if (line.empty() || line.starts_with('#')) continue;
      while (std::getline(content, skipped) && !skipped.empty()) {
      }
      found += "----\n" + history.run(line) + "\n\n";
    }
    found.pop_back();
    if (std::getenv("STROM_REWRITE") != nullptr) std::ofstream(entry.path()) << found;
    EXPECT_EQ(content.str(), found) << entry.path() << ": if the new outcome is right, set STROM_REWRITE=1";
    ++files;
  }
  EXPECT_GT(files, 0);
}

// Returns the commands that the driver can cause in this stage.
std::vector<std::string> possible_commands(const Lifecycle& table, LogPosition end) {
  std::vector<std::string> commands = {"listed", "listed", "listed problem", "missing", "waited",
                                       "wait 9", "left",   "failed bad",     "restart"};
  const auto add = [&](bool applies, std::initializer_list<std::string> more) {
    if (applies) commands.insert(commands.end(), more);
  };
  const std::string position = std::to_string(end);
  for (int weight = 0; weight < 8; ++weight) {
    add(table.stage == Stage::kWaiting, {"started " + position});
    add(table.stage == Stage::kCopying,
        {table.state.phase == Phase::kEmptying ? "emptied" : "copied " + position});
    add(table.stage == Stage::kJoining, {"joined"});
    add(table.stage == Stage::kHeld && !table.drains_to, {table.pass ? "admitted" : "admission"});
    add(table.following(), {"reach " + position});
    add(table.following() && !table.drains_to && !table.state.unverified.empty(),
        {table.pass ? "finished" : "repair"});
  }
  add(table.state.needs_log(), {"doubted definition", "doubted unlogged", "doubted truncated",
                                "doubted swapped", "lost-log", "interrupted"});
  add(table.following(), {"drains " + position, "drains 0", "abandoned"});
  return commands;
}

// advance() itself asserts that the stage agrees with the state.
TEST(Lifecycle, NoEventLosesADoubtOrTheRowsOfACopiedTable) {
  for (uint32_t seed = 1; seed <= 300; ++seed) {
    std::mt19937 random(seed);
    TableHistory history;
    history.run(seed % 3 == 0 ? "table manual" : "table");
    const Lifecycle& table = history.table;
    for (LogPosition end = 1; end < 100 && table.listed(); ++end) {
      const std::vector<std::string> commands = possible_commands(table, end);
      const std::string& command = commands[random() % commands.size()];
      SCOPED_TRACE(fmt::format("seed {}: {} after {}", seed, command, describe_table(table)));
      const TableState before = table.state;
      history.run(command);
      const bool had_readers = before.phase == Phase::kCopied || before.rejoins;
      if (had_readers) ASSERT_TRUE(table.state.phase == Phase::kCopied || table.state.rejoins);
      if (had_readers && command != "finished" && !before.doubts().empty())
        ASSERT_FALSE(table.state.doubts().empty());
      if (before.needs_log() && table.state.needs_log()) ASSERT_GE(table.state.position, before.position);
      if (table.stage == Stage::kBroken) ASSERT_EQ(Lifecycle(history.stored()).stage, Stage::kBroken);
    }
  }
}

}  // namespace
}  // namespace strom::ingest::database
