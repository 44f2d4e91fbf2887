// LocalStatus: the status of this process: resources, disks, remote storage, clients, traffic, configuration.
// Lives on: the home shard.
#pragma once

#include "server/core/context.h"
#include "server/status/client_registry.h"

namespace strom::server {

class LocalStatus {
 public:
  // All outlive it.
  LocalStatus(const Services& services, const Home& home, bool is_coordinator)
      : services_(services), home_(home), is_coordinator_(is_coordinator), started_(services.loop().now()) {}

  ClientRegistry& clients() { return clients_; }
  async::Task<Result<proto::PbServerStatus>> read(bool with_config) const;

 private:
  async::Task<Status> add_storage(proto::PbServerStatus& status) const;

  const Services& services_;
  const Home& home_;
  const bool is_coordinator_;
  const async::Instant started_;
  ClientRegistry clients_;
};

}  // namespace strom::server
