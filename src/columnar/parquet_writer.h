// ParquetWriter: streams batches into Parquet files of a Store, starting a new file at a target size. Memory
// is bounded by one row group; the file is staged in the temporary directory. One thread at a time.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "columnar/batch.h"
#include "lake/store.h"

namespace strom::columnar {

// Of a top-level column, in the values that value_at() gives for the file's Arrow type.
struct ColumnStatistics {
  std::optional<int64_t> null_count;  // unknown for nested columns
  int64_t nan_count = 0;
  // Exact, without nulls and NaN. Null if unknown: nested, INT96, very long values, or no value at all.
  format::Value min;
  format::Value max;
};

struct LeafSize {
  size_t column = 0;  // the position of its top-level column
  int32_t field_id = -1;
  int64_t bytes = 0;  // compressed
};

struct ParquetFile {
  std::string path;
  int64_t bytes = 0;
  int64_t rows = 0;
  std::vector<ColumnStatistics> columns;  // in the order of the schema
  std::vector<int64_t> row_group_offsets = {};
  std::vector<LeafSize> leaves = {};
};

class ParquetObserver {
 public:
  virtual ~ParquetObserver() = default;
  // These rows, in the writer's schema, go to the open file.
  virtual Status add_rows(const Batch& rows) = 0;
  virtual void close_file(const ParquetFile& file) = 0;
};

struct ParquetOptions {
  int64_t target_file_bytes = int64_t{128} << 20;  // checked after each write(), which never spans files
  bool int96_timestamps = false;                   // for all timestamps of the file
  // Row groups are what readers skip and share among threads. This is a multiple of DuckDB's vector size.
  int64_t row_group_rows = 122'880;
  std::shared_ptr<ParquetObserver> observer = nullptr;
};

class ParquetWriter {
 public:
  // `schema` has the types to store, with field IDs (with_field_id) at every level. Decimals up to 18 digits
  // are stored as integers; pages are compressed with Zstandard. `next_path` names each file once it is
  // complete.
  ParquetWriter(lake::Store& store, SchemaPtr schema, std::function<std::string()> next_path,
                ParquetOptions options = {});
  ParquetWriter(ParquetWriter&&) noexcept;
  ~ParquetWriter();

  // Conforms the batch to the schema first.
  Status write(const Batch& batch);
  // Uploads the open file. Returns the files since the last call, in order; none if there were no rows.
  Result<std::vector<ParquetFile>> finish();

 private:
  struct OpenFile;
  Status open();
  Status close();

  lake::Store& store_;
  SchemaPtr schema_;
  std::function<std::string()> next_path_;
  ParquetOptions options_;
  std::unique_ptr<OpenFile> open_;
  std::vector<ParquetFile> files_;
};

}  // namespace strom::columnar
