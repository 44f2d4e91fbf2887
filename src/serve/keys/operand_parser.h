// OperandParser: the literals, parameters and casts of a query by key. Pure; any thread. All errors are
// kDeclined.
#pragma once

#include "serve/keys/statement.h"
#include "text/sql_cursor.h"

namespace strom::serve {

inline constexpr size_t kMaxKeyNesting = 24;  // of parentheses and casts

class OperandParser {
 public:
  // What the parser has seen of parameters. Restore it together with the cursor's position.
  struct Parameters {
    size_t highest = 0;
    char style = '\0';  // `?` or `$`
  };

  // `in` outlives the parser.
  OperandParser(text::SqlCursor& in, SqlDialect dialect) : in_(in), dialect_(dialect) {}

  Result<KeyOperand> operand(size_t depth = 0);
  // Takes comma-separated operands, at least one.
  Result<std::vector<KeyOperand>> list(size_t depth = 0);
  Parameters& parameters() { return parameters_; }

 private:
  Result<KeyOperand> primary(size_t depth);
  Result<KeyOperand> number();
  Result<KeyOperand> string();
  Result<KeyOperand> parameter();
  Result<model::DataType> cast_type();
  Result<model::DataType> scalar_type();
  Result<model::DataType> decimal_type();
  bool next_is_cast() const;

  text::SqlCursor& in_;
  const SqlDialect dialect_;
  Parameters parameters_;
};

}  // namespace strom::serve
