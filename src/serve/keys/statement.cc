#include "serve/keys/statement.h"

#include <algorithm>

#include "base/strings.h"
#include "serve/keys/keywords.h"
#include "serve/keys/operand_parser.h"
#include "serve/keys/sql_values.h"

namespace strom::serve {

namespace {

using text::Lexeme;

Lexeme take_uncommented(std::string_view& sql) {
  Lexeme next = text::take_lexeme(sql);
  while (next.kind == Lexeme::Kind::kComment) next = text::take_lexeme(sql);
  return next;
}

class KeyStatementParser {
 public:
  KeyStatementParser(text::SqlCursor& in, SqlDialect dialect)
      : in_(in), dialect_(dialect), operands_(in, dialect) {}

  Result<KeyStatement> parse() {
    statement_.explain = in_.take("EXPLAIN");
    statement_.analyze = statement_.explain && in_.take("ANALYZE");
    if (statement_.explain) in_.take("VERBOSE");
    if (dialect_ == SqlDialect::kDuckdb && in_.next_is("FROM")) {
      statement_.outputs.push_back({.column = {}, .all = true});
    } else {
      STROM_TRY(in_.expect("SELECT"));
      do {
        statement_.outputs.push_back(STROM_TRY(output()));
      } while (in_.take(","));
    }
    STROM_TRY(in_.expect("FROM"));
    statement_.table = STROM_TRY(path());
    if (in_.take("AS") || next_is_bare_alias()) statement_.alias = STROM_TRY(name());
    STROM_TRY(in_.expect("WHERE"));
    STROM_TRY(conjunction(0));
    if (in_.take("ORDER BY")) STROM_TRY(order());
    STROM_TRY(limits());
    STROM_TRY(in_.expect_end());
    statement_.parameters = operands_.parameters().highest;
    return std::move(statement_);
  }

 private:
  // After a dot or AS, a keyword is a name too.
  Result<KeyName> name(bool any_word = false) {
    const Lexeme& next = in_.peek();
    const bool quoted =
        next.kind == Lexeme::Kind::kQuotedName && next.text.front() == '"' && next.text.size() > 2;
    if (!quoted && (next.kind != Lexeme::Kind::kWord || (!any_word && is_special(next.text))))
      return in_.unexpected("a name");
    KeyName found{next.unquoted(), quoted};
    in_.skip();
    return found;
  }

  bool is_special(std::string_view word) const {
    if (is_reserved_keyword(word)) return true;
    if (dialect_ == SqlDialect::kDuckdb) return false;
    const std::string lower = to_lower(word);
    return std::ranges::count(kPostgresFunctions, lower) > 0;
  }

  bool next_is_bare_alias() const {
    const Lexeme& next = in_.peek();
    return next.kind == Lexeme::Kind::kQuotedName ||
           (next.kind == Lexeme::Kind::kWord && !is_keyword(next.text));
  }

  Result<KeyPath> path() {
    KeyPath parts{STROM_TRY(name())};
    while (!in_.next_is(". *") && parts.size() < 4 && in_.take(".")) parts.push_back(STROM_TRY(name(true)));
    return parts;
  }

  Result<KeyPath> column() {
    size_t depth = 0;
    while (depth < kMaxKeyNesting && in_.take("(")) ++depth;
    KeyPath parts = STROM_TRY(path());
    for (; depth > 0; --depth) STROM_TRY(in_.expect(")"));
    return parts;
  }

  Result<KeyStatement::Output> output() {
    if (in_.take("*")) return KeyStatement::Output{.column = {}, .all = true};
    const bool enclosed = in_.next_is("(");
    KeyStatement::Output found{.column = {}, .is_one = in_.take("1")};
    if (!found.is_one) found.column = STROM_TRY(column());
    found.all = !enclosed && found.column.size() == 1 && in_.take(". *");
    if (!found.all && (in_.take("AS") || next_is_bare_alias())) found.alias = STROM_TRY(name(true));
    return found;
  }

  Status conjunction(size_t depth) {
    do {
      STROM_TRY(term(depth));
    } while (in_.take("AND"));
    return {};
  }

  // A parenthesis may open a column, a value, a tuple or a conjunction, so each is tried.
  Status term(size_t depth) {
    if (in_.take("1 = 1")) return {};
    const size_t start = in_.position();
    const size_t conditions = statement_.conditions.size();
    const OperandParser::Parameters parameters = operands_.parameters();
    const auto rewind = [&] {
      in_.go_to(start);
      statement_.conditions.erase(statement_.conditions.begin() + static_cast<ptrdiff_t>(conditions),
                                  statement_.conditions.end());
      operands_.parameters() = parameters;
    };
    Status first = comparison();
    if (first.ok()) return {};
    rewind();
    if (reversed_comparison().ok()) return {};
    rewind();
    if (!in_.next_is("(") || depth == kMaxKeyNesting) return first;
    if (tuple_comparison().ok()) return {};
    rewind();
    in_.take("(");
    STROM_TRY(conjunction(depth + 1));
    return in_.expect(")");
  }

  Status comparison() {
    const bool negated = in_.take("NOT");
    KeyCondition found{.column = STROM_TRY(column())};
    if (in_.at_end() || in_.next_is_any({"AND", ")", "ORDER", "LIMIT"})) {
      found.operands.push_back({.literal = {!negated, model::DataType::boolean()}});
    } else if (negated) {
      return in_.unexpected("only a Boolean column after NOT");
    } else if (in_.take("IS NULL")) {
      found.kind = KeyCondition::Kind::kIsNull;
    } else if (in_.take("IS NOT NULL")) {
      found.kind = KeyCondition::Kind::kIsNotNull;
    } else if (in_.take("IN (")) {
      found.operands = STROM_TRY(operands_.list());
      STROM_TRY(in_.expect(")"));
    } else if (in_.take("= ANY (")) {
      found.kind = KeyCondition::Kind::kAny;
      found.operands.push_back(STROM_TRY(operands_.operand()));
      STROM_TRY(in_.expect(")"));
    } else if (in_.take("=")) {
      found.operands.push_back(STROM_TRY(operands_.operand()));
    } else {
      return in_.unexpected("=, IN or IS NULL");
    }
    statement_.conditions.push_back(std::move(found));
    return {};
  }

  Status reversed_comparison() {
    KeyOperand value = STROM_TRY(operands_.operand());
    STROM_TRY(in_.expect("="));
    statement_.conditions.push_back({.column = STROM_TRY(column()), .operands = {std::move(value)}});
    return {};
  }

  // Takes `(a, b) = (1, 2)` or `(a, b) IN ((1, 2))`.
  Status tuple_comparison() {
    STROM_TRY(in_.expect("("));
    std::vector<KeyPath> columns;
    do {
      columns.push_back(STROM_TRY(column()));
    } while (in_.take(","));
    const bool listed = in_.take(") IN ( (");
    if (!listed) STROM_TRY(in_.expect(") = ("));
    std::vector<KeyOperand> values = STROM_TRY(operands_.list());
    if (values.size() != columns.size()) return in_.unexpected("a value for each column");
    for (size_t i = 0; i < columns.size(); ++i) {
      statement_.conditions.push_back(
          {.column = std::move(columns[i]), .operands = {std::move(values[i])}, .in_tuple = true});
    }
    return in_.expect(listed ? ") )" : ")");
  }

  Status order() {
    do {
      KeyStatement::Order by{.column = STROM_TRY(path())};
      by.descending = !in_.take("ASC") && in_.take("DESC");
      const bool by_default = by.descending && dialect_ == SqlDialect::kPostgres;
      by.nulls_first = in_.take("NULLS FIRST") || (!in_.take("NULLS LAST") && by_default);
      statement_.order.push_back(std::move(by));
    } while (in_.take(","));
    return {};
  }

  Status limits() {
    if (in_.take("LIMIT")) statement_.limit = STROM_TRY(operands_.operand());
    if (in_.take("OFFSET")) {
      statement_.offset = STROM_TRY(operands_.operand());
      if (!in_.take("ROWS")) in_.take("ROW");
    }
    if (statement_.limit) return {};
    if (in_.take("LIMIT")) {
      statement_.limit = STROM_TRY(operands_.operand());
    } else if (in_.take("FETCH FIRST") || in_.take("FETCH NEXT")) {
      statement_.limit = STROM_TRY(operands_.operand());
      if (!in_.take("ROW ONLY")) STROM_TRY(in_.expect("ROWS ONLY"));
    }
    return {};
  }

  // PostgreSQL calls these without parentheses, even if the table has such a column.
  static constexpr std::string_view kPostgresFunctions[] = {
      "current_catalog", "current_date",      "current_role", "current_schema",
      "current_time",    "current_timestamp", "current_user", "localtime",
      "localtimestamp",  "session_user",      "user"};

  text::SqlCursor& in_;
  const SqlDialect dialect_;
  OperandParser operands_;
  KeyStatement statement_;
};

}  // namespace

Result<KeyStatement> parse_key_statement(std::string_view sql, SqlDialect dialect) {
  if (sql.size() > kMaxKeyQueryBytes)
    return make_error(kDeclined, "the statement is longer than {} bytes", kMaxKeyQueryBytes);
  if (sql.contains('\0') || !is_sql_text(sql))
    return make_error(kDeclined, "the statement is not UTF-8 text");
  std::optional<text::SqlCursor> in = text::SqlCursor::open(sql);
  if (!in) return make_error(kDeclined, "expected one complete statement");
  return KeyStatementParser(*in, dialect).parse();
}

bool explains_query(std::string_view sql) {
  if (!equal_ignoring_case(take_uncommented(sql).text, "EXPLAIN")) return false;
  Lexeme next = take_uncommented(sql);
  if (next.is_any_of("analyze")) next = take_uncommented(sql);
  if (next.is_any_of("verbose")) next = take_uncommented(sql);
  return next.is_any_of("select from with");
}

}  // namespace strom::serve
