// Log lines for the operator: one event a line, `time level module message key=value …`, to standard error.
// The only file that knows the logging library is logging.cc. Any thread.
#pragma once

#include <string_view>

#include <fmt/format.h>

namespace strom {

enum class LogLevel { kDebug, kInfo, kWarn, kError };

// Lines below `level` are dropped. Default kInfo.
void set_log_level(LogLevel level);
// `name` is a value of strom.logging.level; an empty one selects the default.
void set_log_level(std::string_view name);
bool log_enabled(LogLevel level);
void write_log(LogLevel level, std::string_view module, std::string_view message);
// Writes what is buffered; called before the process ends.
void flush_log();
// Formats and writes the line if its level is enabled.
void vlog(LogLevel level, std::string_view module, fmt::string_view format, fmt::format_args args);

template <class... Args>
void log_at(LogLevel level, std::string_view module, fmt::format_string<Args...> format, Args&&... args) {
  vlog(level, module, format, fmt::make_format_args(args...));
}

// log_info("replica", "became leader bucket={} epoch={}", bucket, epoch)
template <class... Args>
void log_debug(std::string_view module, fmt::format_string<Args...> format, Args&&... args) {
  vlog(LogLevel::kDebug, module, format, fmt::make_format_args(args...));
}
template <class... Args>
void log_info(std::string_view module, fmt::format_string<Args...> format, Args&&... args) {
  vlog(LogLevel::kInfo, module, format, fmt::make_format_args(args...));
}
template <class... Args>
void log_warn(std::string_view module, fmt::format_string<Args...> format, Args&&... args) {
  vlog(LogLevel::kWarn, module, format, fmt::make_format_args(args...));
}
template <class... Args>
void log_error(std::string_view module, fmt::format_string<Args...> format, Args&&... args) {
  vlog(LogLevel::kError, module, format, fmt::make_format_args(args...));
}

}  // namespace strom
