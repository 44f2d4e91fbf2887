// CopiedTable: what a backup copy records of a Paimon table beside its immutable files. Any thread. Format:
// docs/formats/lake-copies.md.
#pragma once

#include "lake/table_copies.h"
#include "paimon/table_directory.h"

namespace strom::paimon {

struct CopiedTable {
  std::string root;
  std::string identity;              // the lake::table_identity() of the server's table
  std::vector<TableSchema> schemas;  // by ascending ID; not empty
  Snapshot snapshot;

  std::string to_text() const;
  static Result<CopiedTable> parse(std::string_view description);  // kCorruptRecord

  // Visits the manifests, data files and index files of the snapshot, which `store` has below `root`.
  // kInvalidTable if a file is at an external path.
  Status visit_files(lake::Store& store, const lake::CopyVisitor& visit) const;
};

}  // namespace strom::paimon
