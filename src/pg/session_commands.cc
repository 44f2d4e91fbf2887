// The half of Session that runs the statements that need no query.
#include "base/display_text.h"
#include "pg/own_results.h"
#include "pg/session.h"

namespace strom::pg {

Failure Session::run_command(Portal& portal, const QueryCall& call) {
  using enum Command::Kind;
  const Command& command = portal.statement->command;
  switch (command.kind) {
    case kSelect:
    case kShow:
    case kShowAll:
      return write_own_result(portal, transaction_);
    case kSet:
      if (command.local && !transaction_.in_block() && !more_statements_)
        call.warn(sqlstate::kNoTransaction, "SET LOCAL can only be used in transaction blocks");
      return transaction_.set(command.name, command.value, command.local);
    case kBegin:
    case kCommit:
    case kRollback:
    case kSavepoint:
    case kRelease:
    case kRollbackTo:
      return run_transaction_command(command, call);
    default:
      return run_cleanup_command(command);
  }
}

Failure Session::run_transaction_command(const Command& command, const QueryCall& call) {
  using enum Command::Kind;
  if (command.kind == kBegin) {
    if (transaction_.in_block())
      call.warn(sqlstate::kActiveTransaction, "there is already a transaction in progress");
    transaction_.begin(clock_.wall_ms());
    return command.value ? transaction_.set("transaction_isolation", command.value, true) : std::nullopt;
  }
  const bool ends = command.kind == kCommit || command.kind == kRollback;
  if (!transaction_.in_block() && (!ends || command.chain)) {
    return diagnostic(sqlstate::kNoTransaction, "{}{} can only be used in transaction blocks", command.tag,
                      command.chain                ? " AND CHAIN"
                      : command.kind == kSavepoint ? ""
                      : command.kind == kRelease   ? " SAVEPOINT"
                                                   : " TO SAVEPOINT");
  }
  if (command.kind == kSavepoint) return transaction_.add_savepoint(command.name);
  if (command.kind == kRelease) return transaction_.release(command.name);
  if (command.kind == kRollbackTo) {
    if (Failure failure = transaction_.roll_back_to(command.name)) return failure;
    portals_.close_cursors_after(transaction_.savepoint_serial());
    return std::nullopt;
  }
  if (!transaction_.in_block()) call.warn(sqlstate::kNoTransaction, "there is no transaction in progress");
  const std::string level = transaction_.isolation();
  portals_.end_transaction(command.kind == kCommit && !transaction_.failed());
  transaction_.end(command.kind == kCommit);
  if (!command.chain) return std::nullopt;
  transaction_.begin(clock_.wall_ms());
  return transaction_.set("transaction_isolation", level, true);
}

Failure Session::run_cleanup_command(const Command& command) {
  using enum Command::Kind;
  const bool discards = command.kind == kDiscardAll;
  if (discards && transaction_.in_block())
    return diagnostic(sqlstate::kActiveTransaction, "DISCARD ALL cannot run inside a transaction block");
  if (discards || command.kind == kResetAll) transaction_.reset_all();
  if (discards) transaction_.end(true);
  if (discards || command.kind == kCloseAll) portals_.close_all();
  if (discards || command.kind == kDeallocateAll)
    std::erase_if(statements_, [](const auto& entry) { return !entry.first.empty(); });
  if (command.kind == kClose && !portals_.close(command.name))
    return diagnostic(sqlstate::kUnknownPortal, R"(cursor "{}" does not exist)", excerpt(command.name));
  if (command.kind == kDeallocate && statements_.erase(command.name) == 0) {
    return diagnostic(sqlstate::kUnknownStatement, R"(prepared statement "{}" does not exist)",
                      excerpt(command.name));
  }
  return std::nullopt;
}

async::Task<Failure> Session::run_prepare(const Command& command) {
  auto statement = std::make_shared<Statement>(memory_);
  if (Failure failure = analyze(*statement, {*command.value}, command.types)) co_return failure;
  const Command::Kind kind = statement->command.kind;
  if ((kind != Command::Kind::kQuery && kind != Command::Kind::kSelect) || statement->command.wraps_query())
    co_return diagnostic(sqlstate::kSyntaxError, "syntax error in PREPARE: expected a query after AS");
  co_return co_await keep(command.name, std::move(statement), true);
}

}  // namespace strom::pg
