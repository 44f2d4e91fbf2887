// The retention of, and notices about, a table that a command makes from a file or a query.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/admin.h"

namespace strom::admin {

// Lets the rows of a log table never expire, unless its properties set a TTL or a lake. The client adds this
// default, so that it also applies on older servers.
void keep_rows_by_default(model::Properties& properties);

// Says when the table's rows expire, and how to keep them. Returns nothing if they never expire.
std::optional<std::string> expiry_notice(const model::TableInfo& table);

// Returns a warning if the new table has fewer rows than the `written` ones, because they repeat keys. A
// table that cannot be counted gives none. Lives on: the connection's loop.
async::Task<std::optional<std::string>> duplicate_key_warning(client::Admin& admin, model::TableInfo table,
                                                              int64_t written, async::Deadline deadline);

}  // namespace strom::admin
