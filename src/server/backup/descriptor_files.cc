#include "server/backup/descriptor_files.h"

#include <algorithm>

#include "model/lake_table_node.h"
#include "model/node_paths.h"
#include "model/server_registration.h"

namespace strom::server::backup {

namespace node_paths = model::node_paths;

namespace {

constexpr std::string_view kTableFilePrefix = "table-";
constexpr std::string_view kPartitionFilePrefix = "partition-";

Error invalid_node(const std::string& path, const Error& error) {
  return make_error(ErrorCode::kCorruptRecord, "invalid metadata node {}: {}", path, error.message);
}

}  // namespace

std::string Subject::file_name() const {
  return fmt::format("{}{}", is_partition ? kPartitionFilePrefix : kTableFilePrefix, id);
}

std::optional<Subject> Subject::parse_file_name(std::string_view name) {
  const bool is_partition = name.starts_with(kPartitionFilePrefix);
  if (!is_partition && !name.starts_with(kTableFilePrefix)) return std::nullopt;
  const auto id = parse_decimal(name.substr(name.find('-') + 1));
  return id ? std::optional(Subject{is_partition, *id}) : std::nullopt;
}

std::string Subject::assignment_node() const {
  return is_partition ? node_paths::partition_assignment(model::PartitionId(id))
                      : node_paths::table_assignment(model::TableId(id));
}

std::string_view Subject::counter_node() const {
  return is_partition ? node_paths::kPartitionIdCounter : node_paths::kTableIdCounter;
}

Result<Tables> tables_in(const Nodes& nodes) {
  Tables tables;
  for (const auto& [path, data] : subtree(nodes, std::string(node_paths::kDatabases))) {
    const auto table = data.empty() ? std::nullopt : node_paths::parse_table(path);
    if (!table) continue;
    auto registration = model::TableRegistration::parse_json(data);
    if (!registration.ok()) return invalid_node(path, registration.error());
    tables.emplace(*table, *std::move(registration));
  }
  return tables;
}

Result<Partitions> partitions_in(const Nodes& nodes, const model::TablePath& table) {
  Partitions partitions;
  for (const auto& [path, data] : subtree(nodes, node_paths::partitions(table))) {
    const auto partition = data.empty() ? std::nullopt : node_paths::parse_partition(path);
    if (!partition) continue;
    auto registration = model::PartitionRegistration::parse_json(data);
    if (!registration.ok()) return invalid_node(path, registration.error());
    partitions.emplace(*partition->partition, *std::move(registration));
  }
  return partitions;
}

int32_t newest_schema(const Nodes& nodes, const model::TablePath& table) {
  int32_t newest = 0;
  for (const auto& [path, data] : subtree(nodes, node_paths::schemas(table))) {
    if (const auto schema = node_paths::parse_schema(path)) newest = std::max(newest, schema->id.value);
  }
  return newest;
}

model::Timestamp lake_commit_time(const Nodes& nodes, model::TableId table) {
  const std::string_view text = data_of(nodes, node_paths::lake_table(table));
  if (text.empty()) return model::kNoTimestamp;
  const auto node = model::LakeTableNode::parse_json(text);
  return node.ok() ? node->commit_time.value_or(model::kNoTimestamp) : model::kNoTimestamp;
}

int32_t coordinator_epoch_of(const Nodes& nodes) {
  const auto epoch = model::decode_coordinator_epoch(data_of(nodes, node_paths::kCoordinatorEpoch));
  return epoch.ok() ? epoch->value : -1;
}

}  // namespace strom::server::backup
