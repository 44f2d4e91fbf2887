// Finds rows of a primary-key bucket through the key index or by a merge join, and adds them to the deletion
// vectors. It holds one batch per sorted run, and one bit per row of the files that it changes. Any thread.
#pragma once

#include "paimon/data_writer.h"

namespace strom::paimon {

// Both change the `files` of a bucket in place, and remove those that have no row left.

// Deletes the rows in the levels above `level` whose keys have a record, even a tombstone, in `newer`.
Status delete_overridden_rows(const WriteContext& context, const DataFiles& newer, int32_t level,
                              DataFiles& files);

// Deletes the rows that the vector of `earlier` deleted, wherever a compaction has copied them since. A row
// is identified by its key, sequence number and log offset.
Status delete_revived_rows(const WriteContext& context, const DataFile& earlier, DataFiles& files);

}  // namespace strom::paimon
