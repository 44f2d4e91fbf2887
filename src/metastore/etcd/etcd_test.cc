// What a real etcd adds to the contract. tests/process/cluster/test_etcd_faults.py has the faults of three
// members.
#include "metastore/etcd/etcd.h"

#include <gmock/gmock.h>

#include "async/join.h"
#include "async/run_blocking.h"
#include "async/runtime_testing.h"
#include "metastore/etcd/admin.h"
#include "metastore/etcd/etcd_testing.h"

namespace strom::metastore {
namespace {

using async::Task;
using ::testing::HasSubstr;
using namespace std::chrono_literals;

class Etcd : public ::testing::Test {
 protected:
  async::EventLoop& loop() { return test_->runtime().loop(0); }
  template <class F>
  auto run(F make) {
    return async::run_blocking(loop(), make);
  }
  void on_loop(const std::function<void()>& work) {
    run([&work] { return work(), async::ready(true); });
  }

  void TearDown() override {
    for (auto& store : stores_) EXPECT_TRUE(run([&] { return store->close(); }).ok());
    on_loop([this] {
      watches_.clear();
      stores_.clear();
      admin_.reset();
    });
  }

  Result<std::unique_ptr<Metastore>> try_open(const EtcdConfig& config) {
    return run([&] { return open_etcd(test_->runtime(), loop(), config); });
  }
  Metastore& open(const EtcdConfig& config = EtcdProcess::shared().config()) {
    Metastore& store = *stores_.emplace_back(try_open(config).value());
    on_loop([&] { store.on_session_expired([this] { ++expired_; }); });
    return store;
  }
  void compact(const EtcdConfig& config) {
    admin_ = run([&] { return EtcdAdmin::open(test_->runtime(), loop(), config); }).value();
    const int64_t revision = run([&] { return admin_->revision(); }).value();
    run([&] { return admin_->compact(revision); }).value();
  }
  Result<CommitOutcome> try_commit(Metastore& store, std::vector<Operation> operations) {
    return run([&] { return store.commit(std::move(operations)); });
  }
  void commit(Metastore& store, Operation operation) {
    EXPECT_TRUE(try_commit(store, {std::move(operation)}).value().committed());
  }
  Result<std::optional<Node>> get(Metastore& store, const std::string& path) {
    return run([&] { return store.get(path); });
  }
  bool exists(Metastore& store, const std::string& path) { return get(store, path).value().has_value(); }
  void watch(Metastore& store, const std::string& path) {
    on_loop([&] { watches_.push_back(store.watch(path, [this] { ++changes_; })); });
  }
  void await_changes(int count) {
    test_->run_until([&] { return changes_ == count; });
  }

  EtcdProcess& server_ = EtcdProcess::shared();
  std::unique_ptr<async::TestRuntime> test_ = async::make_test_runtime("system");
  std::vector<std::unique_ptr<Metastore>> stores_;
  std::vector<std::unique_ptr<Watch>> watches_;
  std::unique_ptr<EtcdAdmin> admin_;
  std::atomic<int> changes_ = 0;
  std::atomic<int> expired_ = 0;
};

TEST_F(Etcd, SessionsAndWatchesSurviveARestart) {
  Metastore& first = open();
  Metastore& second = open();
  commit(first, Operation::create_ephemeral("/live", {}));
  watch(first, "/w");
  server_.kill();
  server_.start();
  commit(second, Operation::create("/w", {}));
  await_changes(1);
  EXPECT_TRUE(exists(second, "/live"));
  EXPECT_EQ(expired_, 0);
}

TEST_F(Etcd, SessionsEndWithoutAServer) {
  EtcdConfig config = server_.config();
  config.session_timeout = 2s;
  Metastore& lost = open(config);
  commit(lost, Operation::create_ephemeral("/me", {}));
  server_.kill();
  test_->run_until([&] { return expired_ == 1; });
  server_.start();
  EXPECT_THAT(get(lost, "/me").error().message, HasSubstr("has ended"));
  Metastore& other = open();
  test_->run_until([&] { return !exists(other, "/me"); });
}

TEST_F(Etcd, AnEphemeralNodeBelongsToItsLastCreator) {
  Metastore& first = open();
  Metastore& second = open();
  commit(first, Operation::create_ephemeral("/changed", {}));
  commit(first, Operation::create_ephemeral("/taken", {}));
  commit(second, Operation::set("/changed", {1}));
  EXPECT_TRUE(try_commit(second, {Operation::remove("/taken"), Operation::create_ephemeral("/taken", {})})
                  ->committed());
  run([&] { return first.close(); }).value();
  EXPECT_FALSE(exists(second, "/changed"));
  EXPECT_TRUE(exists(second, "/taken"));
}

TEST_F(Etcd, CachedVersionsYieldToTheWritesOfOthers) {
  EtcdConfig config = server_.config();
  config.caches_versions = true;
  Metastore& caching = open(config);
  Metastore& other = open();
  commit(caching, Operation::put("/p/n", {1}));
  commit(caching, Operation::put("/p/n", {2}));
  EXPECT_EQ(get(other, "/p/n").value()->version, 1);
  commit(other, Operation::put("/p/n", {3}));
  commit(caching, Operation::put("/p/n", {4}));
  EXPECT_EQ(get(other, "/p/n").value()->version, 3);
  commit(other, Operation::remove_tree("/p"));
  commit(caching, Operation::put("/p/n", {5}));
  EXPECT_EQ(get(other, "/p/n").value()->version, 0);
  EXPECT_TRUE(exists(other, "/p"));
  const auto fenced = try_commit(caching, {Operation::check("/p", 7), Operation::put("/p/n", {6})});
  EXPECT_FALSE(fenced.value().committed());
  EXPECT_EQ(get(other, "/p/n").value()->data, Buffer{5});
}

TEST_F(Etcd, TheNextSessionFencesTheLast) {
  const auto memory = std::make_shared<EtcdMemory>();
  const EtcdConfig config = server_.config();
  for (int i = 0; i < 2; ++i)
    stores_.push_back(run([&] { return open_etcd(test_->runtime(), loop(), config, memory); }).value());
  EXPECT_EQ(try_commit(*stores_[0], {Operation::put("/late", {})}).code(), ErrorCode::kNetwork);
  EXPECT_FALSE(exists(*stores_[1], "/late"));
}

TEST_F(Etcd, CommitsTogetherWithOthers) {
  constexpr int kCommits = 40;
  const std::array stores{&open(), &open()};
  const auto outcomes = run([&] {
    std::vector<Task<Result<CommitOutcome>>> tasks;
    tasks.reserve(kCommits);
    for (int i = 0; i < kCommits; ++i) {
      tasks.push_back(stores[i % 2]->commit(
          {i % 3 == 0 ? Operation::remove_tree("/t") : Operation::put(fmt::format("/t/a/{}", i % 4), {}),
           Operation::put("/count", {})}));
    }
    return async::when_all(loop(), std::move(tasks));
  });
  for (const auto& outcome : outcomes) EXPECT_TRUE(outcome.value().committed());
  EXPECT_EQ(get(*stores[0], "/count").value()->version, kCommits - 1);
}

TEST_F(Etcd, AWatchWhoseHistoryWasCompactedIsCalled) {
  Metastore& watcher = open();
  Metastore& writer = open();
  for (int i = 0; i < 3; ++i) commit(writer, Operation::put("/other", {}));
  compact(server_.config());
  watch(watcher, "/w");
  await_changes(1);
  watch(watcher, "/w");
  commit(writer, Operation::put("/w/child", {}));
  await_changes(2);
}

TEST_F(Etcd, WatchesManyAndLongPaths) {
  Metastore& store = open();
  std::vector<Operation> operations;
  for (int i = 0; i < 200; ++i) {
    const std::string path = fmt::format("/w/{}{}", i, std::string(i % 10 == 0 ? 600 : 0, 'x'));
    watch(store, path);
    operations.push_back(Operation::create(path + "/child", {}));
  }
  EXPECT_TRUE(try_commit(store, operations)->committed());
  await_changes(200);
}

TEST_F(Etcd, TakesLargeCommitsAndRefusesHugeOnes) {
  Metastore& store = open();
  std::vector<Operation> operations(3000);
  for (size_t i = 0; i < operations.size(); ++i)
    operations[i] = Operation::create(fmt::format("/many/{}", i), {});
  EXPECT_TRUE(try_commit(store, operations)->committed());
  EXPECT_EQ(run([&] { return store.children("/many"); })->size(), operations.size());
  commit(store, Operation::remove_tree("/many"));
  commit(store, Operation::put("/large", Buffer(5 << 20)));
  EXPECT_EQ(try_commit(store, {Operation::put("/large", Buffer(7 << 20))}).code(),
            ErrorCode::kRecordTooLarge);
  EXPECT_EQ(get(store, "/large").value()->data.size(), size_t{5} << 20);
}

TEST_F(Etcd, AFullStoreIsReadAndRecovered) {
  std::vector<std::string> flags = required_etcd_flags();
  flags.emplace_back("--quota-backend-bytes=1048576");
  const EtcdProcess small(flags);
  EtcdConfig config = small.config();
  Metastore& store = open(config);
  int32_t version = -1;
  Result<CommitOutcome> outcome = CommitOutcome();
  while ((outcome = try_commit(store, {Operation::put("/n", Buffer(100'000))})).ok()) ++version;
  EXPECT_THAT(outcome.error().message, HasSubstr("strom metadata compact"));
  EXPECT_EQ(get(store, "/n").value()->version, version);
  config.read_only = true;
  EXPECT_TRUE(exists(open(config), "/n"));

  compact(config);
  StoreStatus status;
  test_->run_until([&] { return !(status = run([&] { return admin_->status(); }).value()).alarms.empty(); });
  EXPECT_EQ(status.members.at(0).quota_bytes, 1048576);
  run([&] { return admin_->defragment(status.members.at(0)); }).value();
  run([&] { return admin_->disarm(); }).value();
  commit(store, Operation::set("/n", {}, version));
  EXPECT_EQ(expired_, 0);
}

TEST_F(Etcd, AnEmptiedOrRolledBackStoreGivesNoResult) {
  for (const bool emptied : {true, false}) {
    EtcdProcess own;
    const std::string data = own.data_directory();
    Metastore& store = open(own.config());
    own.kill();
    std::filesystem::copy(data, data + "-copy", std::filesystem::copy_options::recursive);
    own.start();
    commit(store, Operation::create("/n", {}));
    own.kill();
    std::filesystem::remove_all(data);
    if (!emptied) std::filesystem::rename(data + "-copy", data);
    own.start();
    EXPECT_THAT(get(store, "/n").error().message, HasSubstr(emptied ? "lease has expired" : "rolled back"));
  }
  EXPECT_EQ(expired_, 2);
}

TEST_F(Etcd, SaysWhyItCannotBeOpened) {
  EtcdProcess defaults(std::vector<std::string>{});
  EtcdConfig config = defaults.config();
  EXPECT_THAT(try_open(config).error().message,
              HasSubstr("with --max-txn-ops=32768 --max-request-bytes=8388608"));
  const EtcdProcess generous({"--max-txn-ops=40000", "--max-request-bytes=9000000"});
  EXPECT_FALSE(exists(open(generous.config()), "/n"));
  EXPECT_THAT(try_open({.endpoints = generous.config().endpoints + "," + config.endpoints}).error().message,
              HasSubstr("different etcd clusters"));
  defaults.kill();
  config.connection_timeout = 300ms;
  EXPECT_THAT(try_open(config).error().message, HasSubstr("strom.etcd.endpoints"));
  for (const char* endpoints : {"", "nonsense", "a:1,,b:2", "https://a:1", "ftp://a:1", "a\r\nb:1"})
    EXPECT_EQ(try_open({.endpoints = endpoints}).code(), ErrorCode::kInvalidConfig) << endpoints;
}

}  // namespace
}  // namespace strom::metastore
