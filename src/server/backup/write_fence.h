// WriteFence: closes a tablet server's WriteGate while its metadata is older than remote storage, or a
// restore has superseded its cluster. It needs no coordinator. Only evidence changes the gate, so an outage
// of the store stops no write. Lives on: the home shard. Format: docs/formats/backup.md.
#pragma once

#include "async/scope.h"
#include "server/core/context.h"

namespace strom::server::backup {

class WriteFence {
 public:
  // All outlive it.
  WriteFence(const ServerFacts& facts, metastore::Metastore& store, async::TaskScope& scope)
      : facts_(facts), store_(store), scope_(scope), wanted_(scope.loop()), finished_(scope.loop()) {}

  // Checks once, which must precede the first write, and then until the scope stops.
  async::Task<Status> start();
  // Reads what the coordinator's comparison of all descriptors has found.
  async::Task<Status> read_verdict();
  // Starts a check unless one is recent or running, and waits for it, but not through an outage of the store.
  async::Task<Status> await_check();

 private:
  async::Task<void> run();
  async::Task<Status> compare_index(async::Deadline deadline);
  async::Task<Status> check_restores(async::Deadline deadline);
  async::Task<Status> read_epoch();
  void update_gate();

  const ServerFacts& facts_;
  metastore::Metastore& store_;
  async::TaskScope& scope_;
  model::CoordinatorEpoch epoch_{-1};  // The metadata store has at least this one.
  // Each of these is a reason to refuse writes, or empty.
  std::string fenced_;
  std::string outdated_;
  std::string verdict_;
  async::Instant checked_;  // The last check began then.
  bool is_checking_ = false;
  async::WaitList wanted_;
  async::WaitList finished_;
};

}  // namespace strom::server::backup
