// PostgreSQL's operators and functions, in DuckDB's dialect. One thread.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "sql/postgres/typing.h"

namespace strom::sql::postgres {

struct Call {
  std::string name;
  std::vector<Expr> arguments = {};
  std::vector<std::string> argument_names = {};  // It is empty, or has one entry per argument.
  bool is_distinct = false;
  std::string order = {};                     // " ORDER BY …" within the parentheses
  std::string suffix = {};                    // " FILTER (…) OVER (…)"
  std::optional<Expr> within = std::nullopt;  // the value of WITHIN GROUP (ORDER BY value)
  bool is_descending = false;

  bool is_plain() const { return !is_distinct && order.empty() && suffix.empty() && !within; }
  // Returns a call of `function` with the modifiers of this one.
  std::string aggregate(std::string_view function, std::string_view sql) const;
};

// Returns a call with PostgreSQL's label. A function that PostgreSQL lacks is left to DuckDB.
Expr call_function(Typing& typing, const SqlName& name, Call call);
bool is_aggregate(std::string_view name);

Expr apply_operator(Typing& typing, const std::string& name, Expr left, Expr right);
Expr apply_prefix(Typing& typing, const std::string& name, Expr value);
// Whether DuckDB would round one of the two to compare them.
bool mixes_text_and_number(const SqlType& one, const SqlType& other);
// `name` is one of = <> < <= > >=, or IS [NOT] DISTINCT FROM.
Expr compare(Typing& typing, const std::string& name, Expr left, Expr right);
Expr is_in(Typing& typing, Expr value, std::vector<Expr> list);
// `value name ANY (array)`, or ALL.
Expr quantified(Typing& typing, const std::string& name, Expr value, Expr array, bool all);
// `name` is LIKE or ILIKE.
Expr like(Typing& typing, std::string_view name, Expr value, Expr pattern, const std::optional<Expr>& escape);

// Returns the member of a JSON object in a form that can be cast to `type`.
Expr json_member(Typing& typing, const Expr& object, const std::string& name, const SqlType& type,
                 std::optional<int> length);

// --- the parts of call_function() and apply_operator(); each returns nothing if the call is not its own

// A rule of function_rules.cc, whose head describes the notation.
struct Rule {
  std::string_view names;
  std::string_view parameters;
  char result;
  std::string_view sql;
};
std::span<const Rule> function_rules();
std::optional<Expr> apply_rules(Typing& typing, const Call& call);

std::optional<Expr> number_operator(Typing& typing, const std::string& name, const Expr& left,
                                    const Expr& right);
std::optional<Expr> number_function(Typing& typing, const Call& call);
std::optional<Expr> time_function(Typing& typing, const Call& call);
std::optional<Expr> text_function(Typing& typing, const Call& call);
std::optional<Expr> set_function(Typing& typing, const Call& call);

// Returns the value of an argument that must be a constant, or `sample` if it is a parameter without a value.
std::string constant_argument(Typing& typing, const Call& call, size_t index, std::string_view sample);

}  // namespace strom::sql::postgres
