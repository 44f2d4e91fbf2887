// The continuation of a stored history: after a restart, a failover, or a gap in the source's log. A history
// is one unbroken log of one source. Lives on: the worker's loop.
#pragma once

#include "ingest/database/checkpointer.h"

namespace strom::ingest::database {

// Fills an empty set from the stored checkpoint, resumes the source, and opens the targets.
async::Task<Status> load_tables(TableSet& tables, Checkpointer& checkpointer);
// Stores the new eras of these tables, and then fences the writers of their earlier ones.
async::Task<Status> enter_eras(TableSet& tables, Checkpointer& checkpointer, std::vector<Table*> started);
// Breaks all tables that can continue only with the same source.
void lose_history(TableSet& tables, const Error& error);

}  // namespace strom::ingest::database
