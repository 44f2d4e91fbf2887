#include "auth/audit_log.h"

#include <ctime>

#include <fmt/chrono.h>

#include "base/display_text.h"
#include "base/logging.h"
#include "json/json.h"
#include "model/json.h"

namespace strom::auth {
namespace {

constexpr size_t kMaxAuditValueBytes = 1024;

std::string quoted_audit_value(std::string_view value) {
  std::string escaped;
  for (const char c : value) {
    if (c == '"' || c == '\\') escaped += '\\';
    escaped += c;
  }
  return '"' + printable(escaped) + '"';
}

}  // namespace

std::string AuditEvent::to_text() const {
  std::string text = name;
  for (const auto& [key, value] : fields) text += fmt::format(" {}={}", key, quoted_audit_value(value));
  return text;
}

std::string AuditEvent::to_json() const {
  model::Json json;
  json["time"] = fmt::format("{:%Y-%m-%dT%H:%M:%S}.{:03}Z",
                             fmt::gmtime(static_cast<std::time_t>(time_ms / 1000)), time_ms % 1000);
  json["event"] = name;
  for (const auto& [key, value] : fields) json[key] = value;
  return json::print(json, {.ascii = true});
}

void log_audit_event(const AuditEvent& event) {
  LogLevel level = LogLevel::kInfo;
  if (!log_enabled(level)) level = log_enabled(LogLevel::kWarn) ? LogLevel::kWarn : LogLevel::kError;
  write_log(level, "audit", event.to_text());
}

void AuditLog::write(std::string_view name, AuditFields fields) const {
  if (sink_ == nullptr) return;
  for (auto& [key, value] : fields) {
    if (value.size() > kMaxAuditValueBytes) value = value.substr(0, kMaxAuditValueBytes) + "...";
  }
  sink_({.time_ms = clock_.wall_ms(), .name = std::string(name), .fields = std::move(fields)});
}

bool AuditLog::write_limited(const std::string& source, std::string_view name, AuditFields fields) {
  if (sink_ == nullptr) return true;
  int64_t count = 0;
  {
    const std::scoped_lock lock(mutex_);
    count = repeats_.add(source, clock_.monotonic_ns());
  }
  if (count > kMaxRepeats) return false;
  if (count == kMaxRepeats)
    fields.emplace_back("note", "further events from this source are suppressed for up to 10 s");
  write(name, std::move(fields));
  return true;
}

}  // namespace strom::auth
