#include "ingest/mysql/logged_write.h"

namespace strom::ingest::mysql {
namespace {

// Before a parenthesis, none of these names a stored function.
constexpr std::string_view kOperatorsAndKeywords =
    ",|=|<|>|+|-|*|/|%|&|^|!|~|AND|OR|XOR|NOT|IN|EXISTS|BETWEEN|LIKE|CASE|WHEN|THEN|ELSE|ON|USING|AS|ALL|"
    "DISTINCT|INDEX|KEY|PARTITION|VALUES|ROW|INTERVAL|BINARY|CHAR|DECIMAL";
constexpr std::string_view kBuiltInFunctions =
    "ABS|AVG|BIT_XOR|CAST|CEIL|CHAR_LENGTH|COALESCE|CONCAT|CONCAT_WS|CONV|CONVERT|COUNT|CRC32|CURDATE|"
    "CURRENT_TIMESTAMP|DATE|DATE_ADD|DATE_FORMAT|DATE_SUB|FLOOR|FROM_UNIXTIME|GREATEST|HEX|IF|IFNULL|ISNULL|"
    "LAST_INSERT_ID|LEAST|LEFT|LENGTH|LOWER|LPAD|MAX|MIN|MOD|NAME_CONST|NOW|NULLIF|RAND|REPEAT|REPLACE|"
    "RIGHT|ROUND|RPAD|SHA2|SUBSTRING|SUM|TRIM|UNHEX|UNIX_TIMESTAMP|UPPER|UTC_TIMESTAMP|UUID";

// Adds the tables of all FROM clauses, and returns false at a call that is not known to be built in.
bool collect_tables(SqlCursor sql, bool expects_table, const std::string& database,
                    std::set<SourceName>& tables) {
  std::vector<bool> in_table_list{expects_table};  // for each level of parentheses
  while (!sql.empty()) {
    if (sql.accept("FOR JOIN|FOR ORDER BY|FOR GROUP BY|FROM DUAL|CHARACTER SET")) continue;
    if (sql.accept("(")) {
      in_table_list.push_back(expects_table);
    } else if (sql.accept(")")) {
      if (in_table_list.size() > 1) in_table_list.pop_back();
    } else if (sql.accept("@")) {
      sql.next();  // A variable can have the name of a keyword.
    } else if (sql.accept("FROM|JOIN|STRAIGHT_JOIN|TABLE") || (in_table_list.back() && sql.accept(","))) {
      in_table_list.back() = expects_table = true;
    } else if (sql.accept("SELECT|SET|WHERE|GROUP BY|HAVING|ORDER BY|LIMIT|UNION|ON DUPLICATE")) {
      in_table_list.back() = expects_table = false;
    } else if (std::exchange(expects_table, false)) {
      tables.insert(read_table_name(sql, database));
      if (sql.at("(")) return false;
    } else {
      const SqlCursor word = sql;
      sql.next();
      if (sql.at("(") && !word.at(kOperatorsAndKeywords) && !word.at(kBuiltInFunctions)) return false;
    }
  }
  return true;
}

}  // namespace

std::optional<LoggedWrite> parse_logged_write(SqlCursor sql, const std::string& database) {
  const bool inserts = sql.at("INSERT|REPLACE");
  if (sql.at("DELETE") && sql.contains("USING")) return std::nullopt;
  const bool updates = sql.at("UPDATE");
  if (!sql.accept("INSERT|REPLACE|UPDATE|DELETE")) return std::nullopt;
  while (sql.at("LOW_PRIORITY|HIGH_PRIORITY|DELAYED|IGNORE|INTO")) sql.next();
  LoggedWrite write;
  if (inserts) write.written.insert(read_table_name(sql, database));
  // An UPDATE or DELETE can change several tables, so all of its tables count as written.
  if (!collect_tables(sql, updates, database, inserts ? write.read : write.written) || write.written.empty())
    return std::nullopt;
  return write;
}

SourceName read_table_name(SqlCursor& sql, const std::string& database) {
  sql.accept("IF EXISTS|IF NOT EXISTS");
  sql.accept(".");
  std::string first = sql.next();
  if (sql.accept(".")) return {std::move(first), sql.next()};
  return {database, std::move(first)};
}

}  // namespace strom::ingest::mysql
