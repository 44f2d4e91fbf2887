#include "paimon/compaction.h"

#include <algorithm>
#include <ranges>

#include <arrow/api.h>

#include "columnar/column_resolution.h"
#include "columnar/parallel.h"
#include "paimon/data_reader.h"
#include "paimon/statistics.h"
#include "paimon/vectors.h"

namespace strom::paimon {
namespace {

// A full merge of more than two such ranges, in files of the target size, proceeds range by range.
constexpr int64_t kFilesPerRange = 8;

int64_t bytes_of(const DataFiles& files) {
  int64_t bytes = 0;
  for (const DataFilePtr& file : files) bytes += file->bytes;
  return bytes;
}

bool is_mostly_deleted(const DataFile& file) { return deleted_row_count(file) > file.rows / 2; }

class BucketCompaction {
 public:
  BucketCompaction(WriteContext& context, DataTarget target, Rewrite& rewrite, RowFilter filter = {})
      : rewrite_(rewrite),
        filter_(std::move(filter)),
        context_(context),
        directory_(*context_.base.directory),
        schema_(*context_.base.schema),
        target_(std::move(target)) {
    target_.compacted = true;
  }

  Status concatenate(const DataFiles& files) {
    target_.single_file = true;
    DataWriter writer(context_, target_);
    STROM_TRY(writer.write_all(filtered(
        STROM_TRY(read_files(directory_, schema_, files, context_.layout.records, ReadPurpose::kRewrite)))));
    DataFiles outputs = STROM_TRY(writer.finish());
    for (DataFilePtr& output : outputs) {
      // The sequence numbers keep the file's place among its neighbours.
      DataFile placed = *output;
      placed.min_sequence = std::ranges::min(files, {}, &DataFile::min_sequence)->min_sequence;
      placed.max_sequence = std::ranges::max(files, {}, &DataFile::max_sequence)->max_sequence;
      output = std::make_shared<const DataFile>(std::move(placed));
    }
    rewrite_.record(files, outputs);
    return {};
  }

  // Each of the ascending `cuts` starts a new output file.
  Status merge(const LevelCompaction& picked, std::span<const Values> cuts = {}) {
    cuts_ = cuts;
    target_.level = picked.level;
    target_.single_file = picked.level == 0;  // where each file is a run
    DataWriter writer(context_, target_);
    std::vector<Section> sections = STROM_TRY(key_sections(schema_, picked.inputs));
    for (Section& section : sections) {
      const DataFilePtr first = section[0][0];
      const bool is_worth_keeping =
          (picked.inputs.size() == 1 ? cuts.empty() : is_large(*first, context_.base.options)) &&
          !is_mostly_deleted(*first);
      if (picked.level > 0 && section.size() == 1 && is_worth_keeping &&
          (!picked.is_full || first->deleted_rows == 0)) {
        // No output file may span this one's keys.
        rewrite_.record({}, STROM_TRY(writer.finish()));
        move_to_level(first, picked.level);
        continue;
      }
      STROM_TRY(merge_section(writer, section, picked.is_full ? Tombstones::kDrop : Tombstones::kKeep));
    }
    rewrite_.record({}, STROM_TRY(writer.finish()));
    return {};
  }

  Status rewrite_section(Section section) {
    DataWriter writer(context_, target_);
    STROM_TRY(merge_section(writer, section, Tombstones::kDrop));
    rewrite_.record({}, STROM_TRY(writer.finish()));
    return {};
  }

 private:
  columnar::BatchStream filtered(columnar::BatchStream rows) const {
    if (!filter_) return rows;
    return [this, rows = std::move(rows)]() mutable -> Result<columnar::Batch> {
      columnar::Batch batch = STROM_TRY(rows());
      if (batch == nullptr) return batch;
      return filter_(batch);
    };
  }

  Status merge_section(DataWriter& writer, Section& section, Tombstones tombstones) {
    for (const SortedRun& run : section) rewrite_.record(run, {});
    while (section.size() > kMaxFanIn) STROM_TRY(merge_smallest_runs(section));
    return merge_into(section, tombstones, [&](const columnar::Batch& rows) { return write(writer, rows); });
  }

  Status write(DataWriter& writer, columnar::Batch rows) {
    for (; !cuts_.empty(); cuts_ = cuts_.subspan(1)) {
      const int64_t before = rows_before(*rows, cuts_.front());
      if (before == rows->num_rows()) break;
      STROM_TRY(writer.write(rows->Slice(0, before)));
      rewrite_.record({}, STROM_TRY(writer.finish()));
      rows = rows->Slice(before);
    }
    return writer.write(rows);
  }

  int64_t rows_before(const arrow::RecordBatch& rows, const Values& cut) const {
    const auto positions = std::views::iota(0, static_cast<int32_t>(rows.num_rows()));
    const auto is_before = [&](int32_t row) {
      Values key;
      for (const std::string& name : context_.layout.keys)
        key.push_back(columnar::value_at(*rows.GetColumnByName(name), row));
      return key_less(key, cut);
    };
    return std::ranges::partition_point(positions, is_before) - positions.begin();
  }

  void move_to_level(const DataFilePtr& file, int32_t level) {
    if (file->level == level) return;
    DataFile moved = *file;
    moved.level = level;
    rewrite_.record({file}, {std::make_shared<const DataFile>(std::move(moved))});
  }

  // Replaces them with one temporary run.
  Status merge_smallest_runs(Section& section) {
    std::ranges::sort(section, std::greater(), bytes_of);
    const size_t count = std::min(kMaxFanIn, section.size() - kMaxFanIn + 1);
    const Section smallest(section.end() - static_cast<ptrdiff_t>(count), section.end());
    section.resize(section.size() - count);
    DataTarget temporary = target_;
    temporary.is_temporary = true;
    DataWriter writer(context_, std::move(temporary));
    STROM_TRY(merge_into(smallest, Tombstones::kKeep,
                         [&](const columnar::Batch& rows) { return writer.write(rows); }));
    SortedRun merged = STROM_TRY(writer.finish());
    if (!merged.empty()) section.push_back(std::move(merged));
    return {};
  }

  // Deletes the temporary runs among the inputs. Only a merge that drops tombstones is sure to see current
  // rows, so no other is filtered.
  Status merge_into(const Section& runs, Tombstones tombstones,
                    const std::function<Status(const columnar::Batch&)>& output) {
    columnar::BatchStream rows = STROM_TRY(
        read_merged(directory_, schema_, runs, context_.layout.records, tombstones, ReadPurpose::kRewrite));
    if (tombstones == Tombstones::kDrop) rows = filtered(std::move(rows));
    while (const columnar::Batch batch = STROM_TRY(rows())) STROM_TRY(output(batch));
    for (const SortedRun& run : runs) {
      for (const DataFilePtr& file : run)
        context_.files.discard(fmt::format("{}/{}", target_.directory, file->name));
    }
    return {};
  }

  Rewrite& rewrite_;
  const RowFilter filter_;
  WriteContext& context_;
  const TableDirectory& directory_;
  const TableSchema& schema_;
  DataTarget target_;
  std::span<const Values> cuts_;  // that the output has not reached
};

// Strom's own files fit their schema, so only their first batch is read.
Status try_rewrite(const WriteContext& context, const DataFilePtr& file) {
  auto rows = STROM_TRY(read_files(*context.base.directory, *context.base.schema, {file},
                                   context.layout.records, ReadPurpose::kRewrite));
  columnar::Batch batch = STROM_TRY(rows());
  while (batch != nullptr && !is_strom_file(file->name)) batch = STROM_TRY(rows());
  return {};
}

DataFiles files_at(DataFiles files, int32_t level) {
  std::erase_if(files, [&](const DataFilePtr& file) { return file->level != level; });
  return files;
}

// Only a merge in ranges gives the oldest run records that are newer than some of the next level. Until it
// has ended, that level must take no others, or scans could not tell by the sequence numbers which file is
// newer.
bool is_merging_ranges(const DataFiles& files, int32_t top) {
  const DataFiles rest = files_at(files, top - 1);
  return top > 1 && !rest.empty() &&
         std::ranges::max(files_at(files, top), {}, &DataFile::max_sequence)->max_sequence >
             std::ranges::min(rest, {}, &DataFile::min_sequence)->min_sequence;
}

// Merges the two highest levels, one group of overlapping files at a time, until `stop`.
Status merge_ranges(WriteContext& context, const DataTarget& target, int32_t top,
                    const std::function<bool()>& stop, DataFiles& files) {
  DataFiles both = files;
  std::erase_if(both, [&](const DataFilePtr& file) { return file->level < top - 1; });
  std::vector<Section> sections = STROM_TRY(key_sections(*context.base.schema, both));
  if (sections.empty()) return {};
  // A merge of nothing but deletes leaves no trace, so the next one must not begin at the same range.
  std::ranges::rotate(
      sections,
      sections.begin() + static_cast<ptrdiff_t>(context.base.directory->store().random() % sections.size()));
  for (const Section& section : sections) {
    LevelCompaction range{.level = top, .is_full = true};
    for (const SortedRun& run : section) range.inputs.insert(range.inputs.end(), run.begin(), run.end());
    if (files_at(range.inputs, top - 1).empty()) continue;
    Rewrite step;
    if (STROM_TRY(first_to_keep(context, range.inputs)) == nullptr)
      STROM_TRY(merge_runs(context, target, range, step));
    files = step.applied_to(std::move(files));
    if (stop()) break;
  }
  return {};
}

// A large full merge becomes that of the newer runs alone. Returns the keys at which its files must end.
Result<std::vector<Values>> cut_into_ranges(const TableVersion& base, LevelCompaction& picked) {
  if (!picked.is_full || picked.level < 2 || base.options.key_vectors) return std::vector<Values>();
  const DataFiles oldest = files_at(picked.inputs, picked.level);
  const DataFiles newer = files_except(picked.inputs, oldest);
  const int64_t rewritten = bytes_of(STROM_TRY(overlapping_files(*base.schema, oldest, newer)));
  // The newer rows are written twice, so they must be few.
  if (rewritten / (2 * kFilesPerRange) <= base.options.target_file_bytes || bytes_of(newer) > rewritten / 2)
    return std::vector<Values>();
  std::vector<Values> cuts =
      STROM_TRY(range_starts(*base.schema, oldest, kFilesPerRange * base.options.target_file_bytes));
  if (!cuts.empty()) picked = {newer, picked.level - 1};
  return cuts;
}

Status compact_runs(WriteContext& context, const BucketKey& bucket, const DataFiles& files,
                    const std::function<bool()>& stop, Rewrite& rewrite) {
  const TableOptions& options = context.base.options;
  const int32_t top = files.empty() ? 0 : std::ranges::max(files, {}, &DataFile::level)->level;
  bool has_ranges = !options.key_vectors && is_merging_ranges(files, top);
  std::optional<LevelCompaction> picked = has_ranges
                                              ? pick_runs_above(files, *files_at(files, top - 1)[0], options)
                                              : pick_sorted_runs(files, options);
  if ((!picked && !has_ranges) || stop()) return {};
  // The inputs are listed newest first, so all runs above the first such file can be rewritten.
  if (const DataFilePtr kept = STROM_TRY(first_to_keep(context, picked ? picked->inputs : DataFiles())))
    picked = pick_runs_above(files, *kept, options);
  const DataTarget target = STROM_TRY(data_target(context, bucket));
  Rewrite first;
  if (picked) {
    const std::vector<Values> cuts = STROM_TRY(cut_into_ranges(context.base, *picked));
    STROM_TRY(BucketCompaction(context, target, first).merge(*picked, cuts));
    has_ranges = has_ranges || !cuts.empty();
  }
  DataFiles after = first.applied_to(files);
  if (has_ranges) STROM_TRY(merge_ranges(context, target, top, stop, after));
  rewrite.record(files_except(files, after), files_except(after, files));
  return {};
}

// `files` are in offset order.
Status compact_neighbours(WriteContext& context, const BucketKey& bucket, DataFiles files,
                          const std::function<bool()>& stop, Rewrite& rewrite) {
  std::vector<DataFiles> groups = pick_neighbours(files, context.base.options);
  for (size_t next = 0; next < groups.size() && !stop();) {
    const DataFiles group = groups[next++];
    const DataFilePtr kept = STROM_TRY(first_to_keep(context, group));
    if (kept == nullptr) {
      STROM_TRY(
          BucketCompaction(context, STROM_TRY(data_target(context, bucket)), rewrite).concatenate(group));
      continue;
    }
    groups = pick_neighbours({group.begin(), std::ranges::find(group, kept)}, context.base.options);
    files.erase(files.begin(), std::ranges::find(files, kept) + 1);
    std::ranges::move(pick_neighbours(files, context.base.options), std::back_inserter(groups));
    next = 0;
  }
  return {};
}

// Rewrites each file of which a vector deletes more than half, in its place.
Status purge_deleted_rows(WriteContext& context, const BucketKey& bucket, const DataFiles& files,
                          const std::function<bool()>& stop, Rewrite& rewrite) {
  for (const DataFilePtr& file : files) {
    if (!is_mostly_deleted(*file) || stop() || STROM_TRY(first_to_keep(context, {file})) != nullptr) continue;
    BucketCompaction compaction(context, STROM_TRY(data_target(context, bucket)), rewrite);
    STROM_TRY(context.layout.keys.empty() ? compaction.concatenate({file})
                                          : compaction.merge({{file}, file->level}));
  }
  return {};
}

Status compact_bucket(Transaction& transaction, const BucketKey& bucket, const DataFiles& files,
                      const std::function<bool()>& stop) {
  WriteContext& context = transaction.context();
  const TableVersion& base = context.base;
  Rewrite rewrite;
  if (base.schema->has_primary_key()) {
    STROM_TRY(compact_runs(context, bucket, files, stop, rewrite));
  } else if (files.size() > 1) {
    const auto ordered = STROM_TRY(log_order(*base.directory, *base.schema, files));
    for (const auto& [server_bucket, in_order] : ordered)
      STROM_TRY(compact_neighbours(context, bucket, in_order, stop, rewrite));
  }
  if (rewrite.removed.empty()) STROM_TRY(purge_deleted_rows(context, bucket, files, stop, rewrite));
  return rewrite.removed.empty() ? Status() : transaction.set_files(bucket, rewrite.applied_to(files));
}

}  // namespace

void Rewrite::record(const DataFiles& inputs, const DataFiles& outputs) {
  removed.insert(removed.end(), inputs.begin(), inputs.end());
  added.insert(added.end(), outputs.begin(), outputs.end());
}

DataFiles Rewrite::applied_to(DataFiles files) const {
  files = files_except(std::move(files), removed);
  files.insert(files.end(), added.begin(), added.end());
  return files;
}

Status merge_runs(WriteContext& context, const DataTarget& target, const LevelCompaction& picked,
                  Rewrite& rewrite) {
  return BucketCompaction(context, target, rewrite).merge(picked);
}

Status filter_file(WriteContext& context, const DataTarget& target, const DataFilePtr& file, RowFilter filter,
                   Rewrite& rewrite) {
  return BucketCompaction(context, target, rewrite, std::move(filter)).concatenate({file});
}

Status filter_section(WriteContext& context, const DataTarget& target, Section section, RowFilter filter,
                      Rewrite& rewrite) {
  return BucketCompaction(context, target, rewrite, std::move(filter)).rewrite_section(std::move(section));
}

Result<DataFilePtr> first_to_keep(const WriteContext& context, const DataFiles& files) {
  for (const DataFilePtr& file : files) {
    const Status tried = try_rewrite(context, file);
    if (tried.ok()) continue;
    if (tried.code() != ErrorCode::kInvalidTable) return tried.error();
    columnar::warn_not_rewritten(tried.error());
    return file;
  }
  return DataFilePtr();
}

Status compact_table(Transaction& transaction, const std::function<bool()>& stop, size_t threads) {
  const TableVersion& base = transaction.context().base;
  std::vector<const LiveFiles::value_type*> buckets;
  for (const auto& bucket : *base.files) buckets.push_back(&bucket);
  if (buckets.empty()) return {};
  const size_t first = base.directory->store().random() % buckets.size();
  // The order of a log table's files needs the directory's caches, which one thread may use at a time.
  return columnar::run_in_parallel(buckets.size(), base.schema->has_primary_key() ? threads : 1,
                                   [&](size_t i) {
                                     const auto& [bucket, files] = *buckets[(first + i) % buckets.size()];
                                     return compact_bucket(transaction, bucket, files, stop);
                                   });
}

}  // namespace strom::paimon
