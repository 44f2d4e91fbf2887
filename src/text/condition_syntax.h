// The syntax that conditions on rows (condition.h) and on a topic's records (record_filter.h) share. Internal
// to this module. Pure; any thread. All errors are kInvalidConfig, and name a position in the text.
#pragma once

#include <string>
#include <variant>
#include <vector>

#include "base/text_cursor.h"
#include "format/predicate.h"

namespace strom::text {

// A member's name, or an item's index, which counts from the end if it is negative.
using PathStep = std::variant<std::string, int32_t>;

struct ConditionLiteral {
  size_t position = 0;
  std::string text = {};
  bool quoted = false;
  std::optional<long double> number = std::nullopt;  // if a record's field is compared with it as a number
};

// A node of a parsed condition. BETWEEN becomes two comparisons.
struct ConditionSyntax {
  enum class Kind : uint8_t { kAll, kAny, kNot, kIsNull, kLike, kCompare };

  Kind kind = Kind::kAll;
  size_t position = 0;  // for kNot, its offset in the text
  std::vector<ConditionSyntax> parts = {};
  size_t column = 0;
  std::vector<PathStep> path = {};                 // to a field inside the column
  format::Operator op = format::Operator::kEqual;  // a comparison or kIn
  bool ignores_case = false;
  std::vector<ConditionLiteral> literals = {};  // the operands, or the pattern
};

class ConditionSyntaxParser {
 public:
  explicit ConditionSyntaxParser(std::string_view text) : in_(text) {}
  virtual ~ConditionSyntaxParser() = default;
  Result<ConditionSyntax> parse();

 protected:
  // Takes the column or field on the left of a test, and returns a node with its `column` and `path`.
  virtual Result<ConditionSyntax> operand() = 0;
  // Checks a literal that was just taken for this test, and may normalize it.
  virtual Status check(const ConditionSyntax& test, ConditionLiteral& literal) = 0;

  bool take_symbol(std::string_view symbol);
  Result<std::string> quoted();
  Error expected(std::string_view what) const { return expected(in_.position(), what); }
  Error expected(size_t position, std::string_view what) const;
  Error wrong(size_t position, std::string_view what) const;

  TextCursor in_;

 private:
  Result<ConditionSyntax> joined(ConditionSyntax::Kind kind, int depth);
  Result<ConditionSyntax> term(int depth);
  Result<ConditionSyntax> test(ConditionSyntax node);
  Result<ConditionSyntax> with_literal(ConditionSyntax node, format::Operator op);
};

}  // namespace strom::text
