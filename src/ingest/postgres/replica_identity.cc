#include "ingest/postgres/replica_identity.h"

#include <fmt/format.h>

namespace strom::ingest::postgres {

std::string identity_fault_sql(std::string_view publishes_stored) {
  return fmt::format(R"((
      SELECT CASE
          WHEN c.relreplident <> 'f' AND x.indkey IS NULL THEN 'missing'
          WHEN current_setting('server_version_num')::int >= 180000 THEN (
              SELECT max(CASE g.attgenerated WHEN 'v' THEN 'virtual' ELSE 'stored' END) FROM pg_attribute g
              WHERE g.attrelid = c.oid AND NOT g.attisdropped
                AND (g.attgenerated = 'v' OR g.attgenerated = 's' AND NOT {})
                AND (c.relreplident = 'f' OR g.attnum = ANY (x.indkey[0:x.indnkeyatts - 1]))) END
      FROM (SELECT) one LEFT JOIN pg_index x ON x.indrelid = c.oid AND x.indisvalid AND x.indimmediate
          AND CASE c.relreplident WHEN 'd' THEN x.indisprimary WHEN 'i' THEN x.indisreplident END
      WHERE c.relkind = 'r' AND c.relpersistence = 'p'))",
                     publishes_stored);
}

}  // namespace strom::ingest::postgres
