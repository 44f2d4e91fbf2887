#include "pg/session.h"

#include "base/display_text.h"
#include "base/strings.h"
#include "pgwire/sqlstate.h"
#include "rpc/yield.h"

namespace strom::pg {

using async::Task;
using pgwire::Signal;

namespace {

// A client that pipelines must not starve the others.
constexpr size_t kStepsPerTurn = 64;
constexpr size_t kLongStatementBytes = 1024;

Failure check_sql_text(std::string_view sql) {
  if (is_utf8(sql)) return std::nullopt;
  return diagnostic(sqlstate::kInvalidEncoding, R"(invalid byte sequence for encoding "UTF8" in the query)");
}

Task<StatementText> next_statement(StatementSplitter& splitter, async::EventLoop& loop) {
  while (true) {
    if (const std::optional<StatementText> statement = splitter.next()) co_return *statement;
    co_await rpc::Yield{loop};
  }
}

}  // namespace

Session::Session(const Context& context, const SharedSettings& settings)
    : stream_(context.stream),
      memory_(context.memory),
      queries_(context.queries),
      metrics_(context.metrics),
      clock_(context.clock),
      limits_(context.limits),
      activity_(context.activity),
      transaction_(settings, context.memory),
      reported_(settings),
      portals_(context.stream.loop()) {}

void Session::cancel() {
  if (running_ != nullptr) running_->request_stop();
}

void Session::cancel_all() {
  portals_.cancel_queries();
  cancel();
}

Task<Failure> Session::run() {
  write_ready();
  for (size_t steps = 1; !stream_.broken() && !stream_.stop().stop_requested(); ++steps) {
    const std::optional<Message> message = stream_.take();
    if (!message) {
      const Millis own = transaction_.settings()->idle_timeout(transaction_.in_block());
      const Millis idle = own > Millis(0) ? std::min(own, limits_.idle_timeout) : limits_.idle_timeout;
      if (Failure failure = co_await stream_.receive(idle)) co_return explain_end(std::move(failure));
      continue;
    }
    if (message->type == 'X') break;
    if (skipping_ && message->type != 'S') {
      if (steps % kStepsPerTurn == 0) co_await rpc::Yield{stream_.loop()};
      continue;
    }
    const Failure failure = co_await process(*message);
    if (fatal_ || stream_.stop().stop_requested()) co_return fatal_;
    if (failure) report(*failure);
    const bool ends_cycle = message->type == 'S' || message->type == 'Q' || message->type == 'F';
    skipping_ = failure && !ends_cycle;
    if (ends_cycle) write_ready();
    if (ends_cycle || message->type == 'H' || stream_.out().size() >= MessageStream::kFlushBytes)
      co_await stream_.flush();
    if (steps % kStepsPerTurn == 0 || message->body.size() > kLongStatementBytes)
      co_await rpc::Yield{stream_.loop()};
  }
  co_return std::nullopt;
}

Failure Session::explain_end(Failure failure) const {
  if (stream_.broken()) return std::nullopt;
  if (failure->sqlstate != sqlstate::kIdleSession || !transaction_.in_block()) return failure;
  return diagnostic(sqlstate::kIdleTransaction, "terminating connection due to idle-in-transaction timeout");
}

Task<Failure> Session::process(Message message) {
  if (message.type == 'B') co_return bind(message.body);
  if (message.type == 'C') co_return close(message.body);
  if (message.type == 'F')
    co_return diagnostic(sqlstate::kNotSupported, "the function call message is not supported; use SELECT");
  // Sync and Flush have no work of their own. As in PostgreSQL, the messages of COPY are ignored.
  if (!std::string_view("EDQP").contains(message.type)) co_return std::nullopt;

  async::StopSource stop;
  async::StopCallback on_shutdown;
  on_shutdown.arm(
      &stream_.stop(), [](void* source) { static_cast<async::StopSource*>(source)->request_stop(); }, &stop);
  running_ = &stop;
  Task<Failure> work = message.type == 'E'   ? execute(message.body)
                       : message.type == 'D' ? describe(message.body)
                       : message.type == 'Q' ? query(message.body)
                                             : parse(message.body);
  Failure failure = co_await std::move(work);
  running_ = nullptr;
  co_return failure;
}

void Session::report(const pgwire::Diagnostic& error) {
  pgwire::write_diagnostic(stream_.out(), pgwire::Severity::kError, error);
  metrics_.errors.add();
  if (!transaction_.in_block()) portals_.end_transaction(false);
  transaction_.fail();
}

void Session::write_ready() {
  if (!transaction_.in_block()) {
    transaction_.end(true);
    portals_.end_transaction(true);
  }
  if (reported_ != transaction_.settings()) {
    transaction_.settings()->report(stream_.out(), reported_.get());
    reported_ = transaction_.settings();
  }
  pgwire::write_ready(stream_.out(), transaction_.status());
  if (activity_ == nullptr) return;
  using enum rpc::ActivityState;
  const rpc::ActivityState in_block = transaction_.failed() ? kAbortedTransaction : kIdleInTransaction;
  activity_->end_statement(transaction_.in_block() ? in_block : kIdle, reported_->application());
}

void Session::show_running(const Statement& statement) const {
  if (activity_ != nullptr)
    activity_->begin_statement(statement.written.empty() ? statement.sql : statement.written);
}

Task<Failure> Session::query(std::string_view body) {
  const Result<std::string_view> text = pgwire::decode_query(body);
  if (!text.ok()) co_return pgwire::diagnostic_of(text.error());
  if (Failure failure = check_sql_text(*text)) co_return failure;
  statements_.erase("");
  portals_.close("");
  StatementSplitter splitter(*text);
  StatementText current = co_await next_statement(splitter, stream_.loop());
  for (size_t steps = 1;; ++steps) {
    const StatementText next = co_await next_statement(splitter, stream_.loop());
    more_statements_ = !next.sql.empty();
    const auto statement = std::make_shared<Statement>(memory_);
    std::shared_ptr<Portal> portal;
    Failure failure = analyze(*statement, current, {});
    if (!failure && statement->command.parameters > 0) {
      failure =
          diagnostic(sqlstate::kUnknownParameter, "there is no parameter ${}", statement->command.parameters);
    }
    if (!failure) failure = make_portal(statement, portal);
    if (!failure) failure = co_await run_portal(*portal, 0, true);
    more_statements_ = false;
    if (failure && failure->position > 0) {
      // NOLINTNEXTLINE(bugprone-suspicious-stringview-data-usage): the pointers are the ends of a range.
      failure->position += static_cast<int32_t>(count_characters({text->data(), current.sql.data()}));
    }
    if (failure || next.sql.empty()) co_return failure;
    current = next;
    if (stream_.out().size() >= MessageStream::kFlushBytes && !co_await stream_.flush())
      co_return connection_lost();
    if (steps % kStepsPerTurn == 0 || statement->sql.size() > kLongStatementBytes)
      co_await rpc::Yield{stream_.loop()};
    if (running_->stop_requested()) co_return new_call().interruption();
  }
}

Task<Failure> Session::parse(std::string_view body) {
  Result<pgwire::Parse> message = pgwire::decode_parse(body);
  if (!message.ok()) co_return pgwire::diagnostic_of(message.error());
  std::shared_ptr<Statement> replaced;
  if (message->name.empty() && statements_.contains(""))
    replaced = std::move(statements_.extract("").mapped());
  if (Failure failure = check_sql_text(message->sql)) co_return failure;
  StatementSplitter splitter(message->sql);
  const StatementText text = co_await next_statement(splitter, stream_.loop());
  const StatementText second = co_await next_statement(splitter, stream_.loop());
  if (!second.sql.empty())
    co_return diagnostic(sqlstate::kSyntaxError, "cannot insert multiple commands into a prepared statement");
  auto statement = std::make_shared<Statement>(memory_);
  // Many drivers send the same text each time instead of naming it. Its plan is checked in every run.
  if (replaced.use_count() == 1 && replaced->sql == text.sql) {
    statement->by_key = std::move(replaced->by_key);
    statement->key_description = std::move(replaced->key_description);
    statement->key_fields = std::move(replaced->key_fields);
  }
  replaced.reset();
  if (Failure failure = analyze(*statement, text, std::move(message->types))) co_return failure;
  // A statement for one use reports its errors when it runs, which saves a request to a worker.
  const bool runs_at_once = message->name.empty() && stream_.buffered().starts_with('B');
  Failure failure = co_await keep(std::string(message->name), std::move(statement), !runs_at_once);
  if (!failure) pgwire::write_signal(stream_.out(), Signal::kParseComplete);
  co_return failure;
}

Failure Session::bind(std::string_view body) {
  pgwire::Bind message;
  if (const Status decoded = pgwire::decode_bind(body, message); !decoded.ok())
    return pgwire::diagnostic_of(decoded.error());
  if (message.portal.empty()) portals_.close("");
  std::shared_ptr<Statement> statement;
  if (Failure failure = find_statement(message.statement, statement)) return failure;
  if (Failure failure = admit(statement->command)) return failure;
  if (message.values.size() != statement->types.size()) {
    return diagnostic(sqlstate::kProtocolViolation,
                      R"(bind message supplies {} parameters, but prepared statement "{}" requires {})",
                      message.values.size(), excerpt(message.statement), statement->types.size());
  }
  if (Failure failure = portals_.admit(message.portal)) return failure;
  std::shared_ptr<Portal> portal;
  if (Failure failure = make_portal(statement, portal)) return failure;
  if (portal->statement == statement) {
    portal->values.reserve(message.values.size());
    for (const auto& value : message.values) portal->values.emplace_back(value);
    portal->value_formats = std::move(message.value_formats);
  }
  portal->result_formats = std::move(message.result_formats);
  if (const SharedFields& fields = portal->statement->fields) {
    if (Failure failure = portal->accept_fields(fields)) return failure;
  }
  if (Failure failure = portal->update_charge()) return failure;
  portals_.add(message.portal, std::move(portal));
  pgwire::write_signal(stream_.out(), Signal::kBindComplete);
  return std::nullopt;
}

Task<Failure> Session::describe(std::string_view body) {
  const Result<pgwire::Target> target = pgwire::decode_target(body);
  if (!target.ok()) co_return pgwire::diagnostic_of(target.error());
  std::shared_ptr<Portal> portal;
  std::shared_ptr<Statement> statement;
  Failure failure =
      target->is_portal ? portals_.find(target->name, portal) : find_statement(target->name, statement);
  if (failure) co_return failure;
  if (portal != nullptr) statement = portal->statement;
  const Command& command = statement->command;
  const bool is_query = command.kind == Command::Kind::kQuery;
  const bool wraps = portal != nullptr ? portal->wraps_query() : command.wraps_query();
  std::shared_ptr<Portal> cursor;
  const bool fetches = command.kind == Command::Kind::kFetch && !portals_.find_cursor(command.name, cursor);
  const SharedFields& fields = fetches             ? cursor->fields
                               : portal != nullptr ? portal->fields
                                                   : statement->fields;
  if (is_query || fields != nullptr) failure = admit(command);
  if (!failure && fetches && portal != nullptr) failure = portal->accept_fields(fields);
  if (!failure && is_query && fields == nullptr) {
    // Execute nearly always follows, so the query's own result describes the portal.
    const QueryCall call = new_call();
    show_running(*statement);
    if (portal == nullptr) {
      failure = co_await queries_.describe(*statement, call);
    } else if (!portal->started && !wraps) {
      failure = co_await start(*portal, call);
      if (!failure) failure = portals_.park(*portal);
    }
  }
  if (failure) co_return failure;
  if (portal == nullptr) pgwire::write_parameter_description(stream_.out(), statement->types);
  if (fields == nullptr || wraps || command.kind == Command::Kind::kMove) {
    pgwire::write_signal(stream_.out(), Signal::kNoData);
  } else if (portal == nullptr) {
    pgwire::write_row_description(stream_.out(), *fields);
  } else {
    pgwire::write_row_description(stream_.out(), *fields, portal->result_formats);
  }
  co_return std::nullopt;
}

Task<Failure> Session::execute(std::string_view body) {
  const Result<pgwire::Execute> message = pgwire::decode_execute(body);
  if (!message.ok()) co_return pgwire::diagnostic_of(message.error());
  std::shared_ptr<Portal> portal;
  if (Failure failure = portals_.find(message->portal, portal)) co_return failure;
  if (Failure failure = admit(portal->statement->command)) co_return failure;
  co_return co_await run_portal(*portal, static_cast<size_t>(message->max_rows), false);
}

Failure Session::close(std::string_view body) {
  const Result<pgwire::Target> target = pgwire::decode_target(body);
  if (!target.ok()) return pgwire::diagnostic_of(target.error());
  const std::string name(target->name);
  if (target->is_portal) {
    portals_.close(name);
  } else {
    statements_.erase(name);
  }
  pgwire::write_signal(stream_.out(), Signal::kCloseComplete);
  return std::nullopt;
}

}  // namespace strom::pg
