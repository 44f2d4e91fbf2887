// Chooses the row groups of a Parquet file from its footer. Pure; any thread. Parquet's exceptions pass.
#pragma once

#include <vector>

#include <parquet/metadata.h>

#include "columnar/lake_table.h"
#include "columnar/store_file.h"

namespace strom::columnar {

// A range on a top-level column that is not nested.
struct LeafRange {
  int leaf = 0;
  std::shared_ptr<arrow::DataType> stored_type;
  ColumnRange range;
};

struct RowGroup {
  int index = 0;
  int64_t first_row = 0;  // in the file
  int64_t rows = 0;
};

// Returns the row groups that start in [first_row, end_row) and whose statistics no range rules out.
std::vector<RowGroup> choose_row_groups(const parquet::FileMetaData& footer,
                                        const std::vector<LeafRange>& ranges, int64_t first_row,
                                        int64_t end_row);

// Whether, in each of these row groups, all pages of the column refer to a small dictionary.
bool has_small_dictionaries(const parquet::FileMetaData& footer, const std::vector<RowGroup>& groups,
                            int leaf);

// Joins the neighbouring column chunks of these leaves in each row group. Returns no range if the chunks of
// one row group are too large to hold at once, or if the footer places one out of order or outside the file.
std::vector<CoalescedRange> coalesce_chunks(const parquet::FileMetaData& footer,
                                            const std::vector<RowGroup>& groups,
                                            const std::vector<int>& leaves, int64_t file_bytes);

// Returns the extents that hold these leaves, in pieces of one request, and about in the order in which a
// reader needs them.
std::vector<lake::Extent> planned_reads(const parquet::FileMetaData& footer,
                                        const std::vector<RowGroup>& groups, const std::vector<int>& leaves,
                                        int64_t file_bytes);

}  // namespace strom::columnar
