#include "client/statements.h"

#include <algorithm>
#include <set>

#include "async/join.h"
#include "client/call.h"
#include "rpc/proto/statements.pb.h"

namespace strom::client {

using async::Deadline;
using async::Task;

namespace {

constexpr async::Duration kStatementsPatience = std::chrono::seconds(5);
constexpr size_t kStatementServersAtOnce = 64;

template <rpc::ApiKey kKey>
Task<Result<ResponseOf<kKey>>> ask_server_at(Connection& connection, async::Address server,
                                             RequestOf<kKey> request, Deadline deadline) {
  deadline = deadline.earlier(connection.loop().now() + kStatementsPatience);
  const Channel channel = STROM_CO_TRY(co_await connection.metadata().server_at(std::move(server), deadline));
  co_return co_await rpc::call<kKey>(*channel, std::move(request), deadline);
}

StatementInfo statement_info_of(const proto::PbStatement& entry, const async::Address& server,
                                int64_t now_ms) {
  return {.id = entry.id(),
          .server = server,
          .user = entry.user(),
          .interface = entry.interface(),
          .state = entry.state(),
          .database = entry.database(),
          .client = entry.client(),
          .application = entry.application(),
          .sql = entry.sql(),
          .session_start_ms = entry.session_start_ms(),
          .transaction_start_ms = entry.transaction_start_ms(),
          .start_ms = entry.start_ms(),
          .state_change_ms = entry.state_change_ms(),
          .age = Millis(std::max<int64_t>(now_ms - entry.state_change_ms(), 0))};
}

}  // namespace

Task<Result<StatementList>> list_statements(Connection& connection, bool with_idle_sessions,
                                            Deadline deadline) {
  STROM_CO_TRY(co_await connection.metadata().refresh(connection.attempt(deadline)));
  const std::vector<async::Address> servers = connection.metadata().known_servers();
  proto::ListStatementsRequest request;
  request.set_with_idle_sessions(with_idle_sessions);
  const auto responses = co_await async::for_each(
      connection.loop(), servers, kStatementServersAtOnce, [&](async::Address server) {
        return ask_server_at<rpc::ApiKey::kListStatements>(connection, std::move(server), request, deadline);
      });
  StatementList list;
  std::set<std::pair<int32_t, int64_t>> seen;  // A server may have several addresses.
  for (size_t i = 0; i < servers.size(); ++i) {
    if (!responses[i].ok()) {
      list.warnings.push_back(fmt::format("the statements of the server at {} are not listed: {}",
                                          servers[i].to_string(), responses[i].error().message));
      continue;
    }
    for (const proto::PbStatement& entry : responses[i]->statements()) {
      if (seen.emplace(entry.id(), entry.session_start_ms()).second)
        list.statements.push_back(statement_info_of(entry, servers[i], responses[i]->now_ms()));
    }
  }
  if (list.warnings.size() == servers.size()) co_return responses.front().error();
  std::ranges::sort(list.statements, std::greater(), &StatementInfo::age);
  co_return list;
}

Task<Result<bool>> cancel_statement(Connection& connection, int32_t id, bool end_session, Deadline deadline,
                                    std::string* state) {
  const StatementList list = STROM_CO_TRY(co_await list_statements(connection, true, deadline));
  const auto found = std::ranges::find(list.statements, id, &StatementInfo::id);
  if (found == list.statements.end()) {
    if (list.warnings.empty()) co_return false;
    co_return make_error(ErrorCode::kNetwork, "statement {} not found, but {}", id, list.warnings.front());
  }
  if (state != nullptr) *state = found->state;
  proto::CancelStatementRequest request;
  request.set_id(id);
  request.set_end_session(end_session);
  co_return STROM_CO_TRY(co_await ask_server_at<rpc::ApiKey::kCancelStatement>(connection, found->server,
                                                                               std::move(request), deadline))
      .found();
}

}  // namespace strom::client
