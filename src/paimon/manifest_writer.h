// ManifestWriter: writes and merges the manifests and manifest lists of a commit. One thread at a time.
#pragma once

#include "paimon/new_files.h"
#include "paimon/table_directory.h"

namespace strom::paimon {

struct ManifestList {
  std::string name;
  int64_t bytes = 0;
};

class ManifestWriter {
 public:
  ManifestWriter(TableDirectory& directory, const TableSchema& schema, NewFiles& files)
      : directory_(directory), partition_type_(schema.row_type(schema.partition_keys)), files_(files) {}

  Result<Manifests> write(const ManifestEntries& entries);
  Result<ManifestList> write_list(const Manifests& manifests);
  // Manifests with the same live files. Once `min_count` are small, merges from the first of those on, or
  // all if many entries cancel out.
  Result<Manifests> merge(Manifests manifests, int64_t min_count);
  // Manifests that have only the live files.
  Result<Manifests> merge_all(const Manifests& manifests);

 private:
  TableDirectory& directory_;
  model::DataType partition_type_;
  NewFiles& files_;
};

}  // namespace strom::paimon
