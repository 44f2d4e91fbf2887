#include "metastore/simulated.h"

#include "async/sim_net.h"
#include "async/wait_list.h"

namespace strom::metastore {

namespace {

constexpr async::Duration kTellAgainAfter = std::chrono::milliseconds(50);

class SimWatch final : public Watch {
 public:
  SimWatch(std::shared_ptr<Tree> tree, Watches::Id id, std::shared_ptr<bool> alive)
      : tree_(std::move(tree)), id_(id), alive_(std::move(alive)) {}
  ~SimWatch() override {
    *alive_ = false;
    tree_->watches().remove(id_);
  }

 private:
  std::shared_ptr<Tree> tree_;
  Watches::Id id_;
  std::shared_ptr<bool> alive_;
};

}  // namespace

class SimMetastore final : public Metastore {
 public:
  SimMetastore(SimMetastoreService& service, async::EventLoop& loop, SessionId session)
      : service_(service), loop_(loop), session_(session) {}
  ~SimMetastore() override {
    *open_ = false;
    service_.leave(session_);
  }

  async::Task<Result<std::optional<Node>>> get(std::string path) override {
    STROM_CO_TRY(co_await travel());
    const Tree::Entry* entry = service_.tree_->find(path);
    if (entry == nullptr) co_return std::optional<Node>();
    co_return std::optional<Node>(entry->node);
  }

  async::Task<Result<std::vector<std::string>>> children(std::string path) override {
    STROM_CO_TRY(co_await travel());
    const Tree::Entry* entry = service_.tree_->find(path);
    if (entry == nullptr) co_return std::vector<std::string>();
    co_return std::vector<std::string>(entry->children.begin(), entry->children.end());
  }

  async::Task<Result<CommitOutcome>> commit(std::vector<Operation> operations) override {
    STROM_CO_TRY(co_await travel());
    std::vector<Tree::Change> changes;
    CommitOutcome outcome = service_.tree_->plan(operations, changes);
    if (outcome.committed()) service_.tree_->apply(changes, session_);
    STROM_CO_TRY(co_await travel());
    co_return outcome;
  }

  bool connected() const override { return service_.hears(session_); }

  std::unique_ptr<Watch> watch(std::string path, std::function<void()> changed) override {
    auto alive = std::make_shared<bool>(true);
    auto call = [&service = service_, session = session_, &loop = loop_, alive,
                 changed = std::move(changed)] { service.tell(session, loop, alive, changed); };
    return std::make_unique<SimWatch>(service_.tree_, service_.tree_->watches().add(path, std::move(call)),
                                      alive);
  }

  void on_session_expired(std::function<void()> expired) override {
    auto session = service_.sessions_.find(session_);
    if (session == service_.sessions_.end()) return;
    session->second.expired = [&loop = loop_, open = open_, expired = std::move(expired)] {
      loop.post([open, expired] {
        if (*open) expired();
      });
    };
  }

  async::Task<Status> close() override {
    *open_ = false;
    if (!service_.hears(session_)) co_return Status();  // then nobody ends it but time
    service_.sessions_.erase(session_);
    service_.tree_->end_session(session_);
    co_return Status();
  }

 private:
  // The way of a request or an answer. Requests of one session keep their order.
  async::Task<Status> travel() {
    async::Instant arrival = loop_.now() + std::chrono::microseconds(service_.world_.random(50, 500));
    last_arrival_ = std::max(arrival, last_arrival_ + async::Duration(1));
    co_await async::sleep_until(loop_, async::Deadline{last_arrival_});
    if (!*open_ || !service_.hears(session_)) {
      co_return make_error(ErrorCode::kNetwork, Cause::kMetastore,
                           "the session with the metadata store has ended, or it can't be reached");
    }
    co_return Status();
  }

  SimMetastoreService& service_;
  async::EventLoop& loop_;
  SessionId session_;
  async::Instant last_arrival_{};
  std::shared_ptr<bool> open_ = std::make_shared<bool>(true);  // false: nothing is called any more
};

std::unique_ptr<Metastore> SimMetastoreService::begin_session(async::EventLoop& loop,
                                                              std::function<bool()> in_reach) {
  const SessionId session = ++last_session_;
  sessions_[session] = {.loop = &loop, .in_reach = std::move(in_reach), .heard_of = world_.now()};
  return std::make_unique<SimMetastore>(*this, loop, session);
}

std::unique_ptr<Metastore> SimMetastoreService::connect(async::EventLoop& loop) {
  return begin_session(loop, [] { return true; });
}

Result<std::unique_ptr<Metastore>> SimMetastoreService::connect(async::SimRuntime& process) {
  auto in_reach = [&fabric = world_.fabric(), &machine = process.machine(), number = process.process()] {
    return machine.responds(number) && !fabric.is_cut(machine.name(), kMachine);
  };
  if (!in_reach()) {
    return make_error(ErrorCode::kNetwork, "{} does not reach the metadata store", process.machine_name());
  }
  return begin_session(process.loop(0), std::move(in_reach));
}

bool SimMetastoreService::hears(SessionId session) const {
  const auto found = sessions_.find(session);
  return found != sessions_.end() && found->second.in_reach();
}

// The news of a watch come late to a process that can't be reached now. The loop is there as long as the
// watch.
void SimMetastoreService::tell(SessionId session, async::EventLoop& loop, std::shared_ptr<const bool> watched,
                               std::function<void()> changed) {
  if (!*watched) return;
  if (hears(session) || !sessions_.contains(session)) {
    return loop.post([watched = std::move(watched), changed = std::move(changed)] {
      if (*watched) changed();
    });
  }
  world_.schedule(world_.now() + kTellAgainAfter,
                  [this, alive = std::weak_ptr(alive_), session, &loop, watched = std::move(watched),
                   changed = std::move(changed)]() mutable {
                    if (!alive.expired()) tell(session, loop, std::move(watched), std::move(changed));
                  });
}

void SimMetastoreService::leave(SessionId session) {
  const auto found = sessions_.find(session);
  if (found == sessions_.end()) return;
  if (session_time_ == async::Duration(0)) {
    sessions_.erase(found);
  } else {
    found->second.in_reach = [] { return false; };
    found->second.expired = [] {};
  }
}

template <class F>
void SimMetastoreService::end_sessions(F is_over) {
  std::map<SessionId, Session> ended;
  for (auto session = sessions_.begin(); session != sessions_.end();) {
    const auto next = std::next(session);
    if (is_over(session->second)) ended.insert(sessions_.extract(session));
    session = next;
  }
  for (auto& [id, session] : ended) {
    tree_->end_session(id);
    session.expired();
  }
}

void SimMetastoreService::set_session_time(async::Duration time) {
  session_time_ = time;
  listen();
}

// What the heartbeats of the clients say.
void SimMetastoreService::listen() {
  end_sessions([this](Session& session) {
    if (session.in_reach()) session.heard_of = world_.now();
    return world_.now() - session.heard_of > session_time_;
  });
  world_.schedule(world_.now() + session_time_ / 4, [this, alive = std::weak_ptr(alive_)] {
    if (!alive.expired()) listen();
  });
}

void SimMetastoreService::expire_sessions(const async::EventLoop* of) {
  end_sessions([of](const Session& session) { return of == nullptr || session.loop == of; });
}

void SimMetastoreService::note_crash(const async::EventLoop& loop) {
  if (session_time_ == async::Duration(0)) expire_sessions(&loop);
}

}  // namespace strom::metastore
