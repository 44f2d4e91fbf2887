#include "admin/statement_cancel.h"

#include <algorithm>

#include "client/statements.h"

namespace strom::admin {

async::Task<Result<std::optional<std::string>>> cancel_statement(client::Connection& connection, int32_t id,
                                                                 bool end_session, async::Deadline deadline) {
  std::optional<std::string> warning;
  if (!end_session) {
    const auto list = STROM_CO_TRY(co_await client::list_statements(connection, true, deadline));
    const auto found = std::ranges::find(list.statements, id, &client::StatementInfo::id);
    if (found != list.statements.end() && found->state.starts_with("idle")) {
      warning =
          fmt::format("session {} is {}, so nothing was cancelled, except the queries of any open cursors",
                      id, found->state);
    }
  }
  const bool found = STROM_CO_TRY(co_await client::cancel_statement(connection, id, end_session, deadline));
  if (found) co_return warning;
  co_return make_error(
      ErrorCode::kInvalidConfig,
      "statement {} not found; it may have ended, and those of other users need ALTER on the "
      "cluster",
      id);
}

}  // namespace strom::admin
