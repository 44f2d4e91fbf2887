#include "paimon/copied_table.h"

#include <set>

namespace strom::paimon {
namespace {

class CopiedFiles {
 public:
  CopiedFiles(const CopiedTable& table, lake::Store& store, const lake::CopyVisitor& visit)
      : snapshot_(table.snapshot),
        schema_(table.schemas.back()),
        directory_(store, table.root),
        visit_(visit) {}

  Status visit_data() {
    for (const std::string& list : std::set{snapshot_.base_list, snapshot_.delta_list})
      STROM_TRY(visit_small(directory_.manifest_path(list)));
    const Manifests manifests = STROM_TRY(directory_.manifests(snapshot_));
    for (const Manifest& manifest : manifests)
      STROM_TRY(visit(directory_.manifest_path(manifest.name), manifest.bytes));
    for (const auto& [bucket, files] : STROM_TRY(directory_.read_live_files(manifests))) {
      for (const DataFilePtr& file : files) {
        if (file->is_external()) return external(file->name);
        const std::string path = STROM_TRY(directory_.data_path(schema_, *file));
        STROM_TRY(visit(path, file->bytes));
        for (const std::string& extra : file->extra_files) {
          if (is_file_name(extra)) STROM_TRY(visit_small(path.substr(0, path.rfind('/') + 1) + extra));
        }
      }
    }
    return {};
  }

  Status visit_index() {
    if (!snapshot_.index_manifest) return {};
    STROM_TRY(visit_small(directory_.manifest_path(*snapshot_.index_manifest)));
    const IndexManifestPtr index = STROM_TRY(directory_.index_manifest(snapshot_));
    for (const auto& [bucket, files] : index->buckets) {
      for (const IndexFile& file : files) STROM_TRY(visit_index_file(bucket, file));
    }
    for (const Json& entry : index->other_entries) {
      Status status;
      const json::Object members(entry, status);
      const BucketKey bucket{members.bytes("_PARTITION"), members.int32("_BUCKET")};
      const IndexFile file{.name = file_name_in(members, "_FILE_NAME"),
                           .bytes = members.int64("_FILE_SIZE", kCounts),
                           .external_path = members.optional_text("_EXTERNAL_PATH")};
      STROM_TRY(status);
      STROM_TRY(visit_index_file(bucket, file));
    }
    return {};
  }

 private:
  Status visit(std::string path, int64_t bytes) {
    return visit_({std::move(path), &directory_.store(), static_cast<uint64_t>(bytes)});
  }

  // No metadata has the size of these files.
  Status visit_small(const std::string& path) {
    const std::optional<Buffer> content = STROM_TRY(directory_.store().read(path));
    if (!content) return make_error(ErrorCode::kLakeSnapshotNotExist, "Paimon file {} not found", path);
    return visit(path, std::ssize(*content));
  }

  Status visit_index_file(const BucketKey& bucket, const IndexFile& file) {
    if (file.external_path) return external(file.name);
    return visit(STROM_TRY(directory_.index_path(schema_, bucket, file)), file.bytes);
  }

  Error external(std::string_view name) const {
    return make_error(ErrorCode::kInvalidTable,
                      "file {} is not below {}; rewrite it with a full compaction in Flink or Spark", name,
                      directory_.root());
  }

  const Snapshot& snapshot_;
  const TableSchema& schema_;
  TableDirectory directory_;
  const lake::CopyVisitor& visit_;
};

}  // namespace

std::string CopiedTable::to_text() const {
  Json json = {{"root", root}, {"table", identity}, {"snapshot", snapshot.stored}};
  for (const TableSchema& schema : schemas)
    json["schemas"].push_back(json::parse_or_null(as_text(schema.serialize(schema.time_ms))));
  return json::print(json);
}

Result<CopiedTable> CopiedTable::parse(std::string_view description) {
  const Json json = STROM_TRY(json::parse(description));
  Status status;
  const json::Object members(json, status);
  CopiedTable copied{.root = members.nonempty_text("root"), .identity = members.text("table")};
  for (const Json& schema : members.array("schemas"))
    copied.schemas.push_back(STROM_TRY(TableSchema::parse(json_bytes(schema))));
  if (copied.schemas.empty() || !std::ranges::is_sorted(copied.schemas, {}, &TableSchema::id))
    members.reject("schemas", "expected at least one, by ascending ID");
  STROM_TRY(status);
  copied.snapshot = STROM_TRY(Snapshot::parse(json_bytes(members["snapshot"])));
  return copied;
}

Status CopiedTable::visit_files(lake::Store& store, const lake::CopyVisitor& visit) const {
  CopiedFiles files(*this, store, visit);
  STROM_TRY(files.visit_data());
  return files.visit_index();
}

}  // namespace strom::paimon
