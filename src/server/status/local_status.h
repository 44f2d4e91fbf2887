// LocalStatus: the status of this process: resources, disks, remote storage, clients, traffic, configuration.
// Lives on: the home shard.
#pragma once

#include "server/core/context.h"
#include "server/status/client_registry.h"

namespace strom::server {

class TabletRole;

class LocalStatus {
 public:
  // All outlive it. `tablet` is null on a pure coordinator.
  LocalStatus(const Services& services, const Home& home, const TabletRole* tablet, bool is_coordinator)
      : services_(services),
        home_(home),
        tablet_(tablet),
        is_coordinator_(is_coordinator),
        started_(services.loop().now()) {}

  ClientRegistry& clients() { return clients_; }
  async::Task<Result<proto::PbServerStatus>> read(bool with_config) const;

 private:
  async::Task<Status> add_storage(proto::PbServerStatus& status) const;

  const Services& services_;
  const Home& home_;
  const TabletRole* tablet_;
  const bool is_coordinator_;
  const async::Instant started_;
  ClientRegistry clients_;
};

}  // namespace strom::server
