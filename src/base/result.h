// Result<T>: a value or an Error. Every function that can fail because of input or environment returns one.
// The message of an Error says what was expected, what was found, where, and what the user can do.
#pragma once

#include <new>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>  // for code that relies on this header to include it

#include "base/check.h"
#include "base/error_code.h"

namespace strom {

struct Error {
  ErrorCode code = ErrorCode::kUnknownServerError;
  std::string message;
};

// error(ErrorCode::kTableNotExist, "table {} does not exist", path)
template <class... Args>
[[nodiscard]] Error make_error(ErrorCode code, fmt::format_string<Args...> format, Args&&... args) {
  return Error{code, fmt::format(format, std::forward<Args>(args)...)};
}

namespace internal_result {
// These abort like STROM_CHECK. They are out of line, so that the accessors stay small.
[[noreturn]] void no_value(const Error& error);
[[noreturn]] void no_error();
}  // namespace internal_result

// The state is a plain union, because a std::variant per result type makes every file slower to compile.
template <class T>
class [[nodiscard]] Result {
 public:
  using value_type = T;

  Result(T value) : value_(std::move(value)), ok_(true) {}       // NOLINT: implicit on purpose
  Result(Error error) : error_(std::move(error)), ok_(false) {}  // NOLINT: implicit on purpose
  Result(const Result& other)
    requires std::is_copy_constructible_v<T>
      : ok_(other.ok_) {
    if (ok_) {
      ::new (static_cast<void*>(&value_)) T(other.value_);
    } else {
      ::new (&error_) Error(other.error_);
    }
  }
  Result(Result&& other) noexcept : ok_(other.ok_) {
    if (ok_) {
      ::new (static_cast<void*>(&value_)) T(std::move(other.value_));
    } else {
      ::new (&error_) Error(std::move(other.error_));
    }
  }
  // Taking a copy first makes it safe to assign a result that this one owns.
  Result& operator=(Result other) noexcept {
    this->~Result();
    return *::new (this) Result(std::move(other));
  }
  ~Result() {
    if (ok_) {
      value_.~T();
    } else {
      error_.~Error();
    }
  }

  bool ok() const { return ok_; }
  explicit operator bool() const { return ok(); }

  T& value() & { return check(), value_; }
  const T& value() const& { return check(), value_; }
  T&& value() && { return check(), std::move(value_); }
  T& operator*() & { return value(); }
  const T& operator*() const& { return value(); }
  T&& operator*() && { return std::move(*this).value(); }
  T* operator->() { return &value(); }
  const T* operator->() const { return &value(); }

  const Error& error() const& { return check_error(), error_; }
  Error&& error() && { return check_error(), std::move(error_); }
  ErrorCode code() const { return ok() ? ErrorCode::kNone : error_.code; }

 private:
  void check() const {
    if (!ok_) [[unlikely]]
      internal_result::no_value(error_);
  }
  void check_error() const {
    if (ok_) [[unlikely]]
      internal_result::no_error();
  }

  union {
    T value_;
    Error error_;
  };
  bool ok_;
};

template <>
class [[nodiscard]] Result<void> {
 public:
  using value_type = void;

  Result() = default;
  Result(Error error) : error_(std::move(error)) {}  // NOLINT: implicit on purpose

  bool ok() const { return !error_; }
  explicit operator bool() const { return ok(); }
  void value() const {
    if (!ok()) [[unlikely]]
      internal_result::no_value(*error_);
  }
  const Error& error() const& { return *error_; }
  Error&& error() && { return *std::move(error_); }
  ErrorCode code() const { return ok() ? ErrorCode::kNone : error_->code; }

 private:
  std::optional<Error> error_;
};

using Status = Result<void>;

}  // namespace strom

// auto value = STROM_TRY(function_that_returns_a_result());   returns the error to the caller, else yields
// the value.
#define STROM_TRY(expression)                  \
  ({                                           \
    auto&& strom_result_ = (expression);       \
    if (!strom_result_.ok()) [[unlikely]]      \
      return std::move(strom_result_).error(); \
    std::move(strom_result_).value();          \
  })

// The same inside a coroutine:  auto value = STROM_CO_TRY(co_await task());
#define STROM_CO_TRY(expression)                  \
  ({                                              \
    auto strom_result_ = (expression);            \
    if (!strom_result_.ok()) [[unlikely]]         \
      co_return std::move(strom_result_).error(); \
    std::move(strom_result_).value();             \
  })
