// ScratchParquet: a local Parquet file that is read once and deleted, so it has no compression, dictionaries
// or statistics, and is not synced. Calls block; one thread at a time.
#pragma once

#include <memory>
#include <string>

#include <arrow/io/type_fwd.h>

#include "columnar/batch.h"

namespace parquet::arrow {
class FileWriter;
}  // namespace parquet::arrow

namespace strom::columnar {

class ScratchParquet {
 public:
  ScratchParquet(std::string path, SchemaPtr schema);
  ScratchParquet(const ScratchParquet&) = delete;
  ScratchParquet& operator=(const ScratchParquet&) = delete;
  // Deletes the file.
  ~ScratchParquet();

  const std::string& path() const { return path_; }
  // The file exists once there are any.
  int64_t rows() const { return rows_; }

  // The batch has the schema's columns in order, under any names. They are converted to its types.
  Status write(const Batch& batch);
  Status finish();

 private:
  const std::string path_;
  const SchemaPtr schema_;
  std::shared_ptr<arrow::io::OutputStream> sink_;
  std::unique_ptr<parquet::arrow::FileWriter> writer_;
  int64_t rows_ = 0;
};

}  // namespace strom::columnar
