#include "admin/statement_cancel.h"

#include "client/statements.h"

namespace strom::admin {

async::Task<Result<std::optional<std::string>>> cancel_statement(client::Connection& connection, int32_t id,
                                                                 bool end_session, async::Deadline deadline) {
  std::string state;
  const bool found =
      STROM_CO_TRY(co_await client::cancel_statement(connection, id, end_session, deadline, &state));
  std::optional<std::string> warning;
  if (!end_session && state.starts_with("idle"))
    warning = fmt::format(
        "session {} is {}, so nothing was cancelled, except the queries of any open cursors", id, state);
  if (found) co_return warning;
  co_return make_error(
      ErrorCode::kInvalidConfig,
      "statement {} not found; it may have ended, and those of other users need ALTER on the "
      "cluster",
      id);
}

}  // namespace strom::admin
