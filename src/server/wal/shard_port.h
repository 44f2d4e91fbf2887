// ShardWalPort: brings the calls of one shard's diskless replicas to the WalService. Lives on: one shard.
#pragma once

#include "replica/wal_port.h"

namespace strom::server {

class Services;
class WalService;

class ShardWalPort final : public replica::WalPort {
 public:
  // To be called before the first control request. Both outlive its use.
  void connect(const Services& services, WalService& wal) {
    services_ = &services;
    wal_ = &wal;
  }

  replica::WalLoad& load() override;
  void announce(size_t bytes) override;
  async::Task<Result<model::WalTail>> read_tail(remote::wal::Term term) override;
  async::Task<Status> replay(std::string stream, remote::wal::Replay replay) override;
  async::Task<Result<replica::AttachedTerm>> attach(replica::WalAttachment attachment) override;
  async::Task<bool> is_current(remote::wal::Term term) override;

 private:
  const Services* services_ = nullptr;
  WalService* wal_ = nullptr;
};

}  // namespace strom::server
