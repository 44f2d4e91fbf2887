#include "pg/command.h"

#include <algorithm>

#include "base/display_text.h"
#include "base/parse_integer.h"
#include "base/strings.h"
#include "pg/command_parts.h"
#include "pgwire/sqlstate.h"

namespace strom::pg {

using text::Lexeme;
using text::SqlCursor;

namespace {

constexpr size_t kMaxCommandLexemes = 4096;
constexpr size_t kMaxParameters = 65535;

Status parse_begin(SqlCursor& cursor, Command& command) {
  if (!cursor.take("WORK")) cursor.take("TRANSACTION");
  return take_transaction_modes(cursor, command);
}

Status parse_start(SqlCursor& cursor, Command& command) {
  STROM_TRY(cursor.expect("TRANSACTION"));
  return take_transaction_modes(cursor, command);
}

Status parse_name(SqlCursor& cursor, Command& command) {
  command.name = STROM_TRY(take_identifier(cursor));
  return {};
}

Status parse_release(SqlCursor& cursor, Command& command) {
  if (cursor.peek(1).is_name()) STROM_TRY(cursor.expect("SAVEPOINT"));
  return parse_name(cursor, command);
}

Status parse_end(SqlCursor& cursor, Command& command) {
  if (!cursor.take("WORK")) cursor.take("TRANSACTION");
  if (command.kind == Command::Kind::kRollback && cursor.take("TO")) {
    command.kind = Command::Kind::kRollbackTo;
    return parse_release(cursor, command);
  }
  command.chain = !cursor.take("AND NO CHAIN") && cursor.take("AND CHAIN");
  return {};
}

Status parse_discard(SqlCursor& cursor, Command& command) {
  if (cursor.take("ALL")) return {};
  command.kind = Command::Kind::kNothing;
  for (const std::string_view tag : {"DISCARD PLANS", "DISCARD SEQUENCES", "DISCARD TEMP"}) {
    command.tag = tag;
    if (cursor.take(tag.substr(tag.find(' ') + 1))) return {};
  }
  return cursor.take("TEMPORARY") ? Status() : cursor.unexpected("ALL, PLANS, SEQUENCES or TEMP");
}

Status parse_deallocate(SqlCursor& cursor, Command& command) {
  if (cursor.peek(1).is_name()) STROM_TRY(cursor.expect("PREPARE"));
  if (!cursor.take("ALL")) return parse_name(cursor, command);
  command = {.kind = Command::Kind::kDeallocateAll, .tag = "DEALLOCATE ALL"};
  return {};
}

Status parse_close(SqlCursor& cursor, Command& command) {
  if (!cursor.take("ALL")) return parse_name(cursor, command);
  command = {.kind = Command::Kind::kCloseAll, .tag = "CLOSE CURSOR ALL"};
  return {};
}

Status parse_unlisten(SqlCursor& cursor, Command& command) {
  return cursor.take("*") ? Status() : parse_name(cursor, command);
}

Result<pgwire::Oid> take_type(SqlCursor& cursor) {
  std::string name;
  bool is_array = false;
  for (; !cursor.at_end() && !cursor.next_is_any({",", ")"}); cursor.skip()) {
    is_array = is_array || cursor.next_is("[");
    if (cursor.peek().is_name()) name += (name.empty() ? "" : " ") + to_lower(cursor.peek().unquoted());
  }
  if (name == "unknown") return pgwire::oid::kUnspecified;
  name = name == "int" ? "int4" : name == "float" ? "float8" : name == "decimal" ? "numeric" : name;
  for (const pgwire::ScalarType& type : pgwire::scalar_types()) {
    if (name == type.name || name == type.sql_name) return is_array ? type.array : type.oid;
  }
  return make_error(pgwire::kNotSupported, R"(parameter type "{}" is not supported)", excerpt(name));
}

// The cursor may hold only the start of the query, so the caller takes it from the text.
Status parse_prepare(SqlCursor& cursor, Command& command) {
  STROM_TRY(parse_name(cursor, command));
  if (cursor.take("(")) {
    do {
      command.types.push_back(STROM_TRY(take_type(cursor)));
    } while (cursor.take(","));
    STROM_TRY(cursor.expect(")"));
  }
  STROM_TRY(cursor.expect("AS"));
  return cursor.at_end() ? cursor.unexpected("a query") : Status();
}

Status parse_execute(SqlCursor& cursor, Command& command) {
  STROM_TRY(parse_name(cursor, command));
  if (!cursor.take("(")) return {};
  do {
    Result<Operand> argument = take_operand(cursor);
    if (!argument.ok() || argument->parameter != 0 || !cursor.next_is_any({",", ")"}))
      return make_error(pgwire::kNotSupported, "the arguments of EXECUTE must be literals without casts");
    command.arguments.push_back(*std::move(argument));
  } while (cursor.take(","));
  return cursor.expect(")");
}

struct CommandSyntax {
  std::string_view keyword;
  Command::Kind kind;
  std::string_view tag;
  Status (*parse)(SqlCursor&, Command&);
};

constexpr CommandSyntax kCommandSyntaxes[] = {
    {"SELECT", Command::Kind::kQuery, "SELECT", parse_select},
    {"BEGIN", Command::Kind::kBegin, "BEGIN", parse_begin},
    {"START", Command::Kind::kBegin, "START TRANSACTION", parse_start},
    {"COMMIT", Command::Kind::kCommit, "COMMIT", parse_end},
    {"END", Command::Kind::kCommit, "COMMIT", parse_end},
    {"ROLLBACK", Command::Kind::kRollback, "ROLLBACK", parse_end},
    {"ABORT", Command::Kind::kRollback, "ROLLBACK", parse_end},
    {"SAVEPOINT", Command::Kind::kSavepoint, "SAVEPOINT", parse_name},
    {"RELEASE", Command::Kind::kRelease, "RELEASE", parse_release},
    {"SET", Command::Kind::kSet, "SET", parse_set},
    {"RESET", Command::Kind::kSet, "RESET", parse_reset},
    {"SHOW", Command::Kind::kShow, "SHOW", parse_show},
    {"DISCARD", Command::Kind::kDiscardAll, "DISCARD ALL", parse_discard},
    {"PREPARE", Command::Kind::kPrepare, "PREPARE", parse_prepare},
    {"EXECUTE", Command::Kind::kExecute, "EXECUTE", parse_execute},
    {"DEALLOCATE", Command::Kind::kDeallocate, "DEALLOCATE", parse_deallocate},
    {"CLOSE", Command::Kind::kClose, "CLOSE CURSOR", parse_close},
    {"FETCH", Command::Kind::kFetch, "FETCH", parse_fetch},
    {"MOVE", Command::Kind::kMove, "MOVE", parse_fetch},
    {"LOCK", Command::Kind::kNothing, "LOCK TABLE", parse_lock},
    {"UNLISTEN", Command::Kind::kNothing, "UNLISTEN", parse_unlisten},
};

Failure syntax_failure(std::string_view keyword, const Status& parsed) {
  if (parsed.ok()) return std::nullopt;
  if (parsed.code() == pgwire::kNotSupported) return pgwire::diagnostic_of(parsed.error());
  return diagnostic(sqlstate::kSyntaxError, "syntax error in {}: {}", keyword, parsed.error().message);
}

Failure parse_cursor(std::string_view sql, Command& command) {
  constexpr size_t kHeadLexemes = 16;
  std::optional<SqlCursor> cursor = SqlCursor::open(sql, kHeadLexemes);
  if (!cursor) return diagnostic(sqlstate::kSyntaxError, "syntax error: a quote or bracket is not closed");
  cursor->skip();
  return syntax_failure("DECLARE", parse_declare(sql, *cursor, command));
}

Failure parse_with(const CommandSyntax& syntax, std::string_view sql, Command& command) {
  std::optional<SqlCursor> cursor = SqlCursor::open(sql, kMaxCommandLexemes);
  if (!cursor) return diagnostic(sqlstate::kSyntaxError, "syntax error: a quote or bracket is not closed");
  cursor->skip();
  command.kind = syntax.kind;
  command.tag = syntax.tag;
  Status parsed = syntax.parse(*cursor, command);
  if (parsed.ok() && command.kind == Command::Kind::kPrepare) {
    command.value = std::string(cursor->peek().text.begin(), sql.end());
    command.types.resize(std::max(command.types.size(), std::exchange(command.parameters, 0)));
    return std::nullopt;
  }
  if (parsed.ok() && command.kind != Command::Kind::kQuery) parsed = cursor->expect_end();
  if (parsed.ok() && cursor->position() >= kMaxCommandLexemes) {
    return diagnostic(sqlstate::kLimitExceeded, "a {} statement may have at most {} tokens", syntax.keyword,
                      kMaxCommandLexemes - 1);
  }
  return syntax_failure(syntax.keyword, parsed);
}

// A SELECT that reads a table needs no further look, which saves a query by key a pass over its text.
bool may_be_own_select(std::string_view sql) {
  constexpr size_t kMaxLexemes = 256;
  for (size_t count = 0; count < kMaxLexemes; ++count) {
    const Lexeme next = text::take_lexeme(sql);
    if (next.open || equal_ignoring_case(next.text, "from")) return false;
    if (next.kind == Lexeme::Kind::kEnd) return true;
  }
  return false;
}

}  // namespace

std::optional<StatementText> StatementSplitter::next() {
  constexpr size_t kLexemesPerCall = 8192;
  for (size_t count = 0; count < kLexemesPerCall; ++count) {
    const Lexeme lexeme = text::take_lexeme(rest_);
    if (lexeme.kind == Lexeme::Kind::kEnd || lexeme.text == ";") {
      const char* begin = std::exchange(begin_, rest_.data());
      if (const char* end = std::exchange(end_, nullptr)) {
        return StatementText{
            {begin, end}, std::exchange(parameters_, 0), static_cast<size_t>(comments_end_ - end)};
      }
      if (lexeme.kind == Lexeme::Kind::kEnd) return StatementText{};
      continue;
    }
    comments_end_ = rest_.data();
    if (lexeme.kind != Lexeme::Kind::kComment || lexeme.open) end_ = rest_.data();
    if (lexeme.kind != Lexeme::Kind::kParameter || lexeme.text.size() < 2 || lexeme.text[0] != '$') continue;
    if (lexeme.text[1] < '0' || lexeme.text[1] > '9') continue;
    const auto number = parse_integer<size_t>(lexeme.text.substr(1), 1, kMaxParameters);
    parameters_ = std::max(parameters_, number.value_or(SIZE_MAX));
  }
  return std::nullopt;
}

Failure parse_command(const StatementText& text, Command& command) {
  if (text.parameters > kMaxParameters)
    return diagnostic(sqlstate::kUnknownParameter, "invalid parameter; expected $1 to ${}", kMaxParameters);
  const std::string_view sql = text.sql;
  command.kind = sql.empty() ? Command::Kind::kEmpty : Command::Kind::kQuery;
  command.parameters = text.parameters;
  std::optional<SqlCursor> start = SqlCursor::open(sql, 1);
  if (sql.empty() || !start) return std::nullopt;
  if (start->next_is("SELECT") && !may_be_own_select(sql)) return std::nullopt;
  for (const CommandSyntax& syntax : kCommandSyntaxes) {
    if (start->next_is(syntax.keyword)) return parse_with(syntax, sql, command);
  }
  if (start->next_is("COPY")) return syntax_failure("COPY", parse_copy(sql, command));
  if (start->next_is("DECLARE")) return parse_cursor(sql, command);
  if (start->next_is("EXPLAIN")) command.tag = "EXPLAIN";
  constexpr size_t kRefusalLexemes = 4;
  std::optional<SqlCursor> words = SqlCursor::open(sql, kRefusalLexemes);
  return words ? refusal_of(*words) : std::nullopt;
}

}  // namespace strom::pg
