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

// In the order of their first keys.
Result<std::vector<KeyedFile>> keyed_files(const TableSchema& schema, const DataFiles& files) {
  const model::DataType key_type = schema.row_type(schema.sort_keys());
  std::vector<KeyedFile> keyed;
  for (const DataFilePtr& file : files) {
    Values min = STROM_TRY(decode_binary_row(key_type, file->min_key));
    Values max = STROM_TRY(decode_binary_row(key_type, file->max_key));
    keyed.push_back({std::move(min), std::move(max), file});
  }
  std::ranges::sort(keyed, key_less, &KeyedFile::min);
  return keyed;
}

}  // namespace

Result<Layers> section_layers(const TableSchema& schema, const Section& section) {
  DataFiles files;
  for (const SortedRun& run : section) files.insert(files.end(), run.begin(), run.end());
  const std::vector<KeyedFile> keyed = STROM_TRY(keyed_files(schema, files));
  std::vector<bool> overrides(keyed.size());  // It may hold the newer version of a key.
  for (size_t i = 0; i < keyed.size(); ++i) {
    const DataFile& file = *keyed[i].file;
    for (size_t j = i + 1; j < keyed.size() && !key_less(keyed[i].max, keyed[j].min); ++j) {
      if (file.max_sequence >= keyed[j].file->min_sequence) overrides[i] = true;
      if (keyed[j].file->max_sequence >= file.min_sequence) overrides[j] = true;
    }
  }
  Layers layers;
  DataFiles newer;
  for (size_t i = 0; i < keyed.size(); ++i)
    (overrides[i] || keyed[i].file->deleted_rows != 0 ? newer : layers.base).push_back(keyed[i].file);
  layers.newer = STROM_TRY(sorted_runs(schema, newer));
  return layers;
}

// Sections are disjoint and ascending, so their runs can be joined end to end.
Result<std::vector<SortedRun>> sorted_runs(const TableSchema& schema, const DataFiles& files) {
  std::vector<SortedRun> joined;
  for (const Section& runs : STROM_TRY(key_sections(schema, files))) {
    joined.resize(std::max(joined.size(), runs.size()));
    for (size_t i = 0; i < runs.size(); ++i)
      joined[i].insert(joined[i].end(), runs[i].begin(), runs[i].end());
  }
  return joined;
}

Result<DataFiles> overlapping_files(const TableSchema& schema, const DataFiles& files,
                                    const DataFiles& others) {
  const std::vector<KeyedFile> ranges = STROM_TRY(keyed_files(schema, others));
  DataFiles overlapping;
  auto range = ranges.begin();
  for (const KeyedFile& next : STROM_TRY(keyed_files(schema, files))) {
    while (range != ranges.end() && key_less(range->max, next.min)) ++range;
    if (range != ranges.end() && !key_less(next.max, range->min)) overlapping.push_back(next.file);
  }
  return overlapping;
}

Result<std::vector<Values>> range_starts(const TableSchema& schema, const DataFiles& run, int64_t bytes) {
  std::vector<Values> starts;
  int64_t filled = 0;
  for (const KeyedFile& next : STROM_TRY(keyed_files(schema, run))) {
    if (filled >= bytes) starts.push_back(next.min);
    filled = (filled >= bytes ? 0 : filled) + next.file->bytes;
  }
  return starts;
}

Result<std::vector<Section>> key_sections(const TableSchema& schema, const DataFiles& files) {
  const std::vector<KeyedFile> keyed = STROM_TRY(keyed_files(schema, files));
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
