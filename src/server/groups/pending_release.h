// PendingRelease: lets a caller wait for a request that a coordinator on any shard releases, possibly long
// after the caller has given up. Lives on: the caller's loop.
#pragma once

#include <memory>

#include "server/groups/coordinator_loop.h"

namespace strom::server {

class PendingRelease {
 public:
  explicit PendingRelease(async::EventLoop& loop) : state_(std::make_shared<State>(loop)) {}

  // The function may be called on any thread.
  CoordinatorLoop::Release release() const {
    return [state = state_](Status outcome) {
      state->released.loop().post([state, outcome = std::move(outcome)] {
        state->outcome = outcome;
        state->released.notify_all();
      });
    };
  }

  // Returns what that function gets, or kRequestTimeOut. `subject` is a constant such as "group".
  async::Task<Status> wait(async::Deadline deadline, std::string_view subject) const {
    if (!state_->outcome) (void)co_await state_->released.wait(deadline);
    if (state_->outcome) co_return *state_->outcome;
    co_return make_error(ErrorCode::kRequestTimeOut, "timed out waiting for the {}'s coordinator; retry",
                         subject);
  }

 private:
  struct State {
    explicit State(async::EventLoop& loop) : released(loop) {}
    async::WaitList released;
    std::optional<Status> outcome;
  };
  std::shared_ptr<State> state_;
};

}  // namespace strom::server
