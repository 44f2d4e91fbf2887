#include "paimon/vectors.h"

#include <algorithm>

#include "base/bit_words.h"
#include "lake/deletion_vector.h"
#include "paimon/data_writer.h"

namespace strom::paimon {
namespace {

constexpr uint8_t kIndexFileVersion = 1;

int64_t listed_length(int64_t stored_bytes, lake::VectorWidth width) {
  return stored_bytes - (width == lake::VectorWidth::k32 ? lake::kDeletionVectorFrameBytes : 0);
}

DataFilePtr with_vector(DataFile file, FileVector vector) {
  file.vector = std::make_shared<const FileVector>(std::move(vector));
  return std::make_shared<const DataFile>(std::move(file));
}

// A data file's newest vector replaces the others in the cache.
struct KeptVector {
  std::string place;
  std::vector<bool> deleted;
};

std::string vector_place(const std::string& index_path, const VectorRange& range) {
  return fmt::format("{} {} {}", range.offset, range.length, index_path);
}

void keep_vector(const lake::RowScope& scope, const std::string& index_path, const VectorRange& range,
                 std::vector<bool> deleted) {
  const size_t bytes = deleted.capacity() / 8;
  scope.keep("vector " + range.data_file,
             std::make_shared<KeptVector>(KeptVector{vector_place(index_path, range), std::move(deleted)}),
             bytes);
}

Result<std::vector<bool>> read_stored_vector(lake::Store& store, const FileVector& stored, int64_t rows) {
  const VectorRange& range = stored.range;
  const auto kept =
      stored.decoded != nullptr ? stored.decoded->find<KeptVector>("vector " + range.data_file) : nullptr;
  if (kept != nullptr && kept->place == vector_place(stored.index_path, range)) return kept->deleted;
  const Buffer bytes = *STROM_TRY(lake::read_blob(store, stored_vector_blob(stored)));
  lake::DeletionVector vector = STROM_TRY(lake::decode_deletion_vector(bytes, rows));
  if (listed_length(vector.bytes, vector.width) != range.length ||
      vector.cardinality != range.cardinality.value_or(vector.cardinality))
    return Error{ErrorCode::kCorruptRecord, "its length or cardinality differs from the index manifest's"};
  if (stored.decoded != nullptr) keep_vector(*stored.decoded, stored.index_path, range, vector.deleted);
  return std::move(vector.deleted);
}

Result<IndexFile> write_index_file(WriteContext& context, const BucketKey& bucket,
                                   const std::map<std::string_view, DataFilePtr>& files) {
  const TableVersion& base = context.base;
  lake::Store& store = base.directory->store();
  const auto width = base.options.wide_vectors ? lake::VectorWidth::k64 : lake::VectorWidth::k32;
  const std::string path =
      context.files.add(STROM_TRY(base.directory->index_directory(*base.schema, bucket)), "index");
  IndexFile index;
  Buffer content = {kIndexFileVersion};
  for (const auto& [name, file] : files) {
    std::vector<bool> deleted = STROM_TRY(read_deleted_rows(store, *file));
    const Buffer encoded = STROM_TRY(lake::encode_deletion_vector(deleted, width));
    if (content.size() + encoded.size() > INT32_MAX) {
      return make_error(ErrorCode::kInvalidTable,
                        "the deletion vectors of bucket {} of {} exceed 2 GiB; run a full compaction",
                        bucket.bucket, base.directory->root());
    }
    index.vectors.push_back({file->name, static_cast<int32_t>(content.size()),
                             static_cast<int32_t>(listed_length(std::ssize(encoded), width)),
                             count_set(deleted)});
    append(content, encoded);
    keep_vector(base.directory->rows(), path, index.vectors.back(), std::move(deleted));
  }
  index.name = file_name_of(path);
  index.bytes = std::ssize(content);
  STROM_TRY(store.write(path, std::move(content)));
  return index;
}

}  // namespace

Result<std::shared_ptr<const LiveFiles>> with_vectors(const TableDirectory& directory,
                                                      const TableSchema& schema, const IndexManifest& index,
                                                      std::shared_ptr<const LiveFiles> files) {
  if (index.buckets.empty()) return files;
  LiveFiles attached = *files;
  for (auto& [bucket, in_bucket] : attached) {
    std::map<std::string_view, FileVector> vectors;
    for (const IndexFile& file : index.files_of(bucket)) {
      std::string path;
      if (!file.external_path) path = STROM_TRY(directory.index_path(schema, bucket, file));
      for (const VectorRange& range : file.vectors)
        vectors[range.data_file] = {.index_path = path, .range = range, .decoded = &directory.rows()};
    }
    for (DataFilePtr& file : in_bucket) {
      if (const auto found = vectors.find(file->name); found != vectors.end())
        file = with_vector(*file, found->second);
    }
  }
  return std::make_shared<const LiveFiles>(std::move(attached));
}

DataFilePtr with_deleted_rows(const DataFile& file, std::vector<bool> deleted) {
  const int64_t count = count_set(deleted);
  return with_vector(file, {.range = {.cardinality = count}, .unstored = std::move(deleted)});
}

lake::Blob stored_vector_blob(const FileVector& vector) {
  const VectorRange& range = vector.range;
  return {vector.index_path,
          std::min(range.length + lake::kDeletionVectorFrameBytes, lake::kMaxDeletionVectorBytes),
          range.offset};
}

Result<std::vector<bool>> read_deleted_rows(lake::Store& store, const DataFile& file) {
  if (file.vector == nullptr) return std::vector<bool>();
  if (file.vector->unstored) return *file.vector->unstored;
  if (file.vector->index_path.empty()) {
    return make_error(ErrorCode::kInvalidTable,
                      "the deletion vector of {} is at an external path; rewrite the file with a full "
                      "compaction in Flink or Spark",
                      file.name);
  }
  Result<std::vector<bool>> deleted = read_stored_vector(store, *file.vector, file.rows);
  if (deleted) return deleted;
  lake::forget_blob(store, stored_vector_blob(*file.vector));
  return in_context(deleted.error(), "cannot read the deletion vector of {} in {}", file.name,
                    file.vector->index_path);
}

int64_t deleted_row_count(const DataFile& file) {
  return file.vector == nullptr ? 0 : file.vector->range.cardinality.value_or(0);
}

bool same_files_and_vectors(const DataFiles& a, const DataFiles& b) {
  return std::ranges::is_permutation(a, b, [](const DataFilePtr& x, const DataFilePtr& y) {
    if (x->name != y->name || x->level != y->level) return false;
    if (x->vector == nullptr || y->vector == nullptr) return x->vector == y->vector;
    return x->vector->index_path == y->vector->index_path && x->vector->range == y->vector->range;
  });
}

Result<bool> is_resolved(const TableDirectory& directory, const Snapshot& snapshot) {
  if (!snapshot.offsets_path || !is_strom_file(snapshot.delta_list)) return false;
  return has_key_vectors(*STROM_TRY(directory.schema(snapshot.schema_id)));
}

Result<IndexFiles> write_bucket_index(WriteContext& context, const BucketKey& bucket,
                                      const DataFiles& files) {
  std::map<std::string_view, DataFilePtr> unwritten;
  bool has_new_vectors = false;
  for (const DataFilePtr& file : files) {
    if (file->vector == nullptr) continue;
    unwritten[file->name] = file;
    has_new_vectors = has_new_vectors || file->vector->unstored.has_value();
  }
  // Java expects one index file per bucket, except in log tables without bucket keys.
  IndexFiles index;
  for (const IndexFile& file : context.base.index->files_of(bucket)) {
    const auto is_needed = [&](const VectorRange& range) { return unwritten.contains(range.data_file); };
    if (has_new_vectors || file.vectors.empty() || !std::ranges::all_of(file.vectors, is_needed)) continue;
    index.push_back(file);
    for (const VectorRange& range : file.vectors) unwritten.erase(range.data_file);
  }
  if (!unwritten.empty()) index.push_back(STROM_TRY(write_index_file(context, bucket, unwritten)));
  std::ranges::sort(index, {}, &IndexFile::name);
  return index;
}

}  // namespace strom::paimon
