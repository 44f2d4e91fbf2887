// Runs against a model: files appear, vanish and are rewritten under their old names, runs end at any step,
// and objects get lost. Each checkpoint that is left must have the files of its time.
#include "backup_copy/run.h"

#include <random>

#include <gtest/gtest.h>

#include "async/runtime_testing.h"
#include "backup_copy/verify.h"

namespace strom::backup_copy {
namespace {

using async::Task;

struct ModelFile {
  std::string text;
  int64_t version = 0;
};
using ModelFiles = std::map<std::string, ModelFile>;

Reader model_reader(const ModelFiles& files) {
  return [&files](const std::string& path, uint64_t offset, const SharedBuffer& into, async::Deadline) {
    return async::ready(Result<Slice>(Slice::own(files.at(path).text.substr(offset, into.size()))));
  };
}

class RunModel {
 public:
  RunModel(async::TestRuntime& test, uint64_t seed)
      : loop_(test.runtime().loop(0)),
        vault_(fs::open_file_system(test.runtime(), test.directory() + "/copy").value()),
        random_(seed) {}

  Task<void> play() {
    EXPECT_TRUE((co_await vault_.claim(loop_, Identity("c", {}, ""))).ok());
    EXPECT_EQ((co_await vault_.claim(loop_, Identity("other", {}, ""))).code(), ErrorCode::kInvalidConfig);
    for (now_ = 1; now_ <= 25; ++now_) {
      change_files();
      steps_ = static_cast<int64_t>(random_() % 30);
      (void)co_await copy();
      co_await check_checkpoints(false);
      if (random_() % 3 != 0) continue;
      steps_ = INT64_MAX;
      ++now_;
      EXPECT_TRUE((co_await copy()).ok());
      co_await check_checkpoints(true);
      co_await damage_and_repair();
    }
  }

 private:
  void change_files() {
    for (int i = 0; i < 4; ++i) {
      const std::string path = fmt::format("/r/{}", random_() % 10);
      files_[path] = {std::string(random_() % 3, static_cast<char>('a' + random_() % 26)), ++versions_};
      if (random_() % 4 == 0) files_.erase(path);
    }
  }

  // Returns the number of transferred files.
  Task<Result<uint64_t>> copy() {
    backup_copy::Run run(vault_, loop_, random_(), [this] {
      return steps_-- > 0 ? Status() : Status(Error{ErrorCode::kNetwork, "ended"});
    });
    Checkpoint checkpoint;
    checkpoint.time = checkpoint.recovery_point = model::Timestamp(now_);
    for (const auto& [path, file] : files_)
      checkpoint.files.push_back({path, "", {file.text.size(), 0}, file.version});
    std::vector<File*> wanted;
    wanted.reserve(checkpoint.files.size());
    for (File& file : checkpoint.files) wanted.push_back(&file);
    Progress progress;
    STROM_CO_TRY(co_await run.open());
    STROM_CO_TRY(co_await run.store(wanted, model_reader(files_), progress, [] {}));
    STROM_CO_TRY(co_await run.commit(checkpoint));
    history_[now_] = files_;
    STROM_CO_TRY(co_await run.expire(checkpoint, Millis(6)));
    co_return progress.files;
  }

  Task<void> check_checkpoints(bool has_no_garbage) {
    const std::vector<model::Timestamp> times = (co_await vault_.list(loop_)).value();
    std::set<std::string> used;
    for (const model::Timestamp time : times) {
      const Checkpoint checkpoint = (co_await vault_.choose(loop_, time)).value();
      EXPECT_EQ(checkpoint.files.size(), history_.at(time.value).size());
      for (const File& file : checkpoint.files) {
        const auto bytes = (co_await vault_.files().read(loop_, vault_.path_of(file))).value();
        EXPECT_EQ(bytes ? to_string(*bytes) : "missing", history_.at(time.value).at(file.path).text);
        used.insert(file.object);
      }
    }
    for (const auto& [time, files] : history_) {
      const bool must_stay = time >= history_.rbegin()->first - 6;
      const bool is_there = std::ranges::count(times, model::Timestamp(time)) > 0;
      EXPECT_TRUE(must_stay ? is_there : !is_there || !has_no_garbage) << time;
    }
    const size_t objects =
        (co_await vault_.files().list_tree(loop_, vault_.root() + "/files")).value().size();
    EXPECT_TRUE(!has_no_garbage || objects == used.size());
  }

  Task<void> damage_and_repair() {
    const Checkpoint newest = (co_await vault_.choose(loop_, std::nullopt)).value();
    if (newest.files.empty()) co_return;
    const File& file = newest.files[random_() % newest.files.size()];
    const bool is_removed = file.content.size == 0 || random_() % 2 == 0;
    if (is_removed) {
      (co_await vault_.files().remove(loop_, vault_.path_of(file))).value();
    } else {
      (co_await vault_.files().write(loop_, vault_.path_of(file), Buffer(file.content.size, '?'))).value();
    }
    Progress progress;
    const std::vector<model::Timestamp> times{newest.time};
    const Verification found = (co_await verify(vault_, loop_, times, progress, nullptr)).value();
    EXPECT_TRUE(found.damaged == std::vector<File>{file});
    if (!is_removed) (co_await write_note(vault_, loop_, "damaged/0", found.damaged)).value();
    ++now_;
    const uint64_t transferred = (co_await copy()).value();
    EXPECT_EQ(transferred, 1U);
    co_await check_checkpoints(true);
  }

  async::EventLoop& loop_;
  const Vault vault_;
  std::mt19937_64 random_;
  int64_t now_ = 0;
  int64_t versions_ = 0;
  int64_t steps_ = 0;  // until the run ends
  ModelFiles files_;
  std::map<int64_t, ModelFiles> history_;
};

TEST(RunTest, EveryCheckpointKeepsTheFilesOfItsTime) {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    SCOPED_TRACE(seed);
    const auto test = async::make_test_runtime("simulated", 1, seed);
    RunModel model(*test, seed);
    test->run([&] { return model.play(); });
  }
}

Task<void> transfer_in_parts(fs::FileSystem& files, async::EventLoop& loop) {
  const ModelFiles source{{"big", {std::string((size_t{8} << 20) + 5, 'x') + "end", 0}}};
  const std::string& text = source.at("big").text;
  const std::string to = files.root() + "/big";
  const TransferOptions options{.from = model_reader(source), .to = &files};
  Progress progress;
  for (const Move& wrong : {Move{"big", to, text.size(), 1}, Move{"big", to, text.size() - 1},
                            Move{"big", to, text.size() + 1}}) {
    std::vector<Move> moves{wrong};
    const Status moved = co_await transfer(loop, moves, progress, options);
    EXPECT_EQ(moved.code(), ErrorCode::kCorruptRecord);
    const size_t left = (co_await files.list(loop, files.root())).value().size();
    EXPECT_EQ(left, 0U);
  }
  std::vector<Move> moves{Move{"big", to, text.size()}};
  (co_await transfer(loop, moves, progress, options)).value();
  const auto written = (co_await files.read(loop, to)).value();
  EXPECT_TRUE(written && as_text(*written) == text);
  moves[0].is_done = false;
  (co_await skip_present(loop, files, files.root(), moves, progress)).value();
  EXPECT_TRUE(moves[0].is_done);
}

TEST(TransferTest, CreatesNoFileWithAWrongSizeOrChecksum) {
  const auto test = async::make_test_runtime("system", 1);
  const auto files = fs::open_file_system(test->runtime(), test->directory() + "/to").value();
  test->run([&] { return transfer_in_parts(*files, test->runtime().loop(0)); });
}

}  // namespace
}  // namespace strom::backup_copy
