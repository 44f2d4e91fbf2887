// MetadataCache: what the coordinator told this server of the cluster: live servers, tables, partitions,
// leaders. Answers metadata requests and says whether a bucket exists at all. Values are shared between the
// shards' caches, never changed. Lives on: one shard; each shard has one. Upstream counterpart:
// server/metadata/TabletServerMetadataCache.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <unordered_map>
#include <vector>

#include "async/event_loop.h"
#include "model/server_registration.h"
#include "model/table_bucket.h"
#include "model/table_info.h"

namespace strom::server {

struct BucketMetadata {
  model::BucketId bucket;
  std::optional<model::ServerId> leader;  // nothing: the bucket has no leader now
  model::LeaderEpoch leader_epoch;
  model::BucketEpoch bucket_epoch;
  std::vector<model::ServerId> replicas;
  std::vector<model::ServerId> isr;  // empty: not told
};

struct ServerAddress {
  std::vector<model::Endpoint> endpoints;
  std::optional<std::string> rack;
};

// News from the coordinator. Servers come whole, the rest as changes, unless it is complete.
struct MetadataNews {
  struct Partition {
    model::TableId table;
    std::string name;
    model::PartitionId id;
    int32_t bucket_count = 0;  // 0: not told
  };
  struct Bucket {
    model::TableBucket key;
    BucketMetadata metadata;
  };
  std::optional<ServerAddress> coordinator;
  std::map<model::ServerId, ServerAddress> servers;
  std::vector<std::shared_ptr<const model::TableInfo>> tables;
  std::vector<Partition> partitions;
  std::vector<Bucket> buckets;
  // What is gone, told by the id (the name then says so) or by the name (the id then says so).
  std::vector<model::TableId> dropped_tables;
  std::vector<model::TablePath> dropped_paths;
  std::vector<Partition> dropped_partitions;
  bool is_complete = false;
  async::Instant received{0};
};

class MetadataCache {
 public:
  using Buckets = std::map<model::BucketId, BucketMetadata>;
  using Schemas = std::map<model::SchemaId, std::shared_ptr<const model::Schema>>;
  struct Partition {
    model::PartitionId id;
    Buckets buckets;
    int32_t bucket_count = 0;  // 0: not told
  };
  struct Table {
    std::shared_ptr<const model::TableInfo> info;
    Buckets buckets;  // of a table without partitions
    std::map<std::string, Partition> partitions;
    Schemas schemas;  // the current one, and the older ones that were seen or loaded
    // When this server last saw the layout change (model::changes_layout).
    std::optional<async::Instant> layout_changed;

    bool has_all_schemas() const { return schemas.size() >= static_cast<size_t>(info->schema_id.value); }
  };

  void apply(const MetadataNews& news);
  // Does nothing if the table is gone.
  void add_schemas(model::TableId table, const Schemas& schemas);
  void set_coordinator(ServerAddress address) { coordinator_ = std::move(address); }

  const std::optional<ServerAddress>& coordinator() const { return coordinator_; }
  const std::map<model::ServerId, ServerAddress>& servers() const { return servers_; }
  const std::unordered_map<model::TableId, Table>& tables() const { return tables_; }
  const Table* find(const model::TablePath& path) const;
  const Table* find(model::TableId id) const;
  // The name that a recently dropped table had; null for all others.
  const model::TablePath* find_dropped(model::TableId id) const;
  // The table and the name of a partition; nothing when it is not known.
  std::optional<std::pair<model::TableId, std::string>> find_partition(model::PartitionId id) const;
  std::vector<std::shared_ptr<const model::TableInfo>> tables_missing_schemas() const;
  // Whether the partition is certainly gone: it is unknown, and its table has one with a higher ID or its
  // name. IDs only grow, and the coordinator announces partitions in order.
  bool is_superseded(model::TableId table, model::PartitionId partition) const;
  // Whether this cache saw the partition dropped, and its table has another of the same name.
  bool was_recreated(model::TableId table, model::PartitionId partition) const;
  // Whether that other partition has come back by an undo, and so may know the writers already.
  bool was_displaced(model::TableId table, model::PartitionId partition) const;
  // The error with names for the IDs of this table, also if it was dropped recently.
  Error with_table_name(Error error, model::TableId table) const;
  const BucketMetadata* find_bucket(const model::TableBucket& bucket) const;
  bool knows(const model::TableBucket& bucket) const { return find_bucket(bucket) != nullptr; }

 private:
  void drop(model::TableId id);
  void drop(const MetadataNews::Partition& partition);
  void remember_dropped(model::PartitionId id, const std::string& name);

  std::optional<ServerAddress> coordinator_;
  std::map<model::ServerId, ServerAddress> servers_;
  std::unordered_map<model::TableId, Table> tables_;
  std::map<model::TablePath, model::TableId> paths_;
  std::unordered_map<model::PartitionId, std::pair<model::TableId, std::string>> partitions_;
  std::map<model::PartitionId, std::string> dropped_names_;    // of the newest dropped partitions
  std::map<model::TableId, model::TablePath> dropped_tables_;  // likewise
};

}  // namespace strom::server
