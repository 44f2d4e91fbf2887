#include "iceberg/table_handle.h"

#include <algorithm>

#include "iceberg/files.h"

namespace strom::iceberg {
namespace {

constexpr size_t kManifestCacheBytes = size_t{32} << 20;
constexpr size_t kCachedManifests = 256;

size_t estimated_bytes(const std::vector<FilePtr>& files) {
  constexpr size_t kPerColumn = sizeof(ColumnMetrics) + 64;
  size_t bytes = 0;
  for (const FilePtr& file : files)
    bytes += sizeof(ContentFile) + 2 * file->path.size() + file->columns.size() * kPerColumn;
  return bytes;
}

template <class F, class R = std::invoke_result_t<F, const Buffer&>>
R parse_manifest_file(lake::Store& store, const lake::Blob& file, F parse) {
  const std::optional<Buffer> content = STROM_TRY(lake::read_blob(store, file));
  if (!content) return make_error(ErrorCode::kStorage, "file {} not found", file.path);
  R result = parse(*content);
  if (result.ok()) return result;
  lake::forget_blob(store, file);
  return in_context(result.error(), "{}", file.path);
}

// The files of a manifest from before an upgrade inherit row IDs only in later snapshots.
std::string manifest_key(const ManifestFile& manifest) {
  return fmt::format("{}#{}", manifest.path, manifest.first_row_id.value_or(-1));
}

Status check_single_vector(const BucketFiles& bucket, const ContentFile& added) {
  if (!added.deletion_vector) return {};
  for (auto [entry, end] = bucket.position_deletes.equal_range(*added.referenced_file); entry != end;
       ++entry) {
    if (!entry->second->deletion_vector) continue;
    return make_error(ErrorCode::kInvalidTable,
                      "{} has deletion vectors in both {} and {}, but Iceberg allows one; roll back the "
                      "commit that added the second",
                      entry->first, entry->second->path, added.path);
  }
  return {};
}

void sort_by_offset(std::vector<FilePtr>& files, const Layout& layout) {
  const Field offset{.kind = Kind::kLong};
  const auto position = [&](const FilePtr& file) {
    const Datum first =
        layout.offset_id ? decode_bound(file->metrics(*layout.offset_id).lower, offset) : Datum();
    return std::tuple(first, file->sequence, std::string_view(file->path));
  };
  std::ranges::sort(files, {}, position);
}

}  // namespace

bool is_round_deletes(const ContentFile& file, std::string_view table_prefix) {
  return file.content == Content::kPositionDeletes && file.path.ends_with(kRoundDeletesSuffix) &&
         is_staged_name(file_name(file.path), table_prefix);
}

bool BucketFiles::is_normalized(const Layout& layout) const {
  const auto may_stay = [&](const FilePtr& file) {
    return layout.format_version == 2 && layout.options.rewrite_deleted_percent > 0 &&
           is_round_deletes(*file, layout.file_prefix);
  };
  const auto has_one = [&](const FilePtr& file) { return position_deletes.count(file->path) == 1; };
  return std::ranges::all_of(shared_deletes, may_stay) &&
         std::ranges::count_if(data, has_one) == std::ssize(position_deletes);
}

FilePtr BucketFiles::deletion_vector(const ContentFile& file) const {
  for (auto [entry, end] = position_deletes.equal_range(file.path); entry != end; ++entry) {
    if (entry->second->deletion_vector && entry->second->sequence >= file.sequence) return entry->second;
  }
  return nullptr;
}

int64_t BucketFiles::deleted_rows(const ContentFile& file) const {
  const auto others = other_deletes.find(file.path);
  int64_t rows = others != other_deletes.end() ? others->second : 0;
  if (const FilePtr vector = deletion_vector(file)) return std::min(rows + vector->rows, file.rows);
  for (auto [entry, end] = position_deletes.equal_range(file.path); entry != end; ++entry)
    rows += entry->second->rows;
  return std::min(rows, file.rows);
}

bool is_transient(const Error& error) {
  return error.code == ErrorCode::kStorage || error.code == ErrorCode::kNetwork ||
         error.code == ErrorCode::kRequestTimeOut;
}

Result<MetadataPtr> TableHandle::reload() { return latest_ = STROM_TRY(metastore_.load(path_, latest_)); }

Result<MetadataPtr> TableHandle::poll() { return latest_ = STROM_TRY(metastore_.poll(path_, latest_)); }

Result<MetadataPtr> TableHandle::commit(const Metadata& base, const Updates& updates) {
  MetadataPtr next = STROM_TRY(metastore_.commit(path_, base, updates));
  if (next) latest_ = next;
  return next;
}

Result<MetadataPtr> TableHandle::update(const std::function<Result<Updates>(const MetadataPtr&)>& plan) {
  constexpr int kMaxFailures = 2;
  for (int attempt = 0, failures = 0; attempt < kMaxCommitAttempts; ++attempt) {
    const MetadataPtr base = STROM_TRY(reload());
    const Updates updates = STROM_TRY(plan(base));
    if (updates.empty()) return base;
    auto next = commit(*base, updates);
    if (next.ok() ? *next != nullptr : !is_transient(next.error()) || ++failures > kMaxFailures) return next;
  }
  return make_error(ErrorCode::kStorage,
                    "failed to commit to Iceberg table {}: {} attempts met other commits", path_,
                    kMaxCommitAttempts);
}

Result<std::vector<ManifestFile>> TableHandle::manifests(const Snapshot* snapshot) {
  if (snapshot == nullptr) return std::vector<ManifestFile>();
  return parse_manifest_file(store_, {snapshot->manifest_list},
                             [](const Buffer& content) { return read_manifest_list(content); });
}

lake::Prefetcher TableHandle::prefetcher(const std::vector<ManifestFile>& manifests) {
  std::vector<int64_t> sizes;
  sizes.reserve(manifests.size());
  for (const ManifestFile& manifest : manifests) sizes.push_back(manifest.bytes);
  return {store_, std::move(sizes), [this, &manifests](size_t index) {
            const ManifestFile& manifest = manifests[index];
            if (manifest.live_files() > 0 && !cached_.contains(manifest_key(manifest)))
              lake::prefetch_blob(store_, {manifest.path, manifest.bytes});
          }};
}

Result<TableHandle::Files> TableHandle::live_files(const ManifestFile& manifest) {
  const std::string key = manifest_key(manifest);
  if (const auto found = cached_.find(key); found != cached_.end()) {
    cache_.splice(cache_.begin(), cache_, found->second);
    return cache_.front().files;
  }
  const auto parse = [&manifest](const Buffer& content) { return read_manifest(content, manifest); };
  auto files = std::make_shared<const std::vector<FilePtr>>(
      STROM_TRY(parse_manifest_file(store_, {manifest.path, manifest.bytes}, parse)));
  cache_.push_front({key, files, estimated_bytes(*files)});
  cached_.emplace(cache_.front().key, cache_.begin());
  cached_bytes_ += cache_.front().bytes;
  while (cached_bytes_ > kManifestCacheBytes || cache_.size() > kCachedManifests) {
    cached_bytes_ -= cache_.back().bytes;
    cached_.erase(cache_.back().key);
    cache_.pop_back();
  }
  return files;
}

Result<Buckets> TableHandle::buckets(const std::vector<ManifestFile>& manifests, const Layout& layout) {
  Buckets buckets;
  lake::Prefetcher ahead = prefetcher(manifests);
  for (size_t i = 0; i < manifests.size(); ++i) {
    const ManifestFile& manifest = manifests[i];
    if (manifest.live_files() == 0) continue;
    ahead.advance(i);
    const Files files = STROM_TRY(live_files(manifest));
    for (const FilePtr& file : *files) {
      if (manifest.spec_id != layout.spec_id || file->partition.size() != layout.spec.size()) {
        return make_error(ErrorCode::kInvalidTable,
                          "{} has partition spec {}, expected {}; rewrite the data files of Iceberg table {}",
                          file->path, manifest.spec_id, layout.spec_id, path_);
      }
      BucketFiles& bucket = buckets[partition_key(file->partition)];
      if (bucket.partition.empty()) bucket.partition = file->partition;
      if (file->content == Content::kData) {
        bucket.data.push_back(file);
      } else if (file->referenced_file) {
        STROM_TRY(check_single_vector(bucket, *file));
        bucket.position_deletes.emplace(*file->referenced_file, file);
      } else {
        bucket.shared_deletes.push_back(file);
      }
    }
  }
  for (auto& [key, bucket] : buckets) sort_by_offset(bucket.data, layout);
  return buckets;
}

}  // namespace strom::iceberg
