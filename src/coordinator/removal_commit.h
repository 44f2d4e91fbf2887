// Commits removals that may exceed the metadata store's transaction limit. Lives on: the coordinator's loop.
// Rationale: docs/decisions/0019-large-drops.md. No upstream counterpart.
#pragma once

#include <functional>
#include <vector>

#include "metastore/metastore.h"

namespace strom::coordinator {

// One fenced transaction. kRecordTooLarge means that it was not attempted.
using CommitTransaction = std::function<async::Task<Status>(std::vector<metastore::Operation>)>;

// Commits `writes` in one transaction if they fit, otherwise in several, in order. Each remove_tree takes
// effect atomically with the writes between it and the next one.
//
// A tree that is too large by itself is removed from the leaves up. If it is a table's, its root is emptied
// first, which drops the table; after a crash, load_state() lists the rest in State::abandoned_tables.
//
// After an error, some of the transactions may have been committed. `store` and `commit` outlive the task.
async::Task<Status> commit_removals(metastore::Metastore& store, const CommitTransaction& commit,
                                    std::vector<metastore::Operation> writes);

}  // namespace strom::coordinator
