// What the target of a source table is: a primary-key table, or a log table if it is append-only. Lives on:
// the worker's loop. Usage: docs/reference/ingest.md.
#pragma once

#include "ingest/source.h"
#include "ingest/target.h"

namespace strom::ingest::database {

// Returns a new target with these columns, and with a key that its lake format can have. A log table has no
// TTL, and none of the pipeline's options for primary-key tables.
Result<model::TableDescriptor> new_target(const Worker& worker, const model::Schema& schema,
                                          int64_t estimated_rows);
// The bucket count that suits a primary-key table of this size, if the cluster's default is lower and the
// pipeline names none.
std::optional<int32_t> buckets_for_size(const Worker& worker, int64_t estimated_rows);
// Checks that an existing table can be the target, once its columns are altered. Fails with kTableBroken.
Status check_usable_target(const model::TableInfo& target, const SourceTable& table, bool allows_narrow_key);
// Returns a log table with these columns, and with the comment and properties of `old`.
Result<model::TableDescriptor> successor_of(const Worker& worker, const model::TableInfo& old,
                                            const model::Schema& schema);
// Keeps a log table and its lake table as a dropped table, and creates `table` under its name.
async::Task<Result<model::TableInfo>> recreate_target(Worker& worker, model::TableInfo old,
                                                      model::TableDescriptor table);

}  // namespace strom::ingest::database
