// LoggedWrite: the tables of an INSERT, REPLACE, UPDATE or DELETE that the binlog has as SQL. Pure.
#pragma once

#include <set>

#include "ingest/mysql/sql_tokens.h"
#include "ingest/source.h"

namespace strom::ingest::mysql {

// The names can also be views or aliases, which only the catalog can rule out.
struct LoggedWrite {
  std::set<SourceName> written;
  std::set<SourceName> read;
};

// Returns nothing for another form of statement, or one that may call a stored function.
std::optional<LoggedWrite> parse_logged_write(SqlCursor sql, const std::string& database);

// Consumes a table's name, which is in `database` unless it is qualified.
SourceName read_table_name(SqlCursor& sql, const std::string& database);

}  // namespace strom::ingest::mysql
