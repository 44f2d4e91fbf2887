#include "iceberg/lineage.h"

#include <algorithm>
#include <map>
#include <set>

namespace strom::iceberg {
namespace {

constexpr int kMaxEarlierVersionsRead = 32;

// Finds expired snapshots in the earlier versions of a table's metadata.
class EarlierVersions {
 public:
  EarlierVersions(lake::Store& store, const Metadata& metadata) : store_(store), metadata_(metadata) {}

  // Null if no readable version has it. Some engines erase the ID of an expired parent from its child.
  const Snapshot* parent_of(const Snapshot& child) {
    do {
      const auto known = snapshots_.find(child.id);
      const auto id = child.parent || known == snapshots_.end() ? child.parent : known->second.parent;
      if (id && snapshots_.contains(*id)) return &snapshots_.at(*id);
    } while (read_next(child.timestamp_ms));
    return nullptr;
  }

  // The last read that may succeed another time.
  const std::optional<Error>& failure() const { return failure_; }

 private:
  // A snapshot's parent was still there in the first version that has the snapshot.
  bool read_next(int64_t since_ms) {
    if (std::ssize(read_) == kMaxEarlierVersionsRead) return false;
    const auto path = guarded("Iceberg metadata log", [&] {
      for (const Json& json : Object(metadata_.document).array("metadata-log")) {
        std::string file = Object(json).text("metadata-file");
        if (Object(json).int64("timestamp-ms") >= since_ms && !read_.contains(file)) return file;
      }
      return std::string();
    });
    if (!path.ok() || path->empty()) return false;
    read_.insert(*path);
    if (const Status added = add_snapshots(*path); !added.ok() && is_transient(added.error()))
      failure_ = added.error();
    return true;
  }

  Status add_snapshots(const std::string& path) {
    const std::optional<Buffer> content = STROM_TRY(store_.read(path));
    if (!content) return {};
    const Metadata earlier = STROM_TRY(parse_metadata(STROM_TRY(parse_json(as_text(*content)))));
    if (earlier.uuid != metadata_.uuid) return {};
    for (const auto& [id, snapshot] : earlier.snapshots) {
      Snapshot& known = snapshots_.try_emplace(id, snapshot).first->second;
      if (!known.parent) known.parent = snapshot.parent;
    }
    return {};
  }

  lake::Store& store_;
  const Metadata& metadata_;
  std::set<std::string> read_;
  std::map<int64_t, Snapshot> snapshots_;
  std::optional<Error> failure_;
};

// A malformed property proves nothing. Earlier releases stored no manifest list.
std::optional<Snapshot> commit_in_property(const Metadata& metadata, const char* name) {
  const auto property = metadata.properties.find(name);
  if (property == metadata.properties.end()) return std::nullopt;
  const auto json = parse_json(property->second);
  if (!json.ok()) return std::nullopt;
  const auto snapshot = guarded(name, [&] {
    const Object in(*json);
    return Snapshot{.id = in.int64("snapshot-id"),
                    .parent = in.optional_int64("parent-snapshot-id"),
                    .sequence = in.int64("sequence-number"),
                    .timestamp_ms = in.optional_int64("timestamp-ms").value_or(0),
                    .manifest_list = in.optional_text("manifest-list").value_or(""),
                    .summary = in.strings("summary")};
  });
  return snapshot.ok() && snapshot->is_tiering() ? std::optional(*snapshot) : std::nullopt;
}

// Only the newest one is a candidate: if an older one were taken for it, its rows would be tiered twice.
std::optional<Snapshot> last_tiering_before(const Metadata& metadata, int64_t sequence) {
  std::optional<Snapshot> newest = commit_in_property(metadata, kLastCommitProperty);
  if (newest) newest->manifest_list.clear();  // It is gone unless the table still has the snapshot.
  if (newest && newest->sequence >= sequence) newest.reset();
  for (const auto& [id, snapshot] : metadata.snapshots) {
    if (!snapshot.is_tiering() || snapshot.sequence >= sequence) continue;
    if (!newest || snapshot.sequence >= newest->sequence) newest = snapshot;
  }
  return newest;
}

// Whether the files of `later` prove that it has the changes of `earlier`.
Result<bool> inherits_files(TableHandle& table, const Snapshot& later, const Snapshot& earlier) {
  const std::vector<ManifestFile> manifests = STROM_TRY(table.manifests(&later));
  if (std::ranges::count(manifests, earlier.id, &ManifestFile::snapshot) > 0) return true;
  std::set<std::string> inherited;
  for (const ManifestFile& manifest : manifests) {
    const TableHandle::Files files = STROM_TRY(table.live_files(manifest));
    for (const FilePtr& file : *files) {
      // A compaction gives its files the sequence number of the snapshot that it read.
      if (file->snapshot == earlier.id || file->sequence == earlier.sequence) return true;
      if (file->file_sequence <= earlier.sequence) inherited.insert(file->path);
    }
  }
  if (earlier.manifest_list.empty()) return false;
  // A snapshot that added no file leaves no trace, but then its successors have exactly its files.
  std::set<std::string> own;
  for (const ManifestFile& manifest : STROM_TRY(table.manifests(&earlier))) {
    const TableHandle::Files files = STROM_TRY(table.live_files(manifest));
    for (const FilePtr& file : *files) own.insert(file->path);
  }
  return own == inherited;
}

// Where a rollback takes the properties back too, the commit that they name is an ancestor unless the table
// was replaced since. A replacement neither keeps nor deletes an older file.
Result<bool> continues_table(TableHandle& table, const Snapshot& later, const Snapshot& earlier) {
  const std::vector<ManifestFile> manifests = STROM_TRY(table.manifests(&later));
  return std::ranges::any_of(manifests, [&](const ManifestFile& manifest) {
    return (manifest.live_files() > 0 && manifest.min_sequence <= earlier.sequence) ||
           (manifest.deleted.files > 0 && manifest.sequence == earlier.sequence + 1);
  });
}

}  // namespace

std::string last_commit_property(const Snapshot& snapshot) {
  StringMap marks = snapshot.summary;
  std::erase_if(marks, [](const auto& entry) {
    return entry.first != kCommitUser && entry.first != lake::kOffsetsProperty &&
           entry.first != lake::kOwnerProperty;
  });
  Json json = {{"snapshot-id", snapshot.id},
               {"sequence-number", snapshot.sequence},
               {"timestamp-ms", snapshot.timestamp_ms},
               {"manifest-list", snapshot.manifest_list},
               {"summary", marks}};
  if (snapshot.parent) json["parent-snapshot-id"] = *snapshot.parent;
  return json::print(json);
}

Updates with_previous_commit(const Metadata& base, Updates updates) {
  const auto last = base.properties.find(kLastCommitProperty);
  if (base.maintained_by_catalog && last != base.properties.end() &&
      updates.set_properties.contains(kLastCommitProperty))
    updates.set_properties[kPreviousCommitProperty] = last->second;
  return updates;
}

void restore_hidden_commits(lake::Store& store, Metadata& metadata) {
  if (!metadata.maintained_by_catalog || metadata.snapshots.size() != 1) return;
  const std::optional<Snapshot> last = commit_in_property(metadata, kLastCommitProperty);
  if (!last || last->manifest_list.empty()) return;
  if (!metadata.snapshots.contains(last->id)) {
    // The catalog's garbage collection may have taken it, and the one before. In doubt it counts as present,
    // since a committer that does not find its snapshot deletes its files.
    if (const auto list = store.read(last->manifest_list); list.ok() && !*list) return;
  }
  metadata.snapshots.try_emplace(last->id, *last).first->second.parent = last->parent;
  const std::optional<Snapshot> previous = commit_in_property(metadata, kPreviousCommitProperty);
  // Whoever can set a property must not be able to point readers at another table's files.
  const auto directory_of = [](const std::string& path) { return path.substr(0, path.rfind('/') + 1); };
  if (previous && !previous->manifest_list.empty() &&
      directory_of(previous->manifest_list) == directory_of(last->manifest_list))
    metadata.snapshots.try_emplace(previous->id, *previous);
}

Result<Lineage> trace_lineage(TableHandle& table, const Metadata& metadata) {
  const Snapshot* oldest = metadata.current();
  if (oldest == nullptr) return Lineage{.whole_history = true};
  const Snapshot* oldest_retained = oldest;
  EarlierVersions earlier(table.store(), metadata);
  for (std::set<int64_t> visited; visited.insert(oldest->id).second;) {  // corrupt parents may loop
    if (oldest->is_tiering()) return Lineage{oldest->tiering()};
    if (!oldest->parent && oldest->sequence <= 1) return Lineage{.whole_history = true};
    const Snapshot* parent = metadata.snapshot(oldest->parent);
    if (parent == nullptr) parent = earlier.parent_of(*oldest);
    if (parent == nullptr) break;
    oldest = parent;
    if (const Snapshot* retained = metadata.snapshot(parent->id)) oldest_retained = retained;
  }
  const std::optional<Snapshot> candidate = last_tiering_before(metadata, oldest->sequence);
  if (candidate && metadata.versioned_by_catalog &&
      STROM_TRY(continues_table(table, *oldest_retained, *candidate)))
    return Lineage{candidate->tiering()};
  if (candidate &&
      (oldest->parent == candidate->id || STROM_TRY(inherits_files(table, *oldest_retained, *candidate))))
    return Lineage{candidate->tiering()};
  if (const std::optional<Error>& failure = earlier.failure()) return *failure;
  return Lineage();
}

}  // namespace strom::iceberg
