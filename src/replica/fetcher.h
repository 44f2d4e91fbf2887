// Fetcher: asks leaders for what the replicas of one shard that follow them don't have yet: one long poll to
// each leader (leader_poll.h), for all buckets that follow it. A bucket that fails pauses, the others go on
// (D-22, D-26).
//     fetcher.add(replica);      // it has a role; who follows nobody is left out
//     fetcher.ask_now();         // polls that are open don't know of new replicas: they begin again
// Lives on: one shard. Upstream counterpart: server/replica/fetcher.
#pragma once

#include <functional>
#include <map>
#include <memory>

#include "async/backoff.h"
#include "replica/ports.h"
#include "replica/replica.h"
#include "rpc/messages/fetch_log.h"

namespace strom::replica {

class LeaderPoll;

class Fetcher {
 public:
  struct Config {
    model::ServerId server;
    model::Incarnation incarnation = model::kNoIncarnation;
    int32_t max_bytes = 16 << 20;                             // log.replica.fetch.max-bytes: of an answer
    int32_t max_bucket_bytes = 1 << 20;                       // log.replica.fetch.max-bytes-for-bucket
    int32_t min_bytes = 1;                                    // log.replica.fetch.min-bytes
    Millis max_wait{500};                                     // log.replica.fetch.wait-max-time
    async::Duration longest_pause = std::chrono::seconds(1);  // log.replica.fetch.backoff-interval
    Counter bucket_visits = {};  // each time that a bucket is reviewed, requested or received
  };
  // `failed` is told of replicas that can't go on, and why. `runtime` and `peers` outlive it.
  Fetcher(async::Runtime& runtime, async::EventLoop& loop, Peers& peers, Config config,
          std::function<void(std::shared_ptr<Replica>, Error)> failed);

  void add(const std::shared_ptr<Replica>& replica);
  void ask_now();
  // Replicas do not fetch while `is_held`, which may be null, says so.
  void hold_if(std::function<bool(const Replica&)> is_held) { is_held_ = std::move(is_held); }
  // Has an entry for each leader that it fetches from: when its response was due, if that is more than
  // `patience` ago.
  std::map<model::ServerId, std::optional<async::Instant>> silent_since(async::Duration patience) const;
  // Ends all polls, and takes nothing more from any leader.
  async::Task<void> stop();

 private:
  friend class LeaderPoll;

  async::Runtime& runtime_;
  async::EventLoop& loop_;
  Peers& peers_;
  const Config config_;
  std::function<void(std::shared_ptr<Replica>, Error)> failed_;
  std::function<bool(const Replica&)> is_held_;
  std::map<model::ServerId, std::shared_ptr<LeaderPoll>> leaders_;
  async::TaskScope scope_;
};

}  // namespace strom::replica
