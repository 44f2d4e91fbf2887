#include "replica/stoppable_changelog.h"

#include <optional>

#include "async/scope.h"
#include "remote/prefetcher.h"

namespace strom::replica {

using async::Task;

namespace {

template <class T>
struct ChangelogCall {
  explicit ChangelogCall(std::shared_ptr<Replica> of) : replica(std::move(of)), finished(replica->loop()) {}
  std::shared_ptr<Replica> replica;  // The call uses its tiers.
  async::WaitList finished;
  std::optional<Result<T>> result;
};

template <class T>
Task<void> finish_changelog_call(std::shared_ptr<ChangelogCall<T>> call, Task<Result<T>> task) {
  call->result = co_await std::move(task);
  call->finished.notify_all();
}

template <class T>
Task<Result<T>> await_unless_stopped(std::shared_ptr<Replica> replica, async::TaskScope& scope,
                                     async::StopSource& stop, Task<Result<T>> task) {
  const auto call = std::make_shared<ChangelogCall<T>>(std::move(replica));
  const bool started = !stop.stop_requested() && scope.spawn(finish_changelog_call<T>(call, std::move(task)));
  if (started && !call->result) co_await call->finished.wait(async::Deadline::until_stopped(stop));
  if (call->result) co_return std::move(*call->result);
  co_return Error{ErrorCode::kStorage, "the bucket has another leader, or the server is shutting down"};
}

}  // namespace

bool StoppableChangelog::is_local(model::Offset offset) const {
  return store_ == nullptr || offset >= replica_->log().start_offset();
}

Task<Result<model::Offset>> StoppableChangelog::start() {
  if (is_local(model::Offset(0))) return replica_->tiers().start();
  return await_unless_stopped<model::Offset>(replica_, store_->prefetcher().scope(), stop_,
                                             replica_->tiers().start());
}

Task<Result<log::ReadResult>> StoppableChangelog::read(log::ReadRequest request) {
  if (is_local(request.from)) return replica_->tiers().read(request);
  return await_unless_stopped<log::ReadResult>(replica_, store_->prefetcher().scope(), stop_,
                                               replica_->tiers().read(request));
}

}  // namespace strom::replica
