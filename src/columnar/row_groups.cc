#include "columnar/row_groups.h"

#include <algorithm>
#include <map>
#include <utility>

#include <arrow/type.h>
#include <arrow/type_traits.h>
#include <parquet/exception.h>

#include "columnar/parquet_statistics.h"

namespace strom::columnar {

namespace {

using format::Value;

// As stored. Consumers convert a dictionary again for each batch, so a large one costs more than it saves.
constexpr int64_t kMaxPassedDictionaryBytes = 4096;
// Transferring this many unwanted bytes costs less than another request.
constexpr int64_t kMaxCoalescedGapBytes = int64_t{128} << 10;
constexpr int64_t kMaxCoalescedGroupBytes = int64_t{16} << 20;
constexpr int64_t kPlannedPieceBytes = int64_t{1} << 20;
constexpr size_t kMaxPlannedPieces = 65'536;

// Returns the chunks in file order, or none if one is outside the file.
std::vector<CoalescedRange> chunk_ranges(const parquet::RowGroupMetaData& group,
                                         const std::vector<int>& leaves, int64_t file_bytes) {
  std::vector<CoalescedRange> chunks;
  for (const int leaf : leaves) {
    const auto chunk = group.ColumnChunk(leaf);
    int64_t start = chunk->data_page_offset();
    if (chunk->has_dictionary_page() && chunk->dictionary_page_offset() > 0)
      start = std::min(start, chunk->dictionary_page_offset());
    const int64_t bytes = chunk->total_compressed_size();
    if (start < 0 || bytes <= 0 || bytes > file_bytes - start) return {};
    chunks.push_back({start, start + bytes});
  }
  std::ranges::sort(chunks, {}, &CoalescedRange::start);
  return chunks;
}

// The file may be older or newer than a change of the column's integer type.
Value as_widest_integer(const Value& value) {
  if (value.is<int8_t>()) return int64_t{value.get<int8_t>()};
  if (value.is<int16_t>()) return int64_t{value.get<int16_t>()};
  if (value.is<int32_t>()) return int64_t{value.get<int32_t>()};
  return value;
}

// False if the values cannot be compared.
bool is_known_less(const Value& left, const Value& right) {
  const Value a = as_widest_integer(left);
  const Value b = as_widest_integer(right);
  if (a.is_null() || a.data().index() != b.data().index()) return false;
  if (a.is<format::Decimal>() && a.get<format::Decimal>().scale != b.get<format::Decimal>().scale)
    return false;
  return format::sql_order(a, b) < 0;
}

bool rules_out(const LeafRange& wanted, const parquet::RowGroupMetaData& group) {
  const arrow::Type::type type = wanted.stored_type->id();
  // Statistics leave out NaN, and the bounds of a time lose digits.
  if (arrow::is_floating(type) || arrow::is_time(type)) return false;
  ColumnStatistics stored = chunk_statistics(*group.ColumnChunk(wanted.leaf), *wanted.stored_type);
  if (stored.null_count == group.num_rows()) return true;
  if (const auto* lowest = stored.min.get_if<format::Timestamp>()) {
    // A reader rounds the stored values down to its unit, which is a second at most.
    if (lowest->millis < INT64_MIN + 1000) return false;
    stored.min = format::Timestamp{lowest->millis - 1000, lowest->nanos_of_milli};
  }
  return is_known_less(stored.max, wanted.range.min) || is_known_less(wanted.range.max, stored.min);
}

bool has_small_dictionary(const parquet::ColumnChunkMetaData& chunk) {
  if (!chunk.has_dictionary_page() || chunk.encoding_stats().empty()) return false;
  if (chunk.data_page_offset() - chunk.dictionary_page_offset() > kMaxPassedDictionaryBytes) return false;
  return std::ranges::all_of(chunk.encoding_stats(), [](const parquet::PageEncodingStats& pages) {
    return pages.page_type == parquet::PageType::DICTIONARY_PAGE ||
           pages.encoding == parquet::Encoding::RLE_DICTIONARY ||
           pages.encoding == parquet::Encoding::PLAIN_DICTIONARY;
  });
}

}  // namespace

std::vector<RowGroup> choose_row_groups(const parquet::FileMetaData& footer,
                                        const std::vector<LeafRange>& ranges, int64_t first_row,
                                        int64_t end_row) {
  std::vector<RowGroup> chosen;
  int64_t position = 0;
  for (int index = 0; index < footer.num_row_groups(); ++index) {
    const auto group = footer.RowGroup(index);
    const int64_t rows = group->num_rows();
    if (rows < 0 || rows > footer.num_rows() - position) break;
    const auto excludes = [&](const LeafRange& range) { return rules_out(range, *group); };
    if (rows > 0 && position >= first_row && position < end_row && std::ranges::none_of(ranges, excludes))
      chosen.push_back({index, position, rows});
    position += rows;
  }
  if (position != footer.num_rows())
    throw parquet::ParquetException("the row groups do not have the rows that the footer lists");
  return chosen;
}

bool has_small_dictionaries(const parquet::FileMetaData& footer, const std::vector<RowGroup>& groups,
                            int leaf) {
  return std::ranges::all_of(groups, [&](const RowGroup& group) {
    return has_small_dictionary(*footer.RowGroup(group.index)->ColumnChunk(leaf));
  });
}

std::vector<CoalescedRange> coalesce_chunks(const parquet::FileMetaData& footer,
                                            const std::vector<RowGroup>& groups,
                                            const std::vector<int>& leaves, int64_t file_bytes) {
  std::vector<CoalescedRange> ranges;
  for (const RowGroup& group : groups) {
    int64_t bytes = 0;
    for (const CoalescedRange& chunk : chunk_ranges(*footer.RowGroup(group.index), leaves, file_bytes)) {
      if (!ranges.empty() && chunk.start < ranges.back().end) return {};
      // A range that is still small continues into the next row group.
      const bool joins = !ranges.empty() && chunk.start - ranges.back().end <= kMaxCoalescedGapBytes &&
                         (bytes > 0 || ranges.back().end - ranges.back().start < 2 * kMaxCoalescedGapBytes);
      if (!joins) ranges.push_back({chunk.start, chunk.start, 0});
      bytes += chunk.end - std::exchange(ranges.back().end, chunk.end);
      ++ranges.back().reads;
    }
    if (bytes == 0 || bytes > kMaxCoalescedGroupBytes) return {};
  }
  return ranges;
}

// A reader streams the chunks of a row group side by side, so each piece is ordered by its place in its
// chunk.
std::vector<lake::Extent> planned_reads(const parquet::FileMetaData& footer,
                                        const std::vector<RowGroup>& groups, const std::vector<int>& leaves,
                                        int64_t file_bytes) {
  std::vector<lake::Extent> planned;
  const auto add_side_by_side = [&planned](const std::vector<CoalescedRange>& ranges) {
    std::multimap<double, lake::Extent> pieces;
    for (const CoalescedRange& range : ranges) {
      // The limit guards against a footer whose chunks overlap.
      for (int64_t start = range.start;
           start < range.end && planned.size() + pieces.size() < kMaxPlannedPieces;
           start += kPlannedPieceBytes) {
        pieces.emplace(
            static_cast<double>(start - range.start) / static_cast<double>(range.end - range.start),
            lake::Extent{start, std::min(start + kPlannedPieceBytes, range.end)});
      }
    }
    for (const auto& [share, piece] : pieces) planned.push_back(piece);
  };
  const std::vector<CoalescedRange> joined = coalesce_chunks(footer, groups, leaves, file_bytes);
  for (const CoalescedRange& range : joined) add_side_by_side({range});
  if (!joined.empty()) return planned;
  for (const RowGroup& group : groups) {
    add_side_by_side(chunk_ranges(*footer.RowGroup(group.index), leaves, file_bytes));
  }
  return planned;
}

}  // namespace strom::columnar
