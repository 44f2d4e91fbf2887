#include "metastore/etcd/etcd.h"

#include "async/turns.h"
#include "metastore/etcd/admin.h"
#include "metastore/etcd/commit_plan.h"
#include "metastore/etcd/read_queue.h"
#include "metastore/etcd/upkeep.h"
#include "metastore/etcd/watch_streams.h"
#include "metastore/tree.h"

namespace strom::metastore {

using async::Task;

namespace {

constexpr uint64_t kMaxConflictPauseMs = 50;

class EtcdMetastore final : public Metastore {
 public:
  EtcdMetastore(async::Runtime& runtime, std::shared_ptr<etcd::Gateway> gateway, etcd::Layout layout,
                std::shared_ptr<EtcdMemory> memory)
      : runtime_(runtime),
        gateway_(std::move(gateway)),
        layout_(std::move(layout)),
        memory_(std::move(memory)),
        scope_(gateway_->loop()),
        turns_(gateway_->loop()),
        session_(*gateway_, layout_),
        reads_(session_, scope_),
        streams_(*gateway_, layout_, scope_) {
    gateway_->on_failover([this] {
      streams_.reconnect();
      session_.renew_now();
    });
  }

  Task<Status> start() {
    const EtcdConfig& config = gateway_->config();
    STROM_CO_TRY(co_await await_quorum());
    if (config.read_only) co_return Status();
    if (!memory_->limits_checked) STROM_CO_TRY(co_await etcd::check_limits(*gateway_));
    memory_->limits_checked = true;
    STROM_CO_TRY(co_await session_.begin(memory_->session_key));
    memory_->session_key = session_.key();
    scope_.spawn(session_.keep_alive());
    if (config.history) scope_.spawn(etcd::keep_compacting(gateway_, *config.history));
    co_return Status();
  }

  Task<Result<std::optional<Node>>> get(std::string path) override {
    const etcd::KeyValues found =
        STROM_CO_TRY(co_await reads_.read({{layout_.key(path)}}, gateway_->patience()));
    if (found.empty()) co_return path == "/" ? std::optional(Node()) : std::nullopt;
    Node node = STROM_CO_TRY(etcd::Layout::node_of(found.front()));
    if (gateway_->config().caches_versions && !gateway_->config().caches_only_written)
      versions_.note_read(found.front());
    co_return std::optional(std::move(node));
  }

  Task<Result<std::vector<std::string>>> children(std::string path) override {
    const etcd::KeyValues found =
        STROM_CO_TRY(co_await reads_.read({layout_.below(path, 1), true}, gateway_->patience()));
    std::vector<std::string> names;
    names.reserve(found.size());
    for (const etcd::KeyValue& child : found) names.push_back(name_of(child.key));
    co_return names;
  }

  Task<Result<CommitOutcome>> commit(std::vector<Operation> operations) override {
    const auto turn = co_await turns_.next();
    if (gateway_->config().read_only)
      co_return make_error(ErrorCode::kUnknownServerError, "etcd was opened only for reading");
    if (operations.empty()) co_return CommitOutcome();
    const async::Deadline deadline = gateway_->patience();
    size_t lost = 0;
    if (etcd::CommitPlan guess(layout_, operations); guess.assume(versions_)) {
      // The read remains, since it finds a rollback of etcd before anything is written.
      STROM_CO_TRY(co_await look(guess));
      etcd::Transaction transaction;
      if (STROM_CO_TRY(guess.decide(session_.lease(), transaction)).committed()) {
        const auto written = STROM_CO_TRY(co_await write(std::move(transaction), lost));
        if (written == etcd::Session::Outcome::kApplied) co_return CommitOutcome();
        if (written == etcd::Session::Outcome::kLost) ++lost;
      }
    }
    etcd::CommitPlan plan(layout_, operations);
    for (uint64_t attempts = 1;; ++attempts) {
      STROM_CO_TRY(co_await look(plan));
      etcd::Transaction transaction;
      const CommitOutcome outcome = STROM_CO_TRY(plan.decide(session_.lease(), transaction));
      if (transaction.writes.empty()) co_return outcome;
      const auto written = STROM_CO_TRY(co_await write(std::move(transaction), lost));
      if (written == etcd::Session::Outcome::kApplied) co_return outcome;
      if (written == etcd::Session::Outcome::kLost) ++lost;
      if (deadline.passed(scope_.loop())) {
        co_return make_error(
            ErrorCode::kRequestTimeOut, Cause::kMetastore,
            "an etcd transaction timed out {} times and conflicted with others {} times; retry", lost,
            attempts - std::min<uint64_t>(lost, attempts));
      }
      const std::chrono::milliseconds pause(runtime_.random() % std::min(attempts, kMaxConflictPauseMs));
      co_await async::sleep_until(scope_.loop(), gateway_->after(pause));
    }
  }

  bool connected() const override { return !session_.ended() && gateway_->connected(); }
  StoreStatus status() const override { return memory_->status; }

  std::unique_ptr<Watch> watch(std::string path, std::function<void()> changed) override {
    return streams_.watch(path, std::move(changed), session_.revision());
  }

  void on_session_expired(std::function<void()> expired) override { session_.on_expired(std::move(expired)); }

  Task<Status> close() override {
    co_await session_.close();
    co_await scope_.stop();
    (void)co_await turns_.next();
    co_return Status();
  }

 private:
  // A server's status is complete when its session begins, and current while none can.
  Task<Status> await_quorum() {
    if (gateway_->config().monitors) scope_.spawn(etcd::keep_status(gateway_, memory_->status));
    EtcdAdmin admin(gateway_);
    STROM_CO_TRY(co_await admin.revision());
    auto status = co_await admin.status();
    if (status.code() == ErrorCode::kInvalidConfig) co_return status.error();
    if (status.ok()) memory_->status = std::move(*status);
    co_return Status();
  }

  Task<Status> look(etcd::CommitPlan& plan) {
    for (bool enough = false; !enough;) {
      etcd::Response found = STROM_CO_TRY(co_await session_.read(plan.reads(), gateway_->patience()));
      enough = STROM_CO_TRY(plan.learn(std::move(found.ranges), found.revision));
    }
    co_return Status();
  }

  Task<Result<etcd::Session::Outcome>> write(etcd::Transaction transaction, size_t round) {
    std::vector<etcd::Write> writes;
    if (gateway_->config().caches_versions) writes = transaction.writes;
    const auto outcome = STROM_CO_TRY(co_await session_.write(std::move(transaction), round));
    if (outcome == etcd::Session::Outcome::kApplied)
      versions_.note_written(writes, session_.written_revision());
    co_return outcome;
  }

  async::Runtime& runtime_;
  const std::shared_ptr<etcd::Gateway> gateway_;
  const etcd::Layout layout_;
  const std::shared_ptr<EtcdMemory> memory_;
  async::TaskScope scope_;
  async::Turns turns_;
  etcd::Session session_;
  etcd::ReadQueue reads_;
  etcd::WatchStreams streams_;
  etcd::VersionCache versions_;  // empty unless the configuration asks for it
};

}  // namespace

Task<Result<std::unique_ptr<Metastore>>> open_etcd(async::Runtime& runtime, async::EventLoop& loop,
                                                   EtcdConfig config, std::shared_ptr<EtcdMemory> memory) {
  etcd::Layout layout = STROM_CO_TRY(etcd::Layout::of_root(config.root));
  auto gateway = STROM_CO_TRY(co_await etcd::Gateway::open(runtime, loop, std::move(config)));
  auto store =
      std::make_unique<EtcdMetastore>(runtime, std::move(gateway), std::move(layout), std::move(memory));
  const Status started = co_await store->start();
  if (started.ok()) co_return std::unique_ptr<Metastore>(std::move(store));
  (void)co_await store->close();  // It cannot fail.
  co_return started.error();
}

}  // namespace strom::metastore
