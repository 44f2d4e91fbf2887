// A process uses the metadata store only while that is the one it started with.
#include "server/cluster/store_check.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "async/scope.h"
#include "metastore/simulated.h"
#include "model/cluster_marker.h"

namespace strom::server {
namespace {

using metastore::Operation;
using namespace std::chrono_literals;

class StoreCheckTest : public ::testing::Test {
 protected:
  using Store = std::unique_ptr<metastore::Metastore>;

  StoreCheckTest() {
    identity_.set_cluster_id("own");
    mark("own");
  }

  template <class T>
  static async::Task<void> keep_result(async::Task<T> task, std::optional<T>* result) {
    result->emplace(co_await std::move(task));
  }
  template <class T>
  T run(async::Task<T> task) {
    std::optional<T> result;
    scope_.spawn(keep_result(std::move(task), &result));
    const bool done = world_.run_until([&] { return result.has_value(); }, 1min);
    STROM_CHECK(done, "the task does not end");
    return std::move(result).value();
  }
  // What another client of the store does.
  void change(Operation operation) {
    const Store other = service_.connect(loop());
    EXPECT_TRUE(run(other->commit({std::move(operation)})).value().committed());
    run(other->close()).value();
  }
  void mark(const std::string& id) {
    const std::string json = model::ClusterMarker{id}.to_json();
    change(Operation::put(std::string(model::ClusterMarker::kNode), {json.begin(), json.end()}));
  }
  Result<Store> open() { return run(check_.admit(service_.connect(loop()))); }
  // The reason why a new session is refused, or "" if it is not.
  std::string refusal() {
    auto store = open();
    if (store.ok()) run((*store)->close()).value();
    EXPECT_EQ(identity_.issues(loop().now()).size(), store.ok() ? 0U : 1U);
    return store.ok() ? "" : store.error().message;
  }
  // Rolls the counter back by one commit, and then forward again.
  void expect_last_commit_is_known() {
    const int32_t version = service_.tree().find(counter_)->node.version;
    change(Operation::remove(counter_));
    for (int32_t older = 0; older < version; ++older) change(Operation::put(counter_, {}));
    EXPECT_THAT(refusal(), ::testing::HasSubstr("rolled back"));
    change(Operation::put(counter_, {}));
    EXPECT_EQ(refusal(), "");
  }
  async::EventLoop& loop() { return runtime_->loop(0); }

  const std::string counter_ = "/strom/commits/3";
  async::SimWorld world_{1};
  std::unique_ptr<async::SimRuntime> runtime_ = world_.add_machine("machine").boot();
  metastore::SimMetastoreService service_{world_};
  async::TaskScope scope_{loop()};
  Identity identity_;
  StoreCheck check_{loop(), identity_, model::ServerId(3)};
};

TEST_F(StoreCheckTest, RefusesNewSessionsUntilTheStoreMatchesAgain) {
  EXPECT_EQ(refusal(), "");
  mark("other");
  EXPECT_THAT(refusal(), ::testing::HasSubstr("store belongs to cluster other"));
  change(Operation::remove(std::string(model::ClusterMarker::kNode)));
  EXPECT_THAT(refusal(), ::testing::HasSubstr("has no cluster ID"));
  mark("own");
  change(Operation::put("/strom/features/later", {}));
  EXPECT_THAT(refusal(), ::testing::HasSubstr("feature 'later'"));
  change(Operation::remove("/strom/features/later"));
  EXPECT_EQ(refusal(), "");
}

TEST_F(StoreCheckTest, EndsTheSessionOfAnEmptiedStoreAndWritesNothing) {
  const Store store = open().value();
  int expirations = 0;
  store->on_session_expired([&expirations] { ++expirations; });
  world_.run_for(1s);
  change(Operation::remove_tree("/strom"));
  EXPECT_FALSE(run(store->commit({Operation::put("/table", {})})).ok());
  EXPECT_FALSE(run(store->get("/table")).ok());
  EXPECT_EQ(service_.tree().find("/table"), nullptr);
  EXPECT_EQ(expirations, 1);
  run(store->close()).value();
}

// Commits interleave with the periodic checks. None is counted twice, and the loss of the last is noticed.
TEST_F(StoreCheckTest, TellsARollbackByOneCommitFromTheCurrentStore) {
  for (int round = 0; round < 20; ++round) {
    const Store store = open().value();
    for (uint64_t left = world_.random(1, 8); left > 0; --left) {
      world_.run_for(std::chrono::milliseconds(world_.random(0, 1) * world_.random(4990, 5010)));
      ASSERT_TRUE(run(store->commit({Operation::put("/table", {})})).value().committed());
    }
    run(store->close()).value();
    expect_last_commit_is_known();
  }
}

TEST_F(StoreCheckTest, CountsConcurrentCommitsBeforeThePeriodicCheck) {
  const Store store = open().value();
  world_.run_for(1s);
  std::array<std::optional<Result<metastore::CommitOutcome>>, 3> outcomes;
  for (auto& outcome : outcomes)
    scope_.spawn(keep_result(store->commit({Operation::put("/table", {})}), &outcome));
  world_.run_for(1s);
  run(store->close()).value();
  expect_last_commit_is_known();
}

// All coordinators share one counter.
TEST_F(StoreCheckTest, CountsItsCommitAfterThoseOfAPredecessor) {
  const Store store = open().value();
  world_.run_for(1s);
  change(Operation::put(counter_, {}));
  ASSERT_TRUE(run(store->commit({Operation::put("/table", {})})).value().committed());
  world_.run_for(1s);
  run(store->close()).value();
  expect_last_commit_is_known();
}

}  // namespace
}  // namespace strom::server
