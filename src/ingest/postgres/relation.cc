#include "ingest/postgres/relation.h"

namespace strom::ingest::postgres {

std::string Relation::member_ids() const {
  std::string ids = table.id;
  for (const auto& [partition, file] : footprint.files) ids += fmt::format(",{}", partition);
  return ids;
}

std::string Relation::select_sql(const SourceTable& wanted, std::string_view condition) const {
  std::string columns;
  for (const SourceColumn& column : wanted.columns)
    columns += (columns.empty() ? "t." : ", t.") + quote_name(column.name);
  return fmt::format("SELECT {} FROM {} t WHERE ({}) AND ({})", columns, scope(), row_filter, condition);
}

// The first lock blocks no writer, and waits long enough to cancel an autovacuum.
std::string Relation::exclude_writers_sql() const {
  return fmt::format(R"(
      SET LOCAL lock_timeout = '1500ms'; LOCK TABLE {0} IN SHARE UPDATE EXCLUSIVE MODE;
      SET LOCAL lock_timeout = '100ms'; LOCK TABLE {0} IN SHARE MODE)",
                     scope());
}

}  // namespace strom::ingest::postgres
