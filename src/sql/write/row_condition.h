// Parses the conditions that a removal from the lake supports: comparisons of a column with constants, joined
// by AND, OR and NOT. Constants stay SQL text, which DuckDB evaluates. Pure; any thread. All errors are
// kQueryInvalid. docs/reference/sql.md lists the forms.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "format/predicate.h"

namespace strom::sql {

inline constexpr size_t kMaxConditionConstants = 10'000;
// Of parentheses and NOT. Each may be two levels of the predicate, and servers read 50.
inline constexpr int kMaxConditionDepth = 20;

struct ConditionConstant {
  std::string text;  // Each `?` is numbered, so the text may be repeated in a query.
  size_t column = 0;
  bool is_untyped = false;  // It is one string or parameter, to which DuckDB gives the column's type.
  size_t list = 0;          // the index of the first constant of the same IN or BETWEEN
};

// NOT has been moved into the operators.
struct ConditionNode {
  enum class Kind : uint8_t {
    kAllOf,
    kAnyOf,
    kCompare,
    kNullSafe,  // IS [NOT] DISTINCT FROM, with kNotEqual or kEqual
    kLike,      // LIKE with kEqual, and NOT LIKE with kNotEqual
  };
  Kind kind = Kind::kAllOf;
  std::vector<ConditionNode> parts = {};
  size_t column = 0;
  format::Operator op = format::Operator::kEqual;
  std::vector<size_t> constants = {};  // indexes into RowCondition::constants
};

struct RowCondition {
  ConditionNode root;
  std::vector<ConditionConstant> constants;  // in the order of the text
  std::vector<std::string> functions;        // those that the constants call, in lower case
};

// `columns` are the table's sql_column_names(), and `alias` is the name that may qualify them. DuckDB must
// have accepted the text as a condition on that table.
Result<RowCondition> parse_row_condition(std::string_view text, const std::vector<std::string>& columns,
                                         const std::string& alias);

}  // namespace strom::sql
