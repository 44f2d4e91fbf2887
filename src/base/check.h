// STROM_CHECK: an invariant of the program that must hold. When it does not, memory or state is wrong and
// going on could damage data: the process says what broke and aborts. Bad input is never a reason: that is an
// Error (base/result.h).
#pragma once

#include <string>
#include <string_view>

#include <fmt/format.h>

// fmt 9 has no precompiled instance of this function, which would cost each translation unit a second.
#if FMT_VERSION / 10000 == 9
extern template void fmt::detail::vformat_to(fmt::detail::buffer<char>&, fmt::string_view, fmt::format_args,
                                             fmt::detail::locale_ref);
#endif

namespace strom {
[[noreturn]] void check_failed(const char* file, int line, const char* condition, std::string_view message);
}  // namespace strom

// STROM_CHECK(condition) or STROM_CHECK(condition, "format {}", value)
#define STROM_CHECK(condition, ...)                                                               \
  do {                                                                                            \
    if (!(condition)) [[unlikely]]                                                                \
      ::strom::check_failed(__FILE__, __LINE__, #condition, ::strom::check_message(__VA_ARGS__)); \
  } while (false)

namespace strom {
inline std::string check_message() { return {}; }
template <class... Args>
std::string check_message(fmt::format_string<Args...> format, Args&&... args) {
  return fmt::format(format, std::forward<Args>(args)...);
}
}  // namespace strom
