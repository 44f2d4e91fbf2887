// What the lake catalog is told about a table's schema history, and how lake tables follow committed schemas
// (LAKE-10).

#include "base/logging.h"
#include "coordinator/lake/lake.h"
#include "coordinator/lake/rules.h"
#include "coordinator/read_nodes.h"
#include "coordinator/schema_change.h"
#include "model/node_paths.h"

namespace strom::coordinator {

using async::Task;

namespace {

using FirstNames = std::map<int32_t, std::string>;

Task<Result<FirstNames>> read_first_names(metastore::Metastore& store, TablePath path,
                                          model::SchemaId newest) {
  FirstNames names;
  for (model::SchemaId id(1); id <= newest; id = id.next()) {
    const std::string text = STROM_CO_TRY(co_await read_node(store, model::node_paths::schema(path, id)));
    if (text.empty()) continue;
    const model::Schema schema = STROM_CO_TRY(model::Schema::parse_json(text));
    for (const model::Column& column : schema.columns()) names.try_emplace(column.id, column.name);
  }
  co_return names;
}

LakeOperation::Table committed_table(const TableState& table) {
  return {.id = table.id(),
          .created = table.registration.created,
          .schema_id = table.schema_id,
          .tiered = table.lake && table.lake->latest() != nullptr};
}

bool may_have_evolved(const TableState& table) {
  return is_lake_table(table) && !awaits_lake_name(table) && table.schema_id > model::SchemaId(1) &&
         model::TableOptions::parse(table.registration.properties)->lake_format != model::LakeFormat::kLance;
}

}  // namespace

Task<Result<std::optional<LakeOperation>>> Lake::operation_for(LakeDdl ddl) {
  using enum LakeOperation::Kind;
  if (!ddl.previous) STROM_CO_TRY(check_lake_path_is_free(coordinator_.state(), ddl));
  if (!ddl.previous && !ddl.allow_data) co_return std::optional(LakeOperation{kCreate, std::move(ddl)});
  const TableState* table = coordinator_.state().find_table(ddl.path);
  if (table == nullptr || table->schema != (ddl.previous ? ddl.previous->schema : ddl.descriptor.schema))
    co_return std::optional<LakeOperation>();
  LakeOperation operation{ddl.previous ? kAlter : kCreate, ddl, committed_table(*table)};
  const model::SchemaId schema_id = table->schema_id;
  operation.table->record = STROM_CO_TRY(co_await registry_.record(table->id()));
  if (!ddl.previous) {
    operation.table->first_names =
        STROM_CO_TRY(co_await read_first_names(coordinator_.store(), ddl.path, schema_id));
  } else if (ddl.previous->schema != ddl.descriptor.schema) {
    // The Flink job does not change the lake table, and needs an added column before it sees the new schema.
    const bool lake_first = !lake_config(coordinator_.state(), coordinator_.settings()).builtin() &&
                            only_appends_columns(ddl.previous->schema, ddl.descriptor.schema);
    if (!lake_first) operation.kind = kCheck;
  }
  co_return std::optional(std::move(operation));
}

// A failure is logged, and the table's next round tries again.
Task<void> Lake::follow_schema(TablePath path) {
  const TableState* table = coordinator_.state().find_table(path);
  if (table == nullptr || !may_have_evolved(*table)) co_return;
  LakeOperation operation{LakeOperation::Kind::kEvolve,
                          {std::move(path), table_info(*table).descriptor()},
                          committed_table(*table)};
  auto record = co_await registry_.record(table->id());
  if (!record.ok()) co_return;
  operation.table->record = *std::move(record);
  (void)co_await catalog_.apply(std::move(operation), catalog_.deadline());
}

// The previous coordinator may have stopped between a schema's commit and the lake table's change.
Task<void> Lake::finish_schema_changes() {
  std::vector<TablePath> paths;
  for (const auto& [path, table] : coordinator_.state().tables) {
    if (port_ != nullptr && may_have_evolved(table)) paths.push_back(path);
  }
  for (TablePath& path : paths) {
    if (scope_.stopping()) break;
    const auto turn = co_await catalog_.turn();
    co_await follow_schema(std::move(path));
  }
  schemas_followed_ = true;
}

}  // namespace strom::coordinator
