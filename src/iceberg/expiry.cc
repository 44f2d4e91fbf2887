#include "iceberg/expiry.h"

#include <algorithm>

#include "base/logging.h"
#include "iceberg/files.h"

namespace strom::iceberg {
namespace {

constexpr size_t kMaxExpiredAtOnce = 200;

// The retention policy of the Iceberg specification, and LAKE-7.
Updates plan_expiry(const Metadata& metadata, const Options& options, const Snapshot& registered,
                    int64_t now_ms) {
  const auto is_older = [&](const Snapshot& snapshot, int64_t age_ms) {
    return format::Int128{now_ms} - snapshot.timestamp_ms > age_ms;
  };
  Updates updates;
  std::set<int64_t> retained;
  std::set<int64_t> in_a_branch;
  for (const auto& [name, ref] : metadata.refs) {
    const Snapshot* snapshot = metadata.snapshot(ref.snapshot);
    if (name != kMainBranch && name != kPinTag &&
        is_older(*snapshot, ref.max_ref_age_ms.value_or(options.max_ref_age_ms))) {
      updates.remove_refs.push_back(name);
      continue;
    }
    retained.insert(ref.snapshot);
    if (!ref.is_branch) continue;
    bool keep = true;
    for (int64_t count = 0; snapshot != nullptr && count < std::ssize(metadata.snapshots); ++count) {
      keep = keep && (count < ref.min_snapshots.value_or(options.min_snapshots) ||
                      !is_older(*snapshot, ref.max_snapshot_age_ms.value_or(options.max_snapshot_age_ms)));
      (keep ? retained : in_a_branch).insert(snapshot->id);
      snapshot = metadata.snapshot(snapshot->parent);
    }
  }
  std::set<std::pair<int64_t, int64_t>> due;  // sequence number, ID
  for (const auto& [id, snapshot] : metadata.snapshots) {
    if (retained.contains(id) || snapshot.sequence >= registered.sequence) continue;
    if (in_a_branch.contains(id) || is_older(snapshot, options.max_snapshot_age_ms))
      due.emplace(snapshot.sequence, id);
  }
  for (const auto& [sequence, id] : due) {
    if (updates.remove_snapshots.size() < kMaxExpiredAtOnce) updates.remove_snapshots.insert(id);
  }
  return updates;
}

// By normalized path.
using ManifestSet = std::map<std::string, ManifestFile>;

Status add_manifests(TableHandle& table, const Snapshot& snapshot, ManifestSet& manifests) {
  for (ManifestFile& manifest : STROM_TRY(table.manifests(&snapshot)))
    manifests.try_emplace(lake::normalize_path(manifest.path), std::move(manifest));
  return {};
}

// The manifests that may share files with snapshots up to `sequence`. A later tiering snapshot adds only new
// files, so it shares nothing that its parent does not.
Result<ManifestSet> retained_manifests(TableHandle& table, const Metadata& metadata, int64_t sequence) {
  ManifestSet manifests;
  for (const auto& [id, snapshot] : metadata.snapshots) {
    const Snapshot* parent = metadata.snapshot(snapshot.parent);
    const bool covered = snapshot.is_tiering() && snapshot.sequence > sequence && parent != nullptr &&
                         parent->sequence < snapshot.sequence &&
                         !snapshot.summary.contains("source-snapshot-id");
    if (!covered) STROM_TRY(add_manifests(table, snapshot, manifests));
  }
  return manifests;
}

// The files that only the expired snapshots reference, in the order in which to delete them.
Result<std::vector<std::string>> unreferenced_files(TableHandle& table, const Metadata& metadata,
                                                    const std::vector<Snapshot>& expired) {
  ManifestSet candidates;
  int64_t last_sequence = 0;
  for (const Snapshot& snapshot : expired) {
    STROM_TRY(add_manifests(table, snapshot, candidates));
    last_sequence = std::max(last_sequence, snapshot.sequence);
  }
  const ManifestSet retained = STROM_TRY(retained_manifests(table, metadata, last_sequence));
  std::erase_if(candidates, [&](const auto& candidate) { return retained.contains(candidate.first); });
  std::set<std::string> content;
  for (const auto& [path, manifest] : candidates) {
    const TableHandle::Files files = STROM_TRY(table.live_files(manifest));
    for (const FilePtr& file : *files) content.insert(lake::normalize_path(file->path));
  }
  for (const auto& [path, manifest] : retained) {
    if (content.empty()) break;
    const TableHandle::Files files = STROM_TRY(table.live_files(manifest));
    for (const FilePtr& file : *files) content.erase(lake::normalize_path(file->path));
  }
  std::vector<std::string> paths(content.begin(), content.end());
  for (const auto& [path, manifest] : candidates) paths.push_back(path);
  for (const Snapshot& snapshot : expired) paths.push_back(snapshot.manifest_list);
  return paths;
}

// By file name, which is unique and has only one spelling.
using Orphans = std::map<std::string, std::string, std::less<>>;

Status find_old_files(lake::Store& store, const std::string& directory, const std::string& prefix,
                      int64_t older_than_ms, size_t depth, Orphans& found) {
  for (const fs::FileEntry& entry : STROM_TRY(store.list(directory))) {
    const std::string path = directory + "/" + entry.name;
    if (entry.is_directory) {
      if (depth > 0) STROM_TRY(find_old_files(store, path, prefix, older_than_ms, depth - 1, found));
    } else if (entry.name.starts_with(prefix) && entry.modified_ms < older_than_ms) {
      found.emplace(entry.name, path);
    }
  }
  return {};
}

}  // namespace

Error snapshot_not_found(const TableHandle& table, int64_t snapshot) {
  return make_error(ErrorCode::kLakeSnapshotNotExist,
                    "snapshot {} of Iceberg table {} not found; it may have expired", snapshot, table.path());
}

Status pin_snapshot(TableHandle& table, std::optional<int64_t> snapshot) {
  bool requested = false;
  const auto pinned = table.update([&](const MetadataPtr& metadata) -> Result<Updates> {
    const auto tag = metadata->refs.find(kPinTag);
    const bool exists = tag != metadata->refs.end();
    if (snapshot && metadata->snapshot(snapshot) == nullptr) return snapshot_not_found(table, *snapshot);
    Updates updates;
    if (!snapshot && exists) updates.remove_refs = {kPinTag};
    if (snapshot && (!exists || tag->second.snapshot != *snapshot)) updates.set_tags[kPinTag] = *snapshot;
    requested = true;
    return updates;
  });
  if (pinned.ok()) return {};
  if (!requested || pinned.code() != ErrorCode::kInvalidConfig) return pinned.error();
  log_debug("iceberg", "catalog rejected the tag table={} reason={}", table.path(), pinned.error().message);
  return {};
}

Status expire_snapshots(TableHandle& table, int64_t registered) {
  std::map<int64_t, Snapshot>
      requested;  // in any attempt, since one with an unknown outcome may have succeeded
  const MetadataPtr after = STROM_TRY(table.update([&](const MetadataPtr& metadata) -> Result<Updates> {
    const Options options = STROM_TRY(Options::parse(metadata->properties));
    if (!options.gc_enabled) return Updates();
    if (metadata->snapshot(registered) == nullptr) return snapshot_not_found(table, registered);
    Updates updates =
        plan_expiry(*metadata, options, *metadata->snapshot(registered), table.store().now_ms());
    for (const int64_t id : updates.remove_snapshots) requested.emplace(id, *metadata->snapshot(id));
    return updates;
  }));
  std::vector<Snapshot> expired;
  for (auto& [id, snapshot] : requested) {
    if (!after->snapshots.contains(id)) expired.push_back(std::move(snapshot));
  }
  if (expired.empty()) return {};
  // After a failure from here on, orphan cleanup deletes the rest.
  for (const std::string& path : STROM_TRY(unreferenced_files(table, *after, expired)))
    STROM_TRY(remove_with_checksum(table.store(), path));
  return {};
}

Status remove_orphan_files(TableHandle& table, const Layout& layout, int64_t older_than_ms) {
  if (!layout.options.gc_enabled) return {};
  Orphans orphans;
  for (const std::string& directory : {layout.data_directory, layout.metadata_directory}) {
    STROM_TRY(find_old_files(table.store(), directory, layout.file_prefix, older_than_ms, layout.spec.size(),
                             orphans));
  }
  if (orphans.empty()) return {};
  const auto keep = [&](std::string_view path) {
    if (const auto found = orphans.find(file_name(path)); found != orphans.end()) orphans.erase(found);
  };
  // Loaded after the listing, so that it references every listed file that was committed.
  const MetadataPtr metadata = STROM_TRY(table.reload());
  std::set<std::string> visited;
  for (const auto& [id, snapshot] : metadata->snapshots) {
    keep(snapshot.manifest_list);
    for (const ManifestFile& manifest : STROM_TRY(table.manifests(&snapshot))) {
      if (!visited.insert(manifest.path).second) continue;
      keep(manifest.path);
      const TableHandle::Files files = STROM_TRY(table.live_files(manifest));
      for (const FilePtr& file : *files) keep(file->path);
    }
  }
  for (const auto& [name, path] : orphans) STROM_TRY(table.store().remove(path));
  if (!orphans.empty())
    log_info("iceberg", "deleted orphan files table={} files={}", table.path(), orphans.size());
  return {};
}

}  // namespace strom::iceberg
