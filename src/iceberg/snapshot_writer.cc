#include "iceberg/snapshot_writer.h"

#include <algorithm>
#include <array>

namespace strom::iceberg {
namespace {

constexpr size_t kMaxManifestEntries = 1000;
constexpr int64_t kSmallManifestEntries = 500;

// What the summary counts of a set of files, in the order of kCounters.
using Counters = std::array<int64_t, 6>;
struct CounterNames {
  const char* name;
  const char* removed_prefix;
};
constexpr CounterNames kCounters[] = {{"data-files", "deleted"},       {"delete-files", "removed"},
                                      {"records", "deleted"},          {"position-deletes", "removed"},
                                      {"equality-deletes", "removed"}, {"files-size", "removed"}};

Counters count_files(const std::vector<FilePtr>& files) {
  Counters counters{};
  for (const FilePtr& file : files) {
    ++counters[file->content == Content::kData ? 0 : 1];
    counters[2 + static_cast<size_t>(file->content)] += file->rows;
    counters[5] += file->bytes;
  }
  return counters;
}

void summarize_changes(const Changes& changes, const Snapshot* parent, StringMap& summary) {
  const Counters added = count_files(changes.added);
  const Counters removed = count_files(changes.removed);
  if (changes.is_compaction) {
    summary["operation"] = "replace";
  } else if (changes.removed.empty() && added[1] == 0 && !changes.removes_all) {
    summary["operation"] = "append";
  } else {
    summary["operation"] = added[0] == 0 ? "delete" : "overwrite";
  }
  for (size_t i = 0; i < added.size(); ++i) {
    const auto [name, removed_prefix] = kCounters[i];
    if (added[i] > 0) summary[fmt::format("added-{}", name)] = std::to_string(added[i]);
    if (removed[i] > 0) summary[fmt::format("{}-{}", removed_prefix, name)] = std::to_string(removed[i]);
    const std::string key = fmt::format("total-{}", name);
    std::optional<int64_t> total = 0;
    if (parent != nullptr)
      total = parent->summary.contains(key) ? parse_integer(parent->summary.at(key)) : std::nullopt;
    if (changes.removes_all) total = removed[i];
    if (total && !__builtin_add_overflow(*total, added[i] - removed[i], &*total) && *total >= 0)
      summary[key] = std::to_string(*total);
  }
}

// Builds the data manifests or the delete manifests of the snapshot.
class ManifestPlan {
 public:
  ManifestPlan(TableHandle& table, const PendingSnapshot& pending, bool deletes)
      : table_(table), layout_(pending.layout), deletes_(deletes) {
    for (const FilePtr& file : pending.changes.added) {
      if ((file->content != Content::kData) == deletes) entries_.push_back({EntryStatus::kAdded, file});
    }
    for (const FilePtr& file : pending.changes.removed) {
      if ((file->content != Content::kData) == deletes) removed_.insert(file->path);
    }
  }

  // Returns the manifests that stay as they are, and takes over the entries of the others.
  Result<std::vector<ManifestFile>> inherit(std::vector<ManifestFile> manifests) {
    std::erase_if(manifests, [&](const ManifestFile& manifest) {
      return manifest.has_deletes != deletes_ || manifest.live_files() == 0;
    });
    const auto is_small = [&](const ManifestFile& manifest) {
      return manifest.spec_id == layout_.spec_id && manifest.live_files() < kSmallManifestEntries;
    };
    const int64_t small = std::ranges::count_if(manifests, is_small) + (entries_.empty() ? 0 : 1);
    const bool merge =
        layout_.options.merge_manifests && small >= std::max<int64_t>(layout_.options.merge_manifests_at, 2);
    std::vector<ManifestFile> kept;
    for (ManifestFile& manifest : manifests) {
      if (!STROM_TRY(take_entries(manifest, merge && is_small(manifest))))
        kept.push_back(std::move(manifest));
    }
    return kept;
  }

  // By partition, so that the partition summaries let readers skip manifests.
  std::vector<ManifestEntry> sorted_entries() && {
    const auto by_value = [](const Datum& a, const Datum& b) {
      return is_nan(a) || is_nan(b) ? !is_nan(a) : a < b;
    };
    std::ranges::sort(entries_, [&](const ManifestEntry& a, const ManifestEntry& b) {
      return std::ranges::lexicographical_compare(a.file->partition, b.file->partition, by_value);
    });
    return std::move(entries_);
  }

 private:
  Result<bool> take_entries(const ManifestFile& manifest, bool merge) {
    if (manifest.spec_id != layout_.spec_id || (!merge && removed_.empty())) return false;
    const TableHandle::Files files = STROM_TRY(table_.live_files(manifest));
    const auto is_removed = [&](const FilePtr& file) { return removed_.contains(file->path); };
    if (!merge && std::ranges::none_of(*files, is_removed)) return false;
    for (const FilePtr& file : *files)
      entries_.push_back({is_removed(file) ? EntryStatus::kDeleted : EntryStatus::kExisting, file});
    return true;
  }

  TableHandle& table_;
  const Layout& layout_;
  bool deletes_;
  std::set<std::string_view> removed_;
  std::vector<ManifestEntry> entries_;
};

}  // namespace

Result<std::set<std::string>> write_snapshot(TableHandle& table, const PendingSnapshot& pending,
                                             const Snapshot* parent, StagedFiles& staged,
                                             Snapshot& snapshot) {
  std::set<std::string> written;
  const std::string& directory = pending.layout.metadata_directory;
  const auto write = [&](const std::string& path, Buffer content) -> Result<std::string> {
    STROM_TRY(table.store().write(path, std::move(content)));
    return *written.insert(path).first;
  };
  std::vector<ManifestFile> inherited = STROM_TRY(table.manifests(parent));
  // Files of another partition spec cannot be listed as deleted, so they go with their manifests.
  std::erase_if(inherited, [&](const ManifestFile& manifest) {
    return pending.changes.removes_all && manifest.spec_id != pending.layout.spec_id;
  });
  std::vector<ManifestFile> manifests;
  for (const bool deletes : {false, true}) {
    ManifestPlan plan(table, pending, deletes);
    const std::vector<ManifestFile> kept = STROM_TRY(plan.inherit(inherited));
    const std::vector<ManifestEntry> entries = std::move(plan).sorted_entries();
    for (size_t first = 0; first < entries.size(); first += kMaxManifestEntries) {
      const auto part =
          std::span(entries).subspan(first, std::min(kMaxManifestEntries, entries.size() - first));
      NewManifest manifest = STROM_TRY(write_manifest(part, pending.layout, snapshot));
      manifest.file.path = STROM_TRY(write(staged.new_manifest_path(directory), std::move(manifest.content)));
      manifests.push_back(std::move(manifest.file));
    }
    manifests.insert(manifests.end(), kept.begin(), kept.end());
  }
  Buffer list = STROM_TRY(write_manifest_list(manifests, snapshot));
  snapshot.manifest_list =
      STROM_TRY(write(staged.new_manifest_list_path(directory, snapshot.id), std::move(list)));
  summarize_changes(pending.changes, parent, snapshot.summary);
  return written;
}

}  // namespace strom::iceberg
