// DropPreparation: what the tablet servers do before a drop that is kept. They report the table's size, and
// the leaders of a diskless table refuse writes and upload their logs, because its write-ahead objects are
// not kept. The leaders of a topic refuse writes and wait for the markers of open transactions. One object
// per drop. Lives on: the home shard.
#pragma once

#include <functional>
#include <set>

#include "model/lake_snapshot.h"
#include "rpc/channel.h"
#include "server/core/context.h"

namespace strom::server {

using ServerChannels = std::function<rpc::Channel&(model::ServerId)>;

class DropPreparation {
 public:
  // The references outlive it. With `partitions`, only those are dropped.
  DropPreparation(const Services& home, const coordinator::Coordinator& coordinator,
                  const ServerChannels& channels, model::TableId table, async::TaskScope& scope,
                  std::set<model::PartitionId> partitions = {})
      : home_(home),
        coordinator_(coordinator),
        channels_(channels),
        table_(table),
        scope_(scope),
        partitions_(std::move(partitions)) {}

  // Sets the sizes and the seal, as far as the servers respond within about ten seconds.
  async::Task<void> run(coordinator::KeepDropped& keep);
  // Sets only the sizes.
  async::Task<void> measure(coordinator::KeepDropped& keep);
  // Seals the buckets that are still open, and returns whether all are sealed and end within `tiered`.
  async::Task<bool> seal_within(model::LakeOffsets tiered);
  // Returns the leaders once all have the table's stored seal and have committed their logs, or nothing if
  // that takes ten seconds.
  async::Task<std::optional<coordinator::PartitionSeal>> confirm_seal(int64_t stored);
  // Lets the leaders take writes again, after a drop that has failed.
  async::Task<void> undo();

 private:
  using Buckets = std::map<model::ServerId, std::vector<model::TableBucket>>;
  struct Sizes {
    int64_t local = 0;
    int64_t remote = 0;
    std::map<model::TableBucket, int64_t> rows = {};  // as the leaders count them
  };

  bool drops(const model::TableBucket& bucket) const {
    return partitions_.empty() || (bucket.partition && partitions_.contains(*bucket.partition));
  }
  async::Task<Result<Sizes>> measure_on(model::ServerId server, std::vector<model::TableBucket> buckets);
  async::Task<Status> seal_on(model::ServerId server, std::vector<model::TableBucket> buckets,
                              Millis duration);
  async::Task<void> seal(Buckets buckets, Millis duration);
  async::Task<void> seal_all();
  // Returns the buckets that are not sealed yet, by leader; kNoServer stands for none that can be reached.
  Buckets unsealed() const;

  const Services& home_;
  const coordinator::Coordinator& coordinator_;
  const ServerChannels& channels_;
  const model::TableId table_;
  async::TaskScope& scope_;
  const std::set<model::PartitionId> partitions_;
  bool seals_any_table_ = false;
  int64_t stored_seal_ = 0;
  std::map<model::TableBucket, model::LeaderEpoch> sealed_;
  model::LakeOffsets ends_;  // The logs ended here when they were sealed.
};

}  // namespace strom::server
