// Session: the state machine of one connection after its login: simple and extended queries, prepared
// statements, portals and the transaction. Lives on: the port's loop. Design:
// docs/decisions/0097-postgres-port.md.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "base/clock.h"
#include "pg/metrics.h"
#include "pg/portals.h"
#include "pg/queries.h"
#include "pg/transaction.h"
#include "rpc/activities.h"

namespace strom::pg {

class Session {
 public:
  static constexpr size_t kMaxStatements = 10'000;

  struct Limits {
    Millis statement_timeout{0};
    Millis idle_timeout{0};
  };
  // The references outlive the session.
  struct Context {
    MessageStream& stream;
    SessionMemory& memory;
    Queries& queries;
    const PortMetrics& metrics;
    const Clock& clock;
    Limits limits;
    rpc::Activity* activity = nullptr;
  };

  Session(const Context& context, const SharedSettings& settings);

  // Starts with ReadyForQuery, and serves the client until it leaves or the stream stops. Returns the fatal
  // error, if there is one, for the caller to send.
  async::Task<Failure> run();
  // Cancels the message that is being processed, if any.
  void cancel();
  // Also ends the queries of open portals and cursors, whose next fetch fails.
  void cancel_all();

 private:
  // It takes whole DataRow messages. Without one, they are sent as they are.
  using RowWriter = std::function<Failure(std::string_view)>;

  // session.cc: the protocol's messages.
  async::Task<Failure> process(Message message);
  async::Task<Failure> query(std::string_view body);
  async::Task<Failure> parse(std::string_view body);
  Failure bind(std::string_view body);
  async::Task<Failure> describe(std::string_view body);
  async::Task<Failure> execute(std::string_view body);
  Failure close(std::string_view body);
  void report(const pgwire::Diagnostic& error);
  void write_ready();
  void show_running(const Statement& statement) const;
  Failure explain_end(Failure failure) const;

  // session_portals.cc: statements and their results.
  QueryCall new_call() const;
  Failure admit(const Command& command);
  Failure analyze(Statement& statement, const StatementText& text, std::vector<pgwire::Oid> types);
  async::Task<Failure> keep(std::string name, std::shared_ptr<Statement> statement, bool validate);
  Failure find_statement(std::string_view name, std::shared_ptr<Statement>& statement) const;
  Failure make_portal(const std::shared_ptr<Statement>& statement, std::shared_ptr<Portal>& portal);
  async::Task<Failure> start(Portal& portal, const QueryCall& call);
  async::Task<Failure> run_portal(Portal& portal, size_t max_rows, bool with_fields);
  async::Task<Failure> send_rows(Portal& portal, size_t max_rows, const QueryCall& call);
  // Passes on up to `wanted` rows, and counts them in `sent`.
  async::Task<Failure> pass_rows(Portal& portal, size_t wanted, const RowWriter& write, const QueryCall& call,
                                 size_t& sent);
  async::Task<Failure> suspend(Portal& portal, const QueryCall& call);

  // session_streams.cc: COPY and cursors.
  async::Task<Failure> run_copy(Portal& portal, const CopyOptions& options, const QueryCall& call);
  async::Task<Failure> run_declare(Portal& portal, const CursorOptions& options, const QueryCall& call);
  async::Task<Failure> run_fetch(Portal& portal, size_t max_rows, bool with_fields, const QueryCall& call);

  // session_commands.cc: the statements that the listener answers.
  Failure run_command(Portal& portal, const QueryCall& call);
  Failure run_transaction_command(const Command& command, const QueryCall& call);
  Failure run_cleanup_command(const Command& command);
  async::Task<Failure> run_prepare(const Command& command);

  MessageStream& stream_;
  SessionMemory& memory_;
  Queries& queries_;
  const PortMetrics& metrics_;
  const Clock& clock_;
  const Limits limits_;
  rpc::Activity* const activity_;
  Transaction transaction_;
  SharedSettings reported_;  // as the client knows them
  std::map<std::string, std::shared_ptr<Statement>, std::less<>> statements_;
  Portals portals_;
  async::StopSource* running_ = nullptr;  // of the current message
  bool skipping_ = false;                 // An extended query has failed, and its Sync is still to come.
  bool more_statements_ = false;          // The current Query message has further statements.
  Failure fatal_;
};

}  // namespace strom::pg
