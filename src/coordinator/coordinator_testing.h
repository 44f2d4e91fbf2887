// CoordinatorTest: coordinators on the simulator, with tablet servers that register in the metadata store and
// of which a test sees what arrives. Tests only.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>

#include <gtest/gtest.h>

#include "async/sim.h"
#include "coordinator/control_testing.h"
#include "coordinator/coordinator.h"
#include "metastore/simulated.h"
#include "model/features.h"
#include "model/node_paths.h"

namespace strom::coordinator {

template <class T>
async::Task<void> keep(async::Task<T> task, std::optional<T>* result) {
  result->emplace(co_await std::move(task));
}
inline async::Task<void> keep_end(async::Task<void> task, std::optional<bool>* ended) {
  co_await std::move(task);
  ended->emplace(true);
}

class CoordinatorTest : public ::testing::Test {
 protected:
  // A coordinator with its own session of the store.
  struct Instance {
    std::unique_ptr<metastore::Metastore> store;
    std::unique_ptr<Coordinator> coordinator;
  };

  Instance make(Settings settings = {}) {
    Instance made{service_.connect(loop()), nullptr};
    made.coordinator = std::make_unique<Coordinator>(*runtime_, loop(), *made.store, *files_, control_,
                                                     Coordinator::Config{settings, {"c", {}}});
    return made;
  }
  Instance start() {
    Instance made = make();
    EXPECT_EQ(run(made.coordinator->start()).code(), ErrorCode::kNone);
    return made;
  }
  void stop(Instance& instance) {
    std::optional<bool> ended;
    scope_.spawn(keep_end(instance.coordinator->stop(), &ended));
    ASSERT_TRUE(world_.run_until([&] { return ended.has_value(); }, std::chrono::minutes(10)))
        << "stop() does not end";
    run(instance.store->close()).value();
    settle();
    instance.coordinator.reset();
    instance.store.reset();
  }

  // Runs a task to its end.
  template <class T>
  T run(async::Task<T> task) {
    std::optional<T> result;
    scope_.spawn(keep(std::move(task), &result));
    const bool done = world_.run_until([&] { return result.has_value(); }, std::chrono::minutes(10));
    STROM_CHECK(done, "the task does not end");
    return *std::move(result);
  }
  // Starts a task; `result` is set when it ends.
  void begin(async::Task<Status> task, std::optional<Status>& result) {
    scope_.spawn(keep(std::move(task), &result));
  }
  void settle() { world_.run_for(std::chrono::milliseconds(100)); }

  static Buffer node_of(const model::TabletServerRegistration& registration) {
    return to_buffer(model::with_supported_features(registration.to_json()));
  }
  // A tablet server registers itself, with a session of its own; again after it went away.
  void server_up(int32_t id, int64_t registered = 0) {
    server_up(id, model::TabletServerRegistration{.registered = Timestamp(registered)});
  }
  void server_up(int32_t id, const model::TabletServerRegistration& registration) {
    auto& session = servers_[id];
    session = service_.connect(loop());
    auto made = run(session->commit({metastore::Operation::create_ephemeral(
        model::node_paths::tablet_server(ServerId(id)), node_of(registration))}));
    ASSERT_TRUE(made.ok() && made->committed());
    settle();
  }
  void server_down(int32_t id) {
    run(servers_[id]->close()).value();
    settle();
    servers_.erase(id);
  }

  // All at once, so that the coordinator does not see one go before the other.
  void servers_down(const std::vector<int32_t>& ids) {
    for (int32_t id : ids)
      change_at_once(metastore::Operation::remove(model::node_paths::tablet_server(ServerId(id))));
    for (int32_t id : ids) server_down(id);
  }

  // As server_up(), while other work goes on.
  void server_up_during_work(int32_t id) {
    servers_[id] = service_.connect(loop());
    scope_.spawn(keep(servers_[id]->commit({metastore::Operation::create_ephemeral(
                          model::node_paths::tablet_server(ServerId(id)), node_of({}))}),
                      &registered_));
  }
  // What another client of the store does, without the time that it takes.
  void change_at_once(metastore::Operation operation) {
    std::vector<metastore::Tree::Change> changes;
    ASSERT_TRUE(service_.tree().plan({std::move(operation)}, changes).committed());
    service_.tree().apply(changes, metastore::kNoSession);
  }
  // Submits requests that take the store some time, until one is refused, or `count`.
  void fill_queue(Instance& instance, size_t count) {
    for (size_t i = 0; i < count; ++i) {
      std::optional<Status>& answer = answers_.emplace_back();
      begin(instance.coordinator->submit(CreateDatabase{fmt::format("d{}", answers_.size()), {}, false}),
            answer);
      if (answer && !answer->ok()) return;
    }
  }

  static CreateTable table(const std::string& name, int32_t replicas = 1) {
    auto schema = model::SchemaBuilder().column("id", model::DataType::integer()).build().value();
    return {{"fluss", name},
            {.schema = schema,
             .properties = {{std::string(model::kReplicationFactorKey), fmt::to_string(replicas)}}}};
  }
  static TableBucket bucket(int64_t table) { return {TableId(table), std::nullopt, BucketId(0)}; }

  async::EventLoop& loop() { return runtime_->loop(0); }

  async::SimWorld world_{1};
  std::unique_ptr<async::SimRuntime> runtime_ = world_.add_machine("coordinator").boot();
  metastore::SimMetastoreService service_{world_};
  std::unique_ptr<fs::FileSystem> files_ = fs::open_file_system(*runtime_, "/remote").value();
  testing::RecordingControl control_{loop()};
  std::map<int32_t, std::unique_ptr<metastore::Metastore>> servers_;
  std::deque<std::optional<Status>> answers_;  // of fill_queue()
  std::optional<Result<metastore::CommitOutcome>> registered_;
  async::TaskScope scope_{loop()};
};

}  // namespace strom::coordinator
