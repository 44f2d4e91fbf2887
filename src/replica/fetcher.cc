#include "replica/fetcher.h"

#include "replica/leader_poll.h"

namespace strom::replica {

using async::Task;

Fetcher::Fetcher(async::Runtime& runtime, async::EventLoop& loop, Peers& peers, Config config,
                 std::function<void(std::shared_ptr<Replica>, Error)> failed)
    : runtime_(runtime),
      loop_(loop),
      peers_(peers),
      config_(std::move(config)),
      failed_(std::move(failed)),
      scope_(loop) {}

void Fetcher::add(const std::shared_ptr<Replica>& replica) {
  const auto next = replica->next_copy();
  if (!next) return;  // D-33
  auto& leader = leaders_[next->leader];
  if (leader == nullptr) {
    leader = std::make_shared<LeaderPoll>(*this, next->leader);
    scope_.spawn(leader->run());
  }
  leader->add(replica);
}

void Fetcher::ask_now() {
  for (const auto& [server, leader] : leaders_) leader->ask_now();
}

std::map<model::ServerId, std::optional<async::Instant>> Fetcher::silent_since(
    async::Duration patience) const {
  std::map<model::ServerId, std::optional<async::Instant>> leaders;
  for (const auto& [server, leader] : leaders_) {
    const std::optional<async::Instant> due = leader->response_due();
    const bool is_silent = due && loop_.now() - *due > patience;
    if (leader->is_followed()) leaders[server] = is_silent ? due : std::nullopt;
  }
  return leaders;
}

Task<void> Fetcher::stop() {
  scope_.request_stop();
  for (const auto& [server, leader] : leaders_) leader->interrupt();
  co_await scope_.stop();
}

}  // namespace strom::replica
