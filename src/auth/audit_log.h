// AuditLog: denials, failed logins, DDL and changes of users and ACLs, one event per line. Values are quoted
// and escaped, so text from a client cannot forge a field or a line. Any thread. Format:
// docs/operations/security.md.
#pragma once

#include <functional>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "auth/event_counts.h"
#include "base/clock.h"

namespace strom::auth {

using AuditFields = std::vector<std::pair<std::string, std::string>>;

struct AuditEvent {
  int64_t time_ms = 0;
  std::string name;  // a fixed phrase
  AuditFields fields;

  // name key="value" ...
  std::string to_text() const;
  std::string to_json() const;
};

// Writes the event to the server log, whatever the log level is.
void log_audit_event(const AuditEvent& event);

class AuditLog {
 public:
  // Called on the thread that causes the event; it must not block.
  using Sink = std::function<void(AuditEvent event)>;
  // Of the events that a client can repeat at will, so many per source are written in each window.
  static constexpr int64_t kMaxRepeats = 100;
  static constexpr int64_t kRepeatWindowNs = 10'000'000'000;

  // Without a sink, nothing is written. `clock` outlives the log.
  AuditLog(const Clock& clock, Sink sink) : clock_(clock), sink_(std::move(sink)) {}

  void write(std::string_view name, AuditFields fields) const;
  // For an event that a client can repeat at will. Returns false if it was suppressed.
  bool write_limited(const std::string& source, std::string_view name, AuditFields fields);

 private:
  const Clock& clock_;
  Sink sink_;
  std::mutex mutex_;
  EventCounts repeats_{kRepeatWindowNs};
};

}  // namespace strom::auth
