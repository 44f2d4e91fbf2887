// ReplicaIndex: the open replicas of one shard by table and by kind, so that a timer or a request visits only
// those that concern it. Lives on: one shard, as a part of its ReplicaSet. Design: decision 94.
#pragma once

#include <array>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "replica/replica.h"

namespace strom::replica {

enum class ReplicaKind : uint8_t {
  kTopic,
  kLake,  // Its table has a lake, or a lake holds its writes.
  kDiskless,
};

class ReplicaIndex {
 public:
  // In the order of their buckets.
  using Replicas = std::vector<std::shared_ptr<Replica>>;

  // Adds a replica, or indexes it again after its table, its role or its lake's hold has changed. It must be
  // erased before it is destroyed.
  void update(Replica& replica);
  void erase(const model::TableBucket& bucket);
  // Changes with each call of update() and erase().
  uint64_t version() const { return version_; }

  Replicas of(model::TableId table) const;
  Replicas of(ReplicaKind kind) const;
  bool has(ReplicaKind kind) const { return !kinds_[static_cast<size_t>(kind)].empty(); }

  // Returns the replicas that were updated since the last call, or whose log, high watermark or epoch has
  // changed. The checkpoint and the inventory record of all others are still current.
  Replicas take_changed();

 private:
  struct Progress {
    log::LogVersion log;
    model::Offset high_watermark;
    model::LeaderEpoch epoch;
    bool trusts_watermark = false;
    friend bool operator==(const Progress&, const Progress&) = default;
  };
  struct Entry {
    Replica* replica = nullptr;
    std::optional<Progress> taken = std::nullopt;
  };

  std::map<model::TableBucket, Entry> entries_;
  std::array<std::set<model::TableBucket>, 3> kinds_;
  uint64_t version_ = 0;
};

}  // namespace strom::replica
