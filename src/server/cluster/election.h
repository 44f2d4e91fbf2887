// Election: the queue of coordinators that want to lead. Each has an ephemeral node below
// /coordinators/election, named and numbered as Curator's LeaderLatch does, so that coordinators of Fluss
// stand in the same one. Who is first may lead; that nobody else writes then is the matter of the coordinator
// epoch. Lives on: the home shard. Upstream counterpart: coordinator/CoordinatorLeaderElection.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "async/scope.h"
#include "metastore/metastore.h"

namespace strom::server {

class Election {
 public:
  // `id`: no other coordinator has it. `store` outlives it.
  Election(async::EventLoop& loop, metastore::Metastore& store, std::string id);

  // Takes the last place, and returns when it has become the first. `waits` is called when others are before
  // it. kNotCoordinatorLeader when `stop` ends the wait, or the place is lost with the session.
  async::Task<Status> win(async::StopSource& stop, std::function<void()> waits);
  // Gives up the place, if there is one.
  async::Task<Status> leave();

  struct Queue {
    std::vector<std::string> names;   // who may lead first comes first
    std::optional<size_t> own_place;  // nothing: not in it
  };
  async::Task<Result<Queue>> look();

 private:
  metastore::Metastore& store_;
  const std::string id_;
  async::WaitList changed_;
};

}  // namespace strom::server
