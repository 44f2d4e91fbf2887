// remove_orphan_files() of expiry.h.
#include <set>

#include "paimon/expiry.h"
#include "paimon/new_files.h"
#include "paimon/pin.h"

namespace strom::paimon {
namespace {

using Candidates = std::map<std::string, std::string>;  // paths by file name

Status find_candidates(lake::Store& store, const std::string& path, int64_t older_than_ms,
                       Candidates& candidates) {
  const std::vector<fs::FileEntry> entries = STROM_TRY(store.list(path));
  for (const fs::FileEntry& entry : entries) {
    const std::string child = fmt::format("{}/{}", path, entry.name);
    if (!entry.is_directory) {
      if (is_strom_file(entry.name) && entry.modified_ms < older_than_ms) candidates[entry.name] = child;
    } else if (entry.name == "manifest" || entry.name == "index" || entry.name.starts_with("bucket-") ||
               entry.name.contains('=')) {
      STROM_TRY(find_candidates(store, child, older_than_ms, candidates));
    }
  }
  return {};
}

// Removes from the candidates whatever a snapshot refers to.
class ReferenceScan {
 public:
  ReferenceScan(TableDirectory& directory, Candidates& candidates)
      : directory_(directory), candidates_(candidates) {}

  // A tag outlives its changelog; a long-lived changelog outlives the rest of its snapshot.
  enum class Required : uint8_t { kAll, kData, kChangelog };

  Status scan(const std::string& path, Required required) {
    const std::optional<Snapshot> snapshot = STROM_TRY(directory_.snapshot_at(path));
    if (!snapshot)
      return make_error(ErrorCode::kLakeSnapshotNotExist, "{} was deleted during the scan", path);
    STROM_TRY(tolerate(scan_list(snapshot->base_list), required == Required::kChangelog));
    STROM_TRY(tolerate(scan_list(snapshot->delta_list), required == Required::kChangelog));
    STROM_TRY(tolerate(scan_index(*snapshot), required == Required::kChangelog));
    if (!snapshot->changelog_list) return {};
    return tolerate(scan_list(*snapshot->changelog_list), required == Required::kData);
  }

  // After a rollback, the registered snapshot may have the only copy of some rows.
  Status scan_pinned_copy() {
    const std::optional<Snapshot> copy = STROM_TRY(read_pinned_copy(directory_));
    if (!copy) return {};
    STROM_TRY(tolerate(scan_index(*copy), true));
    STROM_TRY(tolerate(scan_list(copy->base_list), true));
    return tolerate(scan_list(copy->delta_list), true);
  }

 private:
  static Status tolerate(const Status& status, bool optional) {
    return optional && status.code() == ErrorCode::kLakeSnapshotNotExist ? Status() : status;
  }

  Status scan_index(const Snapshot& snapshot) {
    for (const std::string& name : STROM_TRY(index_file_names(directory_, snapshot))) candidates_.erase(name);
    return {};
  }

  Status scan_list(const std::string& name) {
    candidates_.erase(name);
    const Manifests manifests = STROM_TRY(directory_.manifest_list(name));
    for (const Manifest& manifest : manifests) {
      if (scanned_.contains(manifest.name)) continue;
      candidates_.erase(manifest.name);
      const auto entries = STROM_TRY(directory_.entries(manifest));
      for (const ManifestEntry& entry : *entries) candidates_.erase(entry.file->name);
      scanned_.insert(manifest.name);
    }
    return {};
  }

  TableDirectory& directory_;
  Candidates& candidates_;
  std::set<std::string> scanned_;
};

Status drop_referenced(TableDirectory& directory, Candidates& candidates) {
  using enum ReferenceScan::Required;
  ReferenceScan references(directory, candidates);
  const std::vector<int64_t> ids = STROM_TRY(directory.snapshot_ids());
  for (const int64_t id : ids) STROM_TRY(references.scan(directory.snapshot_path(id), kAll));
  // Listed second: a snapshot is tagged before it expires.
  const std::vector<std::string> tags = STROM_TRY(tag_and_branch_paths(directory));
  for (const std::string& path : tags) STROM_TRY(references.scan(path, kData));
  const std::vector<fs::FileEntry> changelogs =
      STROM_TRY(directory.store().list(directory.path("changelog")));
  for (const fs::FileEntry& file : changelogs) {
    if (!file.is_directory && file.name.starts_with("changelog-"))
      STROM_TRY(references.scan(directory.path("changelog/" + file.name), kChangelog));
  }
  return references.scan_pinned_copy();
}

}  // namespace

Status remove_orphan_files(TableDirectory& directory, int64_t older_than_ms) {
  Candidates candidates;
  STROM_TRY(find_candidates(directory.store(), directory.root(), older_than_ms, candidates));
  if (candidates.empty()) return {};
  if (const Status scanned = drop_referenced(directory, candidates); !scanned)
    return in_context(scanned.error(), "orphan cleanup cancelled");
  for (const auto& [name, path] : candidates) STROM_TRY(directory.store().remove(path));
  return {};
}

}  // namespace strom::paimon
