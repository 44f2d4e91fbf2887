// TopicCatalog: finds the table behind a topic name in the shard's metadata cache. It checks no permission;
// handlers use KafkaCall::topic(). Lives on: one shard. Format: docs/formats/kafka.md.
#pragma once

#include "kafka/topic_id.h"
#include "server/core/metadata_cache.h"

namespace strom::server {

// What a Kafka client sees as a topic: a topic's table, or any other table under the name `database.table`.
struct Topic {
  std::string name;
  std::shared_ptr<const model::TableInfo> table;
  kafka::Uuid id = kafka::kNoTopicId;

  // Whether this is an ordinary table, which Kafka clients can only read.
  bool is_table() const { return !table->is_topic(); }
  // See model::kProvisionalTopicKey.
  bool is_provisional() const;
  // UNKNOWN_TOPIC_OR_PARTITION.
  Result<model::TableBucket> partition(int32_t index) const;
};

class TopicCatalog {
 public:
  // `metadata` outlives it. `database` is kafka.database.
  TopicCatalog(const MetadataCache& metadata, std::string database, std::string cluster_id)
      : metadata_(metadata), database_(std::move(database)), cluster_id_(std::move(cluster_id)) {}

  const std::string& database() const { return database_; }

  // A topic takes precedence over an ordinary table, unless it is provisional. UNKNOWN_TOPIC_OR_PARTITION if
  // the topic could be created; INVALID_TOPIC if the name is invalid, another table has taken its place, or
  // it names a partitioned table.
  Result<Topic> resolve(std::string_view name) const;
  // Returns nothing if the table is unknown, or no name resolves to it.
  std::optional<Topic> resolve(model::TableId table) const;
  // UNKNOWN_TOPIC_ID in the same cases, and for an ID of another cluster.
  Result<Topic> resolve_id(const kafka::Uuid& id) const;
  // Returns the topic ID of a table, which need not exist any more.
  kafka::Uuid id_of(model::TableId table) const { return kafka::topic_id(cluster_id_, table); }
  // The reverse. Returns nothing for an ID of another cluster.
  std::optional<model::TableId> table_of(const kafka::Uuid& id) const {
    return kafka::table_of_topic_id(cluster_id_, id);
  }
  // Returns the table that a name refers to, or else the table of a new topic. INVALID_TOPIC.
  Result<model::TablePath> path_of(std::string_view name) const;
  // Returns all topics, sorted by name, without ordinary tables.
  std::vector<Topic> list() const;

 private:
  // Returns the table that a valid name refers to, or else the one in its place, or null.
  const MetadataCache::Table* find(std::string_view name) const;

  const MetadataCache& metadata_;
  const std::string database_;
  const std::string cluster_id_;
};

}  // namespace strom::server
