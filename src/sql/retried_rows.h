// RetriedRows: the current rows of the keys that an UPDATE or DELETE could not change at first. While the
// catalog has them, strom_scan(table, retried := 1) returns them, and the table itself cannot be read, since
// it already has some of the statement's writes. Only the engine's thread changes it.
#pragma once

#include <vector>

#include "columnar/batch.h"
#include "model/table_path.h"

namespace strom::sql {

struct RetriedRows {
  model::TablePath table;
  std::vector<columnar::Batch> batches = {};  // They have only the columns that the statement reads.
  bool reads_table = false;                   // A query was refused because it names the table elsewhere.
};

}  // namespace strom::sql
