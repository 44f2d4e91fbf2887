// DataWriter: writes the data or changelog files of one bucket, and describes them for the manifest. One
// thread at a time.
#pragma once

#include <mutex>

#include "columnar/parquet_writer.h"
#include "paimon/commit.h"
#include "paimon/file_layout.h"
#include "paimon/key_positions.h"

namespace strom::paimon {

// Shared by the writers of a transaction.
struct WriteContext {
  explicit WriteContext(TableVersion version)
      : base(std::move(version)), layout(base.schema), files(base.directory->store()) {}

  const TableVersion base;
  const FileLayout layout;
  NewFiles files;

  // With deletion vectors, tiering keeps the key index of each bucket. It has the files of the base, and
  // those that were written since. Returns null if there is none.
  KeyedFilesPtr keyed_files_of(const BucketKey& bucket) const;
  void add_indexed(const BucketKey& bucket, const DataFiles& written);

 private:
  mutable std::mutex mutex_;
  LiveFiles indexed_;
};

struct DataTarget {
  BucketKey bucket;
  std::string directory;
  const char* kind = "data";
  int32_t level = 0;
  bool compacted = false;
  bool single_file = false;    // else a new file starts at the target size
  int64_t first_sequence = 0;  // log tables, whose files do not store it
  int32_t total_buckets = -1;  // of the partition
  bool is_temporary = false;
};

Result<DataTarget> data_target(const WriteContext& context, const BucketKey& bucket);

class DataWriter {
 public:
  DataWriter(WriteContext& context, DataTarget target);
  DataWriter(DataWriter&&) = delete;

  // `records` has the columns of FileLayout::records, and is sorted by key if there is one.
  Status write(const columnar::Batch& records);
  // For unsorted records, with the rows that have the lowest and the highest key.
  Status write(const columnar::Batch& records, int64_t min_row, int64_t max_row);
  Status write_all(columnar::BatchStream records);
  // The files since the last call.
  Result<DataFiles> finish();

 private:
  // Of the rows in one file.
  struct Summary {
    Values min_key;
    Values max_key;
    int64_t min_sequence = kMaxId;
    int64_t max_sequence = -kMaxId;
    int64_t tombstones = 0;
  };

  std::string next_path();
  void summarize(const arrow::RecordBatch& records, int64_t min_row, int64_t max_row);
  Result<DataFilePtr> describe(const columnar::ParquetFile& written, const Summary& summary);

  WriteContext& context_;
  DataTarget target_;
  columnar::ParquetWriter parquet_;
  Summary open_;
  std::vector<Summary> closed_;
};

}  // namespace strom::paimon
