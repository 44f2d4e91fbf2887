// The relations and columns that a part of a query sees, and Names, which resolves references to them. One
// thread.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "sql/postgres/typing.h"

namespace strom::sql::postgres {

// A column of a FROM item or of a query. Its name is the label.
struct Column {
  Expr value;
  std::string table = {};  // The quoted alias, if it is a column of one of the cluster's tables.
  bool has_aggregate = false;
  bool may_show_text = true;  // The select list may hold its text in place of the value.
  ColumnOrigin origin = {};
  size_t position = 0;  // of its first token, if it is an expression of a select list
};

struct Relation {
  std::string name = {};
  std::vector<Column> columns = {};
  bool is_known = true;      // Otherwise only DuckDB knows the columns.
  bool is_scalar = false;    // It is a function with one column, for which its name also stands.
  SqlName table = {};        // of the cluster, if the columns have their own names
  size_t position = 0;       // of its first token
  bool is_nullable = false;  // An outer join may replace its row by nulls.
  std::string marker = {};   // See Expr::marker.
};

// What the names in an expression can refer to.
struct NameScope {
  const NameScope* parent = nullptr;
  std::vector<Relation> sources = {};
  Relation visible = {};  // the columns of *, which need no qualifier
  const std::vector<Column>* outputs = nullptr;
  // The values that GROUP BY takes by their keys, each with the SQL of one value of the group.
  std::vector<std::pair<std::string, std::string>> grouped = {};
  bool in_aggregate = false;   // The parser reads the arguments of one.
  bool joins_with_on = false;  // A USING has been rewritten.
};

// The SQL is the head, the select list and the tail. Set operations convert the list later.
struct Query {
  std::string head = "SELECT ";
  Relation result = {};
  std::string tail = {};
  bool has_list = true;  // Otherwise the head is the whole query, and the result only describes it.
  bool is_distinct = false;

  std::string sql() const;
};

class Names {
 public:
  // It follows `scope` as the parser changes it. `marked` gets the FROM items that need a marker column.
  Names(Typing& typing, NameScope* const& scope, std::set<size_t>& marked)
      : typing_(typing), scope_(scope), marked_(marked) {}

  const Relation* find_source(std::string_view name) const;
  std::optional<Expr> find_column(const std::vector<Column>& columns, const std::string& name) const;
  Expr column(SqlName name) const;
  Expr whole_row(const Relation& source) const;
  Expr field(const Expr& row, const std::string& name) const;
  // Replaces a value of NameScope::grouped.
  void represent(Expr& value) const;
  void find_origins(Relation& result) const;
  std::string dependent_columns(const std::vector<std::string>& groups, const Query& query) const;
  // Whether this is the SQL of a column whose table has its whole primary key among the groups.
  bool is_dependent(const std::vector<std::string>& groups, const std::string& sql) const;

 private:
  bool has_grouped_key(const Relation& source, const std::vector<std::string>& groups) const;
  Typing& typing_;
  NameScope* const& scope_;
  std::set<size_t>& marked_;
};

// The names by which DuckDB can tell these columns apart, in quotes.
std::vector<std::string> distinct_sql_names(const std::vector<Column>& columns);
// Returns what another query sees of these columns under this alias.
std::vector<Column> columns_under(const std::string& alias, const std::vector<Column>& columns,
                                  bool is_table);

}  // namespace strom::sql::postgres
