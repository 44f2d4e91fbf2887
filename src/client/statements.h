// The SQL statements and PostgreSQL sessions of all servers, and their cancellation. A user without ALTER on
// the cluster reaches only their own. Lives on: the connection's loop. Fluss has no counterpart.
#pragma once

#include <string>
#include <vector>

#include "client/connection.h"

namespace strom::client {

// Times are milliseconds since the epoch, or 0. rpc/proto/statements.proto describes the members.
struct StatementInfo {
  int32_t id = 0;
  async::Address server;
  std::string user;
  std::string interface;
  std::string state;
  std::string database;
  std::string client;
  std::string application;
  std::string sql;
  int64_t session_start_ms = 0;
  int64_t transaction_start_ms = 0;
  int64_t start_ms = 0;
  int64_t state_change_ms = 0;
  Millis age{0};  // of its state, by the server's clock
};

struct StatementList {
  std::vector<StatementInfo> statements;  // The oldest is first.
  std::vector<std::string> warnings;      // Each names a server whose statements are missing.
};

// Asks each server once, for at most five seconds. Fails if none responds.
async::Task<Result<StatementList>> list_statements(Connection& connection, bool with_idle_sessions,
                                                   async::Deadline deadline);

// Returns false if the user reaches no statement or session with this ID, and kNetwork if it may be on a
// server that does not respond. An idle session is left as it is, unless `end_session`. `state` gets the
// state that it had.
async::Task<Result<bool>> cancel_statement(Connection& connection, int32_t id, bool end_session,
                                           async::Deadline deadline, std::string* state = nullptr);

}  // namespace strom::client
