#include "iceberg/key_search.h"

#include <algorithm>

#include <arrow/api.h>

namespace strom::iceberg {

namespace {

// The smallest and the largest value of each key column.
Result<std::vector<Range>> key_ranges(const arrow::RecordBatch& batch, const std::vector<Field>& key) {
  std::vector<Range> ranges;
  for (const Field& field : key) {
    const columnar::Keys values = STROM_TRY(keys_of(batch, {field}));
    size_t min = 0;
    size_t max = 0;
    for (size_t row = 1; row < values.size(); ++row) {
      if (values[row] > values[max]) {
        max = row;
      } else if (values[row] < values[min]) {
        min = row;
      }
    }
    const auto column = batch.GetColumnByName(field.name);
    ranges.push_back({field, to_datum(columnar::value_at(*column, static_cast<int64_t>(min)), field),
                      to_upper_datum(columnar::value_at(*column, static_cast<int64_t>(max)), field)});
  }
  return ranges;
}

lake::IndexedFile as_indexed(const FilePtr& file) { return {file->path, file->bytes, file->rows}; }

struct FoundRow {
  uint32_t position = 0;
  uint32_t key = 0;

  friend auto operator<=>(const FoundRow&, const FoundRow&) = default;
};

struct SoughtKey {
  int64_t rows_before = 0;
  bool is_missing = false;
  bool has_earlier_row = false;  // from before the transaction
};

}  // namespace

std::shared_ptr<columnar::KeyedFiles> keyed_files(const lake::RowScope& scope, const Layout& layout,
                                                  const BucketFiles& bucket, const FileReader& reader) {
  if (!scope.has_index() || layout.key.empty()) return nullptr;
  auto keyed = std::make_shared<columnar::KeyedFiles>(columnar::KeyedFiles{
      scope, fmt::format("{} {} {}", layout.file_prefix, layout.spec_id, partition_key(bucket.partition)),
      file_schema(layout.key)});
  std::ranges::transform(bucket.data, std::back_inserter(keyed->files), as_indexed);
  keyed->read_keys = [&reader, files = bucket.data, key = keyed->key](const lake::IndexedFile& wanted) {
    const auto file = std::ranges::find(files, wanted.path, &ContentFile::path);
    STROM_CHECK(file != files.end(), "{} is not in its bucket", wanted.path);
    return reader.read(**file, {}, key);
  };
  return keyed;
}

Result<Pruner> KeySearch::bounds() const {
  std::vector<columnar::Batch> keys;
  for (const ChangedKeys& changed : changes) keys.push_back(changed.keys);
  return Pruner(STROM_TRY(key_ranges(*STROM_TRY(columnar::concatenate(keys)), layout.key)));
}

Result<Positions> KeySearch::run(const lake::RowScope& scope, lake::KeyIndex* index,
                                 bool is_whole_bucket) const {
  const Pruner pruner = STROM_TRY(bounds());
  std::vector<FilePtr> candidates = files.data;
  std::erase_if(candidates, [&](const FilePtr& file) {
    const auto first = first_rows.find(file->path);
    return (first != first_rows.end() && first->second >= changes.back().rows_before) ||
           !pruner.may_match(*file);
  });
  if (index != nullptr && !candidates.empty()) {
    const auto keyed = keyed_files(scope, layout, files, reader);
    if (auto found = STROM_TRY(by_index(*keyed, *index, candidates, is_whole_bucket)))
      return *std::move(found);
  }
  return by_scan(candidates);
}

// Returns nothing if the index is unavailable, or contradicts the changes.
Result<std::optional<Positions>> KeySearch::by_index(const columnar::KeyedFiles& keyed, lake::KeyIndex& index,
                                                     std::span<const FilePtr> candidates,
                                                     bool is_whole_bucket) const {
  const std::optional<Positions> unknown;
  std::vector<lake::KeyEntry> entries;
  std::vector<SoughtKey> keys;
  for (const ChangedKeys& changed : changes) {
    STROM_TRY(keyed.hash_keys(index.secret(), changed.keys, entries));
    for (const bool has_row : changed.has_row)
      keys.push_back({changed.rows_before, has_row && is_whole_bucket});
  }
  for (size_t i = 0; i < entries.size(); ++i) entries[i].row = static_cast<uint32_t>(i);
  std::vector<lake::IndexedFile> wanted;
  std::ranges::transform(candidates, std::back_inserter(wanted), as_indexed);
  std::map<std::string_view, std::vector<FoundRow>> found;
  const auto note = [&](uint32_t key, const lake::IndexedFile& file, uint32_t position) {
    found[file.path].push_back({position, key});
  };
  if (!STROM_TRY(keyed.find(index, wanted, std::move(entries), note))) return unknown;
  Positions positions;
  for (const FilePtr& file : candidates) {
    const auto rows = found.find(file->path);
    if (rows == found.end()) continue;
    std::ranges::sort(rows->second);
    const DeletedRows deleted = STROM_TRY(deletes.of(*file));
    const auto first = first_rows.find(file->path);
    for (const auto [position, number] : rows->second) {
      SoughtKey& key = keys[number];
      if (position < deleted.size() && deleted[position]) continue;
      if (first != first_rows.end() && first->second + position >= key.rows_before) continue;
      if (first == first_rows.end() && std::exchange(key.has_earlier_row, true)) return unknown;
      key.is_missing = false;
      std::vector<uint32_t>& own = positions[file->path];
      if (own.empty() || own.back() != position) own.push_back(position);
    }
  }
  return std::ranges::any_of(keys, &SoughtKey::is_missing) ? unknown : std::optional(std::move(positions));
}

Result<Positions> KeySearch::by_scan(std::span<const FilePtr> candidates) const {
  Positions positions;
  if (candidates.empty()) return positions;
  KeyMap keys;
  for (const ChangedKeys& changed : changes)
    keys.add(STROM_TRY(keys_of(*changed.keys, layout.key)), changed.rows_before);
  for (const FilePtr& file : candidates) {
    const auto first = first_rows.find(file->path);
    const bool is_own = first != first_rows.end();
    DeletedRows found;
    if (!STROM_TRY(
            reader.mark_keys(*file, layout.key, keys, is_own ? first->second : INT64_MIN, found, is_own)))
      continue;
    const DeletedRows deleted = STROM_TRY(deletes.of(*file));
    for (size_t row = 0; row < found.size(); ++row) {
      if (found[row] && (row >= deleted.size() || !deleted[row]))
        positions[file->path].push_back(static_cast<uint32_t>(row));
    }
  }
  return positions;
}

}  // namespace strom::iceberg
