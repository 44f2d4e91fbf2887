// Result<T>: a value or an Error. Every function that can fail because of input or environment returns one.
// The message of an Error says what was expected, what was found, where, and what the user can do.
#pragma once

#include <new>
#include <optional>
#include <string>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>  // for code that relies on this header to include it

#include "base/check.h"
#include "base/error_code.h"

namespace strom {

// Says what happened where the code does not. Callers decide by code and cause, never by the message.
enum class Cause : uint8_t {
  kNone,
  kNotFound,      // The file does not exist.
  kDenied,        // The store has denied access.
  kCredentials,   // There are no credentials for the store, or it may have rejected them.
  kUnsupported,   // The peer does not offer the operation.
  kPeerFault,     // The peer has failed on this request, but may serve others.
  kRefused,       // The host is up, and nothing listens on the port.
  kTls,           // A TLS handshake has failed or is required.
  kThrottled,     // The server refuses logins for a while.
  kWrongProcess,  // The request was meant for another incarnation of the server.
  kMetastore,     // The metadata store has failed.
  kCorrupt,       // A local log is corrupt.
  kQuoting,       // The quotes of a CSV record are malformed.
  kOtherReader,   // Another reader has consumed the source's log.
  kRepairing,     // A lake or bucket is being repaired.
  kRepairFailed,
  kIo,  // A disk or mount has failed, or lacks resources.
};

struct Error {
  ErrorCode code = ErrorCode::kUnknownServerError;
  std::string message;
  Cause cause = Cause::kNone;
};

// Programs that use the client may bind an error as `auto [code, message]`.
template <size_t I, class E>
  requires std::is_same_v<std::remove_cvref_t<E>, Error>
auto&& get(E&& error) {
  return std::get<I>(std::forward_as_tuple(std::forward<E>(error).code, std::forward<E>(error).message));
}

// Error paths are compiled once, because inline copies at every call are a large part of the build time.
namespace internal_result {
// These abort like STROM_CHECK.
[[noreturn]] void no_value(const Error& error);
[[noreturn]] void no_error();

[[gnu::cold]] Error format_error(ErrorCode code, Cause cause, fmt::string_view format, fmt::format_args args);
[[gnu::cold]] Error prefix_error(const Error& error, fmt::string_view format, fmt::format_args args);
// `storage` must not hold an error yet.
[[gnu::cold]] void construct(Error* storage, const Error& error);
[[gnu::cold]] void construct(Error* storage, Error&& error) noexcept;
[[gnu::cold]] void destroy(Error* error) noexcept;
}  // namespace internal_result

// error(ErrorCode::kTableNotExist, "table {} does not exist", path)
template <class... Args>
[[nodiscard]] Error make_error(ErrorCode code, fmt::format_string<Args...> format, Args&&... args) {
  return internal_result::format_error(code, Cause::kNone, format, fmt::make_format_args(args...));
}
template <class... Args>
[[nodiscard]] Error make_error(ErrorCode code, Cause cause, fmt::format_string<Args...> format,
                               Args&&... args) {
  return internal_result::format_error(code, cause, format, fmt::make_format_args(args...));
}
// Returns the code and cause of `error` with another message.
template <class... Args>
[[nodiscard]] Error reword(const Error& error, fmt::format_string<Args...> format, Args&&... args) {
  return internal_result::format_error(error.code, error.cause, format, fmt::make_format_args(args...));
}
// Returns `error` with a context and a colon before its message.
template <class... Args>
[[nodiscard]] Error in_context(const Error& error, fmt::format_string<Args...> format, Args&&... args) {
  return internal_result::prefix_error(error, format, fmt::make_format_args(args...));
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
  Cause cause() const { return ok_ ? Cause::kNone : error_.cause; }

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
  Cause cause() const { return ok_ ? Cause::kNone : error_.cause; }

 private:
  union {
    Error error_;
  };
  bool ok_;
};

using Status = Result<void>;

}  // namespace strom

template <>
struct std::tuple_size<strom::Error> : std::integral_constant<size_t, 2> {};
template <size_t I>
struct std::tuple_element<I, strom::Error> : std::conditional<I == 0, strom::ErrorCode, std::string> {};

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
