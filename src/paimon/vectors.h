// Reads and writes the index files that hold deletion vectors, and attaches the vectors to their data files.
// Format: docs/formats/paimon.md. Any thread.
#pragma once

#include "lake/immutable_reads.h"
#include "paimon/table_directory.h"

namespace strom::paimon {

struct WriteContext;

struct FileVector {
  std::string index_path;  // It is empty for a vector that is not stored yet, or not below the table.
  VectorRange range;
  std::optional<std::vector<bool>> unstored;
  const lake::RowScope* decoded = nullptr;  // It keeps stored vectors.
};

// Returns the files with DataFile::vector set, or `files` itself if the snapshot has no vectors.
Result<std::shared_ptr<const LiveFiles>> with_vectors(const TableDirectory& directory,
                                                      const TableSchema& schema, const IndexManifest& index,
                                                      std::shared_ptr<const LiveFiles> files);
// Returns a copy of the file in which exactly these positions are deleted.
DataFilePtr with_deleted_rows(const DataFile& file, std::vector<bool> deleted);

// Returns the deleted rows by position; rows past the end are live. Errors name the index file.
Result<std::vector<bool>> read_deleted_rows(lake::Store& store, const DataFile& file);
// Returns 0 if the index manifest does not record the number.
int64_t deleted_row_count(const DataFile& file);

// Whether both have the same files, in the same levels and with the same stored vectors.
bool same_files_and_vectors(const DataFiles& a, const DataFiles& b);

// Whether Strom committed the snapshot to a primary-key table with deletion vectors. Such a snapshot is
// resolved: it has no level 0 and no tombstones, and at most one undeleted row per key.
Result<bool> is_resolved(const TableDirectory& directory, const Snapshot& snapshot);

// Returns the index files of a bucket that is to consist of `files`, and writes at most one new one.
Result<IndexFiles> write_bucket_index(WriteContext& context, const BucketKey& bucket, const DataFiles& files);
// Where a vector is that has an index path.
lake::Blob stored_vector_blob(const FileVector& vector);

}  // namespace strom::paimon
