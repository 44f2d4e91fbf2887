// Spooler: sends the descriptors that remote storage lacks to all tablet servers; see spool_file.h.
// Lives on: the home shard, for one term of a coordinator.
#pragma once

#include "rpc/channel.h"
#include "server/backup/descriptors.h"

namespace strom::server::backup {

class Spooler {
 public:
  using Channels = std::function<rpc::Channel&(model::ServerId)>;

  // All outlive it.
  Spooler(async::EventLoop& loop, coordinator::Coordinator& coordinator, Descriptors& descriptors,
          Channels channels)
      : coordinator_(coordinator), descriptors_(descriptors), channels_(std::move(channels)), scope_(loop) {}
  void start() { scope_.spawn(run()); }
  async::Task<void> stop() { return scope_.stop(); }

  // To be called after DDL.
  void request();
  // Returns when the reachable servers have what was requested, or after a few seconds.
  async::Task<void> until_sent();

 private:
  async::Task<void> run();
  async::Task<void> send();
  async::Task<Status> resign_after_adoption();

  coordinator::Coordinator& coordinator_;
  Descriptors& descriptors_;
  const Channels channels_;
  std::string content_;
  std::optional<uint64_t> described_;          // Descriptors::changes() for `content_`
  std::map<model::ServerId, size_t> holders_;  // the hash of the spool that each has, or 0
  uint64_t requested_ = 0;
  uint64_t sent_ = 0;
  async::TaskScope scope_;
  async::WaitList wake_{scope_.loop()};
  async::WaitList round_ended_{scope_.loop()};
};

}  // namespace strom::server::backup
