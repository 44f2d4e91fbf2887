// ViewExpander: turns a stored view into a query that means the same in every session. Anybody with CREATE
// can store any text, so each statement checks it again, with the reader's rights. It is bound on its own in
// a second, locked DuckDB instance, which has none of the session's objects. Decision 100 gives the reasons.
// One thread at a time, also inside the session's replacement scan and the catalog's functions.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "model/stored_view.h"
#include "scan/source.h"
#include "sql/sql_tokens.h"

namespace strom::sql {

inline constexpr size_t kMaxViewDepth = 16;      // A view over tables has the depth 1.
inline constexpr size_t kMaxViewSources = 1000;  // These are the names in a view and in all below it.

// An expanded view names its tables and views in this way. No session can define an object of such a name,
// and DuckDB does not take it for a file.
SqlName protected_name(const model::TablePath& path);
std::optional<model::TablePath> parse_protected_name(const SqlName& name);

// The macros of a session, in lower case.
struct SessionMacros {
  std::set<std::string> names;
  std::set<std::string> callers;  // These are DuckDB's own macros that call a function of such a name.
};

class SqlCatalog;

class ViewExpander {
 public:
  ViewExpander(const scan::Source& source, SqlCatalog& session);
  ~ViewExpander();

  void begin_statement();
  const SessionMacros& macros() const { return macros_; }
  void set_macros(SessionMacros macros) { macros_ = std::move(macros); }

  // Returns the catalog that has the tables of the views being expanded, or null if no query will read them.
  // An expansion names columns by their positions, so it needs the very schemas that the query sees.
  SqlCatalog* reader() const { return is_for_query_ ? &session_ : nullptr; }

  // Returns the query that replaces the view's name. The errors have the codes of query_errors.h.
  Result<std::string> query_of(const model::NamedView& view);
  // Returns the view's stored columns with the types that they have now.
  Result<std::vector<model::StoredView::Column>> columns_of(const model::NamedView& view);
  // Returns the view with its columns and the names that it reads. The error says why it cannot be stored.
  Result<model::StoredView> complete(model::NamedView view);

 private:
  struct Checker;
  struct Expansion {
    std::string query;  // It has protected names.
    std::vector<model::StoredView::Column> columns;
    std::vector<model::TablePath> reads;
    std::set<std::string> functions;
    bool has_star = false;
    size_t depth = 1;
    size_t sources = 0;
  };

  void set_for_query(bool is_for_query);
  Result<const Expansion*> expansion_of(const model::NamedView& view);
  Result<Expansion> expand(const model::NamedView& view);
  Result<Expansion> expand_query(const model::NamedView& view);
  Status expand_sources(const std::string& query, const std::string& database, Expansion& expansion);
  Result<std::string> avoid_macros(const Expansion& expansion);

  const scan::Source& source_;
  SqlCatalog& session_;
  bool is_for_query_ = false;
  std::unique_ptr<Checker> checker_;  // The first view starts it.
  SessionMacros macros_;
  std::map<model::TablePath, Expansion> expansions_;  // of the running statement
  std::vector<model::TablePath> open_;                // These are being expanded, the outermost first.
};

}  // namespace strom::sql
