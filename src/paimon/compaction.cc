#include "paimon/compaction.h"

#include <algorithm>

#include "paimon/compaction_policy.h"
#include "paimon/data_reader.h"

namespace strom::paimon {
namespace {

// Sorted runs that are open at once.
constexpr size_t kMaxFanIn = 12;

class BucketCompaction {
 public:
  BucketCompaction(Transaction& transaction, DataTarget target)
      : transaction_(transaction),
        context_(transaction.context()),
        directory_(*context_.base.directory),
        schema_(*context_.base.schema),
        target_(std::move(target)) {
    target_.compacted = true;
  }

  Status concatenate(const DataFiles& files) {
    target_.single_file = true;
    DataWriter writer(context_, target_);
    STROM_TRY(writer.write_all(STROM_TRY(read_files(directory_, schema_, files, context_.layout.records))));
    DataFiles outputs = STROM_TRY(writer.finish());
    for (DataFilePtr& output : outputs) {
      // The sequence numbers keep the file's place among its neighbours.
      DataFile placed = *output;
      placed.min_sequence = std::ranges::min(files, {}, &DataFile::min_sequence)->min_sequence;
      placed.max_sequence = std::ranges::max(files, {}, &DataFile::max_sequence)->max_sequence;
      output = std::make_shared<const DataFile>(std::move(placed));
    }
    transaction_.record(files, outputs);
    return {};
  }

  Status merge(const LevelCompaction& picked) {
    target_.level = picked.level;
    DataWriter writer(context_, target_);
    std::vector<Section> sections = STROM_TRY(key_sections(schema_, picked.inputs));
    for (Section& section : sections) {
      const DataFilePtr first = section[0][0];
      if (section.size() == 1 && is_large(*first, context_.base.options) &&
          (!picked.is_full || first->deleted_rows == 0)) {
        // No output file may span this one's keys.
        transaction_.record({}, STROM_TRY(writer.finish()));
        move_to_level(first, picked.level);
        continue;
      }
      for (const SortedRun& run : section) transaction_.record(run, {});
      while (section.size() > kMaxFanIn) STROM_TRY(merge_smallest_runs(section));
      STROM_TRY(merge_into(writer, section, picked.is_full ? Tombstones::kDrop : Tombstones::kKeep));
    }
    transaction_.record({}, STROM_TRY(writer.finish()));
    return {};
  }

 private:
  void move_to_level(const DataFilePtr& file, int32_t level) {
    if (file->level == level) return;
    DataFile moved = *file;
    moved.level = level;
    transaction_.record({file}, {std::make_shared<const DataFile>(std::move(moved))});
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
    DataWriter writer(context_, target_);
    STROM_TRY(merge_into(writer, smallest, Tombstones::kKeep));
    SortedRun merged = STROM_TRY(writer.finish());
    if (!merged.empty()) section.push_back(std::move(merged));
    return {};
  }

  // Deletes the temporary runs among the inputs.
  Status merge_into(DataWriter& writer, const Section& runs, Tombstones tombstones) {
    STROM_TRY(writer.write_all(
        STROM_TRY(read_merged(directory_, schema_, runs, context_.layout.records, tombstones))));
    for (const SortedRun& run : runs) {
      for (const DataFilePtr& file : run)
        context_.files.discard(fmt::format("{}/{}", target_.directory, file->name));
    }
    return {};
  }

  Transaction& transaction_;
  WriteContext& context_;
  const TableDirectory& directory_;
  const TableSchema& schema_;
  DataTarget target_;
};

Status compact_bucket(Transaction& transaction, const BucketKey& bucket, const DataFiles& files,
                      const std::function<bool()>& stop) {
  const WriteContext& context = transaction.context();
  const TableVersion& base = context.base;
  if (base.schema->has_primary_key()) {
    const std::optional<LevelCompaction> picked = pick_sorted_runs(files, base.options);
    if (!picked || stop()) return {};
    return BucketCompaction(transaction, STROM_TRY(data_target(context, bucket))).merge(*picked);
  }
  if (files.size() < 2) return {};
  const auto ordered = STROM_TRY(log_order(*base.directory, *base.schema, files));
  for (const auto& [server_bucket, in_order] : ordered) {
    for (const DataFiles& group : pick_neighbours(in_order, base.options)) {
      if (stop()) return {};
      STROM_TRY(BucketCompaction(transaction, STROM_TRY(data_target(context, bucket))).concatenate(group));
    }
  }
  return {};
}

}  // namespace

Status compact_table(Transaction& transaction, const std::function<bool()>& stop) {
  const TableVersion& base = transaction.context().base;
  const LiveFiles& buckets = *base.files;
  if (buckets.empty()) return {};
  auto next =
      std::next(buckets.begin(), static_cast<ptrdiff_t>(base.directory->store().random() % buckets.size()));
  for (size_t i = 0; i < buckets.size(); ++i) {
    STROM_TRY(compact_bucket(transaction, next->first, next->second, stop));
    if (++next == buckets.end()) next = buckets.begin();
  }
  return {};
}

}  // namespace strom::paimon
