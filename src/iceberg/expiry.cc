#include "iceberg/expiry.h"

#include <algorithm>

#include "base/logging.h"
#include "iceberg/files.h"

namespace strom::iceberg {
namespace {

constexpr size_t kMaxExpiredAtOnce = 200;
constexpr int64_t kTagRetryMs = 600'000;
// Iceberg's default retention. Engines that stage a snapshot count on it.
constexpr int64_t kMinStagedAgeMs = int64_t{5} * 24 * 3'600'000;

// When each snapshot was last handed to a new reader: until its child was committed or a rollback left it,
// and for a tiering snapshot, until the next one was registered.
std::map<int64_t, int64_t> replacement_times(const Metadata& metadata) {
  std::map<int64_t, int64_t> times;
  const auto raise = [&](int64_t id, int64_t time_ms) {
    int64_t& known = times.try_emplace(id, time_ms).first->second;
    known = std::max(known, time_ms);
  };
  std::map<int64_t, const Snapshot*> tiering;  // by sequence number
  for (const auto& [id, snapshot] : metadata.snapshots) {
    raise(id, snapshot.timestamp_ms);
    if (snapshot.parent) raise(*snapshot.parent, snapshot.timestamp_ms);
    if (snapshot.is_tiering()) tiering[snapshot.sequence] = &snapshot;
  }
  const Snapshot* previous = nullptr;
  for (const auto& [sequence, snapshot] : tiering) {
    if (previous != nullptr) raise(previous->id, snapshot->timestamp_ms);
    previous = snapshot;
  }
  (void)guarded("Iceberg snapshot log", [&] {
    const Json& log = Object(metadata.document).array("snapshot-log");
    for (size_t i = 1; i < log.size(); ++i)
      raise(Object(log[i - 1]).int64("snapshot-id"), Object(log[i]).int64("timestamp-ms"));
    return true;
  });
  return times;
}

// The branch's snapshots, the newest first.
std::vector<int64_t> history_of(const Metadata& metadata, const Ref& branch) {
  std::vector<int64_t> ids;
  for (const Snapshot* snapshot = metadata.snapshot(branch.snapshot);
       snapshot != nullptr && ids.size() < metadata.snapshots.size();
       snapshot = metadata.snapshot(snapshot->parent))
    ids.push_back(snapshot->id);
  return ids;
}

// How many snapshots of a branch, given newest first, stay whatever their age. LAKE-15: none from before a
// removal, or an idle table would keep the removed rows forever.
int64_t snapshots_to_keep(const Metadata& metadata, const std::vector<int64_t>& ids, int64_t configured) {
  const auto removal = std::ranges::find_if(
      ids, [&](int64_t id) { return metadata.snapshot(id)->summary.contains(lake::kRemovalProperty); });
  return std::clamp<int64_t>(configured, 1, removal - ids.begin() + 1);
}

// The retention policy of the Iceberg specification, and LAKE-7. Unlike there, a snapshot's age counts from
// its replacement, since a reader may have started just before.
Updates plan_expiry(const Metadata& metadata, const Options& options, const Snapshot& registered,
                    int64_t now_ms) {
  const auto is_older = [&](int64_t time_ms, int64_t age_ms) {
    return format::Int128{now_ms} - time_ms > age_ms;
  };
  const std::map<int64_t, int64_t> replaced = replacement_times(metadata);
  Updates updates;
  std::set<int64_t> retained;
  std::set<int64_t> in_a_branch;
  for (const auto& [name, ref] : metadata.refs) {
    if (name != kMainBranch && name != kPinTag &&
        is_older(metadata.snapshot(ref.snapshot)->timestamp_ms,
                 ref.max_ref_age_ms.value_or(options.max_ref_age_ms))) {
      updates.remove_refs.push_back(name);
      continue;
    }
    retained.insert(ref.snapshot);
    if (!ref.is_branch) continue;
    std::vector<int64_t> ids = history_of(metadata, ref);
    const int64_t min_count =
        snapshots_to_keep(metadata, ids, ref.min_snapshots.value_or(options.min_snapshots));
    const int64_t max_age_ms = ref.max_snapshot_age_ms.value_or(options.max_snapshot_age_ms);
    for (; std::ssize(ids) > min_count && is_older(replaced.at(ids.back()), max_age_ms); ids.pop_back())
      in_a_branch.insert(ids.back());
    retained.insert(ids.begin(), ids.end());
  }
  std::set<std::pair<int64_t, int64_t>> due;  // sequence number, ID
  for (const auto& [id, snapshot] : metadata.snapshots) {
    if (retained.contains(id) || snapshot.sequence >= registered.sequence) continue;
    // Another engine's snapshot outside all branches may be staged, and waiting to be published.
    const int64_t max_age_ms =
        std::max(options.max_snapshot_age_ms, snapshot.is_tiering() ? 0 : kMinStagedAgeMs);
    if (in_a_branch.contains(id) || is_older(replaced.at(id), max_age_ms)) due.emplace(snapshot.sequence, id);
  }
  for (const auto& [sequence, id] : due) {
    if (updates.remove_snapshots.size() < kMaxExpiredAtOnce) updates.remove_snapshots.insert(id);
  }
  // Other engines would assume Iceberg's defaults, and rely on snapshots that we expire.
  for (const auto& [key, value] : {std::pair(kMaxSnapshotAgeKey, options.max_snapshot_age_ms),
                                   std::pair(kMinSnapshotsKey, options.min_snapshots)}) {
    if (!metadata.properties.contains(key)) updates.set_properties[key] = std::to_string(value);
  }
  return updates;
}

// An imported file outside the table's location belongs to whoever wrote it. Our own files can be outside
// too, in `write.data.path`.
bool belongs_to_table(const Metadata& metadata, const std::string& path) {
  if (is_staged_name(file_name(path), table_file_prefix(metadata))) return true;
  return lake::normalize_path(path).starts_with(lake::normalize_path(metadata.location) + "/") &&
         !path.contains("/../");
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

// The path without its scheme and authority, which engines spell in many ways: `abfs://container/key` and
// `oss://bucket.endpoint/key` occur too. To take two files for one only keeps a file.
std::string key_in_bucket(const std::string& path) {
  std::string normal = lake::normalize_path(path);
  const size_t authority = normal.find("://");
  if (authority == std::string::npos) return normal;
  return normal.substr(std::min(normal.find('/', authority + 3), normal.size()));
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
  std::set<std::string> kept;
  for (const auto& [path, manifest] : retained) kept.insert(key_in_bucket(path));
  std::erase_if(candidates,
                [&](const auto& candidate) { return kept.contains(key_in_bucket(candidate.first)); });
  std::map<std::string, std::string> content;  // paths by key
  for (const auto& [path, manifest] : candidates) {
    const TableHandle::Files files = STROM_TRY(table.live_files(manifest));
    for (const FilePtr& file : *files) content.emplace(key_in_bucket(file->path), file->path);
  }
  for (const auto& [path, manifest] : retained) {
    if (content.empty()) break;
    const TableHandle::Files files = STROM_TRY(table.live_files(manifest));
    for (const FilePtr& file : *files) content.erase(key_in_bucket(file->path));
  }
  std::vector<std::string> paths;
  paths.reserve(content.size() + candidates.size() + expired.size());
  for (const auto& [key, path] : content) paths.push_back(lake::normalize_path(path));
  for (const auto& [path, manifest] : candidates) paths.push_back(path);
  for (const Snapshot& snapshot : expired) paths.push_back(snapshot.manifest_list);
  std::erase_if(paths, [&](const std::string& path) { return !belongs_to_table(metadata, path); });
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
    } else if (is_staged_name(entry.name, prefix) && entry.modified_ms < older_than_ms) {
      found.emplace(entry.name, path);
    }
  }
  return {};
}

// Without an age of its own, a tag expires by the table's `history.expire.max-ref-age-ms`.
bool is_pinned(const Metadata& metadata, int64_t snapshot) {
  const auto tag = metadata.refs.find(kPinTag);
  return tag != metadata.refs.end() && tag->second.snapshot == snapshot &&
         tag->second.max_ref_age_ms == INT64_MAX;
}

}  // namespace

// Some catalogs return a server error for a tag, which differs from an outage in that the table still loads.
bool refuses_tag(TableHandle& table, const Error& error) {
  return error.code == ErrorCode::kInvalidConfig || error.code == ErrorCode::kAuthorization ||
         (error.cause == Cause::kPeerFault && table.reload().ok());
}

Error snapshot_not_found(const TableHandle& table, int64_t snapshot) {
  return make_error(ErrorCode::kLakeSnapshotNotExist,
                    "snapshot {} of Iceberg table {} not found; it may have expired", snapshot, table.path());
}

Status Pin::set(TableHandle& table, std::optional<int64_t> snapshot) {
  if (const MetadataPtr& latest = table.latest(); latest && snapshot) {
    if (!latest->takes_tags && !latest->refs.contains(kPinTag)) return {};
    if (snapshot == rejected_ && table.store().now_ms() < retry_at_ms_) return {};
    if (latest->takes_tags && is_pinned(*latest, *snapshot)) return {};
    if (!latest->takes_tags) snapshot.reset();  // An earlier tag would keep its files forever.
  }
  bool requested = false;
  const auto pinned = table.update([&](const MetadataPtr& metadata) -> Result<Updates> {
    if (snapshot && metadata->snapshot(snapshot) == nullptr) return snapshot_not_found(table, *snapshot);
    Updates updates;
    if (!snapshot && metadata->refs.contains(kPinTag)) updates.remove_refs = {kPinTag};
    if (snapshot && !is_pinned(*metadata, *snapshot)) updates.set_tags[kPinTag] = *snapshot;
    requested = true;
    return updates;
  });
  if (!pinned.ok() && (!requested || !snapshot || !refuses_tag(table, pinned.error()))) return pinned.error();
  if (!snapshot || (pinned.ok() && is_pinned(**pinned, *snapshot))) return {};
  if (!rejected_) {
    log_warn("iceberg",
             "catalog rejected the tag that protects the registered snapshot table={} reason={}; if it has "
             "no tags, set datalake.iceberg.strom.tag-enabled to false",
             table.path(), pinned.ok() ? "the tag or its age was not stored" : pinned.error().message);
  }
  rejected_ = snapshot;
  retry_at_ms_ = table.store().now_ms() + kTagRetryMs;
  return {};
}

Status expire_snapshots(TableHandle& table, int64_t registered) {
  const auto plan = [&](const Metadata& metadata) -> Result<Updates> {
    const Options options = STROM_TRY(Options::parse(metadata.properties));
    if (!options.gc_enabled || metadata.maintained_by_catalog) return Updates();
    if (metadata.snapshot(registered) == nullptr) return snapshot_not_found(table, registered);
    return plan_expiry(metadata, options, *metadata.snapshot(registered), table.store().now_ms());
  };
  if (table.latest()) {
    if (const auto due = plan(*table.latest()); due.ok() && due->empty()) return {};
  }
  // Those of every attempt, since one with an unknown outcome may have succeeded.
  std::map<int64_t, Snapshot> requested;
  const MetadataPtr after = STROM_TRY(table.update([&](const MetadataPtr& metadata) -> Result<Updates> {
    Updates updates = STROM_TRY(plan(*metadata));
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
  if (!table.latest()) STROM_TRY(table.reload());
  if (!layout.options.gc_enabled || table.latest()->maintained_by_catalog) return {};
  size_t depth = 0;
  for (const auto& [id, spec] : table.latest()->specs) depth = std::max(depth, spec.size());
  Orphans orphans;
  for (const std::string& directory : {layout.data_directory, layout.metadata_directory}) {
    STROM_TRY(find_old_files(table.store(), directory, layout.file_prefix, older_than_ms, depth, orphans));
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
