#include "paimon/compaction.h"

#include <algorithm>

#include "columnar/column_resolution.h"
#include "columnar/parallel.h"
#include "paimon/data_reader.h"
#include "paimon/vectors.h"

namespace strom::paimon {
namespace {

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

  Status merge(const LevelCompaction& picked) {
    target_.level = picked.level;
    target_.single_file = picked.level == 0;  // where each file is a run
    DataWriter writer(context_, target_);
    std::vector<Section> sections = STROM_TRY(key_sections(schema_, picked.inputs));
    for (Section& section : sections) {
      const DataFilePtr first = section[0][0];
      const bool is_worth_keeping = (picked.inputs.size() == 1 || is_large(*first, context_.base.options)) &&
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
    return merge_into(writer, section, tombstones);
  }

  void move_to_level(const DataFilePtr& file, int32_t level) {
    if (file->level == level) return;
    DataFile moved = *file;
    moved.level = level;
    rewrite_.record({file}, {std::make_shared<const DataFile>(std::move(moved))});
  }

  // Replaces them with one temporary run.
  Status merge_smallest_runs(Section& section) {
    std::ranges::sort(section, std::greater(), [](const SortedRun& run) {
      int64_t bytes = 0;
      for (const DataFilePtr& file : run) bytes += file->bytes;
      return bytes;
    });
    const size_t count = std::min(kMaxFanIn, section.size() - kMaxFanIn + 1);
    const Section smallest(section.end() - static_cast<ptrdiff_t>(count), section.end());
    section.resize(section.size() - count);
    DataTarget temporary = target_;
    temporary.is_temporary = true;
    DataWriter writer(context_, std::move(temporary));
    STROM_TRY(merge_into(writer, smallest, Tombstones::kKeep));
    SortedRun merged = STROM_TRY(writer.finish());
    if (!merged.empty()) section.push_back(std::move(merged));
    return {};
  }

  // Deletes the temporary runs among the inputs. Only a merge that drops tombstones is sure to see current
  // rows, so no other is filtered.
  Status merge_into(DataWriter& writer, const Section& runs, Tombstones tombstones) {
    columnar::BatchStream rows = STROM_TRY(
        read_merged(directory_, schema_, runs, context_.layout.records, tombstones, ReadPurpose::kRewrite));
    if (tombstones == Tombstones::kDrop) rows = filtered(std::move(rows));
    STROM_TRY(writer.write_all(std::move(rows)));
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
};

// Strom's own files fit their schema, so only their first batch is read.
Status try_rewrite(const WriteContext& context, const DataFilePtr& file) {
  auto rows = STROM_TRY(read_files(*context.base.directory, *context.base.schema, {file},
                                   context.layout.records, ReadPurpose::kRewrite));
  columnar::Batch batch = STROM_TRY(rows());
  while (batch != nullptr && !is_strom_file(file->name)) batch = STROM_TRY(rows());
  return {};
}

Status compact_runs(WriteContext& context, const BucketKey& bucket, const DataFiles& files,
                    const std::function<bool()>& stop, Rewrite& rewrite) {
  std::optional<LevelCompaction> picked = pick_sorted_runs(files, context.base.options);
  if (!picked || stop()) return {};
  // The inputs are listed newest first, so all runs above the first such file can be rewritten.
  if (const DataFilePtr kept = STROM_TRY(first_to_keep(context, picked->inputs)))
    picked = pick_runs_above(files, *kept, context.base.options);
  if (!picked) return {};
  return merge_runs(context, STROM_TRY(data_target(context, bucket)), *picked, rewrite);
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
