// The part of DuckdbSession that binds and runs statements, with parameters and results in Arrow.
#include <algorithm>

#include <arrow/c/bridge.h>
#include <arrow/record_batch.h>
#include <arrow/type.h>

#include "columnar/arrow_status.h"
#include "sql/corrections/exact_results.h"
#include "sql/duckdb_callbacks.h"
#include "sql/duckdb_session.h"

namespace strom::sql {

namespace {

constexpr idx_t kResultBatchRows = 16'384;

using ArrowResult = DuckdbOwner<duckdb_v2_arrow_result_handle>;

// Returns no names if a type is not known yet.
Result<std::vector<std::string>> known_type_names(duckdb_v2_schema_handle schema) {
  std::vector<std::string> names;
  for (const DuckdbField& field : STROM_TRY(fields_of(schema))) {
    if (!field.has_known_type()) return std::vector<std::string>();
    names.push_back(STROM_TRY(field.type_name()));
  }
  return names;
}

Result<columnar::SchemaPtr> export_schema(duckdb_v2_context_handle context, duckdb_v2_schema_handle schema) {
  arrow::FieldVector fields;
  for (const DuckdbField& field : STROM_TRY(fields_of(schema))) {
    if (!field.has_known_type()) {
      fields.push_back(arrow::field(std::string(view_of(field.name)), arrow::null()));
      continue;
    }
    auto exporter = STROM_DUCKDB_OWNER(arrow_exporter);
    ArrowSchema exported{};
    STROM_TRY(STROM_DUCKDB_CALL(arrow_exporter_create, context, &field.type, &field.name, idx_t{1},
                                kResultBatchRows, exporter.out()));
    STROM_TRY(STROM_DUCKDB_CALL(arrow_exporter_get_schema, exporter.get(), &exported));
    fields.push_back(STROM_TRY(columnar::from_arrow(arrow::ImportSchema(&exported)))->field(0));
  }
  return arrow::schema(std::move(fields));
}

Result<std::vector<duckdb_v2_str>> parameter_names(const DuckdbStatement& statement) {
  idx_t count = 0;
  STROM_TRY(STROM_DUCKDB_CALL(sql_statement_get_parameter_count, statement.get(), &count));
  std::vector<duckdb_v2_str> names(count);
  for (idx_t i = 0; i < count; ++i)
    STROM_TRY(STROM_DUCKDB_CALL(sql_statement_get_parameter_name, statement.get(), i, &names[i]));
  return names;
}

// Returns the column of each parameter. Clients call positional columns "0", "1", …, so numbers never match.
Result<std::vector<size_t>> parameter_columns(const std::vector<duckdb_v2_str>& names,
                                              const columnar::Batch& row) {
  const std::vector<std::string> given = row ? row->schema()->field_names() : std::vector<std::string>();
  if (given.size() != names.size()) {
    return make_error(kQueryInvalid, "the statement has {} parameters, but {} values were given",
                      names.size(), given.size());
  }
  std::vector<size_t> by_position;
  std::vector<size_t> by_name;
  for (const duckdb_v2_str& text : names) {
    const std::string_view name = view_of(text);
    by_position.push_back(by_position.size());
    if (name.find_first_not_of("0123456789") == std::string_view::npos) continue;
    const auto found =
        std::ranges::find_if(given, [&](const std::string& own) { return equal_ignoring_case(own, name); });
    if (found != given.end()) by_name.push_back(static_cast<size_t>(found - given.begin()));
  }
  if (by_name.empty()) return by_position;
  if (by_name.size() == names.size()) return by_name;
  return make_error(kQueryInvalid, "only {} of the statement's {} named parameters have a value of that name",
                    by_name.size(), names.size());
}

Result<columnar::Batch> import_batch(ArrowArray& array, const columnar::SchemaPtr& schema) {
  if (array.release == nullptr) return columnar::Batch();
  return columnar::from_arrow(arrow::ImportRecordBatch(&array, schema));
}

Result<SqlResult> first_rows(ArrowResult running) {
  ArrowArray array{};
  STROM_TRY(STROM_DUCKDB_CALL(arrow_result_fetch_array, running.get(), &array));
  // A statement that expands into several has a schema only now.
  ArrowSchema exported{};
  const Status described = STROM_DUCKDB_CALL(arrow_result_get_schema, running.get(), &exported);
  auto schema = described.ok() ? columnar::from_arrow(arrow::ImportSchema(&exported)) : described.error();
  if (!schema.ok()) {
    if (array.release != nullptr) array.release(&array);
    return schema.error();
  }
  SqlResult result{.schema = *schema};
  columnar::Batch first = STROM_TRY(import_batch(array, *schema));
  DUCKDB_V2_RESULT_TYPE shape{};
  STROM_TRY(STROM_DUCKDB_CALL(arrow_result_get_result_type, running.get(), &shape));
  if (shape == DUCKDB_V2_RESULT_TYPE_NOTHING) result.kind = SqlResult::Kind::kNothing;
  result.rows = [running = std::move(running), first = std::move(first),
                 schema = *schema]() mutable -> Result<columnar::Batch> {
    if (first != nullptr) return std::exchange(first, nullptr);
    ArrowArray next{};
    STROM_TRY(STROM_DUCKDB_CALL(arrow_result_fetch_array, running.get(), &next));
    return import_batch(next, schema);
  };
  return result;
}

Result<ArrowResult> start_statement(duckdb_v2_connection_handle connection, const DuckdbStatement& statement,
                                    const std::vector<duckdb_v2_str>& names,
                                    const std::vector<duckdb_v2_value_handle>& values) {
  ArrowResult running = STROM_DUCKDB_OWNER(arrow_result);
  STROM_TRY(STROM_DUCKDB_CALL(statement_execute_arrow, connection, statement.get(), names.data(),
                              values.data(), idx_t{values.size()}, kResultBatchRows, running.out()));
  return running;
}

Result<std::vector<std::string>> column_strings(SqlResult result, int column) {
  std::vector<std::string> all;
  while (const columnar::Batch batch = STROM_TRY(result.rows())) {
    for (int64_t row = 0; row < batch->num_rows(); ++row) {
      const format::Value value = columnar::value_at(*batch->column(column), row);
      if (const auto* string = value.get_if<std::string>()) all.push_back(*string);
    }
  }
  return all;
}

// The types of a query that depend on its parameter values are known only to a DESCRIBE with those values.
// Its first column has the names, and its second the types.
Result<std::vector<std::string>> described(DuckdbSession& session, const DuckdbStatement& query,
                                           const std::vector<duckdb_v2_str>& names,
                                           const std::vector<duckdb_v2_value_handle>& values, int column) {
  duckdb_v2_str text{};
  STROM_TRY(STROM_DUCKDB_CALL(sql_statement_get_text, query.get(), &text));
  const DuckdbStatement describe = STROM_TRY(session.parse(fmt::format("DESCRIBE {}", view_of(text))));
  ArrowResult running = STROM_TRY(start_statement(session.connection(), describe, names, values));
  return column_strings(STROM_TRY(first_rows(std::move(running))), column);
}

// Returns a statement of the same rows that checks their values, unless none is needed or possible. The types
// of PIVOT are known only when it runs.
Result<std::optional<DuckdbStatement>> checked_query(DuckdbSession& session, const DuckdbStatement& statement,
                                                     const std::vector<std::string>& types,
                                                     const std::vector<duckdb_v2_str>& names,
                                                     const std::vector<duckdb_v2_value_handle>& values) {
  const DUCKDB_V2_STATEMENT_TYPE type = STROM_TRY(DuckdbSession::type_of(statement));
  if (type != DUCKDB_V2_STATEMENT_TYPE_MULTI && std::ranges::none_of(types, needs_value_check))
    return std::optional<DuckdbStatement>();
  duckdb_v2_str text{};
  STROM_TRY(STROM_DUCKDB_CALL(sql_statement_get_text, statement.get(), &text));
  std::vector<BoundColumn> columns;
  if (type == DUCKDB_V2_STATEMENT_TYPE_SELECT) columns = STROM_TRY(session.columns(statement));
  if (type == DUCKDB_V2_STATEMENT_TYPE_SELECT && columns.empty()) {
    for (std::string& name : STROM_TRY(described(session, statement, names, values, 0)))
      columns.push_back({std::move(name), types.at(columns.size())});
  }
  Result<DuckdbStatement> checked = session.parse(with_value_checks(view_of(text), columns));
  return checked.ok() ? std::optional(*std::move(checked)) : std::nullopt;
}

// Checks the values of a statement that no query can contain, such as EXECUTE, before it exports them.
class CheckedChunks {
 public:
  Status prepare(duckdb_v2_context_handle context, duckdb_v2_schema_handle columns) {
    std::vector<duckdb_v2_logical_type_handle> types;
    std::vector<duckdb_v2_str> names;
    const std::vector<DuckdbField> fields = STROM_TRY(fields_of(columns));
    for (const DuckdbField& field : fields) {
      types.push_back(field.type);
      names.push_back(field.name);
    }
    STROM_TRY(STROM_DUCKDB_CALL(arrow_exporter_create, context, types.data(), names.data(),
                                idx_t{types.size()}, kResultBatchRows, exporter_.out()));
    ArrowSchema exported{};
    STROM_TRY(STROM_DUCKDB_CALL(arrow_exporter_get_schema, exporter_.get(), &exported));
    schema_ = STROM_TRY(columnar::from_arrow(arrow::ImportSchema(&exported)));
    return {};
  }

  Result<columnar::SchemaPtr> start(duckdb_v2_connection_handle connection, const DuckdbStatement& statement,
                                    const std::vector<duckdb_v2_str>& names,
                                    const std::vector<duckdb_v2_value_handle>& values) {
    STROM_TRY(STROM_DUCKDB_CALL(statement_execute, connection, statement.get(), names.data(), values.data(),
                                idx_t{values.size()}, running_.out()));
    first_ = STROM_TRY(next());
    return schema_;
  }

  Result<columnar::Batch> next() {
    if (first_ != nullptr) return std::exchange(first_, nullptr);
    ArrowArray array{};
    while (array.release == nullptr && !has_ended_) {
      auto chunk = STROM_DUCKDB_OWNER(data_chunk);
      STROM_TRY(STROM_DUCKDB_CALL(result_fetch_chunk, running_.get(), chunk.out()));
      duckdb_v2_data_chunk_handle rows = chunk.get();
      has_ended_ = rows == nullptr;
      if (!has_ended_) STROM_TRY(check_chunk(rows, static_cast<idx_t>(schema_->num_fields())));
      STROM_TRY(STROM_DUCKDB_CALL(arrow_exporter_append, exporter_.get(), has_ended_ ? nullptr : &rows,
                                  /*consume=*/false, /*flush=*/has_ended_));
      STROM_TRY(STROM_DUCKDB_CALL(arrow_exporter_next_array, exporter_.get(), &array));
    }
    return import_batch(array, schema_);
  }

 private:
  DuckdbOwner<duckdb_v2_arrow_exporter_handle> exporter_ = STROM_DUCKDB_OWNER(arrow_exporter);
  DuckdbOwner<duckdb_v2_result_handle> running_ = STROM_DUCKDB_OWNER(result);
  columnar::SchemaPtr schema_;
  columnar::Batch first_;
  bool has_ended_ = false;
};

}  // namespace

Result<std::vector<BoundColumn>> DuckdbSession::columns(const DuckdbStatement& statement) {
  auto schema = STROM_DUCKDB_OWNER(schema);
  duckdb_v2_error_info_handle info = nullptr;
  const DUCKDB_V2_ERROR code =
      STROM_DUCKDB(statement_bind)(connection(), statement.get(), schema.out(), nullptr, &info);
  std::vector<BoundColumn> bound;
  if (code != DUCKDB_V2_ERROR_NONE) {
    Error error = duckdb_error(code, info);
    if (code == DUCKDB_V2_ERROR_INPUT_METADATA_DEFERRED) return bound;
    return error;
  }
  for (const DuckdbField& field : STROM_TRY(fields_of(schema.get()))) {
    if (!field.has_known_type()) return std::vector<BoundColumn>();
    bound.push_back({std::string(view_of(field.name)), STROM_TRY(field.type_name())});
  }
  return bound;
}

Result<std::vector<std::string>> DuckdbSession::bind(const DuckdbStatement& statement) {
  std::vector<std::string> types;
  for (BoundColumn& column : STROM_TRY(columns(statement))) types.push_back(std::move(column.type));
  return types;
}

Result<SqlDescription> DuckdbSession::describe(const DuckdbStatement& statement) {
  const DUCKDB_V2_STATEMENT_TYPE type = STROM_TRY(type_of(statement));
  SqlDescription description{.parameters = arrow::schema(arrow::FieldVector())};
  description.writes = type != DUCKDB_V2_STATEMENT_TYPE_SELECT && type != DUCKDB_V2_STATEMENT_TYPE_EXPLAIN &&
                       type != DUCKDB_V2_STATEMENT_TYPE_MULTI;
  auto columns = STROM_DUCKDB_OWNER(schema);
  auto parameters = STROM_DUCKDB_OWNER(schema);
  duckdb_v2_error_info_handle info = nullptr;
  const DUCKDB_V2_ERROR code =
      STROM_DUCKDB(statement_bind)(connection(), statement.get(), columns.out(), parameters.out(), &info);
  if (code != DUCKDB_V2_ERROR_NONE) {
    Error error = duckdb_error(code, info);
    if (code == DUCKDB_V2_ERROR_INPUT_METADATA_DEFERRED) return description;
    return error;
  }
  description.types = STROM_TRY(known_type_names(columns.get()));
  for (const std::string& name : description.types) STROM_TRY(require_exportable(name, true));
  STROM_TRY(with_context([&](duckdb_v2_context_handle context) -> Status {
    if (!description.types.empty()) description.schema = STROM_TRY(export_schema(context, columns.get()));
    description.parameters = STROM_TRY(export_schema(context, parameters.get()));
    return {};
  }));
  return description;
}

Result<std::vector<DuckdbSession::Value>> DuckdbSession::import_row(const columnar::Batch& row) {
  if (row->num_rows() != 1)
    return make_error(kQueryInvalid, "expected one row of parameter values, found {}", row->num_rows());
  std::vector<Value> values;
  STROM_TRY(with_context([&](duckdb_v2_context_handle context) -> Status {
    ChunkFeed feed;
    STROM_TRY(feed.open(context, *row->schema()));
    const duckdb_v2_data_chunk_handle chunk = STROM_TRY(feed.next_chunk([&] { return row; }));
    for (idx_t i = 0; i < static_cast<idx_t>(row->num_columns()); ++i) {
      duckdb_v2_vector_handle vector = nullptr;
      STROM_TRY(STROM_DUCKDB_CALL(data_chunk_get_vector, chunk, i, &vector));
      values.push_back(STROM_DUCKDB_OWNER(value));
      STROM_TRY(STROM_DUCKDB_CALL(vector_get_value, vector, idx_t{0}, values.back().out()));
    }
    return {};
  }));
  return values;
}

Result<SqlResult> DuckdbSession::run(const DuckdbStatement& statement, std::vector<std::string> types,
                                     const columnar::Batch& parameters) {
  std::vector<duckdb_v2_str> names;
  std::vector<Value> values;
  std::vector<duckdb_v2_value_handle> handles;
  // Without values, parameters are left to DuckDB, because PREPARE needs none.
  if (parameters != nullptr && parameters->num_columns() > 0) {
    names = STROM_TRY(parameter_names(statement));
    const std::vector<size_t> columns = STROM_TRY(parameter_columns(names, parameters));
    values = STROM_TRY(import_row(parameters));
    for (const size_t column : columns) handles.push_back(values[column].get());
    if (types.empty() && STROM_TRY(type_of(statement)) == DUCKDB_V2_STATEMENT_TYPE_SELECT) {
      // The query itself reports any error.
      if (auto found = described(*this, statement, names, handles, 1); found.ok()) types = *std::move(found);
    }
  }
  const std::optional<DuckdbStatement> checked =
      STROM_TRY(checked_query(*this, statement, types, names, handles));
  for (const std::string& name : types) STROM_TRY(require_exportable(name, checked.has_value()));
  if (!checked && std::ranges::any_of(types, needs_value_check)) {
    auto chunks = std::make_unique<CheckedChunks>();
    auto columns = STROM_DUCKDB_OWNER(schema);
    STROM_TRY(STROM_DUCKDB_CALL(statement_bind, connection(), statement.get(), columns.out(), nullptr));
    STROM_TRY(with_context(
        [&](duckdb_v2_context_handle context) { return chunks->prepare(context, columns.get()); }));
    SqlResult result{.schema = STROM_TRY(chunks->start(connection(), statement, names, handles))};
    result.types = std::move(types);
    result.rows = [chunks = std::move(chunks)] { return chunks->next(); };
    return result;
  }
  ArrowResult running =
      STROM_TRY(start_statement(connection(), checked ? *checked : statement, names, handles));
  SqlResult result = STROM_TRY(first_rows(std::move(running)));
  if (types.size() != static_cast<size_t>(result.schema->num_fields())) {
    types.clear();
    for (const auto& field : result.schema->fields()) types.push_back(field->type()->ToString());
  }
  result.types = std::move(types);
  if (STROM_TRY(type_of(statement)) == DUCKDB_V2_STATEMENT_TYPE_EXPLAIN) result.kind = SqlResult::Kind::kPlan;
  return result;
}

Result<bool> DuckdbSession::has_external_resources() {
  if (resource_check_.get() == nullptr) {
    const DuckdbStatement statement =
        STROM_TRY(parse("SELECT 1 FROM duckdb_external_resource_types() UNION ALL SELECT 1 FROM "
                        "duckdb_external_resources()"));
    STROM_TRY(STROM_DUCKDB_CALL(connection_create, instance_.get(), check_connection_.out()));
    STROM_TRY(STROM_DUCKDB_CALL(prepared_statement_create, check_connection_.get(), statement.get(),
                                /*require_cacheable=*/false, resource_check_.out()));
  }
  ArrowResult running = STROM_DUCKDB_OWNER(arrow_result);
  STROM_TRY(STROM_DUCKDB_CALL(prepared_statement_execute_arrow, resource_check_.get(), nullptr, nullptr,
                              idx_t{0}, kResultBatchRows, running.out()));
  SqlResult result = STROM_TRY(first_rows(std::move(running)));
  return STROM_TRY(result.rows()) != nullptr;
}

Result<std::vector<std::string>> DuckdbSession::strings(const std::string& text) {
  return column_strings(STROM_TRY(run(STROM_TRY(parse(text)))), 0);
}

}  // namespace strom::sql
