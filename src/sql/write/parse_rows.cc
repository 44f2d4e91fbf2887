// Parses INSERT, UPDATE and DELETE after the table's name.
#include <algorithm>

#include "base/strings.h"
#include "base/text_cursor.h"
#include "sql/query_errors.h"
#include "sql/write/statement_parts.h"

namespace strom::sql {

namespace {

// Looks past any opening parentheses.
bool starts_query(text::SqlCursor& in) {
  const size_t begin = in.position();
  while (in.next_is("(")) in.go_to(in.position() + 1);
  const bool is_query = in.next_is_any({"SELECT", "FROM", "WITH", "VALUES (", "TABLE", "PIVOT", "UNPIVOT",
                                        "PIVOT_WIDER", "PIVOT_LONGER", "DESCRIBE", "SHOW", "SUMMARIZE"});
  in.go_to(begin);
  return is_query;
}

Result<SqlExpression> take_expression(text::SqlCursor& in,
                                      std::initializer_list<text::SqlCursor::Phrase> stops) {
  using enum SqlExpression::Kind;
  const size_t begin = in.position();
  const bool null = in.next_is_any({"NULL", "DEFAULT"});
  const bool negative = in.next_is("-") && in.peek(1).text.data() == in.peek().text.data() + 1;
  const text::Lexeme::Kind first = in.peek(negative ? 1 : 0).kind;
  const std::string_view text = in.take_until(stops);
  const size_t length = in.position() - begin;
  if (length == 0) return in.unexpected("an expression");
  if (first == text::Lexeme::Kind::kNumber && length == (negative ? 2U : 1U))
    return SqlExpression{kNumber, text};
  if (length > 1) return SqlExpression{kOther, text};
  if (null) return SqlExpression{kNull, "NULL"};
  if (first == text::Lexeme::Kind::kString) return SqlExpression{kString, text};
  return SqlExpression{first == text::Lexeme::Kind::kParameter ? kParameter : kOther, text};
}

Result<std::vector<SqlExpression>> take_tuple(text::SqlCursor& in) {
  STROM_TRY(in.expect("("));
  std::vector<SqlExpression> values;
  do {
    values.push_back(STROM_TRY(take_expression(in, {","})));
  } while (in.take(",") && !in.next_is(")"));
  STROM_TRY(in.expect(")"));
  return values;
}

// Returns no rows unless the rest of the statement is a VALUES list.
std::vector<std::vector<SqlExpression>> take_values(text::SqlCursor& in) {
  if (!in.take("VALUES")) return {};
  std::vector<std::vector<SqlExpression>> rows;
  do {
    auto row = take_tuple(in);
    if (!row.ok()) return {};
    rows.push_back(*std::move(row));
  } while (in.take(",") && !in.at_end());
  if (!in.at_end()) return {};
  return rows;
}

Status take_alias(text::SqlCursor& in, ChangeStatement& change) {
  if (in.at_end() || in.next_is_any({"SET", "USING", "WHERE", "RETURNING"})) return {};
  in.take("AS");
  // A clause must not pass as an alias, since the statement would change every row. A word that is not ASCII
  // may be several, with invisible characters between them.
  const text::Lexeme& next = in.peek();
  const bool ascii = std::ranges::all_of(next.text, [](unsigned char c) { return c < 0x80; });
  if ((!ascii && next.kind == text::Lexeme::Kind::kWord) || next.kind == text::Lexeme::Kind::kString ||
      in.next_is_any({"SET", "USING", "WHERE", "RETURNING", "LIMIT", "ORDER", "FROM", "AND", "ON"}))
    return in.unexpected("an alias or a clause");
  change.alias = STROM_TRY(in.name());
  return {};
}

// The values of SET become a select list, where these functions would repeat or drop rows.
Status check_single_value(const SqlExpression& value) {
  for (std::optional<text::SqlCursor> in = text::SqlCursor::open(value.text); in && !in->at_end();) {
    if (in->next_is_any({"( SELECT", "( FROM", "( WITH"})) {
      in->skip();
      continue;
    }
    std::string_view name = in->peek().text;
    if (in->peek().kind == text::Lexeme::Kind::kQuotedName) name = name.substr(1, name.size() - 2);
    in->go_to(in->position() + 1);
    if (!in->next_is("(")) continue;
    for (const std::string_view function :
         {"unnest", "unlist", "generate_subscripts", "regexp_split_to_table"}) {
      if (same_word(name, function))
        return make_error(kQueryInvalid, "SET needs one value for each row, but {} returns several",
                          function);
    }
  }
  return {};
}

Status take_assignment(text::SqlCursor& in, ChangeStatement& change) {
  if (!in.next_is("(")) {
    change.columns.push_back(STROM_TRY(in.name()));
    if (in.next_is(".")) return in.unexpected("'=' after a column's name, without a table or a field");
    STROM_TRY(in.expect("="));
    change.values.push_back(STROM_TRY(take_expression(in, {",", "FROM", "WHERE", "RETURNING"})));
    return {};
  }
  for (std::string& column : STROM_TRY(in.name_list())) change.columns.push_back(std::move(column));
  STROM_TRY(in.expect("="));
  if (starts_query(in)) return in.unexpected("one expression for each column; join a query with FROM");
  in.take("ROW");
  for (const SqlExpression& value : STROM_TRY(take_tuple(in))) change.values.push_back(value);
  if (change.values.size() == change.columns.size()) return {};
  return make_error(kQueryInvalid, "SET has {} columns, but {} values", change.columns.size(),
                    change.values.size());
}

Status take_selection(text::SqlCursor& in, text::SqlCursor::Phrase joining, ChangeStatement& change) {
  if (in.take(joining)) {
    change.from = in.take_until({"WHERE", "RETURNING", "UNION", "EXCEPT", "INTERSECT"});
    if (change.from.empty()) return in.unexpected("a table");
  }
  if (!in.take("WHERE")) return {};
  // In parentheses, these words would turn the condition into a subquery.
  if (in.next_is_any({"SELECT", "FROM", "WITH"})) return in.unexpected("a condition");
  change.condition = in.take_until({"RETURNING", "ORDER BY", "LIMIT"});
  return change.condition.empty() ? in.unexpected("a condition") : Status();
}

// Removes PURGE from the end of a condition, unless it is an operand there.
bool take_final_purge(std::string_view& condition) {
  std::optional<text::SqlCursor> in = text::SqlCursor::open(condition);
  if (!in) return false;
  while (in->peek(2).kind != text::Lexeme::Kind::kEnd) in->go_to(in->position() + 1);
  const text::Lexeme previous = in->peek();
  const bool ends_operand =
      previous.kind == text::Lexeme::Kind::kSymbol
          ? previous.is_any_of(") ] }")
          : !previous.is_any_of("and or not in like ilike glob to from escape zone collate");
  if (!ends_operand || !in->peek(1).is_any_of("purge")) return false;
  condition = {condition.begin(), previous.text.end()};
  return true;
}

}  // namespace

Result<std::string_view> parse_inner_query(text::SqlCursor& in) {
  const size_t begin = in.position();
  const bool changes_rows = in.next_is("WITH") && parse_head(in).has_value();
  in.go_to(begin);
  if (changes_rows || !starts_query(in)) return in.unexpected("a query or VALUES");
  in.skip();
  in.take_until(
      {"RETURNING", "ON CONFLICT (", "ON CONFLICT DO", "ON CONFLICT ON", "WITH DATA", "WITH NO DATA"});
  return in.text_since(begin);
}

Result<InsertStatement> parse_insert(text::SqlCursor& in) {
  InsertStatement insert;
  if (in.take("AS")) STROM_TRY(in.name());
  if (in.next_is("PARTITION (") && in.take("PARTITION")) insert.partition = STROM_TRY(parse_partition(in));
  insert.by_name = !in.take("BY POSITION") && in.take("BY NAME");
  if (!insert.by_name && in.next_is("(") && !starts_query(in)) insert.columns = STROM_TRY(in.name_list());
  if (in.next_is("DEFAULT VALUES"))
    return make_error(kQueryInvalid, "DEFAULT VALUES is not supported, since columns have no defaults");
  const size_t begin = in.position();
  if (!insert.by_name) insert.values = take_values(in);
  in.go_to(begin);
  insert.query = STROM_TRY(parse_inner_query(in));
  for (const auto& row : insert.values) {
    if (row.size() == insert.values.front().size()) continue;
    return make_error(kQueryInvalid, "the rows of VALUES differ in length: expected {} values, found {}",
                      insert.values.front().size(), row.size());
  }
  return insert;
}

Result<ChangeStatement> parse_update(text::SqlCursor& in) {
  ChangeStatement update;
  STROM_TRY(take_alias(in, update));
  STROM_TRY(in.expect("SET"));
  do {
    STROM_TRY(take_assignment(in, update));
  } while (in.take(","));
  for (const SqlExpression& value : update.values) STROM_TRY(check_single_value(value));
  STROM_TRY(take_selection(in, "FROM", update));
  return update;
}

Result<ChangeStatement> parse_delete(text::SqlCursor& in) {
  ChangeStatement removal;
  const auto take_purge = [&] { return in.peek(1).kind == text::Lexeme::Kind::kEnd && in.take("PURGE"); };
  removal.purge = take_purge();
  const bool purge_is_early = in.next_is("PURGE WHERE");
  STROM_TRY(take_alias(in, removal));
  STROM_TRY(take_selection(in, "USING", removal));
  // An alias of that name which the condition never uses is the keyword.
  if (purge_is_early && !to_lower(removal.condition).contains("purge")) {
    removal.alias.reset();
    removal.purge = true;
  }
  removal.purge = removal.purge || take_purge() || take_final_purge(removal.condition);
  return removal;
}

}  // namespace strom::sql
