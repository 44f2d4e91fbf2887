// BucketDeletes: the deleted rows of one Iceberg partition as a transaction changes them, and the files that
// store them. What a round writes follows its own deletes, not the table's. Format: docs/formats/iceberg.md.
// One thread at a time.
#pragma once

#include "iceberg/file_reader.h"
#include "iceberg/file_writer.h"
#include "iceberg/table_handle.h"

namespace strom::iceberg {

inline constexpr size_t kMaxRoundDeleteFiles = 8;

class BucketDeletes {
 public:
  // The references outlive it. It changes the deletes of `files`.
  BucketDeletes(const Layout& layout, FileReader& reader, const FileWriter& writer, BucketFiles& files)
      : layout_(layout), reader_(reader), writer_(writer), files_(files) {}

  // Sets BucketFiles::other_deletes. The files are normalized, and nothing was added yet.
  Status count();
  Result<DeletedRows> of(const ContentFile& file);

  // Deletes these rows, which ascend and are live.
  void add(const ContentFile& file, std::span<const uint32_t> positions);
  size_t unwritten_rows() const { return unwritten_rows_; }
  // Replaces the file's own deletes. At least one row is deleted, and no shared file that stays has any.
  Status set(const ContentFile& file, DeletedRows deleted);
  // Call it when a data file leaves the partition.
  void forget(const ContentFile& file);
  void forget_all();

  // Stores what add() and forget() have changed. Call it before `files` are committed.
  Status flush();

 private:
  Status write_own_deletes(const std::set<std::string>& paths);
  Status write_vectors(std::vector<std::pair<const ContentFile*, DeletedRows>> files);
  void attach(FilePtr deletes, DeletedRows rows);
  Status merge_rounds(size_t first);

  const Layout& layout_;
  FileReader& reader_;
  const FileWriter& writer_;
  BucketFiles& files_;
  Positions unwritten_;
  size_t unwritten_rows_ = 0;
  bool has_forgotten_ = false;
};

}  // namespace strom::iceberg
