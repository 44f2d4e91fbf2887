// Parser: reads a query and translates it in the same pass. It reads a FROM clause before its select list, so
// that every column has a type. After a failure it sees only the end of the text. One thread.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "sql/postgres/functions.h"
#include "sql/postgres/names.h"
#include "sql/postgres/token_cursor.h"

namespace strom::sql::postgres {

struct TypeName {
  SqlType type;
  std::string label;
  std::optional<int> modifier = std::nullopt;  // a length, or the digits of a second
  bool is_plain_numeric = false;
};

class Parser : private TokenCursor {
 public:
  // `marked` has the positions of the FROM items that get a marker column. If the parser adds any, its result
  // is void, and the statement must be translated again.
  Parser(Typing& typing, std::vector<Token> tokens, std::set<size_t>& marked)
      : TokenCursor(typing, std::move(tokens)), marked_(marked) {}

  // Sets the SQL and the columns.
  void statement(Translated& result);

 private:
  // The precedence of PostgreSQL's operators.
  enum Level : uint8_t {
    kOr,
    kAnd,
    kNot,
    kIs,
    kComparison,
    kPredicate,
    kOther,
    kSum,
    kProduct,
    kPower,
    kZone,
    kUnary
  };

  struct GroupKeys {
    std::vector<std::string> values = {};  // the SQL of the items of GROUP BY, apart from grouping sets
    std::vector<std::string> all = {};     // with grouping sets
    std::vector<size_t> positions = {};    // the first token of each of those, or 0
    decltype(NameScope::grouped) keyed = {};
    bool has_sets = false;
  };

  // Counts a level of recursion while it exists.
  class Nested {
   public:
    explicit Nested(Parser& parser);
    Nested(const Nested&) = delete;
    ~Nested() { --parser_.depth_; }

   private:
    Parser& parser_;
  };

  // parser.cc
  void finish(Query query, Translated& result);

  // parse_query.cc
  Query query();
  Query subquery();
  std::string with_clause();
  std::string common_table(bool is_recursive);
  Query set_operand(bool is_alone);
  Query set_operation(Query first, bool is_recursive);
  Query values_list();
  Query selected_from(const Query& query);
  void order_and_limit(Query& query);
  std::string limit_clause();

  // parse_select.cc
  Query select(bool is_alone);
  void select_item(Relation& result);
  bool star_item(Relation& result);
  void select_list(Query& query, size_t first, size_t end);
  void distinct_keys(Query& query, size_t first);
  std::string group_clause(Relation& result, GroupKeys& keys);
  void represent_compound_groups(const GroupKeys& keys);
  void represent_groups(Query& query, const GroupKeys& keys, size_t first, size_t end);
  std::string later_clauses();
  std::string group_item(Relation& result, GroupKeys& keys);
  std::optional<size_t> take_output(const Relation& result, bool is_grouping);
  std::string sort_list(const Relation* result, bool ordinals, bool computes = false);
  std::string window_definition();

  // parse_from.cc
  std::string from_list();
  std::string joined_item(Relation& visible, bool is_operand = false);
  std::string join_condition(const std::string& kind, Relation& left, Relation right);
  std::string from_item(Relation& visible);
  std::string nested_join(Relation& visible, Relation& source);
  std::string table_item(const SqlName& name, Relation& source);
  std::string function_item(const SqlName& qualified, Relation& source);
  std::string set_item(const Expr& set, bool has_ordinality, Relation& source);
  std::string record_item(const Call& call, Relation& source);
  std::string take_alias(Relation& source, bool is_table);
  std::string table_options();

  // parse_expression.cc
  Expr expression(Level level = kOr);
  Expr condition();
  std::string filter();  // of WHERE or ON
  std::vector<Expr> expressions();
  Expr prefixed();
  bool take_infix(Expr& left, Level level);
  std::optional<Level> operator_level() const;
  std::string take_operator();
  Expr operation(const std::string& name, Expr left, Level level);
  Expr test(Expr value);
  Expr predicate(Expr value);
  Expr between(const Expr& value);
  Expr postfix(Expr value);
  Expr subscript(const Expr& array);

  // parse_primary.cc
  Expr primary();
  Expr number(bool negative);
  Expr parenthesized();
  Expr case_expression();
  Expr array_expression();
  Expr struct_expression();
  Expr named();

  // parse_call.cc
  Expr call(const SqlName& name);
  Call call_arguments(const std::string& name);
  Expr argument(Call& call);
  void call_modifiers(Call& call);
  std::optional<Expr> special_call(const std::string& name);
  Call trim_arguments();

  // parse_type.cc
  TypeName type_name();
  std::string type_words();
  std::optional<Expr> typed_literal();
  Expr interval_literal();

  std::set<size_t>& marked_;
  size_t depth_ = 0;
  NameScope* scope_ = nullptr;
  const Names names_{typing_, scope_, marked_};
  std::vector<Relation> common_tables_;  // The innermost one is the last.
  // The query that starts at this token is the body of the last common table, which is recursive.
  std::optional<size_t> recursive_body_;
  bool in_filter_ = false;  // The expression selects rows, and is not negated.
  size_t aggregates_ = 0;   // the number of aggregate calls so far
  size_t repeated_lists_ = 0;
};

Expr cast_as(Typing& typing, Expr value, const TypeName& type);
// Whether Arrow cannot carry the value to the client: it has names for OIDs, or an interval's many hours.
bool needs_text(const Expr& value);

}  // namespace strom::sql::postgres
