// relocate_table() of copies.h. All snapshots, branches and tags move along, so the lineage check finds what
// it would have found at the old location. The files that name that location are deleted after the commit.
#include "base/logging.h"
#include "iceberg/copies.h"
#include "iceberg/lineage.h"
#include "iceberg/path_rewriter.h"
#include "lake/missing_file.h"
#include "model/lake_lineage.h"
#include "model/lake_path.h"

namespace strom::iceberg {
namespace {

constexpr size_t kFilesPerCheck = 100'000;

class Relocation {
 public:
  Relocation(lake::Store& store, const model::LakeRebase& request, const MovedTable& moved)
      : store_(store),
        request_(request),
        old_(*moved.metadata),
        location_(moved.location),
        old_root_(lake::normalize_path(old_.location) + "/") {
    for (const auto& [name, ref] : old_.refs) {
      if (name != kCopyTag) needed_.insert(ref.snapshot);
    }
    if (const auto* entry = request.node.latest(); entry != nullptr && old_.snapshots.contains(entry->id))
      needed_.insert(entry->id);
  }

  Status check_movable() const {
    if (!request_.owner.empty() && !old_.owner().empty() &&
        !model::is_same_lake_owner(old_.owner(), request_.owner)) {
      return make_error(
          ErrorCode::kLakeTableAlreadyExist,
          "the Iceberg table in {} was moved or copied from {}, and belongs to another table (owner "
          "{:.100}); move it away, or run `strom lake repair {} --take-over`",
          location_, old_.location, old_.owner(), request_.table.path);
    }
    // Its new files would go to the original's directory, and its expiry would delete files there.
    for (const auto& [key, value] : old_.properties) {
      if (!key.ends_with(".path") || !model::is_lake_location_property("iceberg." + key)) continue;
      return make_error(
          ErrorCode::kInvalidTable,
          "the Iceberg table in {} cannot be relocated, since its property {} is {}; put it back in "
          "{}, and move it with `strom backup copy` and a restore",
          location_, key, value, old_.location);
    }
    return {};
  }

  // Counts the files of the needed snapshots. kLakeSnapshotNotExist if one with this role is missing.
  Status check_files(FileRole wanted, model::LakeRebased& result) const {
    for (const int64_t id : needed_) {
      std::vector<lake::SnapshotFile> files;
      const auto check = [&] { return lake::check_snapshot_files(store_, std::exchange(files, {})); };
      STROM_TRY(visit_snapshot_files(store_, path_map(), old_.snapshot(id)->manifest_list,
                                     [&](const std::string& path, int64_t bytes, FileRole role) {
                                       if (role != wanted) return Status();
                                       if (old_.snapshot(id) == old_.current()) {
                                         ++result.files;
                                         result.bytes += bytes;
                                       }
                                       files.push_back({moved_path(path), bytes});
                                       return files.size() < kFilesPerCheck ? Status() : check();
                                     }));
      STROM_TRY(check());
    }
    return {};
  }

  Status run(Metastore& metastore, const model::TablePath& path) {
    StagedFiles staged(store_, table_file_prefix(old_));
    PathRewriter rewriter({store_, path_map(), store_, path_map(), location_}, staged);
    std::multimap<int64_t, const Snapshot*> by_sequence;
    for (const auto& [id, snapshot] : old_.snapshots) by_sequence.emplace(snapshot.sequence, &snapshot);
    for (const auto& [sequence, snapshot] : by_sequence) {
      Result<std::string> list = rewriter.rewrite(*snapshot);
      // The original may have expired an old snapshot while it was being copied.
      if (list.code() == ErrorCode::kLakeSnapshotNotExist && !needed_.contains(snapshot->id)) continue;
      lists_[snapshot->id] = STROM_TRY(std::move(list));
    }
    const Json document = STROM_TRY(guarded("Iceberg table metadata", [&] { return moved_document(); }));
    staged.keep_all();  // LAKE-4
    STROM_TRY(metastore.replace(path, old_, document));
    for (const std::string& file : rewriter.replaced()) {
      if (!is_inside(file)) continue;
      const Status removed = remove_with_checksum(store_, moved_path(file));
      if (removed.ok()) continue;
      log_warn("iceberg", "failed to delete relocated metadata table={} reason={}", path,
               removed.error().message);
      break;
    }
    return {};
  }

 private:
  bool is_inside(const std::string& path) const {
    return lake::normalize_path(path).starts_with(old_root_) && !path.contains("/../");
  }

  // A file that another engine imported from outside the table's directory stays where it is.
  std::string moved_path(const std::string& path) const {
    return is_inside(path) ? location_ + "/" + lake::normalize_path(path).substr(old_root_.size()) : path;
  }

  PathMap path_map() const {
    return [this](const std::string& path) { return moved_path(path); };
  }

  // Takes an entry of `snapshots`, or a property that describes a commit.
  void move_snapshot(Json& snapshot) const {
    const auto list = lists_.find(Object(snapshot).int64("snapshot-id"));
    snapshot["manifest-list"] = list == lists_.end() ? "" : list->second;
    if (const auto offsets = Object(snapshot).object("summary").optional_text(lake::kOffsetsProperty))
      snapshot["summary"][lake::kOffsetsProperty] = lake::relocated_offsets_path(request_, *offsets);
  }

  Json moved_document() const {
    Json document = old_.document;
    document["location"] = location_;
    document["metadata-log"] = Json::array();
    for (const char* name : {"statistics", "partition-statistics"}) document.erase(name);
    if (document.contains("refs")) document["refs"].erase(kCopyTag);
    std::set<int64_t> incomplete;
    for (const auto& [id, snapshot] : old_.snapshots) {
      if (!lists_.contains(id)) incomplete.insert(id);
    }
    if (!incomplete.empty()) remove_snapshots(document, incomplete);
    if (document.contains("snapshots")) {
      for (Json& snapshot : document["snapshots"]) move_snapshot(snapshot);
    }
    for (const char* key : {kLastCommitProperty, kPreviousCommitProperty}) {
      if (!old_.properties.contains(key)) continue;
      Json commit = json::parse_or_null(old_.properties.at(key));
      if (!json::member(commit, "snapshot-id").is_number_integer()) continue;
      move_snapshot(commit);
      document["properties"][key] = json::print(commit);
    }
    return document;
  }

  lake::Store& store_;
  const model::LakeRebase& request_;
  const Metadata& old_;
  const std::string location_;
  const std::string old_root_;
  std::set<int64_t> needed_;              // the registered snapshot, and those of branches and tags
  std::map<int64_t, std::string> lists_;  // the new manifest lists, by snapshot
};

}  // namespace

Result<model::LakeRebased> relocate_table(Metastore& metastore, lake::Store& store,
                                          const model::LakeRebase& request) {
  const model::TablePath path = model::lake_path(request.table.path, request.table.properties);
  const std::optional<MovedTable> moved = STROM_TRY(metastore.find_moved(path));
  if (!moved) return model::LakeRebased();
  Relocation relocation(store, request, *moved);
  STROM_TRY(relocation.check_movable());
  model::LakeRebased result{.has_moved = true};
  if (const Status found = relocation.check_files(FileRole::kNamesPaths, result); !found.ok()) {
    if (found.code() != ErrorCode::kLakeSnapshotNotExist) return found.error();
    return reword(found.error(), "{}; copy it from {}", found.error().message, moved->metadata->location);
  }
  // A repair can write missing data files again, but only in a table that it can open.
  if (const Status found = relocation.check_files(FileRole::kPortable, result); !found.ok()) {
    if (found.code() != ErrorCode::kLakeSnapshotNotExist) return found.error();
    result.damage = fmt::format("the lake table lacks files: {}", found.error().message);
  }
  if (!request.dry_run) STROM_TRY(relocation.run(metastore, path));
  return result;
}

}  // namespace strom::iceberg
