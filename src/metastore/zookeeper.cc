#include "metastore/zookeeper.h"

#include <algorithm>

#include "async/join.h"
#include "async/turns.h"
#include "metastore/tree.h"
#include "metastore/watches.h"
#include "metastore/zookeeper_session.h"

namespace strom::metastore {

using async::Task;

namespace {

constexpr int kMostLooks = 30;  // at what a commit concerns, when others change it all the time

class ZooKeeperMetastore final : public Metastore {
 public:
  ZooKeeperMetastore(async::EventLoop& loop, std::shared_ptr<Watches> watches,
                     std::unique_ptr<ZooKeeperSession> session)
      : loop_(loop), watches_(std::move(watches)), session_(std::move(session)), turns_(loop) {}

  Task<Result<std::optional<Node>>> get(std::string path) override {
    co_return co_await session_->get(std::move(path));
  }

  Task<Result<std::vector<std::string>>> children(std::string path) override {
    auto found = STROM_CO_TRY(co_await session_->children(std::move(path)));
    std::vector<std::string> names = std::move(found).value_or(std::vector<std::string>());
    std::ranges::sort(names);
    co_return names;
  }

  Task<Result<CommitOutcome>> commit(std::vector<Operation> operations) override {
    const auto turn = co_await turns_.next();
    if (operations.empty()) co_return CommitOutcome();
    for (int looks = 0; looks < kMostLooks; ++looks) {
      const std::set<std::string> there = STROM_CO_TRY(co_await look(concerned_nodes(operations)));
      const std::vector<Step> steps = steps_of(operations, there);
      const auto refusal = STROM_CO_TRY(co_await session_->commit(steps));
      if (!refusal) co_return CommitOutcome();
      if (const auto outcome = outcome_of(steps[refusal->step], refusal->failure)) co_return *outcome;
    }
    co_return make_error(ErrorCode::kRequestTimeOut,
                         "a ZooKeeper transaction conflicted with concurrent changes {} times; retry",
                         kMostLooks);
  }

  bool connected() const override { return session_->is_connected(); }
  StoreStatus status() const override { return {.kind = StoreKind::kZooKeeper}; }

  std::unique_ptr<Watch> watch(std::string path, std::function<void()> changed) override {
    session_->watch(path);
    return keep_watch(watches_, path, std::move(changed));
  }

  void on_session_expired(std::function<void()> expired) override {
    session_->on_expired(std::move(expired));
  }

  Task<Status> close() override {
    co_await session_->close();
    (void)co_await turns_.next();
    co_return Status();
  }

 private:
  // Those of the nodes that are there. All questions of a round are under way together.
  Task<Result<std::set<std::string>>> look(Concerned concerned) {
    std::set<std::string> there =
        STROM_CO_TRY(co_await look_below(std::move(concerned.trees), concerned.nodes));
    std::set<std::string> seen;
    for (auto round = std::move(concerned.nodes); !round.empty();) {
      std::vector<std::string> paths(round.begin(), round.end());
      std::vector<Task<Result<bool>>> questions;
      for (const std::string& path : paths) questions.push_back(session_->exists(path));
      const auto answers = co_await async::when_all(loop_, std::move(questions));
      seen.merge(round);
      round.clear();
      for (size_t i = 0; i < paths.size(); ++i) {
        if (!answers[i].ok()) co_return answers[i].error();
        if (*answers[i]) {
          there.insert(paths[i]);
        } else if (!seen.contains(parent_of(paths[i]))) {
          round.insert(parent_of(paths[i]));
        }
      }
    }
    co_return there;
  }

  // The same for whole trees. Where one is missing, its parent goes to `missing`.
  Task<Result<std::set<std::string>>> look_below(std::set<std::string> trees,
                                                 std::set<std::string>& missing) {
    std::set<std::string> there;
    for (std::vector<std::string> round(trees.begin(), trees.end()); !round.empty();) {
      std::vector<Task<Result<std::optional<std::vector<std::string>>>>> questions;
      for (const std::string& path : round) questions.push_back(session_->children(path));
      auto answers = co_await async::when_all(loop_, std::move(questions));
      std::vector<std::string> below;
      for (size_t i = 0; i < round.size(); ++i) {
        if (!answers[i].ok()) co_return answers[i].error();
        if (!*answers[i]) {
          missing.insert(parent_of(round[i]));
          continue;
        }
        there.insert(round[i]);
        for (const std::string& name : **answers[i]) below.push_back(round[i] + "/" + name);
      }
      round = std::move(below);
    }
    co_return there;
  }

  async::EventLoop& loop_;
  std::shared_ptr<Watches> watches_;
  std::unique_ptr<ZooKeeperSession> session_;
  async::Turns turns_;
};

}  // namespace

ZooKeeperConfig ZooKeeperConfig::from(const Options& options) {
  std::vector<std::string> digests;
  for (const std::string& password :
       {options.get(option::kZooKeeperPassword), options.get(option::kZooKeeperPreviousPassword)}) {
    if (!password.empty()) digests.push_back(options.get(option::kZooKeeperUser) + ":" + password);
  }
  const bool set_acl = !digests.empty() && options.get(option::kZooKeeperSetAcl);
  return {.servers = options.get(option::kZooKeeperAddress),
          .root = options.get(option::kZooKeeperRoot),
          .session_timeout = options.get(option::kZooKeeperSessionTimeout),
          .connection_timeout = options.get(option::kZooKeeperConnectionTimeout),
          .digests = std::move(digests),
          .set_acl = set_acl};
}

Task<Result<std::unique_ptr<Metastore>>> open_zookeeper(async::Runtime& runtime, async::EventLoop& loop,
                                                        ZooKeeperConfig config) {
  auto watches = std::make_shared<Watches>();
  auto session = STROM_CO_TRY(co_await ZooKeeperSession::open(
      runtime, loop, std::move(config), [watches](const std::string& path) { watches->call(path); }));
  co_return std::unique_ptr<Metastore>(
      std::make_unique<ZooKeeperMetastore>(loop, std::move(watches), std::move(session)));
}

}  // namespace strom::metastore
