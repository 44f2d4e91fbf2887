// VolatileCalls: the calls of random() and the like in one statement. A translation may repeat an operand,
// but must evaluate such a call once. A comment that no literal or quoted name can hold marks each. One
// thread.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "sql/postgres/expression.h"

namespace strom::sql::postgres {

class VolatileCalls {
 public:
  void add(Expr& call);
  bool occur_in(std::string_view sql) const;
  // Replaces each call that the value repeats by the parameter of a lambda. Returns false if one stays,
  // because a lambda cannot hold a subquery or a set.
  bool bind(Expr& value) const;
  // Removes the marks from SQL whose calls run for the rows of another query or of an aggregate. Returns
  // whether it had any.
  bool release(std::string& sql) const;

 private:
  std::vector<std::string> calls_;  // Each ends with its mark.
};

}  // namespace strom::sql::postgres
