// The nodes of dropped tables that the State does not hold, and so must be read before a plan is made. Lives
// on: the store's loop. Format: docs/formats/nodes.md.
#pragma once

#include "async/event_loop.h"
#include "coordinator/event.h"
#include "metastore/metastore.h"

namespace strom::coordinator {

// Fills the `nodes` of a kept drop, a switch or an undrop, and leaves other events alone. No other event may
// be handled before this one.
async::Task<Status> read_moved_nodes(metastore::Metastore& store, async::EventLoop& loop, const State& state,
                                     Event& event);

// Returns the writes that copy a dropped table's auto-increment counters once more. Tablet servers advance
// them until the table's node is empty, so this comes between that and the removal of its nodes.
async::Task<Result<std::vector<metastore::Operation>>> copy_final_counters(metastore::Metastore& store,
                                                                           TablePath path, TableId id);

// Returns the writes by which a new coordinator says that it preserves dropped tables and kept partitions, if
// there were any.
async::Task<Result<std::vector<metastore::Operation>>> continue_keeping(metastore::Metastore& store,
                                                                        CoordinatorEpoch epoch);

}  // namespace strom::coordinator
