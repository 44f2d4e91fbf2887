#include "sql/rewrite/outline.h"

#include <algorithm>

#include "sql/query_errors.h"
#include "sql/rewrite/token_reader.h"

namespace strom::sql {

namespace {

// Where an expression stands. Stars expand only at the top of a clause and inside COLUMNS(…).
enum class ExpressionPlace : uint8_t { kSelectList, kClause, kColumns, kNested };

// Each method reads a construct from the given position, and returns the position after it.
class OutlineParser {
 public:
  explicit OutlineParser(const TokenReader& in) : in_(in) {}

  SqlOutline parse(TokenRange all) && {
    statement(all, std::nullopt, false);
    return std::move(outline_);
  }

 private:
  // The progress within one block of a statement.
  struct Clauses {
    size_t block = 0;
    bool has_select = false;
    bool has_from = false;
    bool modifies = false;
    bool has_begun = false;  // From then on, DESC is a sort order and TABLE may be a label.
    ExpressionPlace place = ExpressionPlace::kClause;
  };

  QueryBlock& block(size_t index) { return outline_.blocks[index]; }

  size_t add_block(std::optional<size_t> parent, bool in_expression) {
    outline_.blocks.push_back({.parent = parent, .in_expression = in_expression});
    return outline_.blocks.size() - 1;
  }

  void statement(TokenRange range, std::optional<size_t> parent, bool in_expression) {
    const size_t outer_ctes = ctes_.size();
    Clauses clauses{add_block(parent, in_expression)};
    for (size_t i = range.begin; i < range.end;) {
      if (in_.is(i, {"UNION", "INTERSECT", "EXCEPT"})) {
        clauses = {add_block(parent, in_expression)};
        ++i;
      } else if (clauses.has_select && in_.word(i) == "AS" && in_.is_name(i + 1)) {
        i += 2;  // A label may be any keyword.
      } else {
        i = clause({i, range.end}, clauses);
      }
    }
    ctes_.resize(outer_ctes);
  }

  size_t clause(TokenRange rest, Clauses& clauses) {
    const size_t i = rest.begin;
    const std::string_view word = in_.word(i);
    if (in_.is(i, {"SELECT", "FROM", "ORDER", "RETURNING"})) clauses.has_begun = true;
    if (!clauses.has_begun) {
      if (const std::optional<size_t> next = opening_clause(rest, clauses)) return *next;
    }
    if (word == "SELECT") {
      clauses.has_select = true;
      clauses.place = ExpressionPlace::kSelectList;
      block(clauses.block).implicit_star.reset();
      const bool distinct_on = in_.word(i + 1) == "DISTINCT" && in_.word(i + 2) == "ON" && in_.opens(i + 3);
      if (!distinct_on) return i + 1;
      const size_t next = expression(i + 3, clauses.block, ExpressionPlace::kNested);
      list_start_ = next;
      return next;
    }
    const bool compares = in_.word(i - 1) == "DISTINCT" && in_.is(i - 2, {"IS", "NOT"});
    if ((word == "FROM" && !compares) || (word == "USING" && clauses.modifies && !clauses.has_from)) {
      const size_t next = from_clause({i + 1, rest.end}, clauses.block);
      if (!clauses.has_select && !clauses.modifies) block(clauses.block).implicit_star = next;
      clauses.has_from = true;
      clauses.place = ExpressionPlace::kClause;
      return next;
    }
    if (in_.ends_from_clause(i)) clauses.place = ExpressionPlace::kClause;
    return expression(i, clauses.block, clauses.place);
  }

  // Reads what may only stand before the SELECT and the FROM of a block.
  std::optional<size_t> opening_clause(TokenRange rest, Clauses& clauses) {
    const size_t i = rest.begin;
    if (in_.word(i) == "WITH") return with_clause(i + 1, clauses.block);
    if (in_.is(i, {"UPDATE", "DELETE", "MERGE"})) {
      clauses.has_begun = clauses.modifies = block(clauses.block).has_other_sources = true;
      return i + (in_.word(i + 1) == "FROM" ? 2 : 1);
    }
    if (in_.is(i, {"PIVOT", "UNPIVOT", "PIVOT_WIDER", "PIVOT_LONGER"})) {
      clauses.has_begun = true;
      return source(i + 1, clauses.block);
    }
    const bool leads = i == 0 || in_.is(i - 1, {"(", ")", "AS", "EXPLAIN", "ANALYZE", "UNION", "INTERSECT",
                                                "EXCEPT", "ALL", "DISTINCT", "NAME", "SUMMARIZE"});
    if (leads && in_.is(i, {"SHOW", "DESCRIBE", "DESC"})) return command(rest);
    if (!leads || !in_.is(i, {"TABLE", "SUMMARIZE"}) || in_.starts_query(i + 1)) return std::nullopt;
    NamedTable table = named_table(i + 1);
    if (table.name.parts.empty()) return std::nullopt;
    const size_t next = table.name.range.end;
    table.without_from = TokenRange{in_.word(i) == "TABLE" ? i : i + 1, next};
    block(clauses.block).tables.push_back(std::move(table));
    return next;
  }

  size_t with_clause(size_t i, size_t parent) {
    const bool recursive = in_.word(i) == "RECURSIVE" && !in_.is(i + 1, {"AS", "("});
    for (i += recursive ? 1 : 0; in_.is_name(i); ++i) {
      size_t body = in_.word(i + 1) == "(" ? in_.after(i + 1) : i + 1;
      if (in_.word(body) == "USING" && in_.word(body + 1) == "KEY" && in_.opens(body + 2))
        body = in_.after(body + 2);
      if (in_.word(body) != "AS") break;
      while (in_.is(body, {"AS", "NOT", "MATERIALIZED"})) ++body;
      if (in_.word(body) != "(") break;
      if (recursive) ctes_.push_back(in_.name(i));
      statement(in_.inside(body), parent, false);
      if (!recursive) ctes_.push_back(in_.name(i));
      i = in_.after(body);
      if (in_.word(i) != ",") break;
    }
    return i;
  }

  size_t command(TokenRange rest) {
    using Kind = CatalogCommand::Kind;
    const size_t i = rest.begin;
    CatalogCommand found{in_.word(i) == "SHOW" ? Kind::kShow : Kind::kDescribe, {}, {i, i + 1}};
    size_t name = i + 1;
    if (name == rest.end || in_.is(name, {";", "ALL"})) {
      found.kind = Kind::kAllTables;
      if (in_.word(name) == "ALL") found.range.end = name + (in_.word(name + 1) == "TABLES" ? 2 : 1);
    } else {
      if (in_.word(name) == "TABLES" && in_.word(name + 1) == "FROM") {
        found.kind = Kind::kTablesFrom;
        name += 2;
      } else if (in_.word(name) == "TABLE") {
        ++name;
      }
      WrittenName written = in_.qualified_name(name);
      if (written.parts.empty() || in_.starts_query(name)) return i + 1;
      found.name = std::move(written.parts);
      found.range.end = written.range.end;
    }
    outline_.commands.push_back(std::move(found));
    return outline_.commands.back().range.end;
  }

  size_t from_clause(TokenRange range, size_t index) {
    size_t first_table = block(index).tables.size();  // This is where the current chain of joins begins.
    size_t i = source(range.begin, index);
    while (i < range.end && !in_.ends_from_clause(i)) {
      const size_t tables = block(index).tables.size();
      if (in_.word(i) == ",") {
        first_table = tables;
        i = source(i + 1, index);
      } else if (in_.word(i) == "JOIN") {
        const bool filters = in_.is(i - 1, {"SEMI", "ANTI"});
        i = source(in_.word(i + 1) == "BY" && in_.opens(i + 2) ? in_.after(i + 2) : i + 1, index);
        for (size_t t = tables; filters && t < block(index).tables.size(); ++t)
          block(index).tables[t].in_star = false;
      } else if (in_.is(i, {"PIVOT", "UNPIVOT"})) {
        i = pivot_clause(i + 1, index, first_table);
      } else {
        if (in_.word(i) == "NATURAL") block(index).has_natural_join = true;
        i = expression(i, index, ExpressionPlace::kNested);
      }
    }
    return i;
  }

  // The pivoted tables are visible only inside the clause, so they move to a block of their own.
  size_t pivot_clause(size_t i, size_t outer, size_t first_table) {
    const size_t inner = add_block(outer, false);
    std::vector<NamedTable>& tables = block(outer).tables;
    block(inner).tables.assign(tables.begin() + static_cast<ptrdiff_t>(first_table), tables.end());
    tables.resize(first_table);
    block(outer).has_other_sources = true;
    while (in_.is(i, {"INCLUDE", "EXCLUDE", "NULLS"})) ++i;
    return in_.opens(i) ? expression(i, inner, ExpressionPlace::kNested) : i;
  }

  NamedTable named_table(size_t i) const {
    NamedTable table{in_.qualified_name(i), {}};
    if (table.name.parts.empty()) return table;
    table.binding = table.name.parts.back();
    const auto is_table = [&](const std::string& cte) { return equal_ignoring_case(cte, table.binding); };
    table.is_cte = table.name.parts.size() == 1 && std::ranges::any_of(ctes_, is_table);
    return table;
  }

  TokenRange alias_at(size_t i) const {
    const size_t name = in_.word(i) == "AS" ? i + 1 : i;
    if (name == i ? !in_.is_table_alias(i) : !in_.is_name(name)) return {i, i};
    return {i, in_.word(name + 1) == "(" ? in_.after(name + 1) : name + 1};
  }

  // Reads one table, function, subquery or parenthesized join, with its alias.
  size_t source(size_t i, size_t index) {
    std::optional<size_t> alias;
    if (in_.is_name(i) && in_.word(i + 1) == ":") alias = std::exchange(i, i + 2);
    if (in_.word(i) == "LATERAL") ++i;
    if (in_.word(i) == "(") return parenthesized_source(i, index, alias.has_value());
    NamedTable table = named_table(i);
    if (table.name.parts.empty() || in_.ends_from_clause(i)) return i;
    i = table.name.range.end;
    if (in_.word(i) == "(") {
      block(index).has_other_sources = true;
      i = expression(i, index, ExpressionPlace::kNested);
      return alias_at(in_.word(i) == "WITH" && in_.word(i + 1) == "ORDINALITY" ? i + 2 : i).end;
    }
    table.alias = alias_at(i);
    if (!table.alias.empty()) alias = in_.word(i) == "AS" ? i + 1 : i;
    if (alias) table.binding = in_.name(*alias);
    table.has_alias = alias.has_value();
    i = table.alias.end;
    if (in_.starts_at_clause(i)) {
      table.at = {i, in_.after(i + 1)};
      i = table.at.end;
    }
    block(index).tables.push_back(std::move(table));
    return i;
  }

  size_t parenthesized_source(size_t opening, size_t index, bool has_prefix) {
    const TokenRange alias = alias_at(in_.after(opening));
    const bool is_query = in_.holds_query(opening);
    if (is_query || has_prefix || !alias.empty()) block(index).has_other_sources = true;
    if (is_query) {
      statement(in_.inside(opening), index, false);
    } else if (has_prefix || !alias.empty()) {
      const size_t join = add_block(index, false);
      block(join).is_aliased_join = true;
      from_clause(in_.inside(opening), join);
    } else {
      from_clause(in_.inside(opening), index);
    }
    return alias.end;
  }

  // Reads one token, name or bracket of an expression.
  size_t expression(size_t i, size_t index, ExpressionPlace place) {
    if (in_.holds_query(i)) {
      statement(in_.inside(i), index, true);
    } else if (in_.opens(i)) {
      bracket(i, index, place);
    } else if (in_.word(i) == "*" && place != ExpressionPlace::kNested) {
      return star(i, index);
    } else if (in_.is_name(i) && !in_.is_kind(i, SqlToken::Kind::kString)) {
      return column(i, index, place);
    }
    return in_.after(i);
  }

  void bracket(size_t opening, size_t index, ExpressionPlace outer) {
    const TokenRange inside = in_.inside(opening);
    const bool columns = in_.word(opening - 1) == "COLUMNS" || outer == ExpressionPlace::kColumns;
    const bool is_pattern =
        inside.end == inside.begin + 1 && in_.is_kind(inside.begin, SqlToken::Kind::kString);
    const bool is_lambda = in_.word(inside.begin) == "LAMBDA" || in_.word(inside.begin + 1) == "->";
    const bool is_list = in_.word(inside.begin) == "[" && in_.after(inside.begin) == inside.end;
    const bool selects = in_.word(opening - 1) == "COLUMNS" && !inside.empty();
    if (selects && (is_pattern || is_lambda)) block(index).column_filters.push_back(inside);
    const size_t stars = block(index).stars.size();
    for (size_t i = inside.begin; i < inside.end;)
      i = expression(i, index, columns ? ExpressionPlace::kColumns : ExpressionPlace::kNested);
    if (selects && !is_pattern && !is_lambda && !is_list && block(index).stars.size() == stars)
      block(index).has_computed_filter = true;
  }

  size_t star(size_t i, size_t index) {
    const bool operand =
        i == list_start_ || in_.is(i - 1, {"SELECT", "DISTINCT", "ALL", "BY", ",", "(", "."});
    if (!operand || in_.word(i + 1) == "COLUMNS") return i + 1;
    Star found{i, in_.word(i - 1) == "." && in_.is_name(i - 2) ? in_.name(i - 2) : ""};
    const size_t list = i + 2;
    const bool subtracts =
        in_.starts_query(list) || in_.holds_query(list) || in_.is(list, {"ALL", "DISTINCT"});
    const bool excludes = in_.word(i + 1) == "EXCLUDE" || (in_.word(i + 1) == "EXCEPT" && !subtracts);
    if (excludes)
      found.excluded = {list, in_.opens(list) ? in_.after(list) : in_.qualified_name(list).range.end};
    block(index).stars.push_back(std::move(found));
    return excludes ? list : i + 1;
  }

  size_t column(size_t i, size_t index, ExpressionPlace place) {
    WrittenName name = in_.qualified_name(i);
    size_t next = name.range.end;
    const bool called = in_.word(next) == "(" && in_.word(next + 1) == ")";
    const bool is_current =
        in_.is(i, {"CURRENT_SCHEMA", "CURRENT_CATALOG"}) || (called && in_.word(i) == "CURRENT_DATABASE");
    if (is_current && name.parts.size() == 1 && in_.word(i - 1) != "AS" && !in_.is(next, {":", "."})) {
      next += called ? 2 : 0;
      const bool alone = in_.is(i - 1, {"SELECT", "DISTINCT", ","}) &&
                         (in_.is(next, {"", ",", ")", "FROM"}) || in_.ends_from_clause(next));
      outline_.current_names.push_back({{i, next}, alone && place == ExpressionPlace::kSelectList});
    } else if (name.parts.size() + (in_.word(next) == "." ? 1 : 0) >= 3 ||
               name.parts.back().starts_with("__")) {
      block(index).columns.push_back(std::move(name));
    }
    return next;
  }

  const TokenReader& in_;
  SqlOutline outline_;
  std::vector<std::string> ctes_;     // These are the ones in scope.
  std::optional<size_t> list_start_;  // This is the position after the last DISTINCT ON (…).
};

}  // namespace

Result<SqlOutline> outline_of(const SqlTokens& tokens) {
  const TokenReader reader(tokens);
  if (!reader.balanced()) return SqlOutline();
  if (reader.nesting() > kMaxSqlNesting) {
    return make_error(kQueryInvalid, "the statement nests brackets {} deep, expected at most {}",
                      reader.nesting(), kMaxSqlNesting);
  }
  return OutlineParser(reader).parse({0, tokens.size()});
}

}  // namespace strom::sql
