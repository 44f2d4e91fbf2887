#include "server/backup/attached_table.h"

#include <algorithm>
#include <set>

#include "coordinator/admission.h"
#include "model/node_paths.h"
#include "server/backup/restore_files.h"

namespace strom::server::backup {

using model::TableBucket;
namespace node_paths = model::node_paths;

namespace {

struct AttachedNodes {
  const Nodes& nodes;
  const model::TableGarbage& reserved;
  coordinator::AttachTable event = {};

  // The cleaner deletes what these paths name.
  Status check_file(const std::string& uri) const {
    const auto holds = [&](const std::string& directory) { return uri.starts_with(directory + "/"); };
    if (std::ranges::any_of(reserved.directories, holds) && !uri.contains("/../")) return {};
    return make_error(ErrorCode::kInvalidTable, "{:.500} is outside the directories of the table", uri);
  }

  Status add_counter(const std::string& path) {
    if (nodes.contains(path)) set_counter(event.nodes, path, STROM_TRY(counter_of(nodes, path)));
    return {};
  }

  Result<coordinator::BucketState> read_bucket(const TableBucket& name) {
    const auto old =
        STROM_TRY(model::LeaderAndIsr::parse_json(data_of(nodes, node_paths::leader_and_isr(name))));
    if (std::max(old.leader_epoch.value, old.bucket_epoch.value) > INT32_MAX / 2)
      return make_error(ErrorCode::kInvalidTable, "the epochs of bucket {} would overflow", name);
    coordinator::BucketState bucket;
    bucket.leadership.leader_epoch = old.leader_epoch;
    bucket.leadership.bucket_epoch = old.bucket_epoch;
    bucket.leadership.loss_epoch = std::min(old.loss_epoch, old.leader_epoch);
    if (const std::string_view log = data_of(nodes, node_paths::remote_logs(name)); !log.empty()) {
      bucket.remote_log = STROM_TRY(model::RemoteLogNode::parse_json(log));
      STROM_TRY(check_file(bucket.remote_log->manifest_path));
    }
    for (const auto& [path, data] : subtree(nodes, node_paths::snapshots(name))) {
      if (data.empty()) continue;
      bucket.snapshots.push_back(STROM_TRY(model::KvSnapshotNode::parse_json(data)));
      STROM_TRY(check_file(bucket.snapshots.back().metadata_path));
    }
    std::ranges::sort(bucket.snapshots, {}, &model::KvSnapshotNode::id);
    STROM_TRY(add_counter(node_paths::snapshot_id_counter(name)));
    return bucket;
  }

  Result<coordinator::Buckets> read_buckets(std::optional<model::PartitionId> partition, int32_t count) {
    if (count < 1) return make_error(ErrorCode::kInvalidTable, "invalid bucket count {}", count);
    coordinator::Buckets buckets;
    for (int32_t id = 0; id < count; ++id)
      buckets[model::BucketId(id)] = STROM_TRY(read_bucket({reserved.table, partition, model::BucketId(id)}));
    return buckets;
  }

  Status read_partitions() {
    coordinator::TableState& table = event.table;
    const Partitions partitions = STROM_TRY(partitions_in(nodes, table.path));
    model::PartitionId expected = reserved.first_partition;
    for (const auto& [name, partition] : partitions) {
      if (partition.table_id != reserved.table || partition.partition_id != expected)
        return make_error(ErrorCode::kInvalidTable, "partition {} lacks its reserved ID {}", name, expected);
      // The historical partition may have another number of buckets than the table.
      const auto assignment = STROM_TRY(
          model::PartitionAssignment::parse_json(data_of(nodes, node_paths::partition_assignment(expected))));
      table.partitions[name] = {
          name, partition,
          STROM_TRY(read_buckets(expected, static_cast<int32_t>(assignment.buckets.size())))};
      ++expected.value;
    }
    return {};
  }

  Status read_schemas_and_counters() {
    const coordinator::TableState& table = event.table;
    for (const auto& [path, data] : subtree(nodes, node_paths::schemas(table.path))) {
      if (!node_paths::parse_schema(path)) continue;
      STROM_TRY(coordinator::check_document_size(ErrorCode::kInvalidTable, "a schema", data.size()));
      STROM_TRY(model::Schema::parse_json(data));
      event.nodes[path] = data;
    }
    for (const model::Column& column : table.schema.columns())
      STROM_TRY(add_counter(node_paths::auto_increment_counter(table.path, column.id)));
    return {};
  }

  Status read_lake_node() {
    const std::string_view text = data_of(nodes, node_paths::lake_table(reserved.table));
    if (text.empty()) return {};
    event.table.lake = STROM_TRY(model::LakeTableNode::parse_json(text));
    for (const model::LakeSnapshotEntry& entry : event.table.lake->snapshots)
      STROM_TRY(check_file(entry.tiered_file));
    return {};
  }
};

}  // namespace

Result<coordinator::AttachTable> attach_event(const Nodes& nodes, const model::TablePath& path,
                                              const model::TableGarbage& reserved) {
  const model::TableInfo info = STROM_TRY(table_info_in(nodes, path));
  if (info.table_id != reserved.table) {
    return make_error(ErrorCode::kInvalidTable,
                      "table {} has the ID {}, but {} is reserved; restore it again", path, info.table_id,
                      reserved.table);
  }
  AttachedNodes reader{nodes, reserved};
  coordinator::TableState& table = reader.event.table;
  table.path = path;
  table.registration =
      STROM_TRY(model::TableRegistration::parse_json(data_of(nodes, node_paths::table(path))));
  table.schema_id = info.schema_id;
  table.schema = info.schema;
  if (table.is_partitioned()) {
    STROM_TRY(reader.read_partitions());
  } else {
    table.buckets = STROM_TRY(reader.read_buckets(std::nullopt, table.registration.bucket_count));
  }
  STROM_TRY(reader.read_schemas_and_counters());
  STROM_TRY(reader.read_lake_node());
  reader.event.garbage = model::garbage_name(reserved);
  return std::move(reader.event);
}

}  // namespace strom::server::backup
