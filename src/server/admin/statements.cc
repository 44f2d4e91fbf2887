// STROM_LIST_STATEMENTS and STROM_CANCEL_STATEMENT: the SQL of this process's listeners.
#include "rpc/activities.h"
#include "rpc/proto/statements.pb.h"
#include "server/core/handlers.h"

namespace strom::server {

using async::Task;

namespace {

std::optional<std::string> statement_owner(const auto& request) {
  return request.has_user() ? std::optional(request.user()) : std::nullopt;
}

Task<Result<proto::ListStatementsResponse>> list_statements(Services& services,
                                                            proto::ListStatementsRequest request) {
  const rpc::Activities& activities = *services.facts().activities;
  proto::ListStatementsResponse response;
  for (rpc::ActivityFacts& facts : activities.list(statement_owner(request))) {
    if (facts.state == rpc::ActivityState::kIdle && !request.with_idle_sessions()) continue;
    proto::PbStatement& entry = *response.add_statements();
    entry.set_id(facts.id);
    entry.set_user(std::move(facts.user));
    entry.set_interface(std::move(facts.interface));
    entry.set_state(std::string(to_string(facts.state)));
    entry.set_database(std::move(facts.database));
    entry.set_client(std::move(facts.client));
    entry.set_application(std::move(facts.application));
    entry.set_sql(std::move(facts.sql));
    entry.set_session_start_ms(facts.session_start_ms);
    entry.set_transaction_start_ms(facts.transaction_start_ms);
    entry.set_start_ms(facts.start_ms);
    entry.set_state_change_ms(facts.state_change_ms);
  }
  response.set_now_ms(activities.now_ms());
  co_return response;
}

Task<Result<proto::CancelStatementResponse>> cancel_statement(Services& services,
                                                              proto::CancelStatementRequest request) {
  proto::CancelStatementResponse response;
  response.set_found(
      services.facts().activities->cancel(request.id(), statement_owner(request), request.end_session()));
  co_return response;
}

}  // namespace

void serve_statements(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with<rpc::ApiKey::kListStatements>(dispatcher, services, list_statements);
  serve_with<rpc::ApiKey::kCancelStatement>(dispatcher, services, cancel_statement);
}

}  // namespace strom::server
