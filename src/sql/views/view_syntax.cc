#include "sql/views/view_syntax.h"

#include <fmt/format.h>

#include "sql/sql_tokens.h"
#include "text/sql_cursor.h"

namespace strom::sql {

namespace {

using ViewVerb = ViewStatement::Verb;

constexpr size_t kViewHeadLexemes = 8;

// Takes the words before IF or the name.
std::optional<ViewStatement> take_view_verb(text::SqlCursor& in, bool& recursive) {
  ViewStatement statement;
  if (in.take("CREATE")) {
    statement.replace = in.take("OR REPLACE");
    in.take("PERSISTENT");
    recursive = in.take("RECURSIVE");
  } else if (in.take("DROP")) {
    statement.verb = ViewVerb::kDrop;
  } else if (in.take("ALTER") || in.take("COMMENT ON")) {
    statement.verb = ViewVerb::kAlter;
  } else if (in.take("SHOW CREATE")) {
    statement.verb = ViewVerb::kShowCreate;
  } else if (!in.take("REFRESH") || !in.next_is("MATERIALIZED")) {
    return std::nullopt;
  }
  if (in.take("MATERIALIZED")) statement.verb = ViewVerb::kMaterialized;
  if (!in.take("VIEW")) return std::nullopt;
  return statement;
}

std::string column_list_of(const std::vector<std::string>& names) {
  std::string list;
  for (const std::string& name : names) list += (list.empty() ? " (" : ", ") + quoted_name(name);
  return list.empty() ? list : list + ")";
}

bool take_view_query(text::SqlCursor& in, bool recursive, ViewStatement& statement) {
  if (in.next_is("(")) {
    auto aliases = in.name_list();
    if (!aliases.ok()) return false;
    statement.aliases = *std::move(aliases);
  }
  if (!in.take("AS") || in.at_end()) return false;
  const size_t begin = in.position();
  while (!in.at_end()) in.skip();
  statement.query = in.text_since(begin);
  if (recursive) {
    statement.query =
        fmt::format("WITH RECURSIVE {0}{1} AS ({2}) FROM {0}", quoted_name(statement.name.back()),
                    column_list_of(statement.aliases), statement.query);
  }
  return true;
}

}  // namespace

std::optional<ViewStatement> parse_view_statement(std::string_view text) {
  bool recursive = false;
  // Other statements may be very long, so their beginning decides.
  std::optional<text::SqlCursor> in = text::SqlCursor::open(text, kViewHeadLexemes);
  if (!in || !take_view_verb(*in, recursive)) return std::nullopt;
  in = text::SqlCursor::open(text);
  if (!in) return std::nullopt;
  std::optional<ViewStatement> statement = take_view_verb(*in, recursive);
  if (!statement || statement->verb == ViewVerb::kMaterialized) return statement;
  if (statement->verb != ViewVerb::kShowCreate)
    statement->conditional = in->take(statement->verb == ViewVerb::kCreate ? "IF NOT EXISTS" : "IF EXISTS");
  auto name = in->dotted_name();
  if (!name.ok()) return std::nullopt;
  statement->name = *std::move(name);
  if (statement->verb == ViewVerb::kAlter) return statement;
  if (statement->verb == ViewVerb::kCreate && !take_view_query(*in, recursive, *statement))
    return std::nullopt;
  if (statement->verb == ViewVerb::kDrop && !in->take("CASCADE")) in->take("RESTRICT");
  if (!in->at_end()) return std::nullopt;
  return statement;
}

std::string create_statement_of(const model::NamedView& view) {
  return fmt::format("CREATE VIEW {}{} AS {}", quoted_name(SqlName{view.path.database, view.path.table}),
                     column_list_of(view.view.aliases), view.view.query);
}

}  // namespace strom::sql
