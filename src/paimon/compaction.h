// Rewrites the files that compaction_policy.h picks. One thread at a time per bucket.
#pragma once

#include "paimon/compaction_policy.h"
#include "paimon/file_order.h"
#include "paimon/transaction.h"

namespace strom::paimon {

// What compactions do to the files of one bucket. A file that changes its level is in both lists.
struct Rewrite {
  DataFiles removed;
  DataFiles added;

  void record(const DataFiles& inputs, const DataFiles& outputs);
  DataFiles applied_to(DataFiles files) const;
};

// Merges the inputs, without their deleted rows. Deletes the rewritten inputs that `context` itself wrote.
Status merge_runs(WriteContext& context, const DataTarget& target, const LevelCompaction& picked,
                  Rewrite& rewrite);

// Returns the rows of a batch that are to be written.
using RowFilter = std::function<Result<columnar::Batch>(const columnar::Batch&)>;

// These write what passes the filter: of one file of a log table, in its place, or of the current rows of a
// section, which has every record of its keys, to the level of `target`.
Status filter_file(WriteContext& context, const DataTarget& target, const DataFilePtr& file, RowFilter filter,
                   Rewrite& rewrite);
Status filter_section(WriteContext& context, const DataTarget& target, Section section, RowFilter filter,
                      Rewrite& rewrite);

// The first of the files that cannot be rewritten with all of its values; null if there is none.
Result<DataFilePtr> first_to_keep(const WriteContext& context, const DataFiles& files);

// Adds the rewrites to the transaction. Starts at a random bucket, so that `stop` does not starve the last
// ones.
Status compact_table(Transaction& transaction, const std::function<bool()>& stop, size_t threads);

}  // namespace strom::paimon
