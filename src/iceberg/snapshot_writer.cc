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
    counters[5] += file->deletion_vector ? file->deletion_vector->bytes : file->bytes;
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

FilePtr without_statistics(ContentFile file) {
  file.columns.clear();
  return std::make_shared<const ContentFile>(std::move(file));
}

// Builds the data manifests or the delete manifests of one partition spec.
class ManifestPlan {
 public:
  ManifestPlan(TableHandle& table, const Layout& layout, const Changes& changes, bool deletes)
      : table_(table), layout_(layout), deletes_(deletes), is_removal_(changes.is_removal) {
    const auto is_own = [&](const FilePtr& file) {
      return file->spec_id == layout.spec_id && (file->content != Content::kData) == deletes;
    };
    for (const FilePtr& file : changes.added) {
      if (is_own(file)) entries_.push_back({EntryStatus::kAdded, file});
    }
    for (const FilePtr& file : changes.removed) {
      if (is_own(file)) removed_.insert(file->id());
    }
  }

  // Returns the manifests that stay as they are, and takes over the entries of the others.
  Result<std::vector<ManifestFile>> inherit(std::vector<ManifestFile> manifests) {
    std::erase_if(manifests, [&](const ManifestFile& manifest) {
      return manifest.has_deletes != deletes_ || manifest.spec_id != layout_.spec_id;
    });
    const auto is_small = [](const ManifestFile& manifest) {
      return manifest.live_files() < kSmallManifestEntries;
    };
    const int64_t small = std::ranges::count_if(manifests, is_small) + (entries_.empty() ? 0 : 1);
    const bool merge =
        layout_.options.merge_manifests && small >= std::max<int64_t>(layout_.options.merge_manifests_at, 2);
    std::vector<ManifestFile> kept;
    for (ManifestFile& manifest : manifests) {
      // An entry of a deleted file has the bounds of its columns.
      const bool must_rewrite = (merge && is_small(manifest)) || (is_removal_ && manifest.deleted.files > 0);
      if (!STROM_TRY(take_entries(manifest, must_rewrite))) kept.push_back(std::move(manifest));
    }
    return kept;
  }

  // By time and partition, so that the partition summaries let readers skip manifests. Deleted entries come
  // last, where they cannot shift the row IDs that others inherit.
  std::vector<ManifestEntry> sorted_entries() && {
    const auto by_value = [](const Datum& a, const Datum& b) {
      return is_nan(a) || is_nan(b) ? !is_nan(a) : a < b;
    };
    const auto value_at = [](const ManifestEntry& entry, size_t position) {
      return position < entry.file->partition.size() ? entry.file->partition[position] : Datum();
    };
    std::ranges::sort(entries_, [&](const ManifestEntry& a, const ManifestEntry& b) {
      if (const bool last = b.status == EntryStatus::kDeleted; last != (a.status == EntryStatus::kDeleted))
        return last;
      for (const TimeField& time : layout_.time_fields) {
        const Datum first = value_at(a, time.position);
        const Datum second = value_at(b, time.position);
        if (by_value(first, second) || by_value(second, first)) return by_value(first, second);
      }
      return std::ranges::lexicographical_compare(a.file->partition, b.file->partition, by_value);
    });
    return std::move(entries_);
  }

 private:
  Result<bool> take_entries(const ManifestFile& manifest, bool merge) {
    if (!merge && removed_.empty()) return false;
    const TableHandle::Files files = STROM_TRY(table_.live_files(manifest));
    const auto is_removed = [&](const FilePtr& file) { return removed_.contains(file->id()); };
    if (!merge && std::ranges::none_of(*files, is_removed)) return false;
    for (const FilePtr& file : *files) {
      entries_.push_back({is_removed(file) ? EntryStatus::kDeleted : EntryStatus::kExisting,
                          is_removal_ && is_removed(file) ? without_statistics(*file) : file});
    }
    return true;
  }

  TableHandle& table_;
  const Layout& layout_;
  bool deletes_;
  bool is_removal_;
  std::set<FileId> removed_;
  std::vector<ManifestEntry> entries_;
};

// Returns the specs whose manifests the snapshot may rewrite.
std::set<int32_t> changed_specs(const PendingSnapshot& pending) {
  std::set<int32_t> ids = {pending.layout.spec_id};
  for (const auto& [id, spec] : pending.layout.specs) {
    if (pending.changes.is_removal && pending.layout.with_spec(id)) ids.insert(id);
  }
  for (const auto* files : {&pending.changes.added, &pending.changes.removed}) {
    for (const FilePtr& file : *files) ids.insert(file->spec_id);
  }
  return ids;
}

// After an upgrade, this also gives IDs to the rows of inherited manifests.
Status assign_row_ids(std::vector<ManifestFile>& manifests, Snapshot& snapshot) {
  if (!snapshot.first_row_id) return {};
  int64_t next = *snapshot.first_row_id;
  for (ManifestFile& manifest : manifests) {
    if (manifest.has_deletes || manifest.first_row_id) continue;
    manifest.first_row_id = next;
    next += manifest.added.rows + manifest.existing.rows;
    if (next > kMaxRowId)
      return make_error(ErrorCode::kInvalidTable, "the row IDs of the Iceberg table exceed 2^62");
  }
  snapshot.assigned_rows = next - *snapshot.first_row_id;
  return {};
}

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
  const std::set<int32_t> specs = changed_specs(pending);
  // Files of a spec that Strom cannot write are not listed as deleted, but go with their manifests.
  std::erase_if(inherited, [&](const ManifestFile& manifest) {
    return manifest.live_files() == 0 || (pending.changes.removes_all && !specs.contains(manifest.spec_id));
  });
  std::vector<ManifestFile> manifests;
  for (const int32_t spec_id : specs) {
    std::optional<Layout> layout = pending.layout.with_spec(spec_id);
    STROM_CHECK(layout.has_value(), "a transaction changed files of partition spec {}", spec_id);
    if (snapshot.first_row_id) layout->format_version = 3;  // The table may have been upgraded meanwhile.
    for (const bool deletes : {false, true}) {
      ManifestPlan plan(table, *layout, pending.changes, deletes);
      const std::vector<ManifestFile> kept = STROM_TRY(plan.inherit(inherited));
      const std::vector<ManifestEntry> entries = std::move(plan).sorted_entries();
      for (size_t first = 0; first < entries.size(); first += kMaxManifestEntries) {
        const auto part =
            std::span(entries).subspan(first, std::min(kMaxManifestEntries, entries.size() - first));
        NewManifest manifest = STROM_TRY(write_manifest(part, *layout, snapshot));
        manifest.file.path =
            STROM_TRY(write(staged.new_manifest_path(directory), std::move(manifest.content)));
        manifests.push_back(std::move(manifest.file));
      }
      manifests.insert(manifests.end(), kept.begin(), kept.end());
    }
  }
  std::ranges::copy_if(inherited, std::back_inserter(manifests),
                       [&](const ManifestFile& manifest) { return !specs.contains(manifest.spec_id); });
  STROM_TRY(assign_row_ids(manifests, snapshot));
  Buffer list = STROM_TRY(write_manifest_list(manifests, snapshot));
  snapshot.manifest_list =
      STROM_TRY(write(staged.new_manifest_list_path(directory, snapshot.id), std::move(list)));
  summarize_changes(pending.changes, parent, snapshot.summary);
  return written;
}

}  // namespace strom::iceberg
