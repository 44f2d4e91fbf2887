// LakeAccess: what a pipeline needs of the cluster's lake catalogs. `strom-lake` implements it, so that this
// module does not depend on Arrow. Lives on: the source's thread. Fluss has no counterpart.
#pragma once

#include "format/row/value.h"
#include "model/lake_lineage.h"
#include "model/table_info.h"

namespace strom::ingest {

// The rows of one snapshot of a log table's lake, always in the same order.
class LakeHistory {
 public:
  // Those of a partition follow each other, and those of a bucket are in the order of their offsets.
  struct Part {
    std::optional<std::string> partition;
    int32_t bucket = -1;  // It is negative if the part mixes buckets.
    int64_t rows = 0;     // an upper bound
  };

  virtual ~LakeHistory() = default;
  // Any thread may call this.
  virtual const std::vector<Part>& parts() const = 0;
  // Returns the part's next rows, or none at its end. Another part starts at its first row.
  virtual Result<std::vector<format::RowValue>> read(size_t part) = 0;
};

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
  // Precedes the drop of a table whose name is needed again. If its lake table records no owner, this moves
  // that to where an undrop or a purge finds it. The server moves only those with an owner.
  virtual Status move_unowned_aside(const model::TableInfo& table) = 0;
  // Returns whether a retained snapshot shows that another engine has changed the rows of the lake table.
  virtual Result<bool> has_foreign_changes(const model::TableInfo& table) = 0;
  // `snapshot` is the one that `record` names, or an earlier registered one. kLakeSnapshotNotExist.
  virtual Result<std::unique_ptr<LakeHistory>> open_history(const model::TableInfo& table,
                                                            const model::LakeRecord& record,
                                                            int64_t snapshot) = 0;
};

}  // namespace strom::ingest
