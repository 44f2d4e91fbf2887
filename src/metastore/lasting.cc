#include "metastore/lasting.h"

#include "async/scope.h"
#include "base/logging.h"
#include "metastore/watches.h"

namespace strom::metastore {

using async::Task;

namespace {

constexpr async::Duration kOpenAgainAfter = std::chrono::seconds(1);

// One that holds for this session, and one for those that follow.
struct TwoWatches final : Watch {
  TwoWatches(std::unique_ptr<Watch> here, std::unique_ptr<Watch> all)
      : session(std::move(here)), lasting(std::move(all)) {}
  std::unique_ptr<Watch> session;
  std::unique_ptr<Watch> lasting;
};

class LastingMetastore final : public Metastore {
 public:
  LastingMetastore(async::EventLoop& loop, OpenSession open)
      : loop_(loop), open_(std::move(open)), scope_(loop) {}

  Task<Status> begin_session() {
    session_ = STROM_CO_TRY(co_await open_());
    session_->on_session_expired([this] { lose_session(); });
    co_return Status();
  }

  // Calls hold on to the session that they began with.
  Task<Result<std::optional<Node>>> get(std::string path) override {
    const auto session = session_;
    co_return co_await session->get(std::move(path));
  }
  Task<Result<std::vector<std::string>>> children(std::string path) override {
    const auto session = session_;
    co_return co_await session->children(std::move(path));
  }
  Task<Result<CommitOutcome>> commit(std::vector<Operation> operations) override {
    const auto session = session_;
    co_return co_await session->commit(std::move(operations));
  }

  bool connected() const override { return session_->connected(); }
  StoreStatus status() const override { return session_->status(); }

  std::unique_ptr<Watch> watch(std::string path, std::function<void()> changed) override {
    auto lasting = keep_watch(watches_, path, std::move(changed));
    auto session = session_->watch(path, [watches = watches_, path] { watches->call(path); });
    return std::make_unique<TwoWatches>(std::move(session), std::move(lasting));
  }
  void on_session_expired(std::function<void()> expired) override { expired_ = std::move(expired); }

  Task<Status> close() override {
    co_await scope_.stop();
    co_return co_await session_->close();
  }

 private:
  void lose_session() {
    if (scope_.stopping()) return;
    expired_();
    scope_.spawn(renew());
  }

  Task<void> renew() {
    const Status closed = co_await session_->close();
    if (!closed.ok())
      log_warn("metastore", "failed to close the expired session reason={}", closed.error().message);
    while (!scope_.stopping()) {
      const Status begun = co_await begin_session();
      if (begun.ok()) {
        log_info("metastore", "established a new metadata store session");
        watches_->call_all();
        co_return;
      }
      log_warn("metastore", "failed to establish a new metadata store session, retrying reason={}",
               begun.error().message);
      co_await async::sleep_for(loop_, kOpenAgainAfter, &scope_.stop_source());
    }
  }

  async::EventLoop& loop_;
  const OpenSession open_;
  std::shared_ptr<Watches> watches_ = std::make_shared<Watches>();
  std::shared_ptr<Metastore> session_;
  std::function<void()> expired_ = [] {};
  async::TaskScope scope_;
};

}  // namespace

Task<Result<std::unique_ptr<Metastore>>> open_lasting(async::EventLoop& loop, OpenSession open) {
  auto store = std::make_unique<LastingMetastore>(loop, std::move(open));
  STROM_CO_TRY(co_await store->begin_session());
  co_return std::unique_ptr<Metastore>(std::move(store));
}

}  // namespace strom::metastore
