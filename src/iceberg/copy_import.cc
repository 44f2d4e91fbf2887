// import_table() of copies.h. An empty table with the new owner first claims the name, and tells the location
// and the credentials. Its metadata is replaced when all files are in place.
#include "columnar/file_transfer.h"
#include "iceberg/copies.h"
#include "iceberg/lineage.h"
#include "iceberg/path_rewriter.h"
#include "model/lake_path.h"

namespace strom::iceberg {
namespace {

// Returns a path below the new location. Strom's files get the new table's prefix, by which compaction and
// orphan cleanup recognize them.
std::string imported_path(const Metadata& from, const Metadata& to, const std::string& path) {
  const std::string normal = lake::normalize_path(path);
  const std::string root = lake::normalize_path(from.location) + "/";
  std::string name(file_name(normal));
  const std::string directory = normal.substr(0, normal.size() - name.size());
  const std::string old_prefix = table_file_prefix(from);
  if (name.starts_with(old_prefix)) name.replace(0, old_prefix.size(), table_file_prefix(to));
  if (directory.starts_with(root) && !directory.contains("/../"))
    return fmt::format("{}/{}{}", to.location, directory.substr(root.size()), name);
  // Files in different directories may have one name.
  return fmt::format("{}/data/external/{:016x}/{}", to.location, std::hash<std::string>()(directory), name);
}

StringMap imported_properties(const CopiedTable& copied, const model::LakeRebase& request) {
  StringMap properties = copied.metadata.properties;
  std::erase_if(properties, [&](const auto& entry) {
    const std::string& key = entry.first;
    return model::is_lake_location_property("iceberg." + key) || key.starts_with("nessie.") ||
           key == kPreviousCommitProperty || lake::is_stale_name_property(key, request.table);
  });
  const std::string identity = lake::table_identity(request.table.table_id, request.table.created);
  for (const char* key : {lake::kColumnMapProperty, kExpiredRowsProperty}) {
    const auto old = properties.extract(key);
    if (old.empty()) continue;
    if (auto value = lake::reassigned_property(old.mapped(), copied.identity, identity))
      properties[key] = *std::move(value);
  }
  properties[lake::kOwnerProperty] = request.owner;
  return properties;
}

Json imported_document(const CopiedTable& copied, const model::LakeRebase& request, const Metadata& claim,
                       const Snapshot& snapshot) {
  Json document = copied.metadata.document;
  StringMap properties = imported_properties(copied, request);
  properties[kLastCommitProperty] = last_commit_property(snapshot);
  document.at("snapshots")
      .at(0)
      .update({{"snapshot-id", snapshot.id},
               {"manifest-list", snapshot.manifest_list},
               {"summary", snapshot.summary}});
  const Json main = {{"snapshot-id", snapshot.id}, {"type", "branch"}};
  const Json logged = {{"timestamp-ms", snapshot.timestamp_ms}, {"snapshot-id", snapshot.id}};
  document["table-uuid"] = claim.uuid;
  document["location"] = claim.location;
  document["last-updated-ms"] = std::max(claim.last_updated_ms, copied.metadata.last_updated_ms);
  document["properties"] = properties;
  document["current-snapshot-id"] = snapshot.id;
  document["refs"][kMainBranch] = main;
  document["snapshot-log"] = Json::array({logged});
  document["metadata-log"] = Json::array();
  return document;
}

// Returns the table that this import has created, which a dry run does not do.
Result<MetadataPtr> claim_name(Metastore& metastore, const model::TablePath& path,
                               const model::LakeRebase& request) {
  Result<MetadataPtr> found = metastore.load(path, nullptr);
  if (found.code() == ErrorCode::kTableNotExist) {
    NewTable empty = STROM_TRY(new_table(request.table.descriptor()));
    if (request.dry_run) return MetadataPtr();
    empty.properties[lake::kOwnerProperty] = request.owner;
    STROM_TRY(metastore.create(path, empty));
    found = metastore.load(path, nullptr);
  }
  MetadataPtr table = STROM_TRY(std::move(found));
  const model::LakeSnapshotEntry& entry = *request.node.latest();
  const Snapshot* imported = table->snapshot(entry.id);
  const bool is_done =
      imported != nullptr && imported->is_tiering() && imported->tiering().offsets_path == entry.tiered_file;
  if (table->owner() == request.owner && (table->snapshots.empty() || is_done)) return table;
  return lake::name_taken_error(table->location, table->owner());
}

}  // namespace

Result<model::LakeRebased> import_table(Metastore& metastore, lake::Store& store,
                                        const model::LakeRebase& request, lake::Store& copy) {
  const CopiedTable copied = STROM_TRY(CopiedTable::parse(request.description));
  const model::TablePath path = model::lake_path(request.table.path, request.table.properties);
  const MetadataPtr claim = STROM_TRY(claim_name(metastore, path, request));
  const bool writes = !request.dry_run && claim->snapshots.empty();
  const PathMap target = [&](const std::string& file) {
    return imported_path(copied.metadata, *claim, file);
  };
  Snapshot snapshot = *copied.metadata.current();
  model::LakeRebased result;
  columnar::FileTransfer transfer(copy, store);
  STROM_TRY(visit_snapshot_files(copy, std::identity(), snapshot.manifest_list,
                                 [&](const std::string& file, int64_t bytes, FileRole role) {
                                   ++result.files;
                                   result.bytes += bytes;
                                   if (!writes || role != FileRole::kPortable) return Status();
                                   return transfer.add({file, target(file), static_cast<uint64_t>(bytes)});
                                 }));
  if (!writes) return result;

  snapshot.id = request.node.latest()->id;
  snapshot.summary.try_emplace("operation", "append");
  snapshot.summary[kCommitUser] = lake::kTieringUser;
  snapshot.summary[lake::kOffsetsProperty] = request.node.latest()->tiered_file;
  snapshot.summary[lake::kOwnerProperty] = request.owner;
  StagedFiles staged(store, table_file_prefix(*claim));
  PathRewriter rewriter({copy, std::identity(), store, target, claim->location}, staged);
  snapshot.manifest_list = STROM_TRY(rewriter.rewrite(snapshot));
  const Json document = STROM_TRY(guarded(
      "Iceberg table metadata", [&] { return imported_document(copied, request, *claim, snapshot); }));
  STROM_TRY(transfer.finish());
  staged.keep_all();  // LAKE-4
  STROM_TRY(metastore.replace(path, *claim, document));
  return result;
}

}  // namespace strom::iceberg
