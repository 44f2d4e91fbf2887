// Arranges the files of a bucket for reading and compaction. One thread at a time.
#pragma once

#include "paimon/table_directory.h"

namespace strom::paimon {

// Files of a primary-key table with ascending, disjoint key ranges.
using SortedRun = DataFiles;
// The fewest sorted runs that hold a set of files with overlapping key ranges.
using Section = std::vector<SortedRun>;

// In key order; sections have disjoint key ranges.
Result<std::vector<Section>> key_sections(const TableSchema& schema, const DataFiles& files);

// Arranges the files in as few sorted runs as possible.
Result<std::vector<SortedRun>> sorted_runs(const TableSchema& schema, const DataFiles& files);
// Returns those of `files` whose key range overlaps that of one of `others`.
Result<DataFiles> overlapping_files(const TableSchema& schema, const DataFiles& files,
                                    const DataFiles& others);

// Returns the ascending keys that divide a sorted run, between its files, into ranges of about `bytes`.
Result<std::vector<Values>> range_starts(const TableSchema& schema, const DataFiles& run, int64_t bytes);

// The files of a section, divided so that most of them can be read without a merge.
struct Layers {
  DataFiles base;  // without tombstones, and older than every file that they overlap
  Section newer;   // the others
};
Result<Layers> section_layers(const TableSchema& schema, const Section& section);

// The files of a log table by the server's bucket, each in offset order. Files whose bucket is unknown are
// under -1.
Result<std::map<int32_t, DataFiles>> log_order(TableDirectory& directory, const TableSchema& schema,
                                               const DataFiles& files);

}  // namespace strom::paimon
