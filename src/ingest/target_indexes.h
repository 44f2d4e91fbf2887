// How the secondary indexes of a pipeline's table follow its columns. An index never stops a pipeline. Every
// step follows from the table as it is, so a worker may die between any two. Lives on: the worker's loop.
#pragma once

#include "ingest/worker.h"
#include "model/table_index.h"

namespace strom::ingest {

// Removes the indexes of the pipeline's properties that this table cannot have.
void keep_fitting_indexes(model::TableDescriptor& table);

// Drops the indexes that use one of these columns, with a warning. Returns whether there was one.
async::Task<Result<bool>> drop_indexes_on(Worker& worker, model::TableInfo table,
                                          std::vector<std::string> columns);

// A column whose type changes is renamed to NAME__old, and its indexes go with it. This rebuilds them on the
// new column NAME, or drops them if that cannot be indexed. `in_use` has the IDs of the columns that the
// pipeline still writes. A failure is only logged, and the next call tries again.
async::Task<void> move_indexes_to_successors(Worker& worker, model::TableInfo table,
                                             std::vector<int32_t> in_use);

}  // namespace strom::ingest
