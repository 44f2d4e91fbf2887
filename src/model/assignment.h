// Where replicas are and who leads: the documents of the nodes below /tabletservers/{tables,partitions}.
// Values only, any thread. Written down in docs/formats/nodes.md; their paths are in node_paths.h.
// Upstream counterparts: server/zk/data/{TableAssignment,PartitionAssignment,BucketAssignment,LeaderAndIsr}.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "model/ids.h"
#include "model/wal_tail.h"

namespace strom::model {

// Replicas of each bucket, preferred leader first.
using BucketAssignments = std::map<BucketId, std::vector<ServerId>>;

// All parse_json functions here fail with kUnknownServerError.

struct TableAssignment {
  BucketAssignments buckets;

  std::string to_json() const;
  static Result<TableAssignment> parse_json(std::string_view json);
  friend bool operator==(const TableAssignment&, const TableAssignment&) = default;
};

struct PartitionAssignment {
  TableId table_id{};
  BucketAssignments buckets;

  std::string to_json() const;
  static Result<PartitionAssignment> parse_json(std::string_view json);
  friend bool operator==(const PartitionAssignment&, const PartitionAssignment&) = default;
};

// Leadership of one bucket.
struct LeaderAndIsr {
  ServerId leader = kNoServer;  // kNoServer: the bucket is offline
  LeaderEpoch leader_epoch{};
  // In-sync replicas, the leader among them. Empty only when all have lost rows, and nobody leads.
  std::vector<ServerId> isr;
  CoordinatorEpoch coordinator_epoch{};
  BucketEpoch bucket_epoch{};
  std::vector<ServerId> standby_replicas = {};  // of a primary-key table; absent in version 1

  // --- Strom's own: docs/decisions/0010-replication.md
  // Not in sync, but with all that lies below the watermark, which stands still as long as there are any.
  std::vector<ServerId> eligible = {};
  // Were in sync when they lost what was not synced to disk yet.
  std::vector<ServerId> unclean = {};
  // Servers that have a replica no more, but may still have its files.
  std::vector<ServerId> strays = {};
  // The last epoch that began with rows lost: watermarks from before it promise nothing. -1: none did.
  LeaderEpoch loss_epoch{-1};
  WalTail wal = {};  // of a diskless bucket; control requests do not carry it

  std::string to_json() const;
  static Result<LeaderAndIsr> parse_json(std::string_view json);
  friend bool operator==(const LeaderAndIsr&, const LeaderAndIsr&) = default;
};

}  // namespace strom::model
