// Writes a partition's data files and deletes, and describes them for manifests. One
// thread at a time.
#pragma once

#include <vector>

#include "columnar/keyed_files.h"
#include "columnar/parquet_writer.h"
#include "iceberg/file_order.h"
#include "iceberg/files.h"
#include "iceberg/manifest.h"
#include "iceberg/puffin.h"

namespace strom::iceberg {

// The Arrow types that Parquet files have, with field IDs. The fields are supported ones.
columnar::SchemaPtr file_schema(const std::vector<Field>& fields);
// The columns of Strom's data files: all but those that other engines added with an unsupported type.
std::vector<Field> written_fields(const Schema& schema);
std::vector<Field> position_delete_fields();

// Ascending positions, by the path of their data file.
using Positions = std::map<std::string, std::vector<uint32_t>>;

class FileWriter {
 public:
  // All references outlive it.
  FileWriter(lake::Store& store, StagedFiles& staged, const Layout& layout, Partition partition);

  // The data files of writers that are opened later are added to the index, which may be null.
  void set_index(std::shared_ptr<lake::KeyIndex> index) { index_ = std::move(index); }

  // `order` is asked when a file is complete. A range of time reads one row group of each file of updates, so
  // `has_updates` makes them small.
  columnar::ParquetWriter open_data(int64_t target_file_bytes, std::function<FileOrder()> order = {},
                                    bool has_updates = false) const;
  // For existing rows, which have the columns of rewritten_fields(). Only finish_data() ends a file.
  columnar::ParquetWriter open_rewrite(FileOrder order, bool has_updates = false) const;
  // The files that `writer` has written since its last finish().
  Result<std::vector<FilePtr>> finish_data(columnar::ParquetWriter& writer,
                                           int64_t sequence = kUncommitted) const;
  // These two write a position delete file: of one data file, or of a round. At least one row is deleted.
  Result<FilePtr> write_deletes(const ContentFile& data_file, const DeletedRows& deleted) const;
  Result<FilePtr> write_round_deletes(const Positions& positions) const;
  Result<std::vector<FilePtr>> finish_vectors(PuffinWriter& vectors) const;

 private:
  columnar::ParquetOptions data_options(int64_t target_file_bytes, bool has_updates) const;
  Result<ContentFile> write_positions(const Positions& positions, std::string_view suffix) const;

  lake::Store& store_;
  StagedFiles& staged_;
  const Layout& layout_;
  Partition partition_;
  std::string directory_;
  std::shared_ptr<lake::KeyIndex> index_;
};

}  // namespace strom::iceberg
