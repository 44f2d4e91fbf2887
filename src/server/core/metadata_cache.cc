#include "server/core/metadata_cache.h"

#include <algorithm>

#include "model/schema_mapping.h"
#include "model/table_names.h"

namespace strom::server {

namespace {

// When the layout last changed, once `known` is replaced by `next`.
std::optional<async::Instant> last_layout_change(const MetadataCache::Table& known,
                                                 const model::TableInfo& next, async::Instant now) {
  const bool changes = known.info != nullptr && known.info->schema_id != next.schema_id &&
                       model::changes_layout(known.info->schema, next.schema);
  return changes ? now : known.layout_changed;
}

}  // namespace

void MetadataCache::apply(const MetadataNews& news) {
  if (news.coordinator) coordinator_ = news.coordinator;
  servers_ = news.servers;
  std::unordered_map<model::TableId, Table> previous;
  if (news.is_complete) {
    previous.swap(tables_);
    paths_.clear();
    partitions_.clear();
  }
  for (model::TableId id : news.dropped_tables) drop(id);
  for (const model::TablePath& path : news.dropped_paths) {
    auto known = paths_.find(path);
    if (known != paths_.end()) drop(model::TableId(known->second));
  }
  for (const auto& partition : news.dropped_partitions) drop(partition);
  for (const auto& info : news.tables) {
    auto known = paths_.find(info->path);
    if (known != paths_.end() && known->second != info->table_id)
      drop(known->second);  // dropped and made again
    paths_[info->path] = info->table_id;
    Table& table = tables_[info->table_id];
    const auto kept = previous.find(info->table_id);
    table.layout_changed =
        last_layout_change(kept != previous.end() ? kept->second : table, *info, news.received);
    table.info = info;
    if (kept != previous.end()) table.schemas.merge(kept->second.schemas);
    table.schemas.try_emplace(info->schema_id, info, &info->schema);
  }
  for (const auto& partition : news.partitions) {
    auto table = tables_.find(partition.table);
    if (table == tables_.end()) continue;
    Partition& known = table->second.partitions[partition.name];
    known.id = partition.id;
    if (partition.bucket_count > 0) known.bucket_count = partition.bucket_count;
    partitions_[partition.id] = {partition.table, partition.name};
  }
  for (const auto& bucket : news.buckets) {
    auto table = tables_.find(bucket.key.table);
    if (table == tables_.end()) continue;
    Buckets* buckets = &table->second.buckets;
    if (bucket.key.partition) {
      auto name = partitions_.find(*bucket.key.partition);
      if (name == partitions_.end()) continue;
      buckets = &table->second.partitions[name->second.second].buckets;
    }
    (*buckets)[bucket.key.bucket] = bucket.metadata;
  }
  for (const auto& [id, table] : previous) {
    for (const auto& [name, partition] : table.partitions) {
      if (!partitions_.contains(partition.id)) remember_dropped(partition.id, name);
    }
  }
}

void MetadataCache::remember_dropped(model::PartitionId id, const std::string& name) {
  constexpr size_t kMaxDroppedNames = 10'000;
  dropped_names_[id] = name;
  if (dropped_names_.size() > kMaxDroppedNames) dropped_names_.erase(dropped_names_.begin());
}

bool MetadataCache::is_superseded(model::TableId table, model::PartitionId partition) const {
  const Table* known = find(table);
  if (known == nullptr || partitions_.contains(partition)) return false;
  // An undo gives the name back to a partition with a lower ID.
  return was_recreated(table, partition) || std::ranges::any_of(known->partitions, [&](const auto& other) {
           return other.second.id > partition;
         });
}

bool MetadataCache::was_recreated(model::TableId table, model::PartitionId partition) const {
  const Table* known = find(table);
  const auto name = dropped_names_.find(partition);
  return known != nullptr && name != dropped_names_.end() && known->partitions.contains(name->second);
}

bool MetadataCache::was_displaced(model::TableId table, model::PartitionId partition) const {
  if (!was_recreated(table, partition)) return false;
  const model::PartitionId holder = find(table)->partitions.at(dropped_names_.at(partition)).id;
  return holder < partition || dropped_names_.contains(holder);
}

void MetadataCache::add_schemas(model::TableId table, const Schemas& schemas) {
  const auto found = tables_.find(table);
  if (found == tables_.end()) return;
  Table& known = found->second;
  known.schemas.insert(schemas.begin(), schemas.upper_bound(known.info->schema_id));
}

std::vector<std::shared_ptr<const model::TableInfo>> MetadataCache::tables_missing_schemas() const {
  std::vector<std::shared_ptr<const model::TableInfo>> tables;
  for (const auto& [id, table] : tables_) {
    if (!table.has_all_schemas()) tables.push_back(table.info);
  }
  return tables;
}

void MetadataCache::drop(model::TableId id) {
  auto table = tables_.find(id);
  if (table == tables_.end()) return;
  for (const auto& [name, partition] : table->second.partitions) partitions_.erase(partition.id);
  auto path = paths_.find(table->second.info->path);
  if (path != paths_.end() && path->second == id) paths_.erase(path);
  constexpr size_t kMaxDroppedTables = 10'000;
  dropped_tables_[id] = table->second.info->path;
  if (dropped_tables_.size() > kMaxDroppedTables) dropped_tables_.erase(dropped_tables_.begin());
  tables_.erase(table);
}

const model::TablePath* MetadataCache::find_dropped(model::TableId id) const {
  const auto found = dropped_tables_.find(id);
  return found == dropped_tables_.end() ? nullptr : &found->second;
}

Error MetadataCache::with_table_name(Error error, model::TableId table) const {
  const Table* known = find(table);
  const model::TablePath* path = known != nullptr ? &known->info->path : find_dropped(table);
  if (path == nullptr) return error;
  const auto partition_name = [&](model::PartitionId id) -> std::optional<std::string> {
    // The table of a dropped partition is not remembered, and the caller may have no access to it.
    const auto live = find_partition(id);
    return live && live->first == table ? std::optional(live->second) : std::nullopt;
  };
  return model::with_table_name(std::move(error), table, *path, partition_name);
}

void MetadataCache::drop(const MetadataNews::Partition& partition) {
  auto table = tables_.find(partition.table);
  if (table == tables_.end()) return;
  auto& partitions = table->second.partitions;
  auto found = partitions.find(partition.name);
  if (auto named = partitions_.find(partition.id); named != partitions_.end())
    found = partitions.find(named->second.second);
  if (found == partitions.end()) return;
  remember_dropped(found->second.id, found->first);
  partitions_.erase(found->second.id);
  partitions.erase(found);
}

const MetadataCache::Table* MetadataCache::find(const model::TablePath& path) const {
  auto id = paths_.find(path);
  return id == paths_.end() ? nullptr : find(id->second);
}

const MetadataCache::Table* MetadataCache::find(model::TableId id) const {
  auto table = tables_.find(id);
  return table == tables_.end() ? nullptr : &table->second;
}

std::optional<std::pair<model::TableId, std::string>> MetadataCache::find_partition(
    model::PartitionId id) const {
  auto found = partitions_.find(id);
  if (found == partitions_.end()) return std::nullopt;
  return found->second;
}

const BucketMetadata* MetadataCache::find_bucket(const model::TableBucket& bucket) const {
  const auto among = [&bucket](const Buckets& buckets) {
    const auto found = buckets.find(bucket.bucket);
    return found == buckets.end() ? nullptr : &found->second;
  };
  const Table* table = find(bucket.table);
  if (table == nullptr) return nullptr;
  if (!bucket.partition) return among(table->buckets);
  auto name = partitions_.find(*bucket.partition);
  if (name == partitions_.end()) return nullptr;
  auto partition = table->partitions.find(name->second.second);
  return partition == table->partitions.end() ? nullptr : among(partition->second.buckets);
}

}  // namespace strom::server
