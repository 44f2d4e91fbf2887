// StoredView: a query that the cluster keeps under a table's kind of name. Servers never parse its SQL, so a
// reader must check it. Values only, any thread. Format: docs/formats/nodes.md. No upstream counterpart.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "model/table_path.h"

namespace strom::model {

inline constexpr size_t kMaxViewBytes = size_t{256} << 10;  // of one view's document
// These two apply to a whole cluster, whose backup has all views in one file.
inline constexpr size_t kMaxViews = 10'000;
inline constexpr size_t kMaxTotalViewBytes = size_t{16} << 20;

struct StoredView {
  struct Column {
    std::string name;
    std::string type;  // in DuckDB's dialect
    friend bool operator==(const Column&, const Column&) = default;
  };

  std::string query;                      // Its unqualified names are in the view's database.
  std::vector<std::string> aliases = {};  // These rename the first columns.
  std::vector<Column> columns = {};       // The query had these when the view was created.
  std::vector<TablePath> reads = {};      // These are the tables and views that the query names.

  // Returns `columns` under their aliases.
  std::vector<Column> visible_columns() const;
  // Whether both come from the same statement. The tables may have changed between them.
  bool has_same_definition(const StoredView& other) const {
    return query == other.query && aliases == other.aliases;
  }

  std::string to_json() const;
  static Result<StoredView> parse_json(std::string_view json);  // kInvalidTable

  friend bool operator==(const StoredView&, const StoredView&) = default;
};

struct NamedView {
  TablePath path;
  StoredView view;
};

namespace node_paths {
std::string views(std::string_view database);
std::string view(const TablePath& path);
// Returns nothing for a path of another kind.
std::optional<TablePath> parse_view(std::string_view path);
}  // namespace node_paths

}  // namespace strom::model
