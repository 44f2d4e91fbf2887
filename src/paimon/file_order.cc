#include "paimon/file_order.h"

#include <algorithm>

#include "columnar/batch.h"
#include "paimon/statistics.h"

namespace strom::paimon {
namespace {

struct KeyedFile {
  Values min;
  Values max;
  DataFilePtr file;
};

struct LogPosition {
  int32_t bucket = -1;
  int64_t order = 0;
};

// A table without bucket keys keeps all files in bucket 0, and Java restarts their sequence numbers in every
// round. Only the system columns tell where a file belongs.
Result<LogPosition> log_position(TableDirectory& directory, const TableSchema& schema, const DataFile& file) {
  if (schema.option("bucket", "-1") != "-1") return LogPosition{file.location.bucket, file.min_sequence};
  const Bounds bucket = STROM_TRY(column_bounds(directory, file, schema.find(columnar::kBucketColumn)));
  const Bounds offset = STROM_TRY(column_bounds(directory, file, schema.find(columnar::kOffsetColumn)));
  if (bucket.min.is<int32_t>() && bucket.min == bucket.max && offset.min.is<int64_t>())
    return LogPosition{bucket.min.get<int32_t>(), offset.min.get<int64_t>()};
  return LogPosition{-1, file.min_sequence};
}

}  // namespace

Result<std::vector<Section>> key_sections(const TableSchema& schema, const DataFiles& files) {
  const model::DataType key_type = schema.row_type(schema.sort_keys());
  std::vector<KeyedFile> keyed;
  for (const DataFilePtr& file : files) {
    Values min = STROM_TRY(decode_binary_row(key_type, file->min_key));
    Values max = STROM_TRY(decode_binary_row(key_type, file->max_key));
    keyed.push_back({std::move(min), std::move(max), file});
  }
  std::ranges::sort(keyed, key_less, &KeyedFile::min);

  std::vector<Section> sections;
  std::vector<const Values*> run_ends;  // of the last section
  for (const KeyedFile& next : keyed) {
    const auto ends_before = [&](const Values* end) { return key_less(*end, next.min); };
    if (std::ranges::all_of(run_ends, ends_before)) {
      sections.emplace_back();
      run_ends.clear();
    }
    const auto run = static_cast<size_t>(std::ranges::find_if(run_ends, ends_before) - run_ends.begin());
    run_ends.resize(std::max(run_ends.size(), run + 1));
    sections.back().resize(run_ends.size());
    run_ends[run] = &next.max;
    sections.back()[run].push_back(next.file);
  }
  return sections;
}

Result<std::map<int32_t, DataFiles>> log_order(TableDirectory& directory, const TableSchema& schema,
                                               const DataFiles& files) {
  std::multimap<std::pair<int32_t, int64_t>, DataFilePtr> sorted;
  for (const DataFilePtr& file : files) {
    const LogPosition position = STROM_TRY(log_position(directory, schema, *file));
    sorted.emplace(std::pair(position.bucket, position.order), file);
  }
  std::map<int32_t, DataFiles> buckets;
  for (const auto& [position, file] : sorted) buckets[position.first].push_back(file);
  return buckets;
}

}  // namespace strom::paimon
