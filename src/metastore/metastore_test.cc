// The contract of Metastore, held by every implementation.
#include "metastore/metastore.h"

#include <gtest/gtest.h>

#include "async/join.h"
#include "async/runtime_testing.h"
#include "async/sim_net.h"
#include "metastore/embedded.h"
#include "metastore/etcd/etcd_testing.h"
#include "metastore/lasting.h"
#include "metastore/simulated.h"
#include "metastore/zookeeper_testing.h"

namespace strom::metastore {
namespace {

using async::Task;

class MetastoreContract : public testing::TestWithParam<std::string> {
 protected:
  void SetUp() override {
    test_ = async::make_test_runtime(GetParam() == "simulated" ? "simulated" : "system");
    if (GetParam() == "simulated") {
      auto& runtime = static_cast<async::SimRuntime&>(test_->runtime());
      service_ = std::make_unique<SimMetastoreService>(runtime.world());
    }
    open();
  }
  void TearDown() override { close(); }

  void open() {
    auto work = [this]() -> Task<void> {
      if (service_) {
        store_ = service_->connect(test_->runtime().loop(0));
        co_return;
      }
      if (GetParam() == "etcd") {
        store_ =
            (co_await open_etcd(test_->runtime(), test_->runtime().loop(0), EtcdProcess::shared().config()))
                .value();
        co_return;
      }
      auto opened = GetParam() == "embedded"
                        ? co_await open_embedded(test_->runtime(), test_->runtime().loop(0),
                                                 test_->directory() + "/meta")
                        : co_await open_zookeeper(test_->runtime(), test_->runtime().loop(0),
                                                  ZooKeeperProcess::shared().config());
      EXPECT_TRUE(opened.ok()) << opened.error().message;
      if (opened.ok()) store_ = std::move(*opened);
    };
    test_->run(work);
    ASSERT_NE(store_, nullptr);
  }
  void close() {
    if (store_ == nullptr) return;
    auto work = [this]() -> Task<void> {
      EXPECT_TRUE((co_await store_->close()).ok());
      store_.reset();
    };
    test_->run(work);
  }

  // Commits and returns the failure, if any.
  CommitFailure commit(std::vector<Operation> operations) {
    CommitFailure failure = CommitFailure::kNone;
    auto work = [&]() -> Task<void> {
      auto outcome = co_await store_->commit(std::move(operations));
      EXPECT_TRUE(outcome.ok()) << outcome.error().message;
      if (outcome.ok()) failure = outcome->failure;
    };
    test_->run(work);
    return failure;
  }
  // "data@version", or "none".
  std::string get(const std::string& path) {
    std::string found;
    auto work = [&]() -> Task<void> {
      auto node = co_await store_->get(path);
      EXPECT_TRUE(node.ok());
      found = *node ? fmt::format("{}@{}", as_text((*node)->data), (*node)->version) : "none";
    };
    test_->run(work);
    return found;
  }
  std::vector<std::string> children(const std::string& path) {
    std::vector<std::string> names;
    auto work = [&]() -> Task<void> { names = (co_await store_->children(path)).value(); };
    test_->run(work);
    return names;
  }
  static Buffer data(std::string_view text) { return {text.begin(), text.end()}; }

  std::unique_ptr<async::TestRuntime> test_;
  std::unique_ptr<SimMetastoreService> service_;
  std::unique_ptr<Metastore> store_;
};

INSTANTIATE_TEST_SUITE_P(Stores, MetastoreContract,
                         testing::Values("embedded", "simulated", "zookeeper", "etcd"),
                         [](const auto& info) { return info.param; });

// Nodes are created once, with their parents; set counts the version up and can demand one.
TEST_P(MetastoreContract, VersionsCountChanges) {
  EXPECT_EQ(get("/a/b"), "none");
  EXPECT_EQ(commit({Operation::create("/a/b", data("1"))}), CommitFailure::kNone);
  EXPECT_EQ(get("/a/b"), "1@0");
  EXPECT_EQ(get("/a"), "@0");
  EXPECT_EQ(commit({Operation::create("/a/b", data("2"))}), CommitFailure::kNodeExists);
  EXPECT_EQ(commit({Operation::set("/a/b", data("2"), 1)}), CommitFailure::kBadVersion);
  EXPECT_EQ(commit({Operation::set("/a/b", data("2"), 0)}), CommitFailure::kNone);
  EXPECT_EQ(get("/a/b"), "2@1");
  EXPECT_EQ(commit({Operation::set("/a/c", data("x"))}), CommitFailure::kNoNode);
  EXPECT_EQ(commit({Operation::put("/a/b", data("3"))}), CommitFailure::kNone);
  EXPECT_EQ(get("/a/b"), "3@2");
}

// A commit takes place wholly or not at all, and later operations see the earlier ones.
TEST_P(MetastoreContract, CommitsAreAtomic) {
  EXPECT_EQ(commit({Operation::create("/epoch", data("1"))}), CommitFailure::kNone);
  EXPECT_EQ(commit({Operation::create("/x", data("1")), Operation::check("/epoch", 7)}),
            CommitFailure::kBadVersion);
  EXPECT_EQ(get("/x"), "none");
  EXPECT_EQ(commit({Operation::check("/epoch", 0), Operation::create("/x/y", data("1")),
                    Operation::set("/x/y", data("2"), 0), Operation::create("/x/z", data("3"))}),
            CommitFailure::kNone);
  EXPECT_EQ(get("/x/y"), "2@1");
  EXPECT_EQ(children("/x"), (std::vector<std::string>{"y", "z"}));
}

// Removing needs a childless node; removing a tree takes all and is fine when nothing is there.
TEST_P(MetastoreContract, RemovesNodesAndTrees) {
  EXPECT_EQ(commit({Operation::create("/t/a/1", data("")), Operation::create("/t/a/2", data("")),
                    Operation::create("/ta", data(""))}),
            CommitFailure::kNone);
  EXPECT_EQ(commit({Operation::remove("/t/a")}), CommitFailure::kNotEmpty);
  EXPECT_EQ(commit({Operation::remove("/t/a/1")}), CommitFailure::kNone);
  EXPECT_EQ(commit({Operation::remove("/t/a/1")}), CommitFailure::kNoNode);
  EXPECT_EQ(commit({Operation::remove_tree("/t"), Operation::remove_tree("/nothing")}), CommitFailure::kNone);
  EXPECT_EQ(get("/t"), "none");
  EXPECT_EQ(get("/t/a/2"), "none");
  EXPECT_EQ(children("/"), (std::vector<std::string>{"ta"}));
}

// What was committed is there in the next session; ephemeral nodes are not.
TEST_P(MetastoreContract, SurvivesAReopen) {
  std::string large(200'000, 'x');
  EXPECT_EQ(commit({Operation::create("/keep", data(large)),
                    Operation::create_ephemeral("/live/me", data("here"))}),
            CommitFailure::kNone);
  EXPECT_EQ(commit({Operation::set("/keep", data(large + "y"))}), CommitFailure::kNone);
  EXPECT_EQ(get("/live/me"), "here@0");
  close();
  open();
  EXPECT_EQ(get("/keep"), large + "y@1");
  EXPECT_EQ(get("/live/me"), "none");
  EXPECT_EQ(get("/live"), "@0");
}

// A watch is called once, for a change of data, of existence, or of the children, also when one takes the
// place of another in one commit; not when it was dropped.
TEST_P(MetastoreContract, WatchesAreCalledOnce) {
  std::atomic<int> called = 0;
  std::atomic<int> dropped = 0;
  std::unique_ptr<Watch> watch;
  auto add = [&](std::string path) {
    auto work = [&]() -> Task<void> {
      watch = store_->watch(path, [&] { ++called; });
      store_->watch(path, [&] { ++dropped; });
      co_return;
    };
    test_->run(work);
  };
  add("/w");
  commit({Operation::create("/other", data(""))});
  EXPECT_EQ(called, 0);
  commit({Operation::create("/w", data(""))});
  test_->run_until([&] { return called == 1; });
  commit({Operation::set("/w", data("1"))});
  EXPECT_EQ(called, 1);
  add("/w");
  commit({Operation::create("/w/child", data(""))});
  test_->run_until([&] { return called == 2; });
  add("/w/child");
  commit({Operation::set("/w/child", data("2"))});
  test_->run_until([&] { return called == 3; });
  add("/w");
  commit({Operation::remove("/w/child"), Operation::create("/w/child", data("3"))});
  test_->run_until([&] { return called == 4; });
  EXPECT_EQ(dropped, 0);
  auto work = [&]() -> Task<void> {
    watch.reset();
    co_return;
  };
  test_->run(work);
}

// Commits that are started together are decided one after the other: of two that create a node, one is
// refused.
TEST_P(MetastoreContract, ConcurrentCommitsAreSerial) {
  int committed = 0;
  auto work = [&]() -> Task<void> {
    std::vector<Task<Result<CommitOutcome>>> commits;
    for (int i = 0; i < 20; ++i) {
      std::vector<Operation> operations;
      operations.push_back(Operation::create(i % 2 == 0 ? "/same" : fmt::format("/n{}", i), data("")));
      commits.push_back(store_->commit(std::move(operations)));
    }
    for (auto& outcome : co_await async::when_all(test_->runtime().loop(0), std::move(commits))) {
      committed += outcome->committed();
    }
  };
  test_->run(work);
  EXPECT_EQ(committed, 11);
}

// Who looks at a store from outside sees what was committed, also while a server uses it, and leaves no
// trace.
TEST(EmbeddedMetastore, IsReadFromOutside) {
  auto test = async::make_test_runtime("system");
  const std::string directory = test->directory() + "/meta";
  auto files = [&] {
    std::vector<std::string> names;
    const auto entries = test->runtime().disk().list(directory);
    for (const auto& entry : entries.ok() ? *entries : std::vector<async::DirectoryEntry>())
      names.push_back(entry.name);
    return names;
  };
  EXPECT_EQ(read_embedded(directory).code(), ErrorCode::kLogStorage);
  EXPECT_EQ(files(), std::vector<std::string>());
  auto work = [&]() -> Task<void> {
    auto store = co_await open_embedded(test->runtime(), test->runtime().loop(0), directory);
    std::vector<Operation> operations;
    operations.push_back(Operation::create("/a/b", Buffer{1, 2}));
    EXPECT_TRUE((co_await (*store)->commit(std::move(operations))).ok());
    const auto before = files();
    const auto nodes = read_embedded(directory);
    EXPECT_TRUE(nodes.ok() && nodes->contains("/a/b") && nodes->at("/a/b").data == Buffer({1, 2}));
    EXPECT_EQ(files(), before);
    EXPECT_TRUE((co_await (*store)->close()).ok());
  };
  test->run(work);
  EXPECT_TRUE(read_embedded(directory).ok());
}

// The session's end takes its ephemeral nodes and tells the client.
TEST(SimMetastore, ExpiredSessionsAreTold) {
  async::SimWorld world(3);
  auto runtime = world.add_machine("a").boot();
  SimMetastoreService service(world);
  auto store = service.connect(runtime->loop(0));
  bool told = false;
  store->on_session_expired([&] { told = true; });
  async::TaskScope scope(runtime->loop(0));
  bool failed = false;
  auto work = [&]() -> Task<void> {
    std::vector<Operation> operations;
    operations.push_back(Operation::create_ephemeral("/me", {}));
    EXPECT_TRUE((co_await store->commit(std::move(operations))).ok());
    EXPECT_NE(service.tree().find("/me"), nullptr);
    service.expire_sessions();
    failed = !(co_await store->get("/me")).ok();
  };
  scope.spawn(work());
  world.run_for(std::chrono::seconds(1));
  EXPECT_TRUE(told);
  EXPECT_TRUE(failed);
  EXPECT_EQ(service.tree().find("/me"), nullptr);
}

Task<void> create_ephemeral(Metastore& store, std::string path) {
  EXPECT_TRUE((co_await store.commit({Operation::create_ephemeral(std::move(path), {})})).ok());
}

Task<void> try_to_read(Metastore& store, bool& read) { read = (co_await store.get("/me")).ok(); }

// A service with time-outs ends the sessions of processes that it does not hear of: cut off, paused, or dead.
// Shorter absences only make calls fail, and news late.
TEST(SimMetastore, SessionsEndWhenNobodyIsHeard) {
  using namespace std::chrono_literals;
  async::SimWorld world(3);
  async::SimMachine& machine = world.add_machine("a");
  auto runtime = machine.boot();
  SimMetastoreService service(world);
  service.set_session_time(2s);
  const auto is_there = [&] { return service.tree().find("/me") != nullptr; };
  async::TaskScope scope(runtime->loop(0));
  int told = 0;
  for (const bool paused : {false, true}) {
    auto store = service.connect(*runtime).value();
    store->on_session_expired([&] { ++told; });
    scope.spawn(create_ephemeral(*store, "/me"));
    world.run_for(10ms);
    const auto leave = [&] { paused ? machine.pause() : world.fabric().cut("a", service.kMachine); };
    const auto come_back = [&] { paused ? machine.resume() : world.fabric().heal("a", service.kMachine); };
    leave();
    bool read = true;
    if (!paused) scope.spawn(try_to_read(*store, read));
    bool changed = false;
    const auto watch = store->watch("/other", [&] { changed = true; });
    service.tree().watches().call("/other");
    world.run_for(1s);
    EXPECT_EQ(read, paused);
    EXPECT_FALSE(changed);
    EXPECT_TRUE(is_there());
    come_back();
    world.run_for(100ms);
    EXPECT_TRUE(changed);
    leave();
    world.run_for(3s);
    EXPECT_FALSE(is_there());
    come_back();
    world.run_for(100ms);
    EXPECT_EQ(told, paused ? 2 : 1);
  }
  auto store = service.connect(*runtime).value();
  scope.spawn(create_ephemeral(*store, "/me"));
  world.run_for(10ms);
  machine.crash(async::Crash::kProcess);
  service.note_crash(runtime->loop(0));
  EXPECT_FALSE(service.connect(*runtime).ok());
  store.reset();
  world.run_for(1s);
  EXPECT_TRUE(is_there());
  world.run_for(2s);
  EXPECT_FALSE(is_there());
}

// When a session has expired, the owner is told, and another begins; whoever watches looks again.
TEST(LastingMetastore, OutlastsItsSessions) {
  async::SimWorld world(3);
  auto runtime = world.add_machine("a").boot();
  SimMetastoreService service(world);
  int sessions = 0;
  int told = 0;
  bool changed = false;
  auto open = [&]() -> Task<Result<std::unique_ptr<Metastore>>> {
    // The second attempt fails, as while no server can be reached.
    if (++sessions == 2) co_return make_error(ErrorCode::kNetwork, "not now");
    co_return service.connect(runtime->loop(0));
  };
  async::TaskScope scope(runtime->loop(0));
  auto work = [&]() -> Task<void> {
    auto store = (co_await open_lasting(runtime->loop(0), open)).value();
    store->on_session_expired([&] { ++told; });
    EXPECT_TRUE((co_await store->commit({Operation::create_ephemeral("/me", {})})).ok());
    const auto watch = store->watch("/elsewhere", [&] { changed = true; });
    service.expire_sessions();
    EXPECT_FALSE((co_await store->get("/me")).ok());
    EXPECT_FALSE(changed);
    co_await async::sleep_until(runtime->loop(0),
                                async::Deadline::after(runtime->loop(0), std::chrono::seconds(5)));
    EXPECT_TRUE(changed);
    EXPECT_EQ((co_await store->get("/me")).value(), std::nullopt);
    EXPECT_TRUE((co_await store->close()).ok());
  };
  scope.spawn(work());
  world.run_for(std::chrono::seconds(10));
  EXPECT_EQ(scope.running(), 0u);
  EXPECT_EQ(told, 1);
  EXPECT_EQ(sessions, 3);
}

}  // namespace
}  // namespace strom::metastore
