#include "paimon/manifest_writer.h"

#include <algorithm>

namespace strom::paimon {
namespace {

constexpr int64_t kEntriesPerManifest = 2000;

// Drops each delete together with its add. A delete without one refers to an earlier manifest.
Result<ManifestEntries> merge_entries(TableDirectory& directory, std::span<const Manifest> manifests) {
  ManifestEntries merged;
  std::map<std::tuple<BucketKey, std::string, int32_t>, size_t> adds;
  for (const Manifest& manifest : manifests) {
    const auto entries = STROM_TRY(directory.entries(manifest));
    for (const ManifestEntry& entry : *entries) {
      auto key = std::tuple(entry.file->location, entry.file->name, entry.file->level);
      if (entry.added) {
        adds[std::move(key)] = merged.size();
      } else if (const auto add = adds.extract(key)) {
        merged[add.mapped()].file = nullptr;
        continue;
      }
      merged.push_back(entry);
    }
  }
  std::erase_if(merged, [](const ManifestEntry& entry) { return entry.file == nullptr; });
  return merged;
}

// The entries of one partition keep their order.
Result<ManifestEntries> sorted_by_partition(const ManifestEntries& entries, const model::DataType& type) {
  std::map<Values, ManifestEntries, decltype(&key_less)> partitions(key_less);
  for (const ManifestEntry& entry : entries)
    partitions[STROM_TRY(decode_binary_row(type, entry.file->location.partition))].push_back(entry);
  ManifestEntries sorted;
  sorted.reserve(entries.size());
  for (auto& [partition, own] : partitions) std::ranges::move(own, std::back_inserter(sorted));
  return sorted;
}

}  // namespace

Result<Manifests> ManifestWriter::write(const ManifestEntries& entries) {
  // Each manifest gets a range of partitions, so that a scan can skip the others.
  ManifestEntries sorted;
  if (std::ssize(entries) > kEntriesPerManifest)
    sorted = STROM_TRY(sorted_by_partition(entries, partition_type_));
  Manifests manifests;
  for (std::span<const ManifestEntry> rest = sorted.empty() ? entries : sorted; !rest.empty();) {
    const auto part = rest.first(std::min<size_t>(rest.size(), kEntriesPerManifest));
    rest = rest.subspan(part.size());
    Buffer bytes = STROM_TRY(serialize_manifest(part));
    const std::string path = files_.add(directory_.path("manifest"), "manifest");
    manifests.push_back(
        STROM_TRY(describe_manifest(file_name_of(path), std::ssize(bytes), part, partition_type_)));
    STROM_TRY(directory_.store().write(path, std::move(bytes)));
    directory_.remember(manifests.back().name, ManifestEntries(part.begin(), part.end()));
  }
  return manifests;
}

Result<ManifestList> ManifestWriter::write_list(const Manifests& manifests) {
  Buffer bytes = STROM_TRY(serialize_manifest_list(manifests));
  const std::string path = files_.add(directory_.path("manifest"), "manifest-list");
  ManifestList list{file_name_of(path), std::ssize(bytes)};
  STROM_TRY(directory_.store().write(path, std::move(bytes)));
  directory_.remember(list.name, manifests);
  return list;
}

Result<Manifests> ManifestWriter::merge_all(const Manifests& manifests) {
  return write(STROM_TRY(merge_entries(directory_, manifests)));
}

Result<Manifests> ManifestWriter::merge(Manifests manifests, int64_t min_count) {
  int64_t added = 0;
  int64_t deleted = 0;
  int64_t small = 0;
  for (const Manifest& manifest : manifests) {
    added += manifest.added;
    deleted += manifest.deleted;
    small += manifest.added + manifest.deleted < kEntriesPerManifest ? 1 : 0;
  }
  if (small < std::max<int64_t>(min_count, 2)) return manifests;
  const auto is_small = [](const Manifest& manifest) {
    return manifest.added + manifest.deleted < kEntriesPerManifest;
  };
  const auto first = deleted > added / 4 ? manifests.begin() : std::ranges::find_if(manifests, is_small);
  const ManifestEntries entries = STROM_TRY(merge_entries(directory_, {first, manifests.end()}));
  manifests.erase(first, manifests.end());
  Manifests merged = STROM_TRY(write(entries));
  std::ranges::move(merged, std::back_inserter(manifests));
  return manifests;
}

}  // namespace strom::paimon
