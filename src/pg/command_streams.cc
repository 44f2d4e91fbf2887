// The parsers of the statements that stream a query's rows: COPY, DECLARE, FETCH and MOVE.
#include "base/parse_integer.h"
#include "base/strings.h"
#include "pg/command_parts.h"
#include "pgwire/sqlstate.h"

namespace strom::pg {

using text::Lexeme;
using text::SqlCursor;

namespace {

// Blanks replace what precedes the query, so that the position of an error in it stays the same.
std::string query_in_place(std::string_view sql, const char* begin, const char* end) {
  return std::string(count_characters({sql.begin(), begin}), ' ').append(begin, end);
}

// `rest` starts with the parenthesis, and then follows the closing one.
Result<std::string> take_copied_query(std::string_view sql, std::string_view& rest) {
  const char* begin = rest.data() + 1;
  for (int depth = 0;;) {
    const Lexeme next = text::take_lexeme(rest);
    if (next.kind == Lexeme::Kind::kEnd)
      return make_error(ErrorCode::kInvalidConfig, "a bracket is not closed");
    depth += next.text == "(" ? 1 : next.text == ")" ? -1 : 0;
    if (depth == 0) return query_in_place(sql, begin, next.text.begin());
  }
}

Result<std::string> take_copied_table(SqlCursor& cursor) {
  const size_t start = cursor.position();
  for (bool first = true; first || cursor.take("."); first = false) STROM_TRY(take_identifier(cursor));
  const std::string_view table = cursor.text_since(start);
  if (!cursor.take("(")) return fmt::format("SELECT * FROM {}", table);
  const size_t list = cursor.position();
  for (bool first = true; first || cursor.take(","); first = false) STROM_TRY(take_identifier(cursor));
  std::string query = fmt::format("SELECT {} FROM {}", cursor.text_since(list), table);
  STROM_TRY(cursor.expect(")"));
  return query;
}

Error backward_fetch() {
  return make_error(
      pgwire::kNotSupported,
      "a cursor only moves forward: use NEXT, FORWARD, a positive count or ALL, or declare it again");
}

}  // namespace

Status parse_copy(std::string_view sql, Command& command) {
  std::string_view rest = sql;
  Lexeme next;
  for (int words = 0; words < 2; words += next.kind == Lexeme::Kind::kComment ? 0 : 1)
    next = text::take_lexeme(rest);
  const bool has_query = next.text == "(";
  if (next.kind != Lexeme::Kind::kEnd) rest = {next.text.begin(), sql.end()};
  if (has_query) command.value = STROM_TRY(take_copied_query(sql, rest));
  // A table may have thousands of columns.
  constexpr size_t kMaxLexemes = 65'536;
  std::optional<SqlCursor> cursor = SqlCursor::open(rest, kMaxLexemes);
  if (!cursor) return make_error(ErrorCode::kInvalidConfig, "a quote or bracket is not closed");
  if (!has_query) command.value = STROM_TRY(take_copied_table(*cursor));
  if (cursor->next_is("FROM")) {
    return make_error(pgwire::kNotSupported,
                      "COPY FROM is not supported; load files with `strom append` or `strom upsert`");
  }
  STROM_TRY(cursor->expect("TO"));
  if (!cursor->take("STDOUT"))
    return make_error(pgwire::kNotSupported,
                      R"(COPY writes only TO STDOUT; psql's \copy saves that to a file)");
  command.tag = "COPY";
  command.copy = STROM_TRY(take_copy_options(*cursor));
  return cursor->position() < kMaxLexemes ? cursor->expect_end() : cursor->unexpected("fewer columns");
}

Status parse_declare(std::string_view sql, SqlCursor& cursor, Command& command) {
  command.name = STROM_TRY(take_identifier(cursor));
  CursorOptions& options = command.cursor.emplace();
  while (!cursor.take("CURSOR")) {
    if (cursor.next_is("SCROLL"))
      return make_error(pgwire::kNotSupported, "SCROLL cursors are not supported");
    if (cursor.take("BINARY")) {
      options.is_binary = true;
    } else if (!cursor.take("NO SCROLL") && !cursor.take("INSENSITIVE") && !cursor.take("ASENSITIVE")) {
      return cursor.unexpected("CURSOR");
    }
  }
  options.with_hold = !cursor.take("WITHOUT HOLD") && cursor.take("WITH HOLD");
  STROM_TRY(cursor.expect("FOR"));
  if (cursor.at_end()) return cursor.unexpected("a query");
  command.value = query_in_place(sql, cursor.peek().text.begin(), sql.end());
  return {};
}

Status parse_fetch(SqlCursor& cursor, Command& command) {
  // A lone word is the cursor's name.
  if (cursor.peek(1).kind != Lexeme::Kind::kEnd) {
    if (cursor.next_is_any({"PRIOR", "FIRST", "LAST", "ABSOLUTE", "RELATIVE", "BACKWARD", "-"}))
      return backward_fetch();
    if (!cursor.take("NEXT")) cursor.take("FORWARD");
    cursor.take("+");
    if (cursor.take("ALL")) {
      command.count = SIZE_MAX;
    } else if (cursor.peek().kind == Lexeme::Kind::kNumber || cursor.next_is("-")) {
      const auto count = parse_integer<size_t>(cursor.peek().text, 1);
      if (!count) return backward_fetch();
      command.count = *count;
      cursor.skip();
    }
    if (!cursor.take("FROM")) cursor.take("IN");
  }
  command.name = STROM_TRY(take_identifier(cursor));
  return {};
}

// A reader blocks nobody, so the weakest lock needs no work.
Status parse_lock(SqlCursor& cursor, Command&) {
  cursor.take_until({"IN ACCESS SHARE MODE"});
  if (!cursor.take("IN ACCESS SHARE MODE"))
    return make_error(pgwire::kNotSupported,
                      "LOCK is supported only IN ACCESS SHARE MODE; the port runs queries");
  cursor.take("NOWAIT");
  return {};
}

}  // namespace strom::pg
