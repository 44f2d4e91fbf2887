#include "coordinator/schema_change.h"

#include <algorithm>
#include <charconv>
#include <set>

#include "coordinator/lake/rules.h"
#include "coordinator/validation.h"
#include "coordinator/validation_rules.h"
#include "model/column_roles.h"
#include "model/names.h"
#include "model/schema_mapping.h"

namespace strom::coordinator {

namespace {

constexpr model::SchemaId kMaxSchemaId{INT16_MAX};  // batches and stored rows hold it in two bytes
constexpr std::string_view kFlinkSchemaPrefix = "schema.";

template <class... Args>
Error refuse_alter(const TablePath& path, fmt::format_string<Args...> format, Args&&... args) {
  return make_error(ErrorCode::kInvalidAlterTable, "cannot alter table {}: {}", path,
                    fmt::format(format, std::forward<Args>(args)...));
}

// Applies changes, one at a time, to a copy of a table's columns.
class ColumnEditor {
 public:
  explicit ColumnEditor(const model::TableInfo& table) : table_(table), columns_(table.schema.columns()) {}

  Status rename(const model::RenameColumn& change) {
    STROM_TRY(claim(change.from));
    STROM_TRY(claim(change.to));
    const auto column = STROM_TRY(find(change.from));
    STROM_TRY(check_removable(change.from));
    if (table_.schema.find(change.to) != nullptr)
      return refuse_alter(table_.path, "column '{}' already exists", change.to);
    column->name = change.to;
    return {};
  }

  Status drop(const std::string& name) {
    STROM_TRY(claim(name));
    const auto column = STROM_TRY(find(name));
    STROM_TRY(check_removable(name));
    if (columns_.size() == 1)
      return refuse_alter(table_.path, "'{}' is its last column; drop the table instead", name);
    columns_.erase(column);
    return {};
  }

  Status modify(const model::ModifyColumn& change) {
    STROM_TRY(claim(change.name));
    const auto column = STROM_TRY(find(change.name));
    const model::DataType before = column->type;
    if (change.type) STROM_TRY(retype(*column, *change.type));
    if (change.comment) column->comment = change.comment->empty() ? std::nullopt : change.comment;
    if (change.position) {
      STROM_TRY(check_changeable(change.name));
      return move(change.name, *change.position);
    }
    // Flink sends a new comment and a new type as two changes, in this order.
    if (column->type == before) claimed_.erase(change.name);
    return {};
  }

  Status add(const std::vector<model::AddColumn>& changes) {
    std::vector<model::Column> added;
    for (const model::AddColumn& change : changes) {
      STROM_TRY(claim(change.column.name));
      added.push_back(change.column);
    }
    const model::Schema longer =
        STROM_TRY(add_columns(STROM_TRY(schema()), added, table_.options.merge_engine));
    highest_id_ = longer.highest_field_id();
    for (const model::AddColumn& change : changes) {
      columns_.push_back(*longer.find(change.column.name));
      if (change.position) STROM_TRY(move(change.column.name, *change.position));
    }
    return {};
  }

  Result<model::Schema> schema() const {
    return model::Schema::make({.columns = columns_,
                                .primary_key = table_.schema.primary_key(),
                                .auto_increment_columns = table_.schema.auto_increment_columns(),
                                .highest_field_id = highest_id_});
  }

 private:
  using Iterator = std::vector<model::Column>::iterator;

  // The protocol does not keep the order of changes of different kinds.
  Status claim(const std::string& name) {
    if (claimed_.insert(name).second) return {};
    return refuse_alter(table_.path, "column '{}' is named twice in one request; send one for each change",
                        name);
  }

  Result<Iterator> find(const std::string& name) {
    const auto found = std::ranges::find(columns_, name, &model::Column::name);
    if (found != columns_.end()) return found;
    std::vector<std::string> names;
    names.reserve(columns_.size());
    for (const model::Column& column : columns_) names.push_back(column.name);
    return refuse_alter(table_.path, "column '{}' not found; valid columns: {}", name,
                        fmt::join(names, ", "));
  }

  Status check_changeable(const std::string& name) const {
    const auto role = model::fixed_column_role(table_, name);
    if (!role) return {};
    return refuse_alter(table_.path, "column '{}' is {}, so only its comment can change", name, *role);
  }

  Status check_removable(const std::string& name) const {
    STROM_TRY(check_changeable(name));
    const auto key = model::property_naming(table_, name);
    if (!key) return {};
    return refuse_alter(table_.path, "column '{}' is named in the property '{}'; change that first", name,
                        *key);
  }

  Status retype(model::Column& column, const model::DataType& type) const {
    // A primary key column is NOT NULL whether or not its type says so.
    const bool nullable = type.nullable && !model::contains(table_.schema.primary_key(), column.name);
    const bool same = model::same_value_type(column.type, type);
    if (same && nullable == column.type.nullable) return {};
    STROM_TRY(check_changeable(column.name));
    if (column.type.nullable && !nullable) {
      return refuse_alter(table_.path, "column '{}' cannot become NOT NULL: existing rows may hold nulls",
                          column.name);
    }
    if (!same) {
      STROM_TRY(check_widening(column, type));
      column.type = type;
    }
    column.type.nullable = nullable;
    return {};
  }

  Status check_widening(const model::Column& column, const model::DataType& type) const {
    if (column.type.is_nested() && column.type.root == type.root) {
      return refuse_alter(table_.path,
                          "column '{}' is {}, and changes inside nested types are not supported; add a new "
                          "column",
                          column.name, column.type);
    }
    if (!model::is_widening(column.type, type)) {
      return refuse_alter(
          table_.path,
          "column '{}' cannot change from {} to {}; valid changes: TINYINT to SMALLINT to "
          "INT to BIGINT, FLOAT to DOUBLE, a higher DECIMAL precision at the same scale, CHAR "
          "to STRING, BINARY to BYTES",
          column.name, column.type, type);
    }
    if (!column.agg_function) return {};
    return refuse_alter(table_.path,
                        "column '{}' is aggregated with '{}', whose results depend on its type, so it cannot "
                        "be widened; add a new column",
                        column.name, column.agg_function->type);
  }

  Status move(const std::string& name, const model::ColumnPosition& position) {
    if (position.after == name)
      return refuse_alter(table_.path, "column '{}' cannot be placed after itself", name);
    const auto from = STROM_TRY(find(name));
    model::Column column = std::move(*from);
    columns_.erase(from);
    const auto to = position.after ? std::next(STROM_TRY(find(*position.after))) : columns_.begin();
    columns_.insert(to, std::move(column));
    return {};
  }

  const model::TableInfo& table_;
  std::vector<model::Column> columns_;
  int32_t highest_id_ = table_.schema.highest_field_id();
  std::set<std::string> claimed_;
};

// Clients open leased snapshots themselves, and fail on values of the narrower type.
Status check_no_snapshot_lease(const State& state, const TableState& table) {
  const TableId id = table.registration.table_id;
  for (const auto& [name, lease] : state.leases) {
    const auto of_table = [id](const auto& snapshot) { return snapshot.first.table == id; };
    if (!lease.unread.contains(id) && std::ranges::none_of(lease.snapshots, of_table)) continue;
    return refuse_alter(table.path,
                        "a column cannot be widened while the lease '{}' holds KV snapshots of the table; "
                        "retry when its reader has finished, or drop the lease",
                        name);
  }
  return {};
}

// N and ".rest" of a key "schema.N.rest".
std::optional<std::pair<size_t, std::string_view>> split_flink_column_key(std::string_view key) {
  if (!key.starts_with(kFlinkSchemaPrefix)) return std::nullopt;
  key.remove_prefix(kFlinkSchemaPrefix.size());
  size_t position = 0;
  const auto [end, error] = std::from_chars(key.data(), key.data() + key.size(), position);
  key.remove_prefix(static_cast<size_t>(end - key.data()));
  if (error != std::errc() || !key.starts_with('.')) return std::nullopt;
  return std::pair(position, key);
}

}  // namespace

Result<model::Schema> change_columns(const model::TableInfo& table, const model::ColumnChanges& changes) {
  ColumnEditor editor(table);
  for (const model::RenameColumn& change : changes.rename) STROM_TRY(editor.rename(change));
  for (const std::string& name : changes.drop) STROM_TRY(editor.drop(name));
  for (const model::ModifyColumn& change : changes.modify) STROM_TRY(editor.modify(change));
  if (!changes.add.empty()) STROM_TRY(editor.add(changes.add));
  model::Schema next = STROM_TRY(editor.schema());
  STROM_TRY(check_column_names(next));
  return next;
}

bool only_appends_columns(const model::Schema& before, const model::Schema& after) {
  return std::ranges::mismatch(before.columns(), after.columns()).in1 == before.columns().end();
}

Status admit_schema(const State& state, const Settings& settings, const TableState& table,
                    const model::Schema& next) {
  if (table.schema_id >= kMaxSchemaId) {
    return refuse_alter(table.path, "it has had {} schemas, which is the limit; create a new table",
                        table.schema_id);
  }
  if (only_appends_columns(table.schema, next)) return {};
  if (is_lake_table(table) && !lake_config(state, settings).builtin()) {
    return refuse_alter(table.path,
                        "with strom.lake.tiering=external the Flink job writes its lake table, and that job "
                        "supports only columns added at the end");
  }
  if (!model::changes_layout(table.schema, next)) return {};
  if (!model::allows_layout_changes(table.registration.custom_properties)) {
    return refuse_alter(
        table.path,
        "dropping, moving or widening a column and removing NOT NULL change the row layout. A "
        "client that opened the table earlier can then read the wrong column, and the server "
        "cannot detect one that reconnects. Set the table property '{}' to true, and "
        "restart all readers and Flink jobs after the change",
        model::kLayoutChangesKey);
  }
  return model::widens_columns(table.schema, next) ? check_no_snapshot_lease(state, table) : Status();
}

model::Properties fit_computed_columns(const model::Properties& custom_properties, size_t column_count) {
  std::map<size_t, size_t> positions;
  for (const auto& [key, value] : custom_properties) {
    const auto parts = split_flink_column_key(key);
    if (parts && parts->second == ".name") positions[parts->first] = 0;
  }
  size_t highest = column_count;  // for the first computed column: after all physical ones
  for (auto& [from, to] : positions) to = std::min(from, highest++);
  model::Properties fitted;
  for (const auto& [key, value] : custom_properties) {
    const auto parts = split_flink_column_key(key);
    const bool computed = parts && positions.contains(parts->first);
    fitted.set(
        computed ? fmt::format("{}{}{}", kFlinkSchemaPrefix, positions.at(parts->first), parts->second) : key,
        value);
  }
  return fitted;
}

}  // namespace strom::coordinator
