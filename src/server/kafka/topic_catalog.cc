#include "server/kafka/topic_catalog.h"

#include <algorithm>

#include "model/topic.h"

namespace strom::server {

Result<model::TableBucket> Topic::partition(int32_t index) const {
  if (index >= 0 && index < table->bucket_count)
    return model::TableBucket{table->table_id, std::nullopt, model::BucketId(index)};
  return kafka::error(kafka::Code::kUnknownTopicOrPartition,
                      "partition {} not found; topic {} has {} partitions", index, name, table->bucket_count);
}

bool Topic::is_provisional() const {
  return !table->custom_properties.empty() &&
         table->custom_properties.contains(model::kProvisionalTopicKey) && !is_table();
}

const MetadataCache::Table* TopicCatalog::find(std::string_view name) const {
  const MetadataCache::Table* in_place =
      metadata_.find(model::TablePath{database_, model::topic_table_name(name)});
  if (in_place != nullptr && in_place->info->options.topic.name == name &&
      !in_place->info->custom_properties.contains(model::kProvisionalTopicKey)) {
    return in_place;
  }
  const std::optional<model::TablePath> path = model::table_named_like(name);
  const MetadataCache::Table* table = path ? metadata_.find(*path) : nullptr;
  return table != nullptr && !table->info->is_topic() ? table : in_place;
}

Result<Topic> TopicCatalog::resolve(std::string_view name) const {
  STROM_TRY(model::validate_topic_name(name));
  const MetadataCache::Table* found = find(name);
  if (found == nullptr)
    return kafka::error(kafka::Code::kUnknownTopicOrPartition, "topic {} not found", name);
  const model::TableInfo& table = *found->info;
  if (table.is_topic() ? table.options.topic.name != name : table.path.to_string() != name) {
    return kafka::error(kafka::Code::kInvalidTopic,
                        "topic {} needs the table {}, which {}; choose another name", name, table.path,
                        table.is_topic() ? "belongs to topic " + table.options.topic.name : "is not a topic");
  }
  if (table.is_partitioned()) {
    return kafka::error(kafka::Code::kInvalidTopic,
                        "table {} is partitioned, so it cannot be read as a topic; use a Fluss client", name);
  }
  return Topic{std::string(name), found->info, id_of(table.table_id)};
}

std::optional<Topic> TopicCatalog::resolve(model::TableId table) const {
  const MetadataCache::Table* known = metadata_.find(table);
  if (known == nullptr) return std::nullopt;
  const model::TableInfo& info = *known->info;
  Result<Topic> topic = resolve(info.is_topic() ? info.options.topic.name : info.path.to_string());
  if (!topic.ok() || topic->table->table_id != table) return std::nullopt;
  return *std::move(topic);
}

Result<Topic> TopicCatalog::resolve_id(const kafka::Uuid& id) const {
  const std::optional<model::TableId> table = kafka::table_of_topic_id(cluster_id_, id);
  std::optional<Topic> topic = table ? resolve(*table) : std::nullopt;
  if (!topic) return kafka::error(kafka::Code::kUnknownTopicId, "topic ID {} not found", to_hex(id));
  return *std::move(topic);
}

Result<model::TablePath> TopicCatalog::path_of(std::string_view name) const {
  STROM_TRY(model::validate_topic_name(name));
  const MetadataCache::Table* found = find(name);
  return found != nullptr ? found->info->path : model::TablePath{database_, model::topic_table_name(name)};
}

std::vector<Topic> TopicCatalog::list() const {
  std::vector<Topic> topics;
  for (const auto& [id, table] : metadata_.tables()) {
    if (!table.info->is_topic() || table.info->path.database != database_) continue;
    Topic topic{table.info->options.topic.name, table.info, id_of(id)};
    if (!topic.is_provisional() || find(topic.name) == &table) topics.push_back(std::move(topic));
  }
  std::ranges::sort(topics, {}, &Topic::name);
  return topics;
}

}  // namespace strom::server
