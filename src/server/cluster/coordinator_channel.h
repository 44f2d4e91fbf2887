// CoordinatorChannel: fails a call with kNetwork once another coordinator is active. The previous one may be
// unreachable, and the call would hold up its retry until the deadline. Lives on: one loop.
#pragma once

#include "rpc/peer_channel.h"

namespace strom::server {

class CoordinatorChannel final : public rpc::Channel {
 public:
  // `inner` outlives it, and calls the address that `locate` returns.
  CoordinatorChannel(async::EventLoop& loop, rpc::Channel& inner, rpc::PeerChannel::Locate locate)
      : loop_(loop), inner_(inner), locate_(std::move(locate)) {}

  async::Task<Result<Slice>> call(rpc::ApiKey key, rpc::ApiVersion version, rpc::Payload body,
                                  async::Deadline deadline) override;
  Result<rpc::ApiVersion> highest_version(rpc::ApiKey key) const override {
    return inner_.highest_version(key);
  }

 private:
  async::EventLoop& loop_;
  rpc::Channel& inner_;
  rpc::PeerChannel::Locate locate_;
};

}  // namespace strom::server
