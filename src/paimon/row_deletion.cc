#include "paimon/row_deletion.h"

#include <algorithm>

#include <arrow/record_batch.h>
#include <arrow/type.h>

#include "base/bit_words.h"
#include "columnar/keys.h"
#include "lake/deletion_vector.h"
#include "paimon/data_reader.h"
#include "paimon/vectors.h"

namespace strom::paimon {
namespace {

// The matches of these keys are in memory at once.
constexpr size_t kMaxIndexedMatches = 2'000'000;

struct RowJoin {
  const TableVersion& base;
  std::vector<std::string> compared;  // The key columns come first, so files are sorted by these.
  columnar::SchemaPtr source_columns;
  columnar::SchemaPtr target_columns;
  std::map<std::string, std::vector<bool>> matches;  // positions by file name
};

// Walks once through all stored rows of a sorted run, deleted or not.
class JoinCursor {
 public:
  JoinCursor(RowJoin& join, SortedRun run) : join_(join), run_(std::move(run)) {}

  // `wanted` is ascending, and continues the keys of the previous call.
  Status match(const columnar::Keys& wanted) {
    for (size_t next = 0; next < wanted.size() && file_ < run_.size();) {
      if (row_ == keys_.size()) {
        STROM_TRY(read_batch());
        continue;
      }
      const int order = keys_[row_].compare(wanted[next]);
      if (order == 0) note_match();
      if (order <= 0) ++row_;
      if (order >= 0) ++next;
    }
    return {};
  }

 private:
  void note_match() {
    if (matches_ == nullptr) matches_ = &join_.matches[run_[file_]->name];
    if (matches_->size() <= batch_start_ + row_) matches_->resize(batch_start_ + keys_.size());
    (*matches_)[batch_start_ + row_] = true;
  }

  Status read_batch() {
    batch_start_ += std::exchange(keys_, {}).size();
    row_ = 0;
    if (!stream_) {
      stream_ = STROM_TRY(read_files(*join_.base.directory, *join_.base.schema,
                                     {with_deleted_rows(*run_[file_], {})}, join_.target_columns));
      batch_start_ = 0;
      matches_ = nullptr;
    }
    const columnar::Batch batch = STROM_TRY(stream_());
    if (batch == nullptr) {
      stream_ = nullptr;
      ++file_;
      return {};
    }
    keys_ = STROM_TRY(columnar::Keys::of(*batch, join_.compared));
    for (size_t i = 1; i < keys_.size(); ++i) {
      if (keys_[i - 1] >= keys_[i])
        return make_error(ErrorCode::kCorruptRecord, "data file {} is not in key order", run_[file_]->name);
    }
    return {};
  }

  RowJoin& join_;
  SortedRun run_;
  size_t file_ = 0;
  std::vector<bool>* matches_ = nullptr;  // of that file
  columnar::BatchStream stream_;
  columnar::Keys keys_;
  size_t batch_start_ = 0;  // in the file
  size_t row_ = 0;          // in the batch
};

RowJoin make_row_join(const WriteContext& context, std::vector<std::string> compared) {
  arrow::FieldVector source;
  arrow::FieldVector target;
  for (const auto& field : context.layout.records->fields()) {
    const bool is_compared = std::ranges::count(compared, field->name()) > 0;
    if (is_compared) target.push_back(field);
    if (is_compared || field->name() == kSequenceColumn || field->name() == kKindColumn)
      source.push_back(field);
  }
  return {context.base, std::move(compared), arrow::schema(source), arrow::schema(target), {}};
}

Status join_runs(RowJoin& join, const Section& sources, const Section& targets) {
  std::deque<JoinCursor> cursors;
  for (const SortedRun& run : targets) cursors.emplace_back(join, run);
  auto records = STROM_TRY(
      read_merged(*join.base.directory, *join.base.schema, sources, join.source_columns, Tombstones::kKeep));
  while (const columnar::Batch batch = STROM_TRY(records())) {
    const columnar::Keys wanted = STROM_TRY(columnar::Keys::of(*batch, join.compared));
    for (JoinCursor& cursor : cursors) STROM_TRY(cursor.match(wanted));
  }
  return {};
}

Status apply_matches(RowJoin& join, DataFiles& files) {
  for (DataFilePtr& file : files) {
    const auto found = join.matches.extract(file->name);
    if (found.empty()) continue;
    const std::vector<bool>& matches = found.mapped();
    std::vector<bool> deleted = STROM_TRY(read_deleted_rows(join.base.directory->store(), *file));
    const int64_t before = count_set(deleted);
    set_bits(deleted, matches);
    if (count_set(deleted) == before) continue;
    file = with_deleted_rows(*file, std::move(deleted));
    if (deleted_row_count(*file) == file->rows) file = nullptr;
  }
  std::erase(files, nullptr);
  return {};
}

// Returns false if the index is unavailable, or has too many rows or two live ones for the keys.
Result<bool> match_by_index(RowJoin& join, const columnar::KeyedFiles& keyed, const DataFiles& sources,
                            const DataFiles& targets) {
  const TableDirectory& directory = *join.base.directory;
  const std::unique_ptr<lake::KeyIndex> index = keyed.open_index();
  std::vector<std::vector<std::pair<int64_t, uint32_t>>> found(targets.size());
  size_t matches_found = 0;
  const auto note = [&](int64_t key, size_t file, uint32_t position) {
    if (++matches_found <= kMaxIndexedMatches) found[file].emplace_back(key, position);
  };
  if (index == nullptr ||
      !STROM_TRY(find_rows(keyed, *index,
                           STROM_TRY(read_files(directory, *join.base.schema, sources, keyed.key)),
                           STROM_TRY(indexed_files(directory, *join.base.schema, targets)), note)) ||
      matches_found > kMaxIndexedMatches)
    return false;
  std::vector<bool> has_row;  // by key
  for (size_t file = 0; file < targets.size(); ++file) {
    if (found[file].empty()) continue;
    const std::vector<bool> deleted = STROM_TRY(read_deleted_rows(directory.store(), *targets[file]));
    std::vector<bool>& matches = join.matches[targets[file]->name];
    matches.resize(static_cast<size_t>(targets[file]->rows));
    for (const auto& [key, position] : found[file]) {
      if (position < deleted.size() && deleted[position]) continue;
      has_row.resize(std::max(has_row.size(), static_cast<size_t>(key) + 1));
      if (has_row[static_cast<size_t>(key)]) return false;
      has_row[static_cast<size_t>(key)] = true;
      matches[position] = true;
    }
  }
  return true;
}

// With `keyed`, only keys are compared.
Status delete_matches(RowJoin join, const DataFiles& sources, int32_t level, DataFiles& files,
                      const KeyedFilesPtr& keyed = nullptr) {
  const TableSchema& schema = *join.base.schema;
  DataFiles targets = files;
  std::erase_if(targets, [level](const DataFilePtr& file) { return file->level <= level; });
  targets = STROM_TRY(overlapping_files(schema, targets, sources));
  if (targets.empty()) return {};
  if (keyed != nullptr && STROM_TRY(match_by_index(join, *keyed, sources, targets)))
    return apply_matches(join, files);
  join.matches.clear();
  const Section target_runs = STROM_TRY(sorted_runs(schema, targets));
  const Section source_runs = STROM_TRY(sorted_runs(schema, sources));
  for (std::span<const SortedRun> rest = source_runs; !rest.empty();) {
    const auto part = rest.first(std::min(rest.size(), kMaxFanIn));
    rest = rest.subspan(part.size());
    STROM_TRY(join_runs(join, Section(part.begin(), part.end()), target_runs));
  }
  return apply_matches(join, files);
}

}  // namespace

Status delete_overridden_rows(const WriteContext& context, const DataFiles& newer, int32_t level,
                              DataFiles& files) {
  if (newer.empty()) return {};
  return delete_matches(make_row_join(context, context.layout.keys), newer, level, files,
                        context.keyed_files_of(newer.front()->location));
}

Status delete_revived_rows(const WriteContext& context, const DataFile& earlier, DataFiles& files) {
  if (earlier.rows > lake::kMaxDeletionVectorRows) {
    return make_error(ErrorCode::kInvalidTable, "data file {} has {} rows, too many for a deletion vector",
                      earlier.name, earlier.rows);
  }
  // The inverted vector selects the deleted rows.
  std::vector<bool> live = STROM_TRY(read_deleted_rows(context.base.directory->store(), earlier));
  live.resize(static_cast<size_t>(earlier.rows));
  live.flip();
  std::vector<std::string> compared = context.layout.keys;
  compared.emplace_back(kSequenceColumn);
  if (context.layout.records->GetFieldIndex(columnar::kOffsetColumn) >= 0)
    compared.emplace_back(columnar::kOffsetColumn);
  return delete_matches(make_row_join(context, std::move(compared)),
                        {with_deleted_rows(earlier, std::move(live))}, 0, files);
}

}  // namespace strom::paimon
