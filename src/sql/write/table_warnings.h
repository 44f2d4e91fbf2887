// The warnings that follow a statement which has created or altered a table. They go to the source's `warn`.
// Any thread but the connection's loop.
#pragma once

#include "model/column_changes.h"
#include "scan/source.h"

namespace strom::sql {

void warn_of_new_table(const scan::Source& source, const model::TablePath& path,
                       const model::TableDescriptor& requested);
// Says when the `written` rows of a new table expire, and whether they repeated keys.
void warn_of_filled_table(const scan::Source& source, const model::TableInfo& table, int64_t written);
void warn_of_set_options(const scan::Source& source, const model::TablePath& path,
                         const model::Properties& options);
void warn_of_added_columns(const scan::Source& source, const model::TableInfo& table,
                           const model::ColumnChanges& changes);

}  // namespace strom::sql
