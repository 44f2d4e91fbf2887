// Mirror: the active coordinator's copy of the nodes of its tables, so that a checkpoint is the state between
// two events and takes few reads. Lives on: the home shard.
#pragma once

#include "coordinator/coordinator.h"
#include "server/storage/archive.h"

namespace strom::server::backup {

// Reads the nodes at and below `roots`, except the subtrees in `skipped`. The result is not atomic.
async::Task<Result<Nodes>> read_subtrees(metastore::Metastore& store, async::EventLoop& loop,
                                         std::vector<std::string> roots,
                                         std::vector<std::string> skipped = {});

class Mirror {
 public:
  // Both outlive it.
  Mirror(async::EventLoop& loop, coordinator::Coordinator& coordinator)
      : loop_(loop), coordinator_(coordinator) {}

  // To be called with the writes of each event, once they are committed.
  void apply(const std::vector<metastore::Operation>& writes);
  // Returns all persistent nodes except the log inventory. They include every event that was answered before
  // the call. One call at a time; the first loads the mirror.
  async::Task<Result<Nodes>> capture();

 private:
  async::Task<Status> load();

  async::EventLoop& loop_;
  coordinator::Coordinator& coordinator_;
  std::optional<Nodes> nodes_;
  std::optional<std::vector<metastore::Operation>> missed_;  // while it loads
};

}  // namespace strom::server::backup
