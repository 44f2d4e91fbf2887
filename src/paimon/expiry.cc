#include "paimon/expiry.h"

#include <algorithm>
#include <set>

#include "paimon/copies.h"
#include "paimon/pin.h"

namespace strom::paimon {
namespace {

constexpr int64_t kConsumerCheckIntervalMs = 60'000;

Status add_paths(lake::Store& store, const std::string& root, const std::string& kind,
                 std::vector<std::string>& paths) {
  const std::vector<fs::FileEntry> files = STROM_TRY(store.list(fmt::format("{}/{}", root, kind)));
  for (const fs::FileEntry& file : files) {
    // Only branches are directories. Paimon also keeps the directory `tag-success-file` among the tags.
    if (file.name.starts_with(kind + "-") && file.is_directory == (kind == "branch"))
      paths.push_back(fmt::format("{}/{}/{}", root, kind, file.name));
  }
  return {};
}

// The oldest snapshot that a consumer has yet to read.
Result<int64_t> first_unconsumed(const TableDirectory& directory, const TableOptions& options) {
  const std::vector<fs::FileEntry> files = STROM_TRY(directory.store().list(directory.path("consumer")));
  int64_t first = kMaxId;
  for (const fs::FileEntry& file : files) {
    const bool abandoned = options.consumer_retention_ms && file.name != kOwnConsumer &&
                           file.name != kCopyConsumer &&
                           directory.store().now_ms() - file.modified_ms > *options.consumer_retention_ms;
    if (abandoned || file.is_directory || !file.name.starts_with("consumer-")) continue;
    const std::string path = directory.path("consumer/" + file.name);
    if (file.name == kCopyConsumer &&
        directory.store().now_ms() - file.modified_ms > lake::kCopyPinTime.count()) {
      STROM_TRY(directory.store().remove(path));  // Its backup copy was killed.
      continue;
    }
    const std::optional<Buffer> bytes = STROM_TRY(directory.store().read(path));
    const Result<int64_t> next = bytes ? parse_consumer(*bytes) : kMaxId;
    if (!next) return in_context(next.error(), "cannot read {}", path);
    first = std::min(first, *next);
  }
  return first;
}

// Deletes one snapshot at a time, the oldest first, and leaves all later ones intact at every step. Files go
// before what refers to them, so a missing file means that an earlier run got that far.
class Expiry {
 public:
  Expiry(TableDirectory& directory, const TableSchema& schema) : directory_(directory), schema_(schema) {}

  Status load_tags() {
    const std::vector<std::string> paths = STROM_TRY(tag_and_branch_paths(directory_));
    for (const std::string& path : paths) {
      const std::optional<Snapshot> tag = STROM_TRY(directory_.snapshot_at(path));
      if (tag) STROM_TRY(protect(*tag));
    }
    return {};
  }

  // No file of this snapshot is deleted.
  Status protect(const Snapshot& snapshot) {
    tagged_.insert({snapshot.base_list, snapshot.delta_list});
    unread_tags_.push_back(STROM_TRY(directory_.manifests(snapshot)));
    for (const Manifest& manifest : unread_tags_.back()) tagged_.insert(manifest.name);
    tagged_.merge(STROM_TRY(index_file_names(directory_, snapshot)));
    return {};
  }

  Status expire(const Snapshot& snapshot, const Snapshot& next) {
    std::set<std::string> needed;
    const Manifests retained = STROM_TRY(directory_.manifests(next));
    for (const Manifest& manifest : retained) needed.insert(manifest.name);
    STROM_TRY(remove_replaced_files(next));
    STROM_TRY(remove_index(snapshot, next));
    if (snapshot.changelog_list) STROM_TRY(remove_changelog(*snapshot.changelog_list));
    for (const std::string& list : {snapshot.base_list, snapshot.delta_list}) {
      const Manifests manifests = STROM_TRY(remaining_manifests(list));
      for (const Manifest& manifest : manifests) {
        if (!needed.contains(manifest.name)) STROM_TRY(remove_manifest(manifest.name));
      }
      if (list != next.base_list && list != next.delta_list) STROM_TRY(remove_manifest(list));
    }
    return directory_.store().remove(directory_.snapshot_path(snapshot.id));
  }

 private:
  Result<Manifests> remaining_manifests(const std::string& list) {
    Result<Manifests> manifests = directory_.manifest_list(list);
    return manifests.code() == ErrorCode::kLakeSnapshotNotExist ? Manifests() : std::move(manifests);
  }

  Status remove_manifest(const std::string& name) {
    return tagged_.contains(name) ? Status() : directory_.store().remove(directory_.manifest_path(name));
  }

  Status remove_data(const DataFile& file) {
    if (file.is_external() || tagged_.contains(file.name)) return {};
    const std::string path = STROM_TRY(directory_.data_path(schema_, file));
    for (const std::string& extra : file.extra_files) {
      if (is_file_name(extra))
        STROM_TRY(directory_.store().remove(path.substr(0, path.rfind('/') + 1) + extra));
    }
    return directory_.store().remove(path);
  }

  // The files that `next` deletes, unless it only moves them to another level.
  Status remove_replaced_files(const Snapshot& next) {
    const Manifests delta = STROM_TRY(directory_.manifest_list(next.delta_list));
    if (std::ranges::none_of(delta, [](const Manifest& manifest) { return manifest.deleted > 0; })) return {};
    STROM_TRY(load_tagged_files());
    std::set<std::string> added;
    DataFiles deleted;
    for (const Manifest& manifest : delta) {
      const auto entries = STROM_TRY(directory_.entries(manifest));
      for (const ManifestEntry& entry : *entries) {
        if (entry.added) added.insert(entry.file->name);
        if (!entry.added) deleted.push_back(entry.file);
      }
    }
    for (const DataFilePtr& file : deleted) {
      if (!added.contains(file->name)) STROM_TRY(remove_data(*file));
    }
    return {};
  }

  Status remove_index(const Snapshot& snapshot, const Snapshot& next) {
    if (!snapshot.index_manifest || snapshot.index_manifest == next.index_manifest) return {};
    const Result<IndexManifestPtr> index = directory_.index_manifest(snapshot);
    if (!index) return index.code() == ErrorCode::kLakeSnapshotNotExist ? Status() : index.error();
    const std::set<std::string> needed = STROM_TRY(index_file_names(directory_, next));
    for (const auto& [bucket, files] : (*index)->buckets) {
      for (const IndexFile& file : files) {
        if (file.external_path || needed.contains(file.name) || tagged_.contains(file.name)) continue;
        STROM_TRY(directory_.store().remove(STROM_TRY(directory_.index_path(schema_, bucket, file))));
      }
    }
    return remove_manifest(*snapshot.index_manifest);
  }

  Status load_tagged_files() {
    for (; !unread_tags_.empty(); unread_tags_.pop_back()) {
      const LiveFiles live = STROM_TRY(directory_.read_live_files(unread_tags_.back()));
      for (const auto& [bucket, files] : live) {
        for (const DataFilePtr& file : files) tagged_.insert(file->name);
      }
    }
    return {};
  }

  Status remove_changelog(const std::string& list) {
    const Manifests manifests = STROM_TRY(remaining_manifests(list));
    for (const Manifest& manifest : manifests) {
      const auto entries = directory_.entries(manifest);
      if (entries.code() == ErrorCode::kLakeSnapshotNotExist) continue;
      if (!entries) return entries.error();
      for (const ManifestEntry& entry : **entries) STROM_TRY(remove_data(*entry.file));
      STROM_TRY(remove_manifest(manifest.name));
    }
    return remove_manifest(list);
  }

  TableDirectory& directory_;
  const TableSchema& schema_;
  std::set<std::string> tagged_;  // names of lists, manifests, data files and index files
  std::vector<Manifests> unread_tags_;
};

struct ExpirySelection {
  std::vector<Snapshot> chain;      // the snapshots to expire, followed by the first one to retain
  int64_t next_due_ms = INT64_MAX;  // of that one
  int64_t latest_id = 0;
};

// A snapshot's age counts from the commit that replaced it, since a reader may have started just before. For
// union reads, only the next tiering snapshot replaces a tiering snapshot.
Result<int64_t> replacement_time(const TableDirectory& directory, const Snapshot& snapshot,
                                 const Snapshot& next, int64_t registered) {
  std::optional<Snapshot> later = next;
  while (snapshot.offsets_path && later && !later->offsets_path && later->id < registered)
    later = STROM_TRY(directory.snapshot(later->id + 1));
  return later ? later->time_ms : next.time_ms;
}

Result<ExpirySelection> select_expired(const TableDirectory& directory, const TableOptions& options,
                                       int64_t registered, int64_t last_removal) {
  const std::vector<int64_t> ids = STROM_TRY(directory.snapshot_ids());
  ExpirySelection selection;
  if (ids.empty() || (std::ssize(ids) <= options.min_snapshots && ids.front() > last_removal))
    return selection;
  selection.latest_id = ids.back();
  std::vector<Snapshot>& chain = selection.chain;
  const int64_t now_ms = directory.store().now_ms();
  // LAKE-15: otherwise an idle table would keep the removed rows forever.
  const int64_t end = std::min(registered, std::max(ids.back() - options.min_snapshots, last_removal) + 1);
  const int64_t unconsumed = STROM_TRY(first_unconsumed(directory, options));
  for (const int64_t id : ids) {
    if (id > end || std::ssize(chain) > options.expire_limit) break;
    std::optional<Snapshot> snapshot = STROM_TRY(directory.snapshot(id));
    if (!snapshot) continue;
    if (!chain.empty() && ids.back() - chain.back().id < options.max_snapshots) {
      const int64_t due_ms = STROM_TRY(replacement_time(directory, chain.back(), *snapshot, registered)) +
                             std::min(options.snapshot_retention_ms, kMaxId - 1);
      if (due_ms > now_ms) {
        selection.next_due_ms = due_ms;
        break;
      }
    }
    if (id > unconsumed) {
      selection.next_due_ms = now_ms + kConsumerCheckIntervalMs;
      break;
    }
    chain.push_back(*std::move(snapshot));
  }
  return selection;
}

}  // namespace

Result<std::set<std::string>> index_file_names(TableDirectory& directory, const Snapshot& snapshot) {
  std::set<std::string> names;
  if (snapshot.index_manifest) names.insert(*snapshot.index_manifest);
  const IndexManifestPtr index = STROM_TRY(directory.index_manifest(snapshot));
  for (const auto& [bucket, files] : index->buckets) {
    for (const IndexFile& file : files) names.insert(file.name);
  }
  return names;
}

Result<std::vector<std::string>> tag_and_branch_paths(const TableDirectory& directory) {
  std::vector<std::string> paths;
  STROM_TRY(add_paths(directory.store(), directory.root(), "tag", paths));
  std::vector<std::string> branches;
  STROM_TRY(add_paths(directory.store(), directory.root(), "branch", branches));
  for (const std::string& branch : branches) {
    STROM_TRY(add_paths(directory.store(), branch, "tag", paths));
    STROM_TRY(add_paths(directory.store(), branch, "snapshot", paths));
  }
  return paths;
}

Result<int64_t> expire_snapshots(TableDirectory& directory, const TableSchema& schema,
                                 const TableOptions& options, int64_t registered, int64_t last_removal) {
  const auto [chain, next_due_ms, latest_id] =
      STROM_TRY(select_expired(directory, options, registered, last_removal));
  if (chain.size() < 2) return next_due_ms;
  Expiry expiry(directory, schema);
  STROM_TRY(expiry.load_tags());
  // These can have files that an earlier snapshot deleted: if that one was overwritten, or if another engine
  // restored the files.
  for (const int64_t id : std::set{registered, latest_id}) {
    const std::optional<Snapshot> retained = STROM_TRY(directory.snapshot(id));
    if (!retained) return int64_t{0};
    STROM_TRY(expiry.protect(*retained));
  }
  for (size_t i = 0; i + 1 < chain.size(); ++i) {
    const Status expired = expiry.expire(chain[i], chain[i + 1]);
    // Another engine may be expiring the same snapshots.
    if (expired.code() == ErrorCode::kLakeSnapshotNotExist && !STROM_TRY(directory.snapshot(chain[i + 1].id)))
      return int64_t{0};
    STROM_TRY(expired);
  }
  const std::string earliest = std::to_string(chain.back().id);
  STROM_TRY(directory.store().write(directory.path("snapshot/EARLIEST"), {earliest.begin(), earliest.end()}));
  return std::ssize(chain) > options.expire_limit ? 0 : next_due_ms;
}

}  // namespace strom::paimon
