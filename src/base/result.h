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

// Error paths are compiled once, because inline copies at every call are a large part of the build time.
namespace internal_result {
// These abort like STROM_CHECK.
[[noreturn]] void no_value(const Error& error);
[[noreturn]] void no_error();

[[gnu::cold]] Error format_error(ErrorCode code, fmt::string_view format, fmt::format_args args);
// `storage` must not hold an error yet.
[[gnu::cold]] void construct(Error* storage, const Error& error);
[[gnu::cold]] void construct(Error* storage, Error&& error) noexcept;
[[gnu::cold]] void destroy(Error* error) noexcept;
}  // namespace internal_result

// error(ErrorCode::kTableNotExist, "table {} does not exist", path)
template <class... Args>
[[nodiscard]] Error make_error(ErrorCode code, fmt::format_string<Args...> format, Args&&... args) {
  return internal_result::format_error(code, format, fmt::make_format_args(args...));
}

// The state is a plain union, because a std::variant per result type makes every file slower to compile.
template <class T>
class [[nodiscard]] Result {
 public:
  using value_type = T;

  // NOLINTBEGIN: implicit on purpose
  Result(T value) : value_(std::move(value)), ok_(true) {}
  Result(const Error& error) : ok_(false) { internal_result::construct(&error_, error); }
  Result(Error&& error) noexcept : ok_(false) { internal_result::construct(&error_, std::move(error)); }
  // NOLINTEND
  Result(const Result& other)
    requires std::is_copy_constructible_v<T>
      : ok_(other.ok_) {
    if (ok_) {
      ::new (static_cast<void*>(&value_)) T(other.value_);
    } else {
      internal_result::construct(&error_, other.error_);
    }
  }
  Result(Result&& other) noexcept : ok_(other.ok_) {
    if (ok_) {
      ::new (static_cast<void*>(&value_)) T(std::move(other.value_));
    } else {
      internal_result::construct(&error_, std::move(other.error_));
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
      internal_result::destroy(&error_);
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

  Result() noexcept : ok_(true) {}
  // NOLINTBEGIN: implicit on purpose
  Result(const Error& error) : ok_(false) { internal_result::construct(&error_, error); }
  Result(Error&& error) noexcept : ok_(false) { internal_result::construct(&error_, std::move(error)); }
  // NOLINTEND
  Result(const Result& other) : ok_(other.ok_) {
    if (!ok_) internal_result::construct(&error_, other.error_);
  }
  Result(Result&& other) noexcept : ok_(other.ok_) {
    if (!ok_) internal_result::construct(&error_, std::move(other.error_));
  }
  Result& operator=(Result other) noexcept {
    this->~Result();
    return *::new (this) Result(std::move(other));
  }
  ~Result() {
    if (!ok_) internal_result::destroy(&error_);
  }

  bool ok() const { return ok_; }
  explicit operator bool() const { return ok_; }
  void value() const {
    if (!ok_) [[unlikely]]
      internal_result::no_value(error_);
  }
  const Error& error() const& { return error_; }
  Error&& error() && { return std::move(error_); }
  ErrorCode code() const { return ok_ ? ErrorCode::kNone : error_.code; }

 private:
  union {
    Error error_;
  };
  bool ok_;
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
