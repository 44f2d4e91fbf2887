#include "base/logging.h"

#include <spdlog/sinks/stdout_sinks.h>
#include <spdlog/spdlog.h>

#include "base/display_text.h"

namespace strom {
namespace {

spdlog::logger& logger() {
  static const auto instance = [] {
    auto created = spdlog::stderr_logger_mt("strom");
    created->set_pattern("%Y-%m-%dT%H:%M:%S.%eZ %l %v", spdlog::pattern_time_type::utc);
    return created;
  }();
  return *instance;
}

spdlog::level::level_enum to_spdlog(LogLevel level) {
  switch (level) {
    case LogLevel::kDebug:
      return spdlog::level::debug;
    case LogLevel::kInfo:
      return spdlog::level::info;
    case LogLevel::kWarn:
      return spdlog::level::warn;
    case LogLevel::kError:
      break;
  }
  return spdlog::level::err;
}

}  // namespace

void set_log_level(LogLevel level) { logger().set_level(to_spdlog(level)); }

void set_log_level(std::string_view name) {
  LogLevel level = LogLevel::kInfo;
  if (name == "debug") level = LogLevel::kDebug;
  if (name == "warn") level = LogLevel::kWarn;
  if (name == "error") level = LogLevel::kError;
  set_log_level(level);
}

bool log_enabled(LogLevel level) { return logger().should_log(to_spdlog(level)); }

void write_log(LogLevel level, std::string_view module, std::string_view message) {
  logger().log(to_spdlog(level), "{} {}", module, printable(message));
}

void vlog(LogLevel level, std::string_view module, fmt::string_view format, fmt::format_args args) {
  if (log_enabled(level)) write_log(level, module, fmt::vformat(format, args));
}

void flush_log() { logger().flush(); }

}  // namespace strom
