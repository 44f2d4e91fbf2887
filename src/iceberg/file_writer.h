// Writes a bucket's Parquet data files and position delete files, and describes them for manifests. One
// thread at a time.
#pragma once

#include <vector>

#include "columnar/parquet_writer.h"
#include "iceberg/files.h"
#include "iceberg/manifest.h"

namespace strom::iceberg {

// One bit per row of a data file. Rows past the end are not deleted.
using DeletedRows = std::vector<bool>;

// The Arrow types that Parquet files have, with field IDs. The fields are supported ones.
columnar::SchemaPtr file_schema(const std::vector<Field>& fields);
// The columns of Strom's data files: all but those that other engines added with an unsupported type.
std::vector<Field> written_fields(const Schema& schema);
std::vector<Field> position_delete_fields();

class FileWriter {
 public:
  // All references outlive it.
  FileWriter(lake::Store& store, StagedFiles& staged, const Layout& layout, Partition partition);

  columnar::ParquetWriter open_data(int64_t target_file_bytes) const;
  // The files that `writer` has written since its last finish().
  Result<std::vector<FilePtr>> finish_data(columnar::ParquetWriter& writer,
                                           int64_t sequence = kUncommitted) const;
  // At least one row is deleted.
  Result<FilePtr> write_deletes(const ContentFile& data_file, const DeletedRows& deleted) const;

 private:
  lake::Store& store_;
  StagedFiles& staged_;
  const Layout& layout_;
  Partition partition_;
  std::string directory_;
};

}  // namespace strom::iceberg
