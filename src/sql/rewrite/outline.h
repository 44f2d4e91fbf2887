// SqlOutline: where a statement names tables, expands stars and asks about the catalog. It is found from the
// tokens alone, because DuckDB's API has no syntax tree. Text that it does not understand is skipped, and
// DuckDB judges it. Pure; any thread.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "sql/sql_tokens.h"

namespace strom::sql {

inline constexpr size_t kMaxSqlNesting = 1000;

// The tokens [begin, end).
struct TokenRange {
  size_t begin = 0;
  size_t end = 0;

  bool empty() const { return begin == end; }
};

// A possibly qualified name, and where it stands.
struct WrittenName {
  SqlName parts;
  TokenRange range;
};

// `[prefix:] name [alias] [AT (unit => value)]`
struct NamedTable {
  WrittenName name;
  std::string binding;  // This qualifies its columns: the alias, or else the last part of the name.
  bool has_alias = false;
  TokenRange alias = {};  // It is empty for a prefix.
  TokenRange at = {};
  bool is_cte = false;
  bool in_star = true;  // It is false for the right side of a semi join or an anti join.
  // This is set after TABLE or SUMMARIZE, where only a name may stand. FROM can replace the range.
  std::optional<TokenRange> without_from = std::nullopt;
};

// `[qualifier.]* [EXCLUDE …]`
struct Star {
  size_t position = 0;
  std::string qualifier = {};
  TokenRange excluded = {};  // It includes any parentheses.
};

// One SELECT, or another construct with a FROM clause of its own.
struct QueryBlock {
  std::optional<size_t> parent = std::nullopt;
  bool in_expression = false;  // It is a subquery in an expression of its parent.
  std::vector<NamedTable> tables = {};
  bool has_other_sources = false;  // These are subqueries, functions and the like.
  bool has_natural_join = false;
  bool is_aliased_join = false;
  // These are the names that end in a word with the prefix `__`, or that have three parts or more.
  std::vector<WrittenName> columns = {};
  std::vector<Star> stars = {};
  std::vector<TokenRange> column_filters = {};  // These are the patterns and lambdas of COLUMNS(…).
  bool has_computed_filter = false;             // A COLUMNS(…) has no star, list, lambda or literal pattern.
  std::optional<size_t> implicit_star = std::nullopt;  // This is the end of a FROM clause without SELECT.
};

struct CatalogCommand {
  enum class Kind : uint8_t { kAllTables, kTablesFrom, kShow, kDescribe };
  Kind kind = Kind::kShow;
  SqlName name;
  TokenRange range;
};

// A use of current_schema, current_catalog or current_database().
struct CurrentName {
  TokenRange range;
  bool names_a_column = false;  // It is a whole item of a select list.
};

struct SqlOutline {
  std::vector<QueryBlock> blocks;  // A parent precedes its children.
  std::vector<CatalogCommand> commands;
  std::vector<CurrentName> current_names;
};

// The outline is empty if the brackets do not match. kQueryInvalid if they nest too deeply.
Result<SqlOutline> outline_of(const SqlTokens& tokens);

}  // namespace strom::sql
