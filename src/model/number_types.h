// Classifies the numeric column types. Pure; any thread.
#pragma once

#include "model/data_type.h"

namespace strom::model {

constexpr bool is_integer(TypeRoot root) {
  using enum TypeRoot;
  return root == kTinyInt || root == kSmallInt || root == kInteger || root == kBigInt;
}

constexpr bool is_number(TypeRoot root) {
  using enum TypeRoot;
  return is_integer(root) || root == kFloat || root == kDouble || root == kDecimal;
}

}  // namespace strom::model
