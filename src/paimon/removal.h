// Removes rows from a table's files, as columnar::LakeTable::remove_rows() does. One thread at a time.
#pragma once

#include "columnar/row_removal.h"
#include "paimon/transaction.h"

namespace strom::paimon {

// Adds the changes to an empty transaction, and returns the number of removed rows.
Result<int64_t> remove_matching_rows(Transaction& transaction, const columnar::RowRemoval& removal);

}  // namespace strom::paimon
