// PostgreSQL accepts any table into a publication, and then refuses its updates and deletes unless the
// publication covers a replica identity. This is that rule as SQL. Pure.
#pragma once

#include <string>
#include <string_view>

namespace strom::ingest::postgres {

// Returns an expression over the row `c` of pg_class, which is a table or a partition. Its value is null if
// publishing all columns is harmless. Otherwise it is 'missing' if there is no replica identity, and
// 'virtual' or 'stored' if that includes such a generated column. `publishes_stored` is a boolean expression.
std::string identity_fault_sql(std::string_view publishes_stored);

// Whether the row `p` of pg_publication publishes stored generated columns, as versions from 18 on can.
inline constexpr std::string_view kPublishesStoredSql = "coalesce(to_jsonb(p) ->> 'pubgencols' = 's', false)";

}  // namespace strom::ingest::postgres
