#include "paimon/data_reader.h"

#include <algorithm>
#include <queue>

#include <arrow/api.h>

#include "columnar/keys.h"
#include "columnar/parquet_reader.h"
#include "paimon/column_rules.h"
#include "paimon/vectors.h"

namespace strom::paimon {
namespace {

using columnar::Batch;
using columnar::BatchStream;

struct FileSequence {
  struct File {
    std::string path;
    DataFilePtr entry;
  };
  lake::Store& store;
  columnar::SchemaPtr columns;
  columnar::ParquetSelection selection;
  std::deque<File> unread;
  std::map<int64_t, columnar::ColumnRules> rules;  // by schema ID
  BatchStream current;

  Result<BatchStream> open(const std::string& path, const DataFile& file) {
    std::vector<bool> deleted = STROM_TRY(read_deleted_rows(store, file));
    selection.deleted =
        deleted.empty() ? nullptr : std::make_shared<const std::vector<bool>>(std::move(deleted));
    selection.file_rows = file.vector == nullptr ? std::nullopt : std::optional(file.rows);
    return columnar::read_parquet(store, path, file.bytes, columns, rules.at(file.schema_id), selection);
  }

  Result<Batch> operator()() {
    while (current || !unread.empty()) {
      if (!current) {
        current = STROM_TRY(open(unread.front().path, *unread.front().entry));
        unread.pop_front();
      }
      Batch batch = STROM_TRY(current());
      if (batch != nullptr) return batch;
      current = nullptr;
    }
    return Batch();
  }
};

struct RunCursor {
  std::string first_file;
  BatchStream stream;
  Batch batch;  // null at the end
  columnar::Keys keys;
  const int64_t* sequences = nullptr;
  const int8_t* kinds = nullptr;
  size_t row = 0;

  Status fill(const std::vector<std::string>& key_names) {
    while (row == keys.size()) {
      batch = STROM_TRY(stream());
      if (batch == nullptr) return {};
      keys = STROM_TRY(columnar::Keys::of(*batch, key_names));
      sequences = batch->column_data(0)->GetValues<int64_t>(1);
      kinds = batch->column_data(1)->GetValues<int8_t>(1);
      row = 0;
      for (size_t i = 1; i < keys.size(); ++i) {
        if (keys[i - 1] >= keys[i])
          return make_error(ErrorCode::kCorruptRecord,
                            "the sorted run that starts with {} is not in key order", first_file);
      }
    }
    return {};
  }
};

// Each step merges the rows up to the lowest last key of the current batches, which uses up at least one of
// them.
struct RunMerge {
  std::vector<std::string> key_names;
  Tombstones tombstones;
  std::vector<RunCursor> cursors;

  struct Head {
    std::string_view key;
    int64_t sequence = 0;
    RunCursor* cursor = nullptr;
    size_t end = 0;        // of the cursor's rows in this step
    int32_t position = 0;  // among all rows of this step

    // The queue's top is the lowest key, and of that the newest record.
    bool operator<(const Head& other) const {
      const int order = key.compare(other.key);
      return order != 0 ? order > 0 : sequence < other.sequence;
    }
  };

  Result<Batch> operator()() {
    for (RunCursor& cursor : cursors) STROM_TRY(cursor.fill(key_names));
    std::erase_if(cursors, [](const RunCursor& cursor) { return cursor.batch == nullptr; });
    if (cursors.empty()) return Batch();
    std::string_view limit = cursors[0].keys[cursors[0].keys.size() - 1];
    for (const RunCursor& cursor : cursors) limit = std::min(limit, cursor.keys[cursor.keys.size() - 1]);

    std::vector<Batch> slices;
    std::priority_queue<Head> heads;
    int32_t position = 0;
    for (RunCursor& cursor : cursors) {
      size_t end = cursor.row;
      while (end < cursor.keys.size() && cursor.keys[end] <= limit) ++end;
      if (end == cursor.row) continue;
      slices.push_back(
          cursor.batch->Slice(static_cast<int64_t>(cursor.row), static_cast<int64_t>(end - cursor.row)));
      heads.push({cursor.keys[cursor.row], cursor.sequences[cursor.row], &cursor, end, position});
      position += static_cast<int32_t>(end - cursor.row);
    }
    const std::vector<int32_t> rows = newest_rows(heads);
    if (slices.size() == 1 && std::ssize(rows) == position) return slices[0];
    return columnar::take(STROM_TRY(columnar::concatenate(slices)), rows);
  }

  std::vector<int32_t> newest_rows(std::priority_queue<Head>& heads) const {
    std::vector<int32_t> rows;
    std::optional<std::string_view> previous;
    while (!heads.empty()) {
      const Head head = heads.top();
      heads.pop();
      RunCursor& cursor = *head.cursor;
      if (previous != head.key &&
          (tombstones == Tombstones::kKeep || !is_tombstone(cursor.kinds[cursor.row])))
        rows.push_back(head.position);
      previous = head.key;
      if (++cursor.row < head.end)
        heads.push(
            {cursor.keys[cursor.row], cursor.sequences[cursor.row], &cursor, head.end, head.position + 1});
    }
    return rows;
  }
};

}  // namespace

Result<BatchStream> read_files(const TableDirectory& directory, const TableSchema& schema,
                               const DataFiles& files, const columnar::SchemaPtr& columns,
                               ReadPurpose purpose, const std::vector<columnar::ColumnRange>& ranges) {
  FileSequence sequence{.store = directory.store(), .columns = columns, .selection = {.ranges = ranges}};
  for (const DataFilePtr& file : files) {
    if (file->is_external() || !file->name.ends_with(".parquet")) {
      return make_error(
          ErrorCode::kInvalidTable,
          "data file {} is not a Parquet file below {}; rewrite it with a full compaction in Flink or Spark",
          file->name, directory.root());
    }
    std::string path = STROM_TRY(directory.data_path(schema, *file));
    sequence.unread.push_back({std::move(path), file});
    if (sequence.rules.contains(file->schema_id)) continue;
    const Result<TableSchemaPtr> written = directory.schema(file->schema_id);
    if (!written) {
      return in_context(written.error(), "cannot resolve the columns of {}", sequence.unread.back().path);
    }
    sequence.rules[file->schema_id] =
        purpose == ReadPurpose::kScan ? column_rules(**written) : rewrite_rules(**written, schema);
  }
  return BatchStream(std::move(sequence));
}

Result<BatchStream> read_merged(const TableDirectory& directory, const TableSchema& schema,
                                const Section& runs, const columnar::SchemaPtr& columns,
                                Tombstones tombstones, ReadPurpose purpose,
                                const std::vector<columnar::ColumnRange>& key_ranges) {
  RunMerge merge{.key_names = schema.sort_keys(), .tombstones = tombstones};
  for (const SortedRun& run : runs) {
    BatchStream stream = STROM_TRY(read_files(directory, schema, run, columns, purpose, key_ranges));
    merge.cursors.push_back({.first_file = run.front()->name, .stream = std::move(stream)});
  }
  return BatchStream(std::move(merge));
}

}  // namespace strom::paimon
