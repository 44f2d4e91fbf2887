// HistoricalBuckets: what a shard keeps in memory for the buckets of historical partitions that it leads.
// Lives on: one shard.
#pragma once

#include <map>
#include <memory>

#include "async/turns.h"
#include "server/tablet/historical.h"
#include "server/tablet/historical_tail.h"

namespace strom::server {

// One bucket while a request has its turn. The tail then has the whole changelog that the lake lacks.
class HistoricalTurn {
 public:
  // Turns are given in the order of these calls. kHistoricalPartitionThrottled if too many wait.
  static async::Task<Result<HistoricalTurn>> take(TabletShard& shard,
                                                  std::shared_ptr<replica::Replica> replica,
                                                  std::shared_ptr<const HistoricalTarget> target);

  const std::shared_ptr<kv::Table>& table() const { return table_; }
  const HistoricalTail& tail() const { return bucket_->tail; }
  // kNotLeaderOrFollower if another leader may have written since the turn began.
  Status check_still_leads() const;
  // Lets the next request go on. tail() must not be used afterwards.
  void end() { turn_.end(); }

  struct Bucket {
    explicit Bucket(async::EventLoop& loop) : turns(loop) {}
    async::Turns turns;
    size_t waiting = 0;
    // The tail is valid for these.
    std::weak_ptr<replica::Replica> replica;
    model::LeaderEpoch epoch{-1};
    model::SchemaId schema{};
    HistoricalTail tail;
    bool began_empty = false;  // so the tail is complete without the lake offsets
  };

 private:
  HistoricalTurn(std::shared_ptr<Bucket> bucket, std::shared_ptr<replica::Replica> replica,
                 async::Turns::Turn turn)
      : bucket_(std::move(bucket)), replica_(std::move(replica)), turn_(std::move(turn)) {}
  async::Task<Status> catch_up(const TabletShard& shard, const HistoricalTarget& target);

  std::shared_ptr<Bucket> bucket_;
  std::shared_ptr<replica::Replica> replica_;
  async::Turns::Turn turn_;
  std::shared_ptr<kv::Table> table_;
  model::LeaderEpoch epoch_{-1};
};

class HistoricalBuckets {
 public:
  std::shared_ptr<HistoricalTurn::Bucket> of(const replica::Replica& replica);
  // Forgets what the lake has and the buckets that are no longer led here. Returns the bytes that are left.
  size_t release();

 private:
  std::map<model::TableBucket, std::shared_ptr<HistoricalTurn::Bucket>> buckets_;
};

}  // namespace strom::server
