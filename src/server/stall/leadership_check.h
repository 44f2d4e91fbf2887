// LeadershipCheck: makes leaders step down when the control request that deposes them cannot arrive, or waits
// for a hanging disk. It reads their leader_isr nodes instead. Lives on: the home shard.
#pragma once

#include "server/core/context.h"

namespace strom::server {

class LeadershipCheck {
 public:
  // Both outlive it.
  LeadershipCheck(const Services& home, metastore::Metastore& store)
      : home_(home), store_(store), shards_(home.tablet_shards()) {}

  // Checks a few of the shard's leaders in turn, and all of them after any shard has found a deposed one.
  // One call per shard at a time.
  async::Task<void> check(size_t shard);
  // Whether the metadata cache still names this server as the leader of a bucket that it has lost.
  bool has_stale_metadata();

 private:
  using Term = std::pair<model::TableBucket, model::LeaderEpoch>;
  struct Progress {
    size_t next = 0;
    bool checks_all = false;
  };
  // Returns whether any was deposed.
  async::Task<bool> step_down_if_deposed(size_t shard, std::vector<Term> terms);

  const Services& home_;
  metastore::Metastore& store_;
  std::vector<Progress> shards_;
  std::map<model::TableBucket, model::LeaderEpoch> successors_;  // until the cache has them
};

}  // namespace strom::server
