// Backup copies and restores of Iceberg tables; lake/table_copies.h has the contracts. Calls block. Format:
// docs/formats/lake-copies.md.
#pragma once

#include "iceberg/table_handle.h"
#include "lake/table_copies.h"

namespace strom::iceberg {

inline constexpr const char* kCopyTag = "strom-copy";

// The arguments outlive the result. `store` is that of the warehouse.
std::unique_ptr<lake::TableCopies> open_copies(Metastore& metastore, lake::Store& store);

// These are defined in copy_import.cc and relocation.cc. `store` is that of the table.
Result<model::LakeRebased> import_table(Metastore& metastore, lake::Store& store,
                                        const model::LakeRebase& request, lake::Store& copy);
Result<model::LakeRebased> relocate_table(Metastore& metastore, lake::Store& store,
                                          const model::LakeRebase& request);

// What TableCopies::pin() returns.
struct CopiedTable {
  Metadata metadata;     // It has one snapshot, which is the current one.
  std::string identity;  // the lake::table_identity() of the server's table

  static Result<CopiedTable> parse(std::string_view description);  // kCorruptRecord
};

}  // namespace strom::iceberg
