#include "server/backup/rebase.h"

#include "model/assignment.h"
#include "model/kv_snapshot.h"
#include "model/kv_snapshot_node.h"
#include "model/lake_rebase.h"
#include "model/node_paths.h"
#include "model/option_traits.h"
#include "model/remote_log.h"
#include "model/remote_log_paths.h"
#include "model/remote_paths.h"
#include "model/topic_options.h"

namespace strom::server::backup {

using model::TableBucket;
namespace node_paths = model::node_paths;
namespace remote_paths = model::remote_paths;

Result<TableRebase> TableRebase::make(const Nodes& nodes, const model::TablePath& path, Target target) {
  const auto table = STROM_TRY(model::TableRegistration::parse_json(data_of(nodes, node_paths::table(path))));
  TableRebase rebase(path, table.table_id, std::move(target));
  rebase.partitions_ = STROM_TRY(partitions_in(nodes, path));
  for (const auto& [name, partition] : rebase.partitions_) {
    rebase.target_.partitions.try_emplace(partition.partition_id,
                                          Partition{partition.partition_id, rebase.target_.root});
  }
  return rebase;
}

Result<TableBucket> TableRebase::bucket(const TableBucket& old) const {
  if (old.table != id_ || (old.partition && !target_.partitions.contains(*old.partition)))
    return make_error(ErrorCode::kCorruptRecord, "{} is not a bucket of table {}", old, path_);
  const auto partition =
      old.partition ? std::optional(target_.partitions.at(*old.partition).id) : std::nullopt;
  return TableBucket{target_.id, partition, old.bucket};
}

// The table's directory is found by its name, so the spelling of the old root does not matter.
Result<std::string> TableRebase::file(std::string_view uri) const {
  const std::string path = fmt::format("/{}", uri);
  const std::string directory = model::local_paths::table_dir(path_, id_);
  size_t found = std::string::npos;
  std::string_view kind;
  for (const std::string_view one : {"log", "kv", "lake"}) {
    const size_t at = path.rfind(fmt::format("/{}/{}/", one, directory));
    if (at == std::string::npos || (found != std::string::npos && at < found)) continue;
    found = at;
    kind = one;
  }
  if (kind.empty()) return make_error(ErrorCode::kCorruptRecord, "{} is not a file of table {}", uri, path_);
  const std::string_view rest = std::string_view(path).substr(found + kind.size() + directory.size() + 3);
  // The restored cluster deletes what its nodes and documents name.
  if (fmt::format("/{}/", rest).contains("/../"))
    return make_error(ErrorCode::kCorruptRecord, "{} is outside the directories of table {}", uri, path_);
  const std::string table = model::local_paths::table_dir(target_.path, target_.id);
  if (kind == "lake") return fmt::format("{}/lake/{}/{}", target_.lake_root, table, rest);
  const std::string_view first = rest.substr(0, rest.find('/'));
  const size_t dash = first.rfind("-p");
  if (dash == std::string_view::npos) return fmt::format("{}/{}/{}/{}", target_.root, kind, table, rest);
  const auto id = parse_decimal(first.substr(dash + 2));
  const auto partition = target_.partitions.find(model::PartitionId(id.value_or(-1)));
  if (partition == target_.partitions.end())
    return make_error(ErrorCode::kCorruptRecord, "{} is not in a partition of table {}", uri, path_);
  return fmt::format("{}/{}/{}/{}-p{}{}", partition->second.root, kind, table, first.substr(0, dash),
                     partition->second.id, rest.substr(first.size()));
}

bool TableRebase::is_document(std::string_view uri) {
  return uri.ends_with(remote_paths::kManifestSuffix) || uri.ends_with(remote_paths::kSnapshotDocument) ||
         uri.ends_with(".offsets");
}

model::LakeOffsets TableRebase::offsets(const model::LakeOffsets& old) const {
  model::LakeOffsets rebased;
  for (const auto& [name, offset] : old) {
    if (const auto mapped = bucket(name); mapped.ok()) rebased[*mapped] = offset;
  }
  return rebased;
}

Result<std::string> TableRebase::document(std::string_view uri, std::string_view content) const {
  STROM_CHECK(is_document(uri), "{} is no document", uri);
  if (uri.ends_with(remote_paths::kManifestSuffix)) {
    auto manifest = STROM_TRY(model::RemoteLogManifest::parse_json(content));
    manifest.bucket = STROM_TRY(bucket(manifest.bucket));
    manifest.path.path = target_.path;
    return manifest.to_json();
  }
  if (!uri.ends_with(remote_paths::kSnapshotDocument)) {
    const auto old = STROM_TRY(model::LakeOffsetsFile::parse_json(content));
    return model::LakeOffsetsFile{target_.id, offsets(old.offsets)}.to_json();
  }
  auto snapshot = STROM_TRY(model::KvSnapshot::parse_json(content));
  snapshot.bucket = STROM_TRY(bucket(snapshot.bucket));
  snapshot.location = STROM_TRY(file(snapshot.location));
  for (auto* files : {&snapshot.shared, &snapshot.exclusive}) {
    for (model::KvSnapshotFile& one : *files) one.path = STROM_TRY(file(one.path));
  }
  return snapshot.to_checksummed_json();
}

Result<std::string> TableRebase::registration(std::string_view text) const {
  auto table = STROM_TRY(model::TableRegistration::parse_json(text));
  table.table_id = target_.id;
  table.remote_data_dir = target_.root;
  if (table.refill.is_active()) {
    return make_error(ErrorCode::kInvalidTable,
                      "the copy has table {} in the middle of an overwrite; restore it from another copy",
                      path_);
  }
  table.refill.held_since.reset();
  table.refill.held_ttl.reset();
  table.refill.held_snapshot.reset();
  if (table.properties.contains(model::kKafkaTopicKey) && target_.path.table != path_.table)
    table.properties.set(model::kKafkaTopicKey, target_.path.table);
  model::erase_options(table.properties, model::Restored::kNever);
  model::remove_lake_locations(table, target_.path != path_);
  return table.to_json();
}

Result<std::string> TableRebase::lake_node(std::string_view text) const {
  auto node = STROM_TRY(model::LakeTableNode::parse_json(text));
  for (model::LakeSnapshotEntry& entry : node.snapshots) {
    if (entry.tiered_file.empty()) continue;
    entry.tiered_file = STROM_TRY(file(entry.tiered_file));
    if (entry.readable_file) entry.readable_file = STROM_TRY(file(*entry.readable_file));
  }
  node.inline_offsets = offsets(node.inline_offsets);
  node.kept_partitions.clear();
  return node.to_json();
}

// `name` is the node's path below the assignment.
Result<std::string> TableRebase::bucket_node(std::string_view name, const std::string& data) const {
  if (data.empty()) return data;
  if (name == "/laketable") return lake_node(data);
  if (name.ends_with("/remote_logs")) {
    auto node = STROM_TRY(model::RemoteLogNode::parse_json(data));
    node.manifest_path = STROM_TRY(file(node.manifest_path));
    return node.to_json();
  }
  if (!name.contains("/snapshots/")) return data;
  auto node = STROM_TRY(model::KvSnapshotNode::parse_json(data));
  node.metadata_path = STROM_TRY(file(node.metadata_path));
  return node.to_json();
}

Status TableRebase::add_bucket_nodes(const Nodes& old, Subject from, Subject to, Nodes& rebased) const {
  const std::string prefix = from.assignment_node();
  for (const auto& [path, data] : subtree(old, prefix)) {
    const std::string name = path.substr(prefix.size());
    rebased[to.assignment_node() + name] = STROM_TRY(bucket_node(name, data));
  }
  if (!from.is_partition || data_of(old, prefix).empty()) return {};
  auto assignment = STROM_TRY(model::PartitionAssignment::parse_json(data_of(old, prefix)));
  assignment.table_id = target_.id;
  rebased[to.assignment_node()] = assignment.to_json();
  return {};
}

Result<Nodes> TableRebase::nodes(const Nodes& old) const {
  Nodes rebased;
  const std::string from = node_paths::table(path_);
  const std::string to = node_paths::table(target_.path);
  for (auto& [path, data] : subtree(old, from)) rebased[to + path.substr(from.size())] = std::move(data);
  rebased[to] = STROM_TRY(registration(data_of(old, from)));
  STROM_TRY(add_bucket_nodes(old, {.id = id_.value}, {.id = target_.id.value}, rebased));
  for (const auto& [name, before] : partitions_) {
    const Partition& place = target_.partitions.at(before.partition_id);
    const model::PartitionRegistration after{target_.id, place.id, place.root, before.bucket_count};
    rebased[node_paths::partition(target_.path, name)] = after.to_json();
    STROM_TRY(add_bucket_nodes(old, {true, before.partition_id.value}, {true, place.id.value}, rebased));
  }
  return rebased;
}

void erase_nodes(Nodes& nodes, model::InRestore fate) {
  for (const std::string& root : model::node_roots(fate)) erase_subtree(nodes, root);
}

}  // namespace strom::server::backup
