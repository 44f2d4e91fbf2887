#include "paimon/copies.h"

#include "columnar/file_transfer.h"
#include "lake/column_map.h"
#include "model/lake_path.h"
#include "paimon/copied_table.h"
#include "paimon/expiry.h"
#include "paimon/pin.h"

namespace strom::paimon {
namespace {

Buffer imported_schema(TableSchema schema, const CopiedTable& copied, const model::LakeRebase& request) {
  std::erase_if(schema.options, [&](const auto& option) {
    return option.first == "path" || lake::is_stale_name_property(option.first, request.table);
  });
  if (const auto old = schema.options.extract(lake::kColumnMapProperty); !old.empty()) {
    const std::string identity = lake::table_identity(request.table.table_id, request.table.created);
    if (auto map = lake::reassigned_property(old.mapped(), copied.identity, identity))
      schema.options[lake::kColumnMapProperty] = *std::move(map);
  }
  schema.options[lake::kOwnerProperty] = request.owner;
  return schema.serialize(schema.time_ms);
}

// A copy has neither the snapshot's changelog nor other engines' statistics.
Buffer imported_snapshot(const CopiedTable& copied, const model::LakeRebase& request) {
  Json snapshot = copied.snapshot.stored;
  for (const char* name : {"changelogManifestListSize", "statistics"}) snapshot.erase(name);
  snapshot["id"] = request.node.latest()->id;
  snapshot["commitUser"] = lake::kTieringUser;
  snapshot["changelogManifestList"] = nullptr;
  snapshot["changelogRecordCount"] = 0;
  snapshot["properties"] = {{lake::kOffsetsProperty, request.node.latest()->tiered_file},
                            {lake::kOwnerProperty, request.owner}};
  return json_bytes(snapshot);
}

// Returns whether an earlier call has completed the import.
Result<bool> check_import_target(TableDirectory& directory, const CopiedTable& copied,
                                 const model::LakeRebase& request) {
  const Result<TableSchemaPtr> schema = directory.latest_schema();
  if (!schema && schema.code() != ErrorCode::kTableNotExist) return schema.error();
  const std::string owner = schema ? (*schema)->option(lake::kOwnerProperty) : "";
  const bool is_empty =
      STROM_TRY(directory.snapshot_ids()).empty() && STROM_TRY(tag_and_branch_paths(directory)).empty();
  if (is_empty && (!schema || (owner == request.owner && (*schema)->id <= copied.schemas.back().id)))
    return false;
  const model::LakeSnapshotEntry& entry = *request.node.latest();
  const std::optional<Snapshot> imported = STROM_TRY(directory.snapshot(entry.id));
  if (owner == request.owner && imported && imported->offsets_path == entry.tiered_file) return true;
  return lake::name_taken_error(directory.root(), owner);
}

class PaimonCopies final : public lake::TableCopies {
 public:
  PaimonCopies(lake::Store& store, std::function<std::string(const model::TablePath&)> root_of)
      : store_(store), root_of_(std::move(root_of)) {}

  Result<std::string> pin(const model::TableInfo& table, int64_t snapshot) override {
    TableDirectory directory(store_, root_of(table));
    STROM_TRY(store_.write(consumer_of(table), serialize_consumer(snapshot)));
    std::optional<Snapshot> found = STROM_TRY(directory.snapshot(snapshot));
    if (!found) {
      STROM_TRY(unpin(table));
      return make_error(ErrorCode::kLakeSnapshotNotExist,
                        "snapshot {} of Paimon table {} not found; it may have expired", snapshot,
                        directory.root());
    }
    CopiedTable copied{.root = directory.root(),
                       .identity = lake::table_identity(table.table_id, table.created),
                       .snapshot = *std::move(found)};
    for (const auto& [id, file] : STROM_TRY(directory.schema_files()))
      copied.schemas.push_back(*STROM_TRY(directory.schema(id)));
    if (!copied.schemas.empty()) return copied.to_text();
    return make_error(ErrorCode::kTableNotExist, "Paimon table {} not found", directory.root());
  }

  Status visit_files(const model::TableInfo& /*table*/, std::string_view description,
                     const lake::CopyVisitor& visit) override {
    return STROM_TRY(CopiedTable::parse(description)).visit_files(store_, visit);
  }

  Status unpin(const model::TableInfo& table) override { return store_.remove(consumer_of(table)); }

  // The first schema claims the name, and the snapshot completes the import.
  Result<model::LakeRebased> import(const model::LakeRebase& request, lake::Store& copy) override {
    const CopiedTable copied = STROM_TRY(CopiedTable::parse(request.description));
    TableDirectory directory(store_, root_of(request.table));
    const bool writes = !STROM_TRY(check_import_target(directory, copied, request)) && !request.dry_run;
    for (size_t i = 0; writes && i < copied.schemas.size(); ++i)
      STROM_TRY(create(directory, directory.schema_path(copied.schemas[i].id),
                       imported_schema(copied.schemas[i], copied, request)));
    model::LakeRebased result;
    columnar::FileTransfer transfer(copy, store_);
    STROM_TRY(copied.visit_files(copy, [&](const lake::CopyFile& file) {
      ++result.files;
      result.bytes += static_cast<int64_t>(file.bytes);
      if (!writes) return Status();
      return transfer.add({file.path, directory.root() + file.path.substr(copied.root.size()), file.bytes});
    }));
    STROM_TRY(transfer.finish());
    if (request.dry_run) return result;
    const int64_t id = request.node.latest()->id;
    if (writes) STROM_TRY(create(directory, directory.snapshot_path(id), imported_snapshot(copied, request)));
    const std::string hint = std::to_string(id);
    for (const char* name : {"snapshot/EARLIEST", "snapshot/LATEST"})
      STROM_TRY(store_.create(directory.path(name), {hint.begin(), hint.end()}));
    return result;
  }

  // Only the paths of the offsets files are absolute.
  Result<model::LakeRebased> relocate(const model::LakeRebase& request) override {
    model::LakeRebased result;
    if (request.remote_dir.empty() || request.dry_run) return result;
    const TableDirectory directory(store_, root_of(request.table));
    std::vector<std::string> paths = STROM_TRY(tag_and_branch_paths(directory));
    for (const int64_t id : STROM_TRY(directory.snapshot_ids())) paths.push_back(directory.snapshot_path(id));
    if (STROM_TRY(read_pinned_copy(directory))) paths.push_back(pinned_copy_path(directory));
    for (const std::string& path : paths) {
      std::optional<Snapshot> snapshot = STROM_TRY(directory.snapshot_at(path));
      if (!snapshot || !snapshot->offsets_path) continue;
      const std::string offsets = lake::relocated_offsets_path(request, *snapshot->offsets_path);
      if (offsets == snapshot->offsets_path) continue;
      snapshot->stored["properties"][lake::kOffsetsProperty] = offsets;
      STROM_TRY(store_.write(path, json_bytes(snapshot->stored)));
      result.has_moved = true;
    }
    return result;
  }

 private:
  std::string root_of(const model::TableInfo& table) const {
    return root_of_(model::lake_path(table.path, table.properties));
  }

  std::string consumer_of(const model::TableInfo& table) const {
    return fmt::format("{}/consumer/{}", root_of(table), kCopyConsumer);
  }

  // An earlier attempt may have created the same file.
  Status create(const TableDirectory& directory, const std::string& path, const Buffer& content) {
    if (STROM_TRY(store_.create(path, content)) || STROM_TRY(store_.read(path)) == content) return {};
    return lake::name_taken_error(directory.root(), "");
  }

  lake::Store& store_;
  const std::function<std::string(const model::TablePath&)> root_of_;
};

}  // namespace

std::unique_ptr<lake::TableCopies> open_copies(lake::Store& store,
                                               std::function<std::string(const model::TablePath&)> root_of) {
  return std::make_unique<PaimonCopies>(store, std::move(root_of));
}

}  // namespace strom::paimon
