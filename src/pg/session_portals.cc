// The half of Session that prepares statements and sends their results.
#include <algorithm>

#include "base/display_text.h"
#include "base/strings.h"
#include "pg/own_results.h"
#include "pg/session.h"

namespace strom::pg {

using async::Task;

namespace {

// An estimate, which includes the parsed form and the plan of a query by key.
size_t statement_bytes(const Statement& statement) {
  size_t bytes = statement.command.name.size() + statement.written.size();
  if (const std::optional<CopyOptions>& copy = statement.command.copy) {
    for (const std::string& name : copy->quoted_columns) bytes += (2 * sizeof(std::string)) + name.size();
  }
  return bytes + 2 * sizeof(Statement) + 4 * statement.sql.size() + 16 * statement.types.size() +
         256 * (statement.fields != nullptr ? statement.fields->size() : 0);
}

// A client that streams a result may pause for as long as the statement may take. A cancel request frees the
// worker meanwhile.
Task<bool> flush_rows(MessageStream& stream, Portal& portal, const QueryCall& call) {
  async::StopCallback on_cancel;
  const auto cancel = [](void* own) {
    static_cast<Portal*>(own)->fail(diagnostic(sqlstate::kCanceled, "the query was cancelled"));
  };
  if (call.deadline.stop != nullptr) on_cancel.arm(call.deadline.stop, cancel, &portal);
  co_return co_await stream.flush(call.deadline.at);
}

}  // namespace

QueryCall Session::new_call() const {
  const Millis own = transaction_.settings()->statement_timeout();
  const Millis limit = own > Millis(0) ? std::min(own, limits_.statement_timeout) : limits_.statement_timeout;
  return {stream_, transaction_.settings(), async::Deadline::after(stream_.loop(), limit, running_),
          transaction_};
}

Failure Session::admit(const Command& command) {
  if (!queries_.has_account()) {
    fatal_ =
        diagnostic(sqlstate::kInvalidAuthorization, R"(terminating connection because user "{}" was dropped)",
                   transaction_.settings()->facts().user);
    return fatal_;
  }
  if (!transaction_.failed() || command.ends_failure()) return std::nullopt;
  return diagnostic(sqlstate::kFailedTransaction,
                    "current transaction is aborted, commands ignored until end of transaction block");
}

Failure Session::analyze(Statement& statement, const StatementText& text, std::vector<pgwire::Oid> types) {
  Command& command = statement.command;
  Failure invalid = parse_command(text, command);
  if (invalid) command = {};
  if (Failure failure = admit(command)) return failure;
  if (invalid) return invalid;
  statement.sql = command.wraps_query() ? std::exchange(command.value, {}).value_or("") : text.sql;
  if (command.wraps_query() || text.trailing_bytes > 0) {
    const std::string_view whole(text.sql.data(), text.sql.size() + text.trailing_bytes);
    statement.written = utf8_prefix(whole, rpc::Activity::kMaxSqlBytes);
  }
  types.resize(std::max(types.size(), command.parameters));
  statement.declared_types = types;
  statement.types = std::move(types);
  if (command.kind == Command::Kind::kQuery) return statement.charge.resize(statement_bytes(statement));
  if (Failure failure = describe_own_result(statement, *transaction_.settings())) return failure;
  if (command.kind == Command::Kind::kExecute) {
    std::shared_ptr<Statement> prepared;
    if (Failure failure = find_statement(command.name, prepared)) return failure;
    statement.fields = prepared->fields;
  }
  return statement.charge.resize(statement_bytes(statement));
}

Task<Failure> Session::keep(std::string name, std::shared_ptr<Statement> statement, bool validate) {
  if (statements_.contains(name)) {
    co_return diagnostic(sqlstate::kDuplicateStatement, R"(prepared statement "{}" already exists)",
                         excerpt(name));
  }
  if (!name.empty() && statements_.size() - statements_.count("") >= kMaxStatements) {
    co_return diagnostic(sqlstate::kLimitExceeded,
                         "a session may have {} prepared statements; release some with DEALLOCATE",
                         kMaxStatements);
  }
  if (validate && statement->command.kind == Command::Kind::kQuery) {
    const QueryCall call = new_call();
    show_running(*statement);
    if (Failure failure = co_await queries_.describe(*statement, call)) co_return failure;
  }
  if (Failure failure = statement->charge.resize(statement_bytes(*statement) + name.size()))
    co_return failure;
  statements_.emplace(std::move(name), std::move(statement));
  co_return std::nullopt;
}

Failure Session::find_statement(std::string_view name, std::shared_ptr<Statement>& statement) const {
  const auto found = statements_.find(name);
  if (found == statements_.end() && name.empty())
    return diagnostic(sqlstate::kUnknownStatement, "unnamed prepared statement does not exist");
  if (found == statements_.end())
    return diagnostic(sqlstate::kUnknownStatement, R"(prepared statement "{}" does not exist)",
                      excerpt(name));
  statement = found->second;
  return std::nullopt;
}

// The portal of an EXECUTE statement is one of the statement that it names.
Failure Session::make_portal(const std::shared_ptr<Statement>& statement, std::shared_ptr<Portal>& portal) {
  const Command& command = statement->command;
  if (command.kind != Command::Kind::kExecute) {
    portal = std::make_shared<Portal>(statement, memory_);
    return std::nullopt;
  }
  std::shared_ptr<Statement> prepared;
  if (Failure failure = find_statement(command.name, prepared)) return failure;
  if (prepared->command.kind == Command::Kind::kExecute)
    return diagnostic(sqlstate::kNotSupported, "EXECUTE of another EXECUTE statement is not supported");
  if (prepared->fields != statement->fields) return result_type_changed();
  if (command.arguments.size() != prepared->types.size()) {
    return diagnostic(sqlstate::kSyntaxError,
                      R"(wrong number of parameters for prepared statement "{}": expected {}, found {})",
                      excerpt(command.name), prepared->types.size(), command.arguments.size());
  }
  portal = std::make_shared<Portal>(std::move(prepared), memory_);
  for (const Operand& argument : command.arguments) portal->values.push_back(argument.literal);
  return std::nullopt;
}

Task<Failure> Session::start(Portal& portal, const QueryCall& call) {
  const Command& command = portal.statement->command;
  portal.started = true;
  portal.fields = nullptr;
  if (command.kind == Command::Kind::kQuery || command.kind == Command::Kind::kSelect)
    transaction_.begin_query(clock_.wall_ms());
  if (command.kind == Command::Kind::kPrepare) {
    portal.finish(co_await run_prepare(command));
  } else if (command.kind != Command::Kind::kQuery) {
    portal.finish(run_command(portal, call));
  } else if (Failure refusal = portals_.admit_query()) {
    portal.finish(std::move(refusal));
  } else {
    co_await queries_.start(portal, call);
  }
  if (portal.fields == nullptr || command.kind != Command::Kind::kQuery) co_return portal.failure;
  co_return std::nullopt;
}

Task<Failure> Session::run_portal(Portal& portal, size_t max_rows, bool with_fields) {
  const Command& command = portal.statement->command;
  if (command.kind == Command::Kind::kEmpty) {
    pgwire::write_signal(stream_.out(), pgwire::Signal::kEmptyQuery);
    co_return std::nullopt;
  }
  const QueryCall call = new_call();
  show_running(*portal.statement);
  if (command.kind == Command::Kind::kFetch || command.kind == Command::Kind::kMove)
    co_return co_await run_fetch(portal, max_rows, with_fields, call);
  if (portal.wraps_query()) {
    if (portal.started) co_return diagnostic(sqlstate::kWrongState, "the portal has run already");
    Task<Failure> work =
        command.copy ? run_copy(portal, *command.copy, call) : run_declare(portal, *command.cursor, call);
    Failure failure = co_await std::move(work);
    portal.fail(failure);
    co_return failure;
  }
  const bool rolls_back = command.kind == Command::Kind::kCommit && transaction_.failed();
  if (!portal.started) {
    if (Failure failure = co_await start(portal, call)) co_return failure;
  } else if (portal.fields == nullptr) {
    co_return diagnostic(sqlstate::kWrongState, "the portal has run already");
  }
  if (portal.fields == nullptr) {
    pgwire::write_command_complete(stream_.out(), rolls_back ? "ROLLBACK" : command.tag);
    co_return std::nullopt;
  }
  if (with_fields) pgwire::write_row_description(stream_.out(), *portal.fields);
  Failure failure = co_await send_rows(portal, max_rows, call);
  if (failure) portal.fail(failure);
  co_return failure;
}

Task<Failure> Session::send_rows(Portal& portal, size_t max_rows, const QueryCall& call) {
  const size_t wanted = max_rows == 0 ? SIZE_MAX : max_rows;
  const RowWriter unchanged;
  size_t sent = 0;
  if (Failure failure = co_await pass_rows(portal, wanted, unchanged, call, sent)) co_return failure;
  if (sent < wanted) {
    const std::string_view tag = portal.statement->command.tag;
    pgwire::write_command_complete(stream_.out(),
                                   tag == "SELECT" ? "SELECT " + std::to_string(sent) : std::string(tag));
    portal.rows.clear();
    co_return portal.update_charge();
  }
  if (Failure failure = co_await suspend(portal, call)) co_return failure;
  pgwire::write_signal(stream_.out(), pgwire::Signal::kPortalSuspended);
  co_return std::nullopt;
}

Task<Failure> Session::pass_rows(Portal& portal, size_t wanted, const RowWriter& write, const QueryCall& call,
                                 size_t& sent) {
  std::string& out = stream_.out();
  std::string taken;
  while (sent < wanted && (portal.rows.size() > 0 || !portal.complete)) {
    if (portal.rows.size() == 0) co_await queries_.fetch(portal, call);
    taken.clear();
    sent += portal.rows.move_to(write ? taken : out, MessageStream::kFlushBytes, wanted - sent);
    if (Failure failure = write ? write(taken) : std::nullopt) co_return failure;
    if (out.size() < MessageStream::kFlushBytes) continue;
    if (!co_await flush_rows(stream_, portal, call)) co_return connection_lost();
    if (Failure failure = call.interruption()) co_return failure;
  }
  co_return sent < wanted ? portal.failure : std::nullopt;
}

// Drivers often ask for one row and then drop the portal, which would kill a worker that has not finished.
Task<Failure> Session::suspend(Portal& portal, const QueryCall& call) {
  while (!portal.complete && portal.rows.size() < MessageStream::kFlushBytes)
    co_await queries_.fetch(portal, call);
  if (Failure failure = portal.failure ? call.interruption() : std::nullopt) co_return failure;
  co_return portals_.park(portal);
}

}  // namespace strom::pg
