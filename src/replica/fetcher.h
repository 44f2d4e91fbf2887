// Fetcher: asks leaders for what the replicas of one shard that follow them don't have yet: one long poll to
// each leader, for all buckets that follow it. A bucket that fails pauses, the others go on (D-22, D-26).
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
  struct Copy {
    std::weak_ptr<Replica> replica;  // it may be closed, or follow another by now
    async::Backoff backoff;
    async::Instant not_before = {};
  };
  struct Leader {
    Leader(async::EventLoop& loop, model::ServerId id, async::Backoff pauses)
        : server(id), backoff(pauses), changed(loop) {}
    const model::ServerId server;
    std::map<model::TableBucket, Copy> copies;
    async::Backoff backoff;
    async::Instant not_before = {};
    std::optional<async::StopSource> poll;       // of the one that is open
    bool has_new = false;                        // copies that the open poll does not ask for
    bool is_followed = false;                    // by a replica that is not held
    std::optional<async::Instant> response_due;  // of the first poll since the last response
    async::WaitList changed;
  };
  // What one poll asks for.
  struct Round {
    struct Part {
      std::shared_ptr<Replica> replica;
      model::LeaderEpoch epoch;
    };
    std::map<model::TableBucket, Part> parts;
    rpc::FetchLogRequest request;
    async::Instant next = async::Instant::never();  // when the first of those that pause may be asked for
  };

  async::Backoff new_backoff() const;
  async::Task<void> run(std::shared_ptr<Leader> leader);
  Round next_round(Leader& leader) const;
  void ask_for(const model::TableBucket& bucket, const NextCopy& copy, rpc::FetchLogRequest& request) const;
  async::Task<void> take(Leader& leader, Round round, rpc::FetchLogResponse response);
  void pause(Leader& leader, const model::TableBucket& bucket, const Error& reason);
  void pause(Leader& leader, const Error& reason);

  async::Runtime& runtime_;
  async::EventLoop& loop_;
  Peers& peers_;
  const Config config_;
  std::function<void(std::shared_ptr<Replica>, Error)> failed_;
  std::function<bool(const Replica&)> is_held_;
  std::map<model::ServerId, std::shared_ptr<Leader>> leaders_;
  async::TaskScope scope_;
};

}  // namespace strom::replica
