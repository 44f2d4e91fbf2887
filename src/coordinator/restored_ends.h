// Restored ends: the offset at which each log continued after the last restore. A position that was stored
// before the restore must not be past it, or its reader would skip the rows that reuse those offsets.
// Lives on: the store's loop. Format: docs/formats/backup.md. Fluss has no counterpart.
#pragma once

#include <map>

#include "async/runtime.h"
#include "metastore/metastore.h"
#include "model/table_bucket.h"

namespace strom::coordinator {

// A counter with the end in remote storage, which the restore writes.
std::string restored_end_node(const model::TableBucket& bucket);
// It exists until the first election has shown whether a disk has more rows.
std::string pending_end_node(const model::TableBucket& bucket);

struct RestoredEnd {
  model::Offset offset;
  bool is_final = true;  // Otherwise the log continues at this offset or a later one.
};
using RestoredEnds = std::map<model::TableBucket, RestoredEnd>;

// The result lacks the buckets that were not restored, or were dropped since.
async::Task<Result<RestoredEnds>> read_restored_ends(metastore::Metastore& store, async::EventLoop& loop,
                                                     std::vector<model::TableBucket> buckets);
// Makes the ends final, given the local log ends of the replicas that are about to be elected.
async::Task<Status> settle_restored_ends(metastore::Metastore& store, async::EventLoop& loop,
                                         std::vector<std::pair<model::TableBucket, model::Offset>> local);

}  // namespace strom::coordinator
