#include "paimon/table_directory.h"

#include <algorithm>
#include <set>

#include "base/parse_integer.h"
#include "lake/caching_store.h"
#include "paimon/partition_path.h"
#include "paimon/table_options.h"

namespace strom::paimon {
namespace {

constexpr size_t kMaxCachedSchemas = 64;
constexpr size_t kMaxCachedLists = 16;
constexpr size_t kMaxCachedIndexes = 3;
constexpr size_t kMaxCachedEntries = 20'000;
constexpr size_t kListEntryBytes = 2048;  // an estimate; most of it is JSON
constexpr size_t kIndexEntryBytes = 192;  // an estimate for an index file or one of its vectors

size_t estimated_file_bytes(const DataFile& file) {
  constexpr size_t kAllocationOverhead = 384;
  size_t bytes = sizeof(DataFile) + kAllocationOverhead + file.name.size() + file.location.partition.size() +
                 file.min_key.size() + file.max_key.size();
  for (const Statistics* one : {&file.key_statistics, &file.value_statistics})
    bytes += one->min.size() + one->max.size() + one->null_counts.size() * sizeof(std::optional<int64_t>);
  return bytes;
}

template <class T>
Result<std::optional<T>> read_if_present(lake::Store& store, const std::string& path,
                                         Result<T> (*parse)(ByteView)) {
  const std::optional<Buffer> bytes = STROM_TRY(store.read(path));
  if (!bytes) return std::optional<T>();
  Result<T> parsed = parse(*bytes);
  if (!parsed) return in_context(parsed.error(), "cannot read {}", path);
  return std::optional<T>(*std::move(parsed));
}

template <class T>
Result<T> read_required(lake::Store& store, const std::string& path, Result<T> (*parse)(ByteView),
                        ErrorCode missing) {
  std::optional<T> parsed = STROM_TRY(read_if_present(store, path, parse));
  if (!parsed) return make_error(missing, "Paimon file {} not found", path);
  return *std::move(parsed);
}

// Manifests and their lists have unique names, unlike snapshots and schemas.
template <class T>
Result<T> read_manifest_file(lake::Store& store, const lake::Blob& file, Result<T> (*parse)(ByteView)) {
  const std::optional<Buffer> bytes = STROM_TRY(lake::read_blob(store, file));
  if (!bytes) return make_error(ErrorCode::kLakeSnapshotNotExist, "Paimon file {} not found", file.path);
  Result<T> parsed = parse(*bytes);
  if (parsed) return parsed;
  lake::forget_blob(store, file);
  return in_context(parsed.error(), "cannot read {}", file.path);
}

}  // namespace

const DataFiles& files_in(const LiveFiles& files, const BucketKey& bucket) {
  static const DataFiles kNone;
  const auto found = files.find(bucket);
  return found == files.end() ? kNone : found->second;
}

Result<std::string> TableDirectory::index_directory(const TableSchema& schema,
                                                    const BucketKey& bucket) const {
  if (!is_enabled(schema, "index-file-in-data-file-dir")) return path("index");
  return path(STROM_TRY(bucket_path(schema, bucket)));
}

Result<std::string> TableDirectory::index_path(const TableSchema& schema, const BucketKey& bucket,
                                               const IndexFile& file) const {
  return STROM_TRY(index_directory(schema, bucket)) + "/" + file.name;
}

Result<std::string> TableDirectory::data_path(const TableSchema& schema, const DataFile& file) const {
  const std::string bucket = STROM_TRY(bucket_path(schema, file.location));
  return fmt::format("{}/{}/{}", root_, bucket, file.name);
}

Result<std::map<int64_t, fs::FileEntry>> TableDirectory::list_numbered(const std::string& kind) const {
  const std::vector<fs::FileEntry> files =
      STROM_TRY(store_.list(kind == "schema" ? schemas_path_ : path(kind)));
  const std::string prefix = kind + "-";
  std::map<int64_t, fs::FileEntry> by_id;
  for (const fs::FileEntry& file : files) {
    if (file.is_directory || !file.name.starts_with(prefix)) continue;
    if (const auto id = parse_integer(file.name.substr(prefix.size()), 0, kMaxId - 1)) by_id[*id] = file;
  }
  return by_id;
}

Result<std::vector<int64_t>> TableDirectory::snapshot_ids() const {
  std::vector<int64_t> ids;
  for (const auto& [id, file] : STROM_TRY(snapshot_files())) ids.push_back(id);
  return ids;
}

Result<TableSchemaPtr> TableDirectory::latest_schema() {
  const auto files = STROM_TRY(list_numbered("schema"));
  if (files.empty()) return make_error(ErrorCode::kTableNotExist, "Paimon table {} not found", root_);
  const auto& [id, file] = *files.rbegin();
  if (!latest_schema_file_.is_unchanged(file)) {
    const std::scoped_lock lock(schemas_mutex_);
    schemas_.clear();  // the table may have been recreated
    latest_schema_file_.record_read(file, store_.now_ms());
  }
  return schema(id);
}

Result<TableSchemaPtr> TableDirectory::schema(int64_t id) const {
  const std::scoped_lock lock(schemas_mutex_);
  if (const auto found = schemas_.find(id); found != schemas_.end()) return found->second;
  TableSchema schema =
      STROM_TRY(read_required(store_, schema_path(id), TableSchema::parse, ErrorCode::kStorage));
  if (schema.id != id)
    return make_error(ErrorCode::kCorruptRecord, "{} contains schema ID {}", schema_path(id), schema.id);
  if (schemas_.size() >= kMaxCachedSchemas) schemas_.erase(schemas_.begin());
  return schemas_[id] = std::make_shared<const TableSchema>(std::move(schema));
}

void TableDirectory::prefetch_schemas(const LiveFiles& files) const {
  if (!lake::wants_prefetch(store_)) return;
  std::set<int64_t> ids;
  for (const auto& [bucket, in_bucket] : files) {
    for (const DataFilePtr& file : in_bucket) ids.insert(file->schema_id);
  }
  for (const int64_t id : ids) store_.caching()->prefetch_listed(schema_path(id));
}

Result<std::optional<Snapshot>> TableDirectory::snapshot_at(const std::string& file) const {
  return read_if_present(store_, file, Snapshot::parse);
}

Result<std::optional<Snapshot>> TableDirectory::snapshot(int64_t id) const {
  std::optional<Snapshot> found = STROM_TRY(snapshot_at(snapshot_path(id)));
  if (found && found->id != id)
    return make_error(ErrorCode::kCorruptRecord, "{} contains snapshot ID {}", snapshot_path(id), found->id);
  return found;
}

Result<Manifests> TableDirectory::manifest_list(const std::string& name) {
  for (const auto& [cached, list] : lists_) {
    if (cached == name) return list;
  }
  Manifests list = STROM_TRY(read_manifest_file(store_, {manifest_path(name)}, parse_manifest_list));
  remember(name, list);
  return list;
}

Result<Manifests> TableDirectory::manifests(const Snapshot& snapshot) {
  for (const auto& name : {std::optional(snapshot.delta_list), snapshot.index_manifest}) {
    if (name) lake::prefetch_blob(store_, {manifest_path(*name)});
  }
  Manifests all = STROM_TRY(manifest_list(snapshot.base_list));
  Manifests delta = STROM_TRY(manifest_list(snapshot.delta_list));
  std::ranges::move(delta, std::back_inserter(all));
  return all;
}

Result<std::shared_ptr<const ManifestEntries>> TableDirectory::entries(const Manifest& manifest) {
  if (!manifests_.contains(manifest.name)) {
    const lake::Blob file{manifest_path(manifest.name), manifest.bytes};
    ManifestEntries read = STROM_TRY(read_manifest_file(store_, file, parse_manifest));
    // An Avro file that is truncated between blocks is well-formed.
    if (std::ssize(read) != manifest.added + manifest.deleted) {
      lake::forget_blob(store_, file);
      return make_error(ErrorCode::kCorruptRecord, "{} has {} entries; its manifest list says {}",
                        manifest_path(manifest.name), read.size(), manifest.added + manifest.deleted);
    }
    remember(manifest.name, std::move(read));
  }
  return manifests_.at(manifest.name);
}

Result<IndexManifestPtr> TableDirectory::index_manifest(const Snapshot& snapshot) {
  static const auto kEmpty = std::make_shared<const IndexManifest>();
  if (!snapshot.index_manifest) return kEmpty;
  const std::string& name = *snapshot.index_manifest;
  for (const auto& [cached, index] : indexes_) {
    if (cached == name) return index;
  }
  auto index = std::make_shared<const IndexManifest>(
      STROM_TRY(read_manifest_file(store_, {manifest_path(name)}, IndexManifest::parse)));
  remember(name, index);
  return index;
}

void TableDirectory::remember(const std::string& name, IndexManifestPtr index) {
  cached_bytes_.reset();
  if (indexes_.size() >= kMaxCachedIndexes) indexes_.pop_front();
  indexes_.emplace_back(name, std::move(index));
}

void TableDirectory::remember(const std::string& name, ManifestEntries entries) {
  cached_bytes_.reset();
  while (!manifest_order_.empty() && cached_entries_ + entries.size() > kMaxCachedEntries) {
    cached_entries_ -= manifests_.extract(manifest_order_.front()).mapped()->size() + 1;
    manifest_order_.pop_front();
  }
  cached_entries_ += entries.size() + 1;
  manifest_order_.push_back(name);
  manifests_[name] = std::make_shared<const ManifestEntries>(std::move(entries));
}

void TableDirectory::remember(const std::string& name, Manifests list) {
  cached_bytes_.reset();
  if (lists_.size() >= kMaxCachedLists) lists_.pop_front();
  lists_.emplace_back(name, std::move(list));
}

Status TableDirectory::apply(const Manifest& manifest, LiveFiles& files) {
  const auto changes = STROM_TRY(entries(manifest));
  std::map<BucketKey, std::set<std::pair<std::string_view, int32_t>>> deleted;
  for (const auto& [added, file] : *changes) {
    if (added) files[file->location].push_back(file);
    if (!added) deleted[file->location].emplace(file->name, file->level);
  }
  for (const auto& [bucket, names] : deleted) {
    std::erase_if(files[bucket],
                  [&](const DataFilePtr& file) { return names.contains({file->name, file->level}); });
    if (files[bucket].empty()) files.erase(bucket);
  }
  return {};
}

Result<LiveFiles> TableDirectory::read_live_files(const Manifests& manifests) {
  LiveFiles files;
  for (const Manifest& manifest : manifests) STROM_TRY(apply(manifest, files));
  return files;
}

Result<std::shared_ptr<const LiveFiles>> TableDirectory::live_files(const Manifests& manifests) {
  const auto common = std::ranges::mismatch(live_manifests_, manifests, {}, {}, &Manifest::name);
  if (live_ == nullptr || common.in1 != live_manifests_.end()) {
    cached_bytes_.reset();
    live_manifests_.clear();
    live_ = std::make_shared<LiveFiles>();
  }
  std::vector<int64_t> sizes;
  sizes.reserve(manifests.size());
  for (const Manifest& manifest : manifests) sizes.push_back(manifest.bytes);
  lake::Prefetcher prefetcher(store_, std::move(sizes), [&](size_t index) {
    const Manifest& manifest = manifests[index];
    if (!manifests_.contains(manifest.name))
      lake::prefetch_blob(store_, {manifest_path(manifest.name), manifest.bytes});
  });
  while (live_manifests_.size() < manifests.size()) {
    prefetcher.advance(live_manifests_.size());
    cached_bytes_.reset();
    if (live_.use_count() > 1) live_ = std::make_shared<LiveFiles>(*live_);
    const Manifest& next = manifests[live_manifests_.size()];
    STROM_TRY(apply(next, *live_));
    live_manifests_.push_back(next.name);
  }
  return std::shared_ptr<const LiveFiles>(live_);
}

void TableDirectory::replace_live_manifests(const Manifests& merged) {
  live_manifests_.clear();
  for (const Manifest& manifest : merged) live_manifests_.push_back(manifest.name);
}

// A file that is both live and in a cached manifest is one object, so each owner counts its share.
size_t TableDirectory::cached_bytes() {
  if (cached_bytes_) return *cached_bytes_;
  size_t bytes = 0;
  const auto add = [&bytes](const DataFilePtr& file) {
    bytes += sizeof(ManifestEntry) + estimated_file_bytes(*file) / static_cast<size_t>(file.use_count());
  };
  for (const auto& [name, list] : lists_) bytes += list.size() * kListEntryBytes;
  for (const auto& [name, entries] : manifests_) std::ranges::for_each(*entries, add, &ManifestEntry::file);
  for (const auto& [name, index] : indexes_) {
    bytes += index->other_entries.size() * kListEntryBytes;
    for (const auto& [bucket, files] : index->buckets) {
      for (const IndexFile& file : files) bytes += (1 + file.vectors.size()) * kIndexEntryBytes;
    }
  }
  if (live_ != nullptr) {
    for (const auto& [bucket, files] : *live_) std::ranges::for_each(files, add);
  }
  return cached_bytes_.emplace(bytes);
}

}  // namespace strom::paimon
