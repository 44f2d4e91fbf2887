// SplitReader: reads the splits of one scan plan, and describes them as files that need no merge. It must be
// owned by a shared_ptr. Any thread, except that files_of() is for the planning thread.
#pragma once

#include <map>
#include <memory>

#include "columnar/scan_prefetcher.h"
#include "columnar/split_files.h"
#include "paimon/data_reader.h"
#include "paimon/key_positions.h"

namespace strom::paimon {

class SplitReader : public std::enable_shared_from_this<SplitReader> {
 public:
  // Those of `ranges` that are on key columns skip row groups, so keys outside them may get an old row.
  SplitReader(std::shared_ptr<TableDirectory> directory, std::shared_ptr<const FileLayout> layout,
              std::vector<columnar::ColumnRange> ranges);

  // As Split::open.
  Result<columnar::BatchStream> current_rows(const Section& runs, const columnar::SchemaPtr& wanted) const;
  // Null if all files need a merge, or if one is unreadable, which current_rows() then reports.
  std::shared_ptr<const columnar::SplitFiles> files_of(const Section& runs, const KeyedFilesPtr& keyed);
  // As Split::reads.
  std::vector<columnar::FileRead> reads_of(const Section& runs, bool is_flattened) const;

 private:
  // Null if the table has no such column.
  Result<columnar::FieldPtr> lake_field(const columnar::FieldPtr& column) const;
  // Without `merge`, it returns every record of the runs, tombstones included.
  Result<columnar::BatchStream> read(const Section& runs, const columnar::SchemaPtr& wanted,
                                     bool merge) const;
  void add_flatten(const Section& runs, columnar::SplitFiles& split);
  std::optional<columnar::PlainFile> plain_file(const DataFile& file);

  const std::shared_ptr<TableDirectory> directory_;
  const std::shared_ptr<const FileLayout> layout_;
  std::vector<columnar::ColumnRange> key_ranges_;
  std::map<int64_t, std::shared_ptr<const columnar::ColumnRules>> rules_;  // by schema ID
};

}  // namespace strom::paimon
