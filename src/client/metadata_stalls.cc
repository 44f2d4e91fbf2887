// The part of Metadata that ends requests to servers that hang.

#include "base/contains.h"
#include "client/metadata.h"

namespace strom::client {

using async::Address;
using async::Task;

namespace {

constexpr async::Duration kStallCheckInterval = std::chrono::seconds(2);
constexpr size_t kMaxCheckedPlacements = 16;

}  // namespace

void Metadata::watch_for_stalls() {
  if (!watching_ && ever_listed_.size() > 1) watching_ = scope_.spawn(fail_stalled_requests());
}

// Ends when no request is waiting, so an idle client has no timer.
Task<void> Metadata::fail_stalled_requests() {
  std::map<Address, uint64_t> before;  // the response counts of connections with open requests
  for (int idle_checks = 0; idle_checks < 2;) {
    if (co_await async::sleep_for(scope_.loop(), kStallCheckInterval, &scope_.stop_source()) ==
        async::WaitResult::kStopped)
      break;
    std::map<Address, uint64_t> now;
    std::vector<Address> silent;
    for (const Address& address : ever_listed_) {
      const Channel channel = channels_.find(address);
      if (channel == nullptr || !channel->has_open_requests()) continue;
      now[address] = channel->responses();
      if (before.contains(address) && before[address] == now[address]) silent.push_back(address);
    }
    before = std::move(now);
    idle_checks = before.empty() ? idle_checks + 1 : 0;
    if (!silent.empty()) co_await check_membership(std::move(silent));
  }
  watching_ = false;
}

Task<void> Metadata::check_membership(std::vector<Address> silent) {
  std::vector<Address> others = servers();
  std::erase_if(others, [&](const Address& address) { return contains(silent, address); });
  if (coordinator_ && !contains(silent, *coordinator_)) others.push_back(*coordinator_);
  if (others.empty()) co_return;
  const async::Deadline deadline = scope_.deadline_after(kStallCheckInterval);
  auto channel = co_await first_of(std::move(others), deadline);
  if (!channel.ok() || !(co_await ask_on(*channel, std::nullopt, deadline)).ok()) co_return;
  const std::vector<Address> members = servers();
  for (const Address& address : silent) {
    const Channel stalled = channels_.find(address);
    if (members.empty() || contains(members, address) || stalled == nullptr) continue;
    stalled->fail(
        make_error(ErrorCode::kNetwork, "{} does not respond and has left the cluster", address.to_string()));
  }
  // A stalled server may stay a member, while others lead its buckets.
  std::map<model::ServerId, Address> suspects = servers_;
  std::erase_if(suspects, [&](const auto& server) { return !contains(silent, server.second); });
  const auto known = placements_;
  size_t checked = 0;
  for (const auto& [id, address] : suspects) {
    for (const auto& [path, before] : known) {
      if (!contains(before->leaders, id) || ++checked > kMaxCheckedPlacements) continue;
      if (!(co_await ask_on(*channel, path, deadline)).ok() || contains(placements_.at(path)->leaders, id))
        continue;
      if (const Channel stalled = channels_.find(address))
        stalled->fail(make_error(ErrorCode::kNetwork, "{} does not respond and has lost its buckets",
                                 address.to_string()));
      break;
    }
  }
}

}  // namespace strom::client
