#include "sql/views/view_expander.h"

#include <algorithm>

#include <arrow/type.h>
#include <fmt/ranges.h>

#include "base/contains.h"
#include "base/display_text.h"
#include "sql/corrections/json_on_bytes.h"
#include "sql/duckdb_tables.h"
#include "sql/query_errors.h"
#include "sql/rewrite/text_edits.h"
#include "sql/rewrite/token_reader.h"
#include "sql/sql_names.h"
#include "sql/views/query_tree.h"

namespace strom::sql {

namespace {

constexpr std::string_view kProtectedPrefix = "strom:";

Error foreign_source(const SqlName& name) {
  return make_error(kQueryInvalid, "it reads {}, which is no table or view of the cluster",
                    excerpt(fmt::to_string(fmt::join(name, ".")), 200));
}

Error too_deep_view() {
  return make_error(kQueryInvalid, "it nests views more than {} levels deep", kMaxViewDepth);
}

// Returns the position in `now` of each stored column. As in PostgreSQL, a column that a table has gained
// since is left out.
Result<std::vector<size_t>> find_view_columns(const model::NamedView& view,
                                              const std::vector<model::StoredView::Column>& now,
                                              bool has_star) {
  const std::vector<model::StoredView::Column>& stored = view.view.columns;
  std::vector<size_t> positions;
  for (size_t i = 0; i < stored.size(); ++i) {
    // Without a star the position is reliable, while a later DuckDB may name an expression differently.
    const auto column = has_star || now.size() != stored.size()
                            ? std::ranges::find(now, stored[i].name, &model::StoredView::Column::name)
                            : now.begin() + static_cast<ptrdiff_t>(i);
    if (column == now.end())
      return make_error(kQueryInvalid, "its column {} no longer exists", excerpt(stored[i].name, 200));
    positions.push_back(static_cast<size_t>(column - now.begin()));
  }
  return positions;
}

// Returns the query under the names that the view gave its columns.
Result<std::string> select_view_columns(const model::NamedView& view, const std::string& query,
                                        const std::vector<model::StoredView::Column>& now, bool has_star) {
  const std::vector<size_t> found = STROM_TRY(find_view_columns(view, now, has_star));
  std::vector<std::string> shown = sql_column_names(view.view.visible_columns());
  for (size_t i = 0; i < found.size(); ++i)
    shown[i] = fmt::format("c{} AS {}", found[i], quoted_name(shown[i]));
  std::vector<std::string> positions;
  positions.reserve(now.size());
  for (size_t i = 0; i < now.size(); ++i) positions.push_back(fmt::format("c{}", i));
  // The names are qualified, because an alias such as c1 would otherwise hide a position.
  return fmt::format("SELECT v.{} FROM ({}) AS v({})", fmt::join(shown, ", v."), query,
                     fmt::join(positions, ", "));
}

}  // namespace

SqlName protected_name(const model::TablePath& path) {
  return {"system", "main", fmt::format("{}{}:{}", kProtectedPrefix, path.database, path.table)};
}

std::optional<model::TablePath> parse_protected_name(const SqlName& name) {
  if (name.size() != 3 || name[0] != "system" || name[1] != "main" || !name[2].starts_with(kProtectedPrefix))
    return std::nullopt;
  const std::string rest = name[2].substr(kProtectedPrefix.size());
  const size_t colon = rest.find(':');
  if (colon == std::string::npos) return std::nullopt;
  return model::TablePath{rest.substr(0, colon), rest.substr(colon + 1)};
}

struct ViewExpander::Checker {
  Checker(const scan::Source& original, ViewExpander& views)
      : source(original), catalog(*source, "", &views) {
    follow(original);
  }

  // A query worker may replace its connection between two requests.
  void follow(const scan::Source& original) {
    source.emplace(original).warn = nullptr;  // The session itself warns when it binds the tables.
  }

  Status start() {
    session = STROM_TRY(DuckdbSession::create());
    STROM_TRY(session->strings("SET threads = 1"));
    STROM_TRY(register_tables(session->connection(), access));
    return session->configure({.locked = true});
  }

  Result<QueryTree> tree_of(const std::string& query) const {
    const auto json = STROM_TRY(session->strings(
        fmt::format("SELECT json_serialize_sql({}, skip_null := true, skip_empty := true)::VARCHAR",
                    string_literal(query))));
    return inspect_view_query(json.empty() ? "" : json.front());
  }

  // Returns a query of the same rows whose columns have distinct names, and which can be put in parentheses.
  Result<std::string> enclosed(const std::string& query) const {
    const SqlTokens tokens = STROM_TRY(session->tokenize(query));
    STROM_TRY(session->parse(query));
    if (tokens.empty() || std::ranges::count(tokens, SqlToken::Kind::kTerminator, &SqlToken::kind) > 0)
      return make_error(kQueryInvalid, "it is not exactly one query");
    return fmt::format("FROM ({})", TextEdits(query, tokens).text_of({0, tokens.size()}));
  }

  // Returns the table or view that a name in a query means.
  Result<model::TablePath> resolve(const SqlName& name) {
    if (const auto table = STROM_TRY(catalog.reference(name))) {
      const std::string& database = table->table().path.database;
      return model::TablePath{database, table->name().substr(database.size() + 1)};
    }
    if (const auto view = STROM_TRY(catalog.view(name))) return view->path;
    return foreign_source(name);
  }

  // Gives each table its protected name. It also states the order of nulls, which the PostgreSQL port
  // changes.
  Result<std::string> protect(const std::string& query) {
    const SqlTokens tokens = STROM_TRY(session->tokenize(query));
    const TokenReader in(tokens);
    TextEdits edits(query, tokens);
    const SqlOutline outline = STROM_TRY(outline_of(tokens));
    if (!outline.commands.empty()) return make_error(kQueryInvalid, "it has SHOW or DESCRIBE");
    for (const QueryBlock& block : outline.blocks) {
      for (const NamedTable& table : block.tables) {
        if (table.is_cte || is_recurring(table)) continue;
        const model::TablePath path = STROM_TRY(resolve(table.name.parts));
        edits.replace(
            table.without_from.value_or(table.name.range),
            fmt::format("{}{}{}", table.without_from ? "FROM " : "", quoted_name(protected_name(path)),
                        table.has_alias ? "" : " AS " + quoted_name(table.binding)));
      }
    }
    for (size_t i = 1; i < tokens.size(); ++i) {
      if (in.is(i, {"DESC", "DESCENDING"}) && !in.is(i - 1, {"AS", "(", ",", "BY", "SELECT"}) &&
          tokens[i].kind == SqlToken::Kind::kKeyword && in.word(i + 1) != "NULLS")
        edits.insert_after(i, "NULLS LAST");
    }
    return std::move(edits).apply();
  }

  // A name that fails to bind here could otherwise mean a column of the reader's query.
  Result<std::vector<model::StoredView::Column>> columns_of(const std::string& query,
                                                            const SqlTokens& written) {
    const DuckdbStatement statement = STROM_TRY(session->parse(query));
    access.written = {&written};
    access.direct.begin_binding();
    const auto described = session->describe(statement);
    access.direct.end();
    access.written.clear();
    if (!described.ok()) return catalog.explain(described.error());
    if (described->schema == nullptr) return make_error(kQueryInvalid, "its columns depend on the data");
    std::vector<model::StoredView::Column> columns;
    for (const auto& field : described->schema->fields())
      columns.push_back({field->name(), described->types.at(columns.size())});
    return columns;
  }

  static bool is_recurring(const NamedTable& table) {
    return table.name.parts.size() == 2 && equal_ignoring_case(table.name.parts[0], "recurring");
  }

  std::optional<scan::Source> source;  // It always has a value.
  SqlCatalog catalog;
  TableAccess access{catalog};
  std::unique_ptr<DuckdbSession> session;
};

ViewExpander::ViewExpander(const scan::Source& source, SqlCatalog& session)
    : source_(source), session_(session) {}
ViewExpander::~ViewExpander() = default;

void ViewExpander::begin_statement() {
  expansions_.clear();
  if (checker_ == nullptr) return;
  checker_->follow(source_);
  checker_->catalog.begin_statement();
}

void ViewExpander::set_for_query(bool is_for_query) {
  if (open_.empty() && std::exchange(is_for_query_, is_for_query) != is_for_query) begin_statement();
}

Result<std::string> ViewExpander::query_of(const model::NamedView& view) {
  set_for_query(true);
  // The checker asks while it binds a view, whose sources have been expanded before.
  const bool for_checker = !open_.empty();
  if (for_checker && !expansions_.contains(view.path)) return foreign_source({view.path.to_string()});
  auto query = [&]() -> Result<std::string> {
    const Expansion& expansion = *STROM_TRY(expansion_of(view));
    const std::string inner = for_checker ? expansion.query : STROM_TRY(avoid_macros(expansion));
    return select_view_columns(view, inner, expansion.columns, expansion.has_star);
  }();
  if (query.ok()) return query;
  const Error error = query.code() == kQueryInvalid ? query.error() : query_failure(query.error());
  return in_context(error, "failed to read view {}", view.path);
}

Result<std::vector<model::StoredView::Column>> ViewExpander::columns_of(const model::NamedView& view) {
  set_for_query(false);
  const Expansion& expansion = *STROM_TRY(expansion_of(view));
  const std::vector<size_t> found = STROM_TRY(find_view_columns(view, expansion.columns, expansion.has_star));
  std::vector<model::StoredView::Column> columns = view.view.columns;
  for (size_t i = 0; i < found.size(); ++i) columns[i].type = expansion.columns[found[i]].type;
  return columns;
}

Result<model::StoredView> ViewExpander::complete(model::NamedView view) {
  set_for_query(false);
  auto expanded = expand(view);
  expansions_.clear();
  Expansion expansion = STROM_TRY(std::move(expanded));
  for (const std::string& function : expansion.functions) {
    if (macros_.names.contains(function) || macros_.callers.contains(function))
      return make_error(kQueryInvalid, "its call of {} depends on a macro of this session",
                        excerpt(function));
  }
  view.view.columns = std::move(expansion.columns);
  view.view.reads = std::move(expansion.reads);
  // This applies the limits of a stored view, and shows whether its text survives JSON.
  const auto stored = model::StoredView::parse_json(view.view.to_json());
  if (!stored.ok()) return Error{kQueryInvalid, stored.error().message};
  if (*stored != view.view) return make_error(kQueryInvalid, "it is not valid UTF-8");
  return std::move(view.view);
}

Result<const ViewExpander::Expansion*> ViewExpander::expansion_of(const model::NamedView& view) {
  if (contains(open_, view.path)) return make_error(kQueryInvalid, "view {} would read itself", view.path);
  if (const auto known = expansions_.find(view.path); known != expansions_.end()) return &known->second;
  Expansion expansion = STROM_TRY(expand(view));
  return &expansions_.emplace(view.path, std::move(expansion)).first->second;
}

Result<ViewExpander::Expansion> ViewExpander::expand(const model::NamedView& view) {
  if (open_.size() == kMaxViewDepth) return too_deep_view();
  if (checker_ == nullptr) {
    auto checker = std::make_unique<Checker>(source_, *this);
    STROM_TRY(checker->start());
    checker_ = std::move(checker);
  }
  checker_->catalog.forget_failure();
  open_.push_back(view.path);
  Result<Expansion> expansion = expand_query(view);
  open_.pop_back();
  return expansion;
}

Result<ViewExpander::Expansion> ViewExpander::expand_query(const model::NamedView& view) {
  Checker& checker = *checker_;
  Expansion expansion;
  const std::string query = STROM_TRY(checker.enclosed(view.view.query));
  STROM_TRY(expand_sources(query, view.path.database, expansion));
  checker.catalog.use(view.path.database);
  const SqlTokens tokens = STROM_TRY(checker.session->tokenize(query));
  const std::string rewritten =
      STROM_TRY(SqlNameScope(*checker.session, checker.catalog).rewrite(query, tokens));
  expansion.query = STROM_TRY(checker.protect(rewritten));
  QueryTree tree = STROM_TRY(checker.tree_of(expansion.query));
  for (const SqlName& name : tree.tables) {
    if (!parse_protected_name(name)) return foreign_source(name);
  }
  expansion.functions = std::move(tree.functions);
  expansion.has_star = tree.stars > 1;  // One encloses the query.
  expansion.columns = STROM_TRY(checker.columns_of(rewritten, tokens));
  STROM_TRY(check_json_casts(*checker.session, rewritten));
  return expansion;
}

Status ViewExpander::expand_sources(const std::string& query, const std::string& database,
                                    Expansion& expansion) {
  for (const SqlName& name : STROM_TRY(checker_->tree_of(query)).tables) {
    checker_->catalog.use(database);
    model::TablePath path = STROM_TRY(checker_->resolve(name));
    TableReference::take_suffix(path.table);
    if (!contains(expansion.reads, path)) expansion.reads.push_back(path);
    ++expansion.sources;
    const SqlName full{path.database, path.table};
    if (!STROM_TRY(checker_->catalog.reference(full))) {
      const std::optional<model::NamedView> view = STROM_TRY(checker_->catalog.view(full));
      if (!view) return foreign_source(name);
      const auto inner = expansion_of(*view);
      if (!inner.ok()) return in_context(inner.error(), "view {}", path);
      expansion.depth = std::max(expansion.depth, (*inner)->depth + 1);
      expansion.sources += (*inner)->sources;
    }
    if (expansion.depth > kMaxViewDepth) return too_deep_view();
    if (expansion.sources > kMaxViewSources)
      return make_error(kQueryInvalid, "it and its views name more than {} tables and views",
                        kMaxViewSources);
  }
  return {};
}

// DuckDB prefers a session's macro to a built-in function, unless the call names the catalog.
Result<std::string> ViewExpander::avoid_macros(const Expansion& expansion) {
  const auto is_affected = [&](const std::string& name) {
    return macros_.names.contains(name) || macros_.callers.contains(name);
  };
  if (std::ranges::none_of(expansion.functions, is_affected)) return expansion.query;
  const SqlTokens tokens = STROM_TRY(checker_->session->tokenize(expansion.query));
  TextEdits edits(expansion.query, tokens);
  for (size_t i = 1; i + 1 < tokens.size(); ++i) {
    if (!tokens[i].is_word() || tokens[i - 1].word == "." || tokens[i + 1].word != "(") continue;
    const std::string name = to_lower(tokens[i].name());
    if (macros_.names.contains(name) && expansion.functions.contains(name))
      edits.insert_before(i, "system.main.");
  }
  std::string query = STROM_TRY(std::move(edits).apply());
  // An operator cannot be qualified, and neither can the calls within one of DuckDB's macros.
  const auto tree = checker_->tree_of(query);
  const std::set<std::string>& left = tree.ok() ? tree->functions : expansion.functions;
  const auto affected = std::ranges::find_if(left, is_affected);
  if (affected == left.end()) return query;
  return make_error(kQueryInvalid, "a macro of this session would change its call of {}; drop the macro",
                    excerpt(*affected));
}

}  // namespace strom::sql
