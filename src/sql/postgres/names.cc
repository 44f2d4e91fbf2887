#include "sql/postgres/names.h"

#include <algorithm>
#include <map>

#include <fmt/ranges.h>

#include "base/strings.h"
#include "sql/postgres/logical.h"

namespace strom::sql::postgres {

namespace {

// A table has these columns, although * does not show them.
Oid metadata_type(std::string_view name) {
  if (name == "__offset") return oid::kInt8;
  if (name == "__bucket") return oid::kInt4;
  if (name == "tableoid" || name == "xmin") return oid::kOid;
  return name == "__timestamp" ? oid::kTimestamptz : oid::kUnspecified;
}

bool is_grouped(const Relation& source, const std::string& name, const std::vector<std::string>& groups) {
  const std::string column = quoted_name(SqlName{source.name, name});
  return std::ranges::any_of(groups,
                             [&](const std::string& group) { return equal_ignoring_case(group, column); });
}

}  // namespace

const Relation* Names::find_source(std::string_view name) const {
  for (const NameScope* scope = scope_; scope != nullptr; scope = scope->parent) {
    for (const Relation& source : scope->sources) {
      if (equal_ignoring_case(source.name, name)) return &source;
    }
  }
  return nullptr;
}

// A name in another case also matches, since Strom's names keep the case that they were created with.
std::optional<Expr> Names::find_column(const std::vector<Column>& columns, const std::string& name) const {
  for (const bool exactly : {true, false}) {
    const Column* found = nullptr;
    for (const Column& column : columns) {
      if (exactly ? column.value.label != name : !equal_ignoring_case(column.value.label, name)) continue;
      if (found != nullptr && found->value.sql != column.value.sql)
        return typing_.fail("42702", fmt::format("column reference \"{}\" is ambiguous", name));
      found = &column;
    }
    if (found == nullptr) continue;
    Expr value = found->value;
    // The engine refuses this spelling if it is that of another column of the table.
    if (!exactly && !found->table.empty()) value.sql = found->table + "." + quoted_name(name);
    return value;
  }
  return std::nullopt;
}

Expr Names::field(const Expr& row, const std::string& name) const {
  for (const Expr& item : row.items) {
    if ((row.form == Expr::Form::kRow || !row.list.empty()) && item.label == name)
      return labelled(item, name);
  }
  const auto make = [&](const std::vector<Expr>& parts) {
    return fmt::format("({}).{}", parts[0].sql, quoted_name(name));
  };
  return labelled(expr(make({row}), typing_.probe({row}, make)), name);
}

// A row of nulls differs from the row that an outer join has not found, which only a marker column tells.
Expr Names::whole_row(const Relation& source) const {
  if (source.is_scalar) return labelled(source.columns.front().value, source.name);
  Expr row = labelled(expr(quoted_name(source.name), oid::kUnspecified), source.name);
  if (source.is_known) row.form = Expr::Form::kRow;
  for (const Column& column : source.columns) row.items.push_back(column.value);
  if (source.is_nullable) marked_.insert(source.position);
  if (source.marker.empty()) return row;
  std::vector<std::string> fields = distinct_sql_names(source.columns);
  for (size_t i = 0; i < fields.size(); ++i) fields[i] += " := " + row.items[i].sql;
  row.marker = source.marker;
  row.sql = fmt::format("CASE WHEN {} THEN struct_pack({}) END", row.marker, fmt::join(fields, ", "));
  return row;
}

// The name is [[database.]schema.][table.]column[.field…].
Expr Names::column(SqlName name) const {
  const auto with_fields = [&](Expr value, size_t first) {
    for (size_t i = first; i < name.size(); ++i) value = field(value, name[i]);
    return value;
  };
  for (const NameScope* scope = scope_; scope != nullptr; scope = scope->parent) {
    for (size_t table = 0; table + 1 < name.size() && table < 3; ++table) {
      for (const Relation& source : scope->sources) {
        if (!equal_ignoring_case(source.name, name[table])) continue;
        if (std::optional<Expr> found = find_column(source.columns, name[table + 1]))
          return with_fields(*std::move(found), table + 2);
        if (table + 2 == name.size() && (table > 0 || !find_column(scope->visible.columns, name[0])))
          return labelled(expr(quoted_name(SqlName{source.name, name.back()}), metadata_type(name.back())),
                          name.back());
      }
    }
    if (name.size() == 1) {
      if (std::optional<Expr> found = find_column(scope->visible.columns, name[0])) return *std::move(found);
    }
    if (!scope->visible.is_known && name.size() == 1) break;
  }
  for (const NameScope* scope = scope_; scope != nullptr; scope = scope->parent) {
    if (!scope->visible.is_known) break;
    if (std::optional<Expr> found = find_column(scope->visible.columns, name[0]))
      return with_fields(*std::move(found), 1);
    for (const Relation& source : scope->sources) {
      if (name.size() == 1 && equal_ignoring_case(source.name, name[0])) return whole_row(source);
    }
  }
  // As in DuckDB, a name may be the alias of an earlier item of the select list.
  if (scope_ != nullptr && scope_->outputs != nullptr && scope_->visible.is_known) {
    if (std::optional<Expr> found = find_column(*scope_->outputs, name[0]))
      return with_fields(*std::move(found), 1);
  }
  bool is_known = name.size() == 1 && metadata_type(name[0]) == oid::kUnspecified;
  for (const NameScope* scope = scope_; scope != nullptr; scope = scope->parent)
    is_known = is_known && scope->visible.is_known;
  if (is_known) return typing_.fail("42703", fmt::format("column \"{}\" does not exist", name[0]));
  return labelled(expr(quoted_name(name), metadata_type(name.back())), name.back());
}

void Names::represent(Expr& value) const {
  for (const NameScope* scope = scope_; scope != nullptr; scope = scope->parent) {
    for (const auto& [sql, representative] : scope->grouped) {
      // A column's name may be spelled in another case.
      if (scope->in_aggregate ||
          (sql.contains('\'') ? sql != value.sql : !equal_ignoring_case(sql, value.sql)))
        continue;
      // A nearer table may have the same name.
      for (const NameScope* nearer = scope_; nearer != scope; nearer = nearer->parent) {
        for (const Relation& source : nearer->sources) {
          if (to_lower(sql).contains(to_lower(quoted_name(source.name)) + ".")) return;
        }
      }
      value.sql = representative;
      value.exact = value.digits = value.floor = "";
      return;
    }
  }
}

void Names::find_origins(Relation& result) const {
  std::map<std::string, ColumnOrigin> origins;  // A query may spell a column in another case.
  for (const Relation& source : scope_->sources) {
    const Oid table = typing_.failed() ? 0 : typing_.catalog().table_oid(source.table);
    for (size_t i = 0; table != 0 && i < source.columns.size(); ++i)
      origins[to_lower(source.columns[i].value.sql)] = {table, static_cast<int16_t>(i + 1)};
  }
  for (Column& column : result.columns) {
    if (const auto found = origins.find(to_lower(column.value.sql)); found != origins.end())
      column.origin = found->second;
  }
}

bool Names::has_grouped_key(const Relation& source, const std::vector<std::string>& groups) const {
  const std::vector<std::string> key = groups.empty() ? SqlName() : typing_.primary_key(source.table);
  return !key.empty() &&
         std::ranges::all_of(key, [&](const std::string& name) { return is_grouped(source, name, groups); });
}

bool Names::is_dependent(const std::vector<std::string>& groups, const std::string& sql) const {
  const auto is_it = [&sql](const Column& column) { return equal_ignoring_case(column.value.sql, sql); };
  return std::ranges::any_of(scope_->sources, [&](const Relation& source) {
    return std::ranges::any_of(source.columns, is_it) && has_grouped_key(source, groups);
  });
}

// A query that groups by a table's primary key may use its other columns. DuckDB needs them in GROUP BY.
std::string Names::dependent_columns(const std::vector<std::string>& groups, const Query& query) const {
  std::string sql;
  const std::string used = groups.empty() ? "" : to_lower(query.sql());
  for (const Relation& source : scope_->sources) {
    if (!has_grouped_key(source, groups)) continue;
    if (!source.marker.empty()) sql += ", " + source.marker;
    for (const Column& column : source.columns) {
      const bool is_listed =
          is_grouped(source, column.value.label, groups) && !has_key(column.value, KeyUse::kEquality);
      if (!is_listed && used.contains(to_lower(column.value.sql))) sql += ", " + column.value.sql;
    }
  }
  return sql;
}

}  // namespace strom::sql::postgres
