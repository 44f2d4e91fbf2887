// BucketEditor: one bucket's files as a transaction changes them. It leaves each data file with at most one
// position delete file, and no other deletes. One thread at a time.
#pragma once

#include <functional>
#include <span>

#include "iceberg/commit.h"
#include "iceberg/file_reader.h"
#include "iceberg/pruning.h"

namespace strom::iceberg {

class BucketEditor {
 public:
  // The references outlive it.
  BucketEditor(lake::Store& store, StagedFiles& staged, const Layout& layout, const BucketFiles& files);

  const FileWriter& writer() const { return writer_; }
  bool has_data() const { return !files_.data.empty(); }

  // Converts the deletes of other writers. Call it before delete_keys() and compact().
  Status normalize();
  void remove_all();
  void add(const std::vector<FilePtr>& data_files);
  // Deletes the rows with these primary keys, which `bounds` enclose.
  Status delete_keys(const KeyMap& keys, const Pruner& bounds);
  // Starts no further rewrite once `stop` returns true.
  Status compact(const std::function<bool()>& stop);

  // Adds the difference from the initial files.
  void report(Changes& changes) const;

 private:
  Status set_deleted(const FilePtr& file, DeletedRows deleted);
  // False if the file cannot be rewritten.
  Result<bool> copy_rows(const ContentFile& file, DeletedRows deleted, columnar::ParquetWriter& output) const;
  // Returns the input that cannot be rewritten, if there is one; nothing has changed then.
  Result<FilePtr> merge(std::span<const FilePtr> inputs);
  void replace(std::span<const FilePtr> inputs, const std::vector<FilePtr>& outputs);

  const Layout& layout_;
  FileReader reader_;
  FileWriter writer_;
  const BucketFiles initial_;
  BucketFiles files_;
};

}  // namespace strom::iceberg
