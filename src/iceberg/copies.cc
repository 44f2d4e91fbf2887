#include "iceberg/copies.h"

#include "base/logging.h"
#include "iceberg/expiry.h"
#include "iceberg/path_rewriter.h"
#include "model/lake_path.h"

namespace strom::iceberg {
namespace {

// Returns the table's document with this snapshot alone, and without its history.
Json document_with_only(const Metadata& metadata, const Snapshot& snapshot) {
  // A catalog that shows one snapshot has no entry for those that the properties describe.
  Json entry = {{"snapshot-id", snapshot.id},
                {"sequence-number", snapshot.sequence},
                {"timestamp-ms", snapshot.timestamp_ms},
                {"manifest-list", snapshot.manifest_list},
                {"summary", snapshot.summary}};
  for (const Json& listed : Object(metadata.document).array("snapshots")) {
    if (Object(listed).int64("snapshot-id") == snapshot.id) entry = listed;
  }
  entry.erase("parent-snapshot-id");
  Json document = metadata.document;
  for (const char* name : {"refs", "snapshot-log", "metadata-log", "statistics", "partition-statistics"})
    document.erase(name);
  document["snapshots"] = Json::array({std::move(entry)});
  document["current-snapshot-id"] = snapshot.id;
  return document;
}

class IcebergCopies final : public lake::TableCopies {
 public:
  IcebergCopies(Metastore& metastore, lake::Store& store) : metastore_(metastore), store_(store) {}

  Result<std::string> pin(const model::TableInfo& table, int64_t snapshot) override {
    TableHandle handle = handle_of(table);
    bool requested = false;
    const auto tagged = handle.update([&](const MetadataPtr& metadata) -> Result<Updates> {
      if (metadata->snapshot(snapshot) == nullptr) return snapshot_not_found(handle, snapshot);
      if (!metadata->takes_tags) return Updates();
      requested = true;
      // A tag's age counts from its snapshot's commit.
      const int64_t age_ms =
          handle.store().now_ms() - std::max<int64_t>(metadata->snapshot(snapshot)->timestamp_ms, 0);
      return Updates{.set_tags = {{kCopyTag, snapshot}},
                     .tag_age_ms = std::max<int64_t>(age_ms, 0) + lake::kCopyPinTime.count()};
    });
    if (!tagged.ok() && !(requested && refuses_tag(handle, tagged.error()))) return tagged.error();
    if (!tagged.ok()) {
      log_warn("iceberg", "catalog rejected the tag that protects a backup copy table={} reason={}",
               handle.path(), tagged.error().message);
    }
    const Metadata& metadata = *handle.latest();
    if (metadata.snapshot(snapshot) == nullptr) return snapshot_not_found(handle, snapshot);
    return guarded("Iceberg table metadata", [&] {
      return json::print(Json{{"table", lake::table_identity(table.table_id, table.created)},
                              {"metadata", document_with_only(metadata, *metadata.snapshot(snapshot))}});
    });
  }

  Status visit_files(const model::TableInfo& table, std::string_view description,
                     const lake::CopyVisitor& visit) override {
    const CopiedTable copied = STROM_TRY(CopiedTable::parse(description));
    lake::Store& store = store_of(table);
    return visit_snapshot_files(store, std::identity(), copied.metadata.current()->manifest_list,
                                [&](const std::string& path, int64_t bytes, FileRole /*role*/) {
                                  return visit({path, &store, static_cast<uint64_t>(bytes)});
                                });
  }

  Status unpin(const model::TableInfo& table) override {
    STROM_TRY(handle_of(table).update([](const MetadataPtr& metadata) -> Result<Updates> {
      return metadata->refs.contains(kCopyTag) ? Updates{.remove_refs = {kCopyTag}} : Updates();
    }));
    return {};
  }

  Result<model::LakeRebased> import(const model::LakeRebase& request, lake::Store& copy) override {
    return import_table(metastore_, store_of(request.table), request, copy);
  }

  Result<model::LakeRebased> relocate(const model::LakeRebase& request) override {
    return relocate_table(metastore_, store_of(request.table), request);
  }

 private:
  lake::Store& store_of(const model::TableInfo& table) {
    lake::Store* own = metastore_.store_of(model::lake_path(table.path, table.properties));
    return own != nullptr ? *own : store_;
  }

  TableHandle handle_of(const model::TableInfo& table) {
    return {metastore_, store_of(table), model::lake_path(table.path, table.properties)};
  }

  Metastore& metastore_;
  lake::Store& store_;
};

}  // namespace

Result<CopiedTable> CopiedTable::parse(std::string_view description) {
  Json json = STROM_TRY(parse_json(description));
  std::string identity = json::text_member(json, "table");
  CopiedTable copied{STROM_TRY(parse_metadata(std::move(json["metadata"]))), std::move(identity)};
  if (copied.metadata.snapshots.size() == 1 && copied.metadata.current() != nullptr) return copied;
  return make_error(ErrorCode::kCorruptRecord, "the copy of an Iceberg table has {} snapshots; expected one",
                    copied.metadata.snapshots.size());
}

std::unique_ptr<lake::TableCopies> open_copies(Metastore& metastore, lake::Store& store) {
  return std::make_unique<IcebergCopies>(metastore, store);
}

}  // namespace strom::iceberg
