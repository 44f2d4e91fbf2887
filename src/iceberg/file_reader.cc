#include "iceberg/file_reader.h"

#include <algorithm>

#include <arrow/array.h>
#include <arrow/record_batch.h>
#include <arrow/type.h>

#include "base/bit_words.h"
#include "base/strings.h"
#include "columnar/parquet_reader.h"
#include "iceberg/row_lineage.h"

namespace strom::iceberg {
namespace {

constexpr int64_t kChunkRows = 500'000;
constexpr size_t kCachedChunks = 2;
constexpr size_t kCachedRounds = 16;
constexpr size_t kCachedDeleteFiles = 10'000;
constexpr int64_t kMaxFileRows = int64_t{1} << 32;

Error wrong_row_count(const std::string& path, int64_t expected) {
  return make_error(ErrorCode::kCorruptRecord, "{} does not have the {} rows that its manifest lists", path,
                    expected);
}

// Fails unless the file has the rows that its manifest entry lists, since positions depend on them.
Result<columnar::BatchStream> open_file(lake::Store& store, const ContentFile& file,
                                        const columnar::SchemaPtr& schema,
                                        const columnar::ColumnRules& rules) {
  if (!is_parquet(file)) {
    return make_error(
        ErrorCode::kInvalidTable,
        "{} has the format {}, which is not supported; rewrite it as Parquet, or tier with Flink", file.path,
        file.format);
  }
  if (file.rows > kMaxFileRows)
    return make_error(ErrorCode::kInvalidTable, "{} has {} rows; the limit is 2^32", file.path, file.rows);
  auto stream = STROM_TRY(columnar::read_parquet(store, file.path, file.bytes, schema, rules));
  return columnar::BatchStream([stream = std::move(stream), path = file.path, expected = file.rows,
                                rows = int64_t{0}]() mutable -> Result<columnar::Batch> {
    columnar::Batch batch = STROM_TRY(stream());
    if (batch) rows += batch->num_rows();
    if (batch ? rows > expected : rows != expected) return wrong_row_count(path, expected);
    return batch;
  });
}

std::string deletes_key(const ContentFile& deletes) {
  return fmt::format("{} {} {} {} {}", deletes.referenced_file.value_or("rounds"), deletes.id().second,
                     deletes.bytes, deletes.rows, deletes.path);
}

void mark(DeletedRows& deleted, int64_t row) {
  const auto index = static_cast<size_t>(row);
  if (index >= deleted.size()) deleted.resize(index + 1);
  deleted[index] = true;
}

std::vector<std::vector<FilePtr>> equality_chunks(const BucketFiles& bucket) {
  std::vector<std::vector<FilePtr>> chunks;
  int64_t rows = 0;
  for (const FilePtr& file : bucket.shared_deletes) {
    if (file->content != Content::kEqualityDeletes) continue;
    if (chunks.empty() || chunks.back()[0]->equality_ids != file->equality_ids ||
        rows + file->rows > kChunkRows) {
      chunks.emplace_back();
      rows = 0;
    }
    chunks.back().push_back(file);
    rows += file->rows;
  }
  return chunks;
}

columnar::BatchStream without_deleted(columnar::BatchStream stream, DeletedRows deleted) {
  return columnar::BatchStream([stream = std::move(stream), deleted = std::move(deleted),
                                position = size_t{0}]() mutable -> Result<columnar::Batch> {
    columnar::Batch batch = STROM_TRY(stream());
    if (!batch || position >= deleted.size()) return batch;
    std::vector<int32_t> live;
    for (int32_t row = 0; row < batch->num_rows(); ++row, ++position) {
      if (position >= deleted.size() || !deleted[position]) live.push_back(row);
    }
    if (std::ssize(live) == batch->num_rows()) return batch;
    if (batch->num_columns() == 0 || live.empty()) return batch->Slice(0, std::ssize(live));
    return columnar::take(batch, live);
  });
}

}  // namespace

bool is_parquet(const ContentFile& file) { return to_lower(file.format) == "parquet"; }

Result<columnar::Keys> keys_of(const arrow::RecordBatch& batch, const std::vector<Field>& key) {
  std::vector<std::string> names;
  names.reserve(key.size());
  for (const Field& field : key) names.push_back(field.name);
  return columnar::Keys::of(batch, names);
}

FileReader::FileReader(lake::Store& store, const Layout& layout, lake::RowScope scope)
    : store_(store),
      schema_(layout.schema),
      rules_(layout),
      rewritten_(rewritten_fields(layout)),
      has_row_lineage_(layout.format_version >= 3),
      file_prefix_(layout.file_prefix),
      scope_(std::move(scope)) {}

Result<DeletedRows> FileReader::deleted_rows(const ContentFile& file, const BucketFiles& bucket) {
  DeletedRows deleted;
  if (const FilePtr vector = bucket.deletion_vector(file)) {
    STROM_TRY(mark_own_deletes(file, *vector, deleted));
  } else {
    for (auto [entry, end] = bucket.position_deletes.equal_range(file.path); entry != end; ++entry)
      STROM_TRY(mark_own_deletes(file, *entry->second, deleted));
    for (const FilePtr& deletes : bucket.shared_deletes) {
      if (deletes->content != Content::kPositionDeletes || deletes->sequence < file.sequence) continue;
      if (!is_round_deletes(*deletes, file_prefix_)) {
        STROM_TRY(mark_positions(file, *deletes, deleted));
      } else if (const auto positions = STROM_TRY(round_deletes(*deletes)); positions->contains(file.path)) {
        const std::vector<uint32_t>& own = positions->at(file.path);
        const auto end = std::ranges::lower_bound(own, file.rows, std::less());
        if (end != own.begin()) mark(deleted, end[-1]);  // This grows it once.
        set_bits(deleted, std::span(own.begin(), end));
      }
    }
  }
  for (const Chunk& chunk : equality_chunks(bucket)) STROM_TRY(mark_equal_rows(file, chunk, deleted));
  return deleted;
}

void FileReader::remember(const ContentFile& deletes, DeletedRows rows) const {
  const size_t bytes = rows.capacity() / 8;
  scope_.keep(deletes_key(deletes), std::make_shared<DeletedRows>(std::move(rows)), bytes);
}

void FileReader::remember(const ContentFile& deletes, std::shared_ptr<Positions> positions) {
  size_t bytes = 0;
  for (auto& [path, own] : *positions) {
    own.shrink_to_fit();
    bytes += sizeof(Positions::value_type) + path.size() + (own.size() * sizeof(uint32_t));
  }
  scope_.keep(deletes_key(deletes), positions, bytes);
  const std::scoped_lock lock(mutex_);
  if (rounds_.size() == kCachedRounds) rounds_.pop_back();
  rounds_.emplace_front(deletes.path, std::move(positions));
}

Result<std::shared_ptr<const Positions>> FileReader::round_deletes(const ContentFile& deletes) {
  // The splits of a bucket would all load the same file, while other buckets need not wait.
  const std::scoped_lock loading(loading_[std::hash<std::string>()(deletes.path) % loading_.size()]);
  {
    const std::scoped_lock lock(mutex_);
    for (const auto& [path, positions] : rounds_) {
      if (path == deletes.path) return positions;
    }
  }
  if (auto kept = scope_.find<Positions>(deletes_key(deletes))) return std::shared_ptr<const Positions>(kept);
  const auto positions = std::make_shared<Positions>();
  auto stream =
      STROM_TRY(open_file(store_, deletes, file_schema(position_delete_fields()), rules_.of(deletes)));
  auto own = positions->end();
  while (const columnar::Batch batch = STROM_TRY(stream())) {
    const auto& paths = static_cast<const arrow::StringArray&>(*batch->column(0));
    const auto* values = batch->column_data(1)->GetValues<int64_t>(1);
    for (int64_t row = 0; row < batch->num_rows(); ++row) {
      if (own == positions->end() || own->first != paths.GetView(row))
        own = positions->try_emplace(paths.GetString(row)).first;
      if (values[row] < 0 || values[row] >= kMaxFileRows ||
          (!own->second.empty() && values[row] <= own->second.back()))
        return make_error(ErrorCode::kCorruptRecord, "the positions in {} do not ascend from 0",
                          deletes.path);
      own->second.push_back(static_cast<uint32_t>(values[row]));
    }
  }
  remember(deletes, positions);
  return std::shared_ptr<const Positions>(positions);
}

// `deletes` concern no other file.
Status FileReader::mark_own_deletes(const ContentFile& file, const ContentFile& deletes,
                                    DeletedRows& deleted) {
  if (!deleted.empty() || deletes.sequence < file.sequence) return mark_positions(file, deletes, deleted);
  if (const auto kept = scope_.find<DeletedRows>(deletes_key(deletes))) {
    deleted = *kept;
    return {};
  }
  if (deletes.deletion_vector) {
    deleted = STROM_TRY(read_deletion_vector(store_, deletes, file));
  } else {
    STROM_TRY(mark_positions(file, deletes, deleted));
  }
  if (scope_.cache != nullptr) remember(deletes, deleted);
  return {};
}

Status FileReader::mark_positions(const ContentFile& file, const ContentFile& deletes, DeletedRows& deleted) {
  if (deletes.sequence < file.sequence) return {};
  const std::hash<std::string_view> hash;
  const bool shared = !deletes.referenced_file;
  if (shared) {
    const std::scoped_lock lock(mutex_);
    const auto known = referenced_files_.find(deletes.path);
    if (known != referenced_files_.end() && !known->second.contains(hash(file.path))) return {};
  }
  std::vector<Field> columns = position_delete_fields();
  if (!shared) columns.erase(columns.begin());
  std::set<size_t> referenced;
  auto stream = STROM_TRY(open_file(store_, deletes, file_schema(columns), rules_.of(deletes)));
  while (const columnar::Batch batch = STROM_TRY(stream())) {
    const auto& positions = static_cast<const arrow::Int64Array&>(*batch->columns().back());
    const auto* paths = shared ? static_cast<const arrow::StringArray*>(batch->columns()[0].get()) : nullptr;
    for (int64_t row = 0; row < batch->num_rows(); ++row) {
      if (paths != nullptr) {
        referenced.insert(hash(paths->GetView(row)));
        if (paths->GetView(row) != file.path) continue;
      }
      const int64_t position = positions.Value(row);
      if (position >= 0 && position < std::min(file.rows, kMaxFileRows)) mark(deleted, position);
    }
  }
  const std::scoped_lock lock(mutex_);
  if (referenced_files_.size() >= kCachedDeleteFiles) referenced_files_.clear();
  if (shared) referenced_files_[deletes.path] = std::move(referenced);
  return {};
}

Status FileReader::mark_equal_rows(const ContentFile& file, const Chunk& chunk, DeletedRows& deleted) {
  if (std::ranges::none_of(chunk, [&](const FilePtr& deletes) { return deletes->sequence > file.sequence; }))
    return {};
  std::vector<Field> key;
  for (const int32_t id : chunk[0]->equality_ids) {
    const Field* field = schema_.find(id);
    if (field == nullptr || !field->is_supported()) {
      return make_error(ErrorCode::kInvalidTable,
                        "{} deletes by field {}, which is not a top-level column; compact the table with the "
                        "engine that wrote it",
                        chunk[0]->path, id);
    }
    key.push_back(*field);
  }
  const KeysPtr keys = STROM_TRY(load(chunk, key));
  STROM_TRY(mark_keys(file, key, *keys, file.sequence, deleted));
  return {};
}

Result<FileReader::KeysPtr> FileReader::load(const Chunk& chunk, const std::vector<Field>& key) {
  // Held while loading: the splits of a bucket would all load the same chunk.
  const std::scoped_lock lock(mutex_);
  for (const auto& [files, keys] : chunks_) {
    if (files == chunk) return keys;
  }
  if (chunks_.size() == kCachedChunks) chunks_.pop_back();
  auto keys = std::make_shared<KeyMap>();
  for (const FilePtr& file : chunk) {
    auto stream = STROM_TRY(open_file(store_, *file, file_schema(key), rules_.of(*file)));
    while (const columnar::Batch batch = STROM_TRY(stream()))
      keys->add(STROM_TRY(keys_of(*batch, key)), file->sequence);
  }
  return chunks_.emplace_front(chunk, std::move(keys)).second;
}

Result<bool> FileReader::mark_keys(const ContentFile& file, const std::vector<Field>& key, const KeyMap& keys,
                                   int64_t after, DeletedRows& deleted, bool by_position) const {
  auto stream = STROM_TRY(open_file(store_, file, file_schema(key), rules_.of(file)));
  bool found = false;
  int64_t position = 0;
  while (const columnar::Batch batch = STROM_TRY(stream())) {
    const columnar::Keys stored = STROM_TRY(keys_of(*batch, key));
    for (size_t row = 0; row < stored.size(); ++row, ++position) {
      if (keys.find(stored[row]) <= after + (by_position ? position : 0)) continue;
      mark(deleted, position);
      found = true;
    }
  }
  return found;
}

Result<columnar::BatchStream> FileReader::read(const ContentFile& file, DeletedRows deleted,
                                               const columnar::SchemaPtr& schema) const {
  return without_deleted(STROM_TRY(open_file(store_, file, schema, rules_.of(file))), std::move(deleted));
}

Result<columnar::BatchStream> FileReader::read_to_rewrite(const ContentFile& file,
                                                          DeletedRows deleted) const {
  columnar::ColumnRules rules = rules_.of(file);
  rules.rewriting = true;
  auto stream = STROM_TRY(open_file(store_, file, file_schema(rewritten_), rules));
  if (has_row_lineage_) stream = with_inherited_lineage(std::move(stream), file);
  return without_deleted(std::move(stream), std::move(deleted));
}

}  // namespace strom::iceberg
