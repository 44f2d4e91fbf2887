#include "pg/queries.h"

namespace strom::pg {

void QueryCall::warn(std::string_view sqlstate, std::string message) const {
  if (!settings->shows_warnings()) return;
  pgwire::write_diagnostic(stream.out(), pgwire::Severity::kWarning,
                           {.sqlstate = std::string(sqlstate), .message = std::move(message)});
}

Failure QueryCall::interruption() const {
  if (deadline.stopped()) return diagnostic(sqlstate::kCanceled, "canceling statement due to user request");
  if (deadline.passed(stream.loop())) return statement_timed_out();
  return std::nullopt;
}

pgwire::Diagnostic statement_timed_out() {
  return {.sqlstate = std::string(sqlstate::kCanceled),
          .message = "canceling statement due to statement timeout",
          .hint =
              "The limits are the session's statement_timeout, and the server's "
              "strom.postgres.statement-timeout, which includes the pauses between fetches."};
}

}  // namespace strom::pg
