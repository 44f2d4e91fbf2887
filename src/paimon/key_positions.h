// Finds rows of a primary-key bucket through the key index (lake/key_index.h). Any thread.
#pragma once

#include "columnar/keyed_files.h"
#include "columnar/split_files.h"
#include "paimon/file_layout.h"
#include "paimon/table_directory.h"

namespace strom::paimon {

using KeyedFilesPtr = std::shared_ptr<const columnar::KeyedFiles>;

// `files` are all that are live. Returns null without an index, for a log table, or if a path is unknown.
KeyedFilesPtr keyed_files(const std::shared_ptr<TableDirectory>& directory, const FileLayout& layout,
                          const BucketKey& bucket, const DataFiles& files);

// It gets the number of a key among all that are sought, and a file, by its index, and a position that has
// it.
using VisitRow = std::function<void(int64_t, size_t, uint32_t)>;

// Visits the rows of `targets`, deleted or not, that have one of the keys. Returns false if the caller must
// scan instead, and discard the visits.
Result<bool> find_rows(const columnar::KeyedFiles& keyed, lake::KeyIndex& index, columnar::BatchStream keys,
                       std::span<const lake::IndexedFile> targets, const VisitRow& visit,
                       const lake::KeepGoing& keep_going = {});

Result<std::vector<lake::IndexedFile>> indexed_files(const TableDirectory& directory,
                                                     const TableSchema& schema, const DataFiles& files);

// As columnar::SplitFiles::flatten, for all files of a section. `plain` describes them, in the same order.
Result<std::vector<columnar::PlainFile>> flatten_section(
    const TableDirectory& directory, const FileLayout& layout, const columnar::KeyedFiles& keyed,
    const DataFiles& files, std::vector<columnar::PlainFile> plain, const lake::KeepGoing& keep_going);

}  // namespace strom::paimon
