// How a server stops: when others lead its buckets, first what lets work in, then what waits, then what holds
// data, last what it is held in.
#include "async/join.h"
#include "base/logging.h"
#include "coordinator/ingest/pipelines.h"
#include "coordinator/lake/lake.h"
#include "server/cluster/readiness.h"
#include "server/groups_lifecycle.h"
#include "server/kafka_lifecycle.h"
#include "server/server.h"
#include "server/status/status_service.h"
#include "server/transactions_lifecycle.h"
#include "server/wal/service.h"

namespace strom::server {

using async::Task;

namespace {

// What runs ends by itself, mostly at once. Writers that wait for replicas which are gone, and states that
// are rebuilt, would take as long as they like; who stops a machine does not wait for them.
constexpr async::Duration kPatience = std::chrono::seconds(5);

using Done = std::shared_ptr<async::Completion<bool>>;

Task<void> run_and_say(Task<void> work, Done done) {
  co_await std::move(work);
  done->set(true);
}

// Requests of one shard's connections wait for replicas of all.
Task<void> stop_opening(Shard& shard) {
  if (shard.tablet != nullptr) shard.tablet->replicas.stop_opening();
  request_kafka_stop(shard);
  request_transactions_stop(shard);
  request_groups_stop(shard);
  co_return;
}

Task<void> stop_connections(Shard& shard) {
  if (shard.tablet != nullptr) shard.tablet->waits.cancel_all();
  if (shard.host != nullptr) co_await shard.host->stop();
}

Task<void> stop_calls(Shard& shard) {
  co_await shard.scope.stop();
  co_await stop_kafka(shard);
  co_await stop_transactions(shard);
  co_await stop_groups(shard);
  if (shard.tablet != nullptr) {
    co_await shard.tablet->replicas.stop_fetching();
    co_await shard.tablet->isr.stop();
  }
  co_await shard.peers.close();
}

Task<void> close_replicas(Shard& shard) {
  if (shard.tablet == nullptr) co_return;
  co_await shard.tablet->replicas.close();
  co_await shard.tablet->remote_logs.stop();
}

// All that works with replicas.
Task<bool> stop_work(Task<void> connections, TabletRole* tablet, CoordinatorRole* coordinator,
                     async::WaitList& stopped) {
  co_await std::move(connections);
  if (tablet != nullptr) co_await tablet->stop_work();
  if (coordinator != nullptr) co_await coordinator->stop();
  stopped.notify_all();
  co_return true;
}

}  // namespace

// A shard's own scope may be the thing that stops: the work gets one that lives just as long as it.
Task<void> Server::on_each_shard(Task<void> (*stop)(Shard&)) {
  for (auto& shard : shards_) {
    auto done = std::make_shared<async::Completion<bool>>(runtime_.loop(0));
    auto scope = std::make_shared<async::TaskScope>(shard->loop);
    shard->loop.post([scope, &shard, stop, done] { scope->spawn(run_and_say(stop(*shard), done)); });
    co_await done->get();
    // The scope is free of tasks once the loop has returned from the last of them.
    auto left = std::make_shared<async::Completion<bool>>(runtime_.loop(0));
    shard->loop.post([scope = std::move(scope), left]() mutable {
      scope.reset();
      left->set(true);
    });
    co_await left->get();
  }
}

Task<Status> Server::stop() {
  // The built-in tiering worker is a client, and requests may wait for the lake catalog.
  if (home_ != nullptr && home_->lake != nullptr) home_->lake->request_stop();
  if (home_ != nullptr && home_->pipelines != nullptr) home_->pipelines->request_stop();
  if (facts_.lake != nullptr) facts_.lake->stop_lookups();
  // Alone, nobody could take over.
  if (tablet_ != nullptr && !roles_.both()) co_await tablet_->hand_over();
  if (status_ != nullptr) status_->request_stop();
  if (test_port_ != nullptr) co_await test_port_->stop();
  for (auto& acceptor : acceptors_) co_await acceptor->stop();
  for (auto& [name, listener] : listeners_) listener->close();
  co_await on_each_shard(stop_opening);
  if (tablet_ != nullptr && tablet_->wal() != nullptr) tablet_->wal()->stop_recoveries();
  async::EventLoop& home = runtime_.loop(0);
  async::WaitList stopped(home);
  auto work = async::start(
      home, stop_work(on_each_shard(stop_connections), tablet_.get(), coordinator_.get(), stopped));
  if (!work.done()) (void)co_await stopped.wait(async::Deadline::after(home, kPatience));
  if (remote_ != nullptr) remote_->shutdown();
  // Whoever waits for a replica that closes is told so.
  if (!work.done()) co_await on_each_shard(close_replicas);
  co_await work.join();
  co_await on_each_shard(stop_calls);
  if (status_ != nullptr) co_await status_->close();
  if (readiness_ != nullptr) co_await readiness_->stop();
  co_await on_each_shard(close_replicas);
  Status closed;
  if (tablet_ != nullptr) closed = co_await tablet_->close_directories();
  if (metastore_ != nullptr) {
    Status store_closed = co_await metastore_->close();
    if (closed.ok()) closed = store_closed;
  }
  if (tablet_ != nullptr) co_await tablet_->close_inventory();
  log_info("server", "stopped clean={}", closed.ok());
  co_return closed;
}

}  // namespace strom::server
