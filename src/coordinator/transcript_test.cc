// Transcripts of plan(): each file in testdata is a list of commands, each with what the coordinator decided:
//     # comment
//     command
//     ----
//     output
//     (empty line)
// A command's writes are also committed to a tree of nodes, as the store does, and its changes applied to the
// state. With STROM_REWRITE=1 in the environment, a run writes the outputs that it gets into the files.
// Commands besides the events (transcript_testing.h):
//   settings [epoch=N] [now=MS] [random=N] [max-partitions=N] [max-buckets=N] [buckets=N] [rf=N]
//   [log-tables=no] [snapshots=N]
//
//   state      prints the state
//
//   restart [skip=N]    a new coordinator loads the tree, after N of an older release; prints what it knows
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>

#include <gtest/gtest.h>

#include "async/scope.h"
#include "async/sim.h"
#include "base/source_tree_testing.h"
#include "coordinator/dropped/nodes.h"
#include "coordinator/load.h"
#include "coordinator/transcript_testing.h"
#include "metastore/simulated.h"

namespace strom::coordinator {
namespace {

using testing::Command;

std::filesystem::path testdata() { return source_path("src/coordinator/testdata"); }

template <class T>
async::Task<void> keep_outcome(async::Task<T> task, std::optional<T>& result) {
  result.emplace(co_await std::move(task));
}

// Writes the files that a lease names, as whoever saves one does before.
async::Task<void> write_lease(fs::FileSystem& files, async::EventLoop& loop, LeaseState lease, bool& done) {
  for (const auto& [table, path] : lease.node.files) {
    model::BucketNumbers numbers;
    for (const auto& entry : lease.snapshots) {
      if (entry.first.table == table) numbers.insert(entry);
    }
    const std::string document = model::numbers_to_json(model::NumbersKind::kLease, table, numbers).value();
    (co_await files.write(loop, path, to_buffer(document))).value();
  }
  done = true;
}

class Transcript {
 public:
  Transcript() : service_(world_), runtime_(world_.add_machine("coordinator").boot()) {
    files_ = fs::open_file_system(*runtime_, "/remote").value();
    state_.epoch = CoordinatorEpoch(1);
  }

  std::string run(const Command& command) {
    if (command.name() == "settings") return change_settings(command);
    if (command.name() == "state") return testing::print(state_);
    if (command.name() == "restart") return restart(command.number("skip", 0));
    auto event = testing::parse_event(command);
    if (!event) return "no such command\n";
    if (const auto* lease = std::get_if<SaveLease>(&*event)) write_files(lease->lease);
    await(read_moved_nodes(*service_.connect(loop()), loop(), state_, *event)).value();
    const Plan made = plan(state_, settings_, {*event, now_, random_});
    auto outcome = commit(made.writes);
    if (outcome.committed()) outcome = commit(made.removals);
    std::string text = testing::print(made);
    if (!outcome.committed()) return text + fmt::format("the store refused write {}\n", outcome.failed);
    for (const Change& change : made.changes) apply(state_, change);
    return text + differences();
  }

 private:
  std::string change_settings(const Command& command) {
    state_.epoch = CoordinatorEpoch(static_cast<int32_t>(command.number("epoch", state_.epoch.value)));
    now_ = Timestamp(command.number("now", now_.value));
    random_ = static_cast<uint64_t>(command.number("random", static_cast<int64_t>(random_)));
    auto set = [&](int32_t& setting, std::string_view key) {
      setting = static_cast<int32_t>(command.number(key, setting));
    };
    set(settings_.max_partition_num, "max-partitions");
    set(settings_.max_bucket_num, "max-buckets");
    set(settings_.default_bucket_number, "buckets");
    set(settings_.default_replication_factor, "rf");
    settings_.snapshots_retained =
        static_cast<size_t>(command.number("snapshots", static_cast<int64_t>(settings_.snapshots_retained)));
    settings_.allow_log_tables = command.option("log-tables") != "no";
    return "ok\n";
  }

  void write_files(const LeaseState& lease) {
    bool done = false;
    async::TaskScope scope(runtime_->loop(0));
    scope.spawn(write_lease(*files_, runtime_->loop(0), lease, done));
    STROM_CHECK(world_.run_until([&] { return done; }, std::chrono::minutes(1)), "writing does not end");
    world_.run_for(std::chrono::milliseconds(1));
  }

  async::EventLoop& loop() { return runtime_->loop(0); }

  template <class T>
  T await(async::Task<T> task) {
    std::optional<T> outcome;
    async::TaskScope scope(loop());
    scope.spawn(keep_outcome(std::move(task), outcome));
    STROM_CHECK(world_.run_until([&] { return outcome.has_value(); }, std::chrono::minutes(1)),
                "reading the store does not end");
    world_.run_for(std::chrono::milliseconds(1));
    return *std::move(outcome);
  }

  metastore::CommitOutcome commit(const std::vector<metastore::Operation>& writes) {
    std::vector<metastore::Tree::Change> nodes;
    const auto outcome = service_.tree().plan(writes, nodes);
    if (outcome.committed()) service_.tree().apply(nodes, metastore::kNoSession);
    return outcome;
  }

  State load() { return await(load_state(*service_.connect(loop()), *files_, loop())).value(); }

  std::string restart(int64_t skipped) {
    const CoordinatorEpoch epoch(state_.epoch.value + 1 + static_cast<int32_t>(skipped));
    STROM_CHECK(commit(await(continue_keeping(*service_.connect(loop()), epoch)).value()).committed(),
                "the store refused the epochs of dropped tables");
    state_ = load();
    state_.epoch = epoch;
    return testing::print(state_);
  }

  // What the next coordinator would load is what this one knows. Servers and their failures are not stored,
  // and which replicas of a dropped table are gone already isn't either.
  std::string differences() {
    State known = state_;
    State loaded = load();
    known.servers.clear();
    known.stopping.clear();
    known.failures.clear();
    loaded.epoch = known.epoch;
    for (auto& [key, deletion] : known.deletions) {
      auto found = loaded.deletions.find(key);
      if (found != loaded.deletions.end()) deletion.remaining = found->second.remaining;
    }
    const std::string expected = testing::print(known);
    const std::string found = testing::print(loaded);
    return expected == found ? "" : "the store holds another state:\n" + found;
  }

  async::SimWorld world_{1};
  metastore::SimMetastoreService service_;
  std::unique_ptr<async::SimRuntime> runtime_;
  std::unique_ptr<fs::FileSystem> files_;
  State state_;
  Settings settings_{.remote_data_dir = "/remote"};
  Timestamp now_{1000};
  uint64_t random_ = 0;
};

// The whole file as it should be: what stands in it, with the outputs that the commands have now.
std::string rerun(std::istream& file) {
  Transcript transcript;
  std::string text, line;
  while (std::getline(file, line)) {
    text += line + "\n";
    if (line.empty() || line.starts_with('#')) continue;
    std::string skipped;
    while (std::getline(file, skipped) && !skipped.empty()) {
    }
    text += "----\n" + transcript.run(Command::parse(line)) + "\n";
  }
  while (text.ends_with("\n\n")) text.pop_back();
  return text;
}

class TranscriptTest : public ::testing::TestWithParam<std::string> {};

// Each command of a transcript has the outcome that the file says.
TEST_P(TranscriptTest, SaysWhatTheCoordinatorDecides) {
  const std::filesystem::path path = testdata() / (GetParam() + ".txt");
  std::ifstream file(path);
  ASSERT_TRUE(file.good()) << path;
  std::stringstream content;
  content << file.rdbuf();
  const std::string expected = content.str();
  const std::string found = rerun(content);
  if (std::getenv("STROM_REWRITE") != nullptr) {
    std::ofstream(path) << found;
    return;
  }
  EXPECT_EQ(expected, found) << "if the new outcome is right, run again with STROM_REWRITE=1";
}

std::vector<std::string> transcripts() {
  std::vector<std::string> names;
  for (const auto& entry : std::filesystem::directory_iterator(testdata()))
    names.push_back(entry.path().stem());
  std::ranges::sort(names);
  return names;
}

std::string name_of(const ::testing::TestParamInfo<std::string>& info) { return info.param; }

INSTANTIATE_TEST_SUITE_P(Files, TranscriptTest, ::testing::ValuesIn(transcripts()), name_of);

}  // namespace
}  // namespace strom::coordinator
