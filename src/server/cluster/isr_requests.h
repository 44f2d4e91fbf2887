// IsrRequests: the leaders of one shard ask the coordinator who is in sync: one ADJUST_ISR at a time, with
// all that came since the last one. Repeats nothing: the leaders do, who know whether it still matters
// (D-25). Lives on: the shard. Upstream counterpart: server/replica/AdjustIsrManager.
#pragma once

#include <memory>
#include <vector>

#include "async/scope.h"
#include "base/log_gate.h"
#include "replica/ports.h"

namespace strom::server {

class IsrRequests final : public replica::IsrKeeper {
 public:
  // `coordinator` outlives it.
  IsrRequests(async::EventLoop& loop, rpc::Channel& coordinator, model::ServerId leader)
      : coordinator_(coordinator), leader_(leader), scope_(loop) {}

  async::Task<Result<model::LeaderAndIsr>> change_isr(model::IsrChange change,
                                                      async::Deadline deadline) override;
  // What is asked, and will be asked, ends with kNetwork.
  async::Task<void> stop() { return scope_.stop(); }

 private:
  struct Question {
    Question(async::EventLoop& loop, model::IsrChange wanted) : change(std::move(wanted)), answered(loop) {}
    const model::IsrChange change;
    std::optional<Result<model::LeaderAndIsr>> answer;
    async::WaitList answered;
  };
  using Questions = std::vector<std::shared_ptr<Question>>;

  async::Task<void> send();
  async::Task<void> send(Questions questions);

  rpc::Channel& coordinator_;
  const model::ServerId leader_;
  Questions waiting_;
  bool sending_ = false;
  LogGate failed_;
  async::TaskScope scope_;
};

}  // namespace strom::server
