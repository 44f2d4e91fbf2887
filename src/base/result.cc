#include "base/result.h"

namespace strom::internal_result {

void no_value(const Error& error) {
  check_failed(__FILE__, __LINE__, "ok()", "value of a failed result: " + error.message);
}

void no_error() { check_failed(__FILE__, __LINE__, "!ok()", "error of a successful result"); }

Error format_error(ErrorCode code, Cause cause, fmt::string_view format, fmt::format_args args) {
  return Error{code, fmt::vformat(format, args), cause};
}

Error prefix_error(const Error& error, fmt::string_view format, fmt::format_args args) {
  return Error{error.code, fmt::vformat(format, args) + ": " + error.message, error.cause};
}

void construct(Error* storage, const Error& error) { ::new (storage) Error(error); }

void construct(Error* storage, Error&& error) noexcept { ::new (storage) Error(std::move(error)); }

void destroy(Error* error) noexcept { error->~Error(); }

}  // namespace strom::internal_result
