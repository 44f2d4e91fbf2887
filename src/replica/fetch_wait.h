// FetchWaits: where the fetches of one shard's connections wait, and what that shard knows about the buckets
// they read. A bucket's owner sends its offsets once, and one more message when they change. In between, the
// bucket costs a fetch no call to its shard (docs/decisions/0035-cost-independent-of-shards.md).
// Lives on: the connection's shard. Upstream counterpart: server/replica/delay/DelayedFetchLog.
#pragma once

#include <memory>
#include <vector>

#include "replica/replica_set.h"

namespace strom::replica {

struct FetchPosition {
  model::TableBucket bucket;
  model::Offset next;  // what the reader has; data at or behind it wakes it
  // Of a follower, which reads up to the log's end: the watermark that it knows. Another one wakes it, too.
  std::optional<model::Offset> known_watermark = std::nullopt;
};

class FetchWaits {
  struct Known;

 public:
  explicit FetchWaits(async::EventLoop& loop);

  // A value that reaches these waits from other shards.
  class Address {
   public:
    // On the replica's shard: keeps the waits informed about a leader until its next change. What is posted
    // to their loop afterwards arrives later.
    // A follower is watched only if it `has_served` the reader.
    void watch(Replica& replica, Replica::Reader reader, bool has_served = false) const;

   private:
    friend class FetchWaits;
    explicit Address(std::shared_ptr<Known> known) : known_(std::move(known)) {}
    std::shared_ptr<Known> known_;
  };
  Address address() const { return Address(known_); }

  // Whether the bucket is watched for clients, its high watermark and last stable offset are at this offset,
  // and it is in this leader epoch, if one is given.
  bool is_idle_at(const model::TableBucket& bucket, model::Offset offset,
                  std::optional<model::LeaderEpoch> epoch = std::nullopt) const;
  // True when the reader must read again: a bucket has something behind its position, or is not watched
  // (any more). False at the deadline and after cancel_all().
  async::Task<bool> wait(std::vector<FetchPosition> positions, async::Deadline deadline);
  // The same for a fetch session: true when its list is not empty, or is closed.
  async::Task<bool> wait(ChangedBuckets& changed, async::Deadline deadline);
  // Ends all waits, when the server stops.
  void cancel_all();

 private:
  std::shared_ptr<Known> known_;
};

}  // namespace strom::replica
