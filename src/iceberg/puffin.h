// Deletion vectors in Puffin files. A manifest entry locates its vector, so the footer is never read. Any
// thread.
#pragma once

#include <vector>

#include "iceberg/manifest.h"
#include "lake/immutable_reads.h"
#include "lake/store.h"

namespace strom::iceberg {

// One bit per row of a data file. Rows past the end are not deleted.
using DeletedRows = std::vector<bool>;

// Collects the vectors of one Puffin file.
class PuffinWriter {
 public:
  // `content` is an encoded vector with this many positions.
  void add(const ContentFile& data_file, const Buffer& content, int64_t positions);
  Status add(const ContentFile& data_file, const DeletedRows& deleted);
  // Returns the manifest entries in the order of the vectors, and leaves the writer empty.
  Result<std::vector<FilePtr>> finish(lake::Store& store, const std::string& path);

 private:
  Buffer content_;
  std::vector<ContentFile> vectors_;
};

// Writes a Puffin file with this one encoded vector of so many positions, and returns its manifest entry.
Result<FilePtr> write_encoded_vector(lake::Store& store, const std::string& path,
                                     const ContentFile& data_file, const Buffer& content, int64_t positions);
// Returns kCorruptRecord, naming the file, unless the blob is intact and matches both entries.
Result<DeletedRows> read_deletion_vector(lake::Store& store, const ContentFile& vector,
                                         const ContentFile& data_file);
lake::Blob deletion_vector_blob(const ContentFile& vector);

}  // namespace strom::iceberg
