// LakeAccess: what a pipeline needs of the cluster's lake catalogs. `strom-lake` implements it, so that this
// module does not depend on Arrow. Lives on: the source's thread. Fluss has no counterpart.
#pragma once

#include "model/table_info.h"

namespace strom::ingest {

class LakeAccess {
 public:
  virtual ~LakeAccess() = default;

  // Returns the format of lake tables that name none. Any thread may call this.
  virtual model::LakeFormat default_format() const = 0;
  // Returns the error with which the catalog would refuse a new table, and changes nothing.
  virtual Status check_new_table(model::LakeFormat format, const model::TablePath& path,
                                 const model::TableDescriptor& descriptor) = 0;
  // Returns the model::lake_owner() that a lake table records, which may be empty, or nothing without the
  // table.
  virtual Result<std::optional<std::string>> owner(model::LakeFormat format,
                                                   const model::TablePath& path) = 0;
  // Deletes a table's lake table with its files, unless that is missing or belongs to another table.
  virtual Status purge(const model::TableInfo& table) = 0;
};

}  // namespace strom::ingest
