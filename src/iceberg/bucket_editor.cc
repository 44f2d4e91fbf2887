#include "iceberg/bucket_editor.h"

#include <algorithm>

#include <arrow/record_batch.h>

#include "base/bit_words.h"
#include "base/contains.h"
#include "columnar/sorter.h"
#include "iceberg/compaction_policy.h"
#include "iceberg/row_order.h"

namespace strom::iceberg {
namespace {

constexpr size_t kCompactionSortBytes = size_t{32} << 20;
constexpr size_t kMaxUnwrittenDeletes = size_t{4} << 20;

bool has_lower_id(const FilePtr& a, const FilePtr& b) {
  return a->path != b->path ? a->path < b->path : a != b && a->id() < b->id();
}

// Sorted by ID.
std::vector<FilePtr> all_files(const BucketFiles& bucket) {
  std::vector<FilePtr> files = bucket.data;
  for (const auto& [path, file] : bucket.position_deletes) files.push_back(file);
  files.insert(files.end(), bucket.shared_deletes.begin(), bucket.shared_deletes.end());
  std::ranges::sort(files, has_lower_id);
  return files;
}

}  // namespace

BucketEditor::BucketEditor(lake::Store& store, StagedFiles& staged, const Layout& layout,
                           const BucketFiles& files, lake::RowScope scope)
    : layout_(layout),
      reader_(store, layout, scope),
      writer_(store, staged, layout, files.partition),
      initial_(files),
      files_(files),
      scope_(std::move(scope)) {}

// Until the commit, queries still need the entries of the initial files.
const FileWriter& BucketEditor::writer() {
  if (!index_) {
    const auto keyed = keyed_files(scope_, layout_, initial_, reader_);
    index_ = keyed != nullptr ? keyed->open_index() : nullptr;
    writer_.set_index(*index_);
  }
  return writer_;
}

Status BucketEditor::normalize() {
  if (std::exchange(is_normalized_, true)) return {};
  if (files_.is_normalized(layout_)) return deletes_.count();
  const BucketFiles before = files_;
  files_.shared_deletes.clear();
  files_.position_deletes.clear();
  for (const FilePtr& file : before.data) {
    const auto [first, end] = before.position_deletes.equal_range(file->path);
    const bool has_one = std::distance(first, end) == 1;
    if (has_one) files_.position_deletes.insert(*first);
    if (has_one && before.shared_deletes.empty()) continue;
    DeletedRows deleted = STROM_TRY(reader_.deleted_rows(*file, before));
    if (count_set(deleted) != files_.deleted_rows(*file)) STROM_TRY(set_deleted(file, std::move(deleted)));
  }
  return {};
}

void BucketEditor::remove_all() {
  files_ = {.partition = files_.partition};
  deletes_.forget_all();
}

void BucketEditor::add(const std::vector<FilePtr>& data_files) {
  for (const FilePtr& file : data_files) {
    files_.data.push_back(file);
    first_rows_[file->path] = std::exchange(added_rows_, added_rows_ + file->rows);
  }
}

Status BucketEditor::delete_keys(std::span<const ChangedKeys> changes, bool is_whole_bucket) {
  writer();
  const KeySearch search{layout_, reader_, deletes_, files_, first_rows_, changes};
  const Positions positions = STROM_TRY(search.run(scope_, index_->get(), is_whole_bucket));
  for (const FilePtr& file : std::vector(files_.data)) {
    const auto own = positions.find(file->path);
    if (own == positions.end()) continue;
    deletes_.add(*file, own->second);
    if (files_.deleted_rows(*file) < file->rows && layout_.options.rewrite_deleted_percent > 0) continue;
    // The count is too high if another engine has listed a position twice.
    DeletedRows deleted = STROM_TRY(deletes_.of(*file));
    if (count_set(deleted) == file->rows || layout_.options.rewrite_deleted_percent == 0)
      STROM_TRY(set_deleted(file, std::move(deleted)));
  }
  return deletes_.unwritten_rows() > kMaxUnwrittenDeletes ? deletes_.flush() : Status();
}

Status BucketEditor::set_deleted(const FilePtr& file, DeletedRows deleted) {
  deletes_.forget(*file);
  const int64_t count = count_set(deleted);
  if (count == 0) return {};
  if (count == file->rows) {
    replace({&file, 1}, {});
    return {};
  }
  if (layout_.options.rewrite_deleted_percent == 0) {
    columnar::ParquetWriter output = writer().open_rewrite(order_of(*file, layout_));
    Status copied = copy_rows(file, deleted, output);
    if (copied.ok()) replace({&file, 1}, STROM_TRY(writer_.finish_data(output)));
    if (copied.ok() || !skipped_.contains(file)) return copied;
  }
  return deletes_.set(*file, std::move(deleted));
}

Status BucketEditor::compact(const std::function<bool()>& stop) {
  std::vector<Merge> merges = plan_merges(files_, layout_, skipped_);
  for (size_t next = 0; next < merges.size() && !stop();) {
    const Merge merge = merges[next++];
    // With the age of its rows, a file keeps its place in the order, and later equality deletes apply to it.
    const int64_t sequence = std::ranges::max(merge.inputs, {}, &ContentFile::sequence)->sequence;
    const size_t skipped = skipped_.size();
    const auto outputs = layout_.order.fields.empty() ? concatenate(merge, sequence) : sort(merge, sequence);
    if (outputs.ok()) {
      replace(merge.inputs, *outputs);
      skipped_.insert(outputs->begin(), outputs->end());
    } else if (skipped_.size() > skipped) {
      merges = plan_merges(files_, layout_, skipped_);
      next = 0;
    } else {
      return outputs.error();
    }
  }
  return {};
}

void BucketEditor::remove_all(int64_t& removed) {
  for (const FilePtr& file : files_.data) removed += file->rows - files_.deleted_rows(*file);
  remove_all();
}

Result<bool> BucketEditor::remove_matching(const columnar::RowRemoval& removal, const Pruner& bounds,
                                           int64_t& removed) {
  bool has_rewritten = false;
  for (const FilePtr& file : std::vector(files_.data)) {
    if (!bounds.may_match(*file)) continue;
    DeletedRows deleted = STROM_TRY(deletes_.of(*file));
    const int64_t before = count_set(deleted);
    if (!STROM_TRY(mark_matching(*file, removal, deleted))) continue;
    removed += count_set(deleted) - before;
    STROM_TRY(rewrite_without(file, std::move(deleted)));
    has_rewritten = true;
  }
  return has_rewritten;
}

// Returns whether a matching row is deleted, now or from before.
Result<bool> BucketEditor::mark_matching(const ContentFile& file, const columnar::RowRemoval& removal,
                                         DeletedRows& deleted) {
  std::vector<Field> columns = layout_.schema.columns;
  std::erase_if(columns, [&](const Field& field) { return !contains(removal.columns, field.name); });
  STROM_CHECK(columns.size() == removal.columns.size(), "LAKE-10: the lake table lacks a compared column");
  columnar::BatchStream rows = STROM_TRY(reader_.read(file, {}, file_schema(columns)));
  bool found = false;
  size_t position = 0;
  while (const columnar::Batch batch = STROM_TRY(rows())) {
    STROM_TRY(removal.keep_going());
    const std::vector<bool> matching = STROM_TRY(removal.matches(batch));
    const std::vector<bool> going = contains(matching, true) ? STROM_TRY(removal.removes(batch)) : matching;
    deleted.resize(std::max(deleted.size(), position + matching.size()));
    for (size_t row = 0; row < matching.size(); ++row, ++position) {
      if (going[row]) deleted[position] = true;
      found = found || (matching[row] && deleted[position]);
    }
  }
  return found;
}

Status BucketEditor::purge_deleted_rows(const std::function<Status()>& keep_going) {
  for (const FilePtr& file : std::vector(files_.data)) {
    if (files_.deleted_rows(*file) == 0) continue;
    STROM_TRY(keep_going());
    STROM_TRY(rewrite_without(file, STROM_TRY(deletes_.of(*file))));
  }
  return {};
}

// The output keeps the file's sequence number, as in a compaction.
Status BucketEditor::rewrite_without(const FilePtr& file, DeletedRows deleted) {
  columnar::ParquetWriter output = writer().open_rewrite(order_of(*file, layout_));
  if (count_set(deleted) < file->rows) STROM_TRY(copy_rows(file, std::move(deleted), output));
  replace({&file, 1}, STROM_TRY(writer_.finish_data(output, file->sequence)));
  return {};
}

Result<columnar::BatchStream> BucketEditor::rows_to_rewrite(const FilePtr& file, DeletedRows deleted) {
  const auto noted = [this, file](const Error& error) {
    if (error.code == ErrorCode::kInvalidTable) {
      columnar::warn_not_rewritten(error);
      skipped_.insert(file);
    }
    return error;
  };
  auto stream = reader_.read_to_rewrite(*file, std::move(deleted));
  if (!stream.ok()) return noted(stream.error());
  return columnar::BatchStream([rows = *std::move(stream), noted]() mutable -> Result<columnar::Batch> {
    Result<columnar::Batch> batch = rows();
    if (!batch.ok()) return noted(batch.error());
    return batch;
  });
}

Status BucketEditor::copy_rows(const FilePtr& file, DeletedRows deleted, columnar::ParquetWriter& output) {
  columnar::BatchStream rows = STROM_TRY(rows_to_rewrite(file, std::move(deleted)));
  while (const columnar::Batch batch = STROM_TRY(rows())) STROM_TRY(output.write(batch));
  return {};
}

Result<std::vector<FilePtr>> BucketEditor::concatenate(const Merge& merge, int64_t sequence) {
  columnar::ParquetWriter output = writer().open_rewrite(FileOrder::kUnsorted);
  for (const FilePtr& file : merge.inputs) STROM_TRY(copy_rows(file, STROM_TRY(deletes_.of(*file)), output));
  return writer_.finish_data(output, sequence);
}

Result<std::vector<FilePtr>> BucketEditor::sort(const Merge& merge, int64_t sequence) {
  columnar::Sorter sorter(sort_columns(layout_), kCompactionSortBytes);
  int64_t live_rows = 0;
  for (const FilePtr& file : merge.inputs) {
    const auto open = [this, file]() -> Result<columnar::BatchStream> {
      return rows_to_rewrite(file, STROM_TRY(deletes_.of(*file)));
    };
    if (order_of(*file, layout_) == FileOrder::kUnsorted) {
      STROM_TRY(sorter.add_all(STROM_TRY(open())));
    } else {
      STROM_TRY(sorter.add_sorted(open));
    }
    live_rows += file->rows - files_.deleted_rows(*file);
  }
  const bool has_updates = std::ranges::all_of(merge.inputs, [this](const FilePtr& file) {
    return is_small({file->bytes, file->rows}, layout_.options);
  });
  const bool stays_clustered =
      merge.inputs.size() == 1 && order_of(*merge.inputs[0], layout_) == FileOrder::kClustered;
  columnar::ParquetWriter output = writer().open_rewrite(
      merge.outputs > 1 || stays_clustered ? FileOrder::kClustered : FileOrder::kSorted, has_updates);
  const int64_t rows_per_file = merge.outputs > 1 ? live_rows / merge.outputs + 1 : INT64_MAX;
  std::vector<FilePtr> files;
  int64_t written = 0;
  columnar::BatchStream rows = STROM_TRY(sorter.finish());
  while (const columnar::Batch batch = STROM_TRY(rows())) {
    for (int64_t first = 0; first < batch->num_rows();) {
      const int64_t count = std::min(batch->num_rows() - first, rows_per_file - written % rows_per_file);
      STROM_TRY(output.write(batch->Slice(first, count)));
      first += count;
      written += count;
      if (written % rows_per_file == 0)
        std::ranges::move(STROM_TRY(writer_.finish_data(output, sequence)), std::back_inserter(files));
    }
  }
  std::ranges::move(STROM_TRY(writer_.finish_data(output, sequence)), std::back_inserter(files));
  return files;
}

// The outputs take the place of the first input.
void BucketEditor::replace(std::span<const FilePtr> inputs, const std::vector<FilePtr>& outputs) {
  files_.data.insert(std::ranges::find(files_.data, inputs.front()), outputs.begin(), outputs.end());
  for (const FilePtr& file : inputs) {
    deletes_.forget(*file);
    std::erase(files_.data, file);
  }
}

Status BucketEditor::finish(Changes& changes) {
  STROM_TRY(deletes_.flush());
  const std::vector<FilePtr> before = all_files(initial_);
  const std::vector<FilePtr> after = all_files(files_);
  std::ranges::set_difference(after, before, std::back_inserter(changes.added), has_lower_id);
  std::ranges::set_difference(before, after, std::back_inserter(changes.removed), has_lower_id);
  return {};
}

}  // namespace strom::iceberg
