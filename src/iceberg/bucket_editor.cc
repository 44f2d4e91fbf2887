#include "iceberg/bucket_editor.h"

#include <algorithm>

#include <arrow/record_batch.h>

#include "iceberg/compaction_policy.h"

namespace strom::iceberg {
namespace {

int64_t count_deleted(const DeletedRows& deleted) { return std::count(deleted.begin(), deleted.end(), true); }

// Sorted by path.
std::vector<FilePtr> all_files(const BucketFiles& bucket) {
  std::vector<FilePtr> files = bucket.data;
  for (const auto& [path, file] : bucket.position_deletes) files.push_back(file);
  files.insert(files.end(), bucket.shared_deletes.begin(), bucket.shared_deletes.end());
  std::ranges::sort(files, {}, &ContentFile::path);
  return files;
}

}  // namespace

BucketEditor::BucketEditor(lake::Store& store, StagedFiles& staged, const Layout& layout,
                           const BucketFiles& files)
    : layout_(layout),
      reader_(store, layout),
      writer_(store, staged, layout, files.partition),
      initial_(files),
      files_(files) {}

Status BucketEditor::normalize() {
  if (files_.is_normalized()) return {};
  const BucketFiles before = files_;
  files_.shared_deletes.clear();
  files_.position_deletes.clear();
  for (const FilePtr& file : before.data) {
    const auto [first, end] = before.position_deletes.equal_range(file->path);
    const bool has_one = std::distance(first, end) == 1;
    if (has_one) files_.position_deletes.insert(*first);
    if (has_one && before.shared_deletes.empty()) continue;
    DeletedRows deleted = STROM_TRY(reader_.deleted_rows(*file, before));
    if (count_deleted(deleted) != files_.deleted_rows(*file))
      STROM_TRY(set_deleted(file, std::move(deleted)));
  }
  return {};
}

void BucketEditor::remove_all() { files_ = {.partition = files_.partition}; }

void BucketEditor::add(const std::vector<FilePtr>& data_files) {
  files_.data.insert(files_.data.end(), data_files.begin(), data_files.end());
}

Status BucketEditor::delete_keys(const KeyMap& keys, const Pruner& bounds) {
  for (const FilePtr& file : std::vector(files_.data)) {
    DeletedRows found;
    if (!bounds.may_match(*file) || !STROM_TRY(reader_.mark_keys(*file, layout_.key, keys, INT64_MIN, found)))
      continue;
    DeletedRows deleted = STROM_TRY(reader_.deleted_rows(*file, files_));
    deleted.resize(std::max(deleted.size(), found.size()));
    bool changed = false;
    for (size_t row = 0; row < found.size(); ++row) {
      if (found[row] && !deleted[row]) changed = deleted[row] = true;
    }
    if (changed) STROM_TRY(set_deleted(file, std::move(deleted)));
  }
  return {};
}

Status BucketEditor::set_deleted(const FilePtr& file, DeletedRows deleted) {
  files_.position_deletes.erase(file->path);
  const int64_t count = count_deleted(deleted);
  if (count == 0) return {};
  if (count == file->rows) {
    replace({&file, 1}, {});
    return {};
  }
  if (layout_.options.rewrite_deleted_percent == 0) {
    columnar::ParquetWriter output = writer_.open_data(INT64_MAX);
    if (STROM_TRY(copy_rows(*file, deleted, output))) {
      replace({&file, 1}, STROM_TRY(writer_.finish_data(output)));
      return {};
    }
  }
  files_.position_deletes.emplace(file->path, STROM_TRY(writer_.write_deletes(*file, deleted)));
  return {};
}

Status BucketEditor::compact(const std::function<bool()>& stop) {
  const std::vector<FilePtr> data = files_.data;
  std::vector<FileSize> sizes;
  sizes.reserve(data.size());
  for (const FilePtr& file : data)
    sizes.push_back({file->bytes, file->rows, files_.deleted_rows(*file), is_parquet(*file)});
  std::vector<Rewrite> rewrites = plan_rewrites(sizes, layout_.options);
  for (size_t next = 0; next < rewrites.size() && !stop();) {
    const Rewrite rewrite = rewrites[next++];
    const FilePtr skipped = STROM_TRY(merge(std::span(data).subspan(rewrite.first, rewrite.count)));
    if (skipped == nullptr) continue;
    // The files from this rewrite on are planned again, around that one.
    for (size_t i = 0; i < data.size(); ++i) {
      if (i < rewrite.first || data[i] == skipped) sizes[i].readable = false;
    }
    rewrites = plan_rewrites(sizes, layout_.options);
    next = 0;
  }
  return {};
}

Result<bool> BucketEditor::copy_rows(const ContentFile& file, DeletedRows deleted,
                                     columnar::ParquetWriter& output) const {
  const auto skip = [](const Error& error) -> Result<bool> {
    if (error.code != ErrorCode::kInvalidTable) return error;
    columnar::warn_not_rewritten(error);
    return false;
  };
  auto stream = reader_.read_to_rewrite(file, std::move(deleted));
  if (!stream.ok()) return skip(stream.error());
  while (true) {
    const Result<columnar::Batch> batch = (*stream)();
    if (!batch.ok()) return skip(batch.error());
    if (*batch == nullptr) return true;
    STROM_TRY(output.write(*batch));
  }
}

Result<FilePtr> BucketEditor::merge(std::span<const FilePtr> inputs) {
  columnar::ParquetWriter output = writer_.open_data(INT64_MAX);  // the policy bounds the size
  int64_t sequence = 0;
  for (const FilePtr& file : inputs) {
    DeletedRows deleted = STROM_TRY(reader_.deleted_rows(*file, files_));
    if (!STROM_TRY(copy_rows(*file, std::move(deleted), output))) return file;
    sequence = std::max(sequence, file->sequence);
  }
  // With the age of its rows, the file keeps its place in the order, and later equality deletes apply to it.
  replace(inputs, STROM_TRY(writer_.finish_data(output, sequence)));
  return FilePtr();
}

// The inputs are neighbours.
void BucketEditor::replace(std::span<const FilePtr> inputs, const std::vector<FilePtr>& outputs) {
  for (const FilePtr& file : inputs) files_.position_deletes.erase(file->path);
  const auto first = std::ranges::find(files_.data, inputs.front());
  files_.data.insert(files_.data.erase(first, first + std::ssize(inputs)), outputs.begin(), outputs.end());
}

void BucketEditor::report(Changes& changes) const {
  const std::vector<FilePtr> before = all_files(initial_);
  const std::vector<FilePtr> after = all_files(files_);
  const auto by_path = [](const FilePtr& a, const FilePtr& b) { return a->path < b->path; };
  std::ranges::set_difference(after, before, std::back_inserter(changes.added), by_path);
  std::ranges::set_difference(before, after, std::back_inserter(changes.removed), by_path);
}

}  // namespace strom::iceberg
