#include "base/result.h"

namespace strom::internal_result {

void no_value(const Error& error) {
  check_failed(__FILE__, __LINE__, "ok()", "value of a failed result: " + error.message);
}

void no_error() { check_failed(__FILE__, __LINE__, "!ok()", "error of a successful result"); }

}  // namespace strom::internal_result
