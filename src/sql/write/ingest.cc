#include "sql/write/ingest.h"

#include <numeric>

#include <arrow/type.h>

#include "base/display_text.h"
#include "sql/query_errors.h"
#include "sql/write/arrow_values.h"
#include "sql/write/assigned_values.h"
#include "sql/write/table_definition.h"
#include "sql/write/table_replacement.h"
#include "sql/write/table_writer.h"

namespace strom::sql {

namespace {

Result<WritePlan> ingest_plan(const scan::Source& source, const model::TablePath& path,
                              const arrow::Schema& schema) {
  auto table = source.ask(&client::Admin::table, path);
  if (table.code() == ErrorCode::kTableNotExist || table.code() == ErrorCode::kDatabaseNotExist)
    return Error{ErrorCode::kTableNotExist, table.error().message};
  if (!table.ok()) return write_failure(table.error());
  if (schema.num_fields() == 0) return make_error(kQueryInvalid, "expected at least one column, found none");
  auto given = STROM_TRY(find_sql_columns(table->schema.columns(), schema.field_names()));
  return WritePlan::make(*std::move(table), WritePlan::Action::kInsert, std::move(given));
}

Status ingest_rows(const scan::Source& source, const WritePlan& plan, columnar::BatchStream& batches,
                   TableWriter& writer) {
  RowConverter converter = STROM_TRY(RowConverter::make(plan, plan.given, /*utc=*/true));
  converter.warn_with(source.warn);
  STROM_TRY(writer.open());
  return converter.convert_all(batches, [&](TableRows rows) { return writer.write(std::move(rows)); });
}

Result<WritePlan> whole_rows_plan(const model::TableInfo& table) {
  std::vector<size_t> all(table.schema.columns().size());
  std::iota(all.begin(), all.end(), 0);
  return WritePlan::make(table, WritePlan::Action::kInsert, std::move(all));
}

// Finds what would otherwise fail only after the old table has been dropped.
Status check_replacement(const WriteControl& control, const model::TableInfo& old,
                         const model::TableDescriptor& descriptor, const IngestTable& table) {
  const WritePlan plan = STROM_TRY(whole_rows_plan(STROM_TRY(provisional_table(old.path, descriptor))));
  RowConverter converter = STROM_TRY(RowConverter::make(plan, plan.given, /*utc=*/true));
  if (control.source.warn) converter.warn_with([](const std::string& /*warning*/) {});  // The write warns.
  columnar::BatchStream rows = [batch = table.first_rows]() mutable -> Result<columnar::Batch> {
    return std::exchange(batch, nullptr);
  };
  STROM_TRY(whole_rows_plan(old));  // It refuses a topic.
  // Rights belong to a table's name, so the user needs the same ones for the new table.
  client::WriteCheck check = STROM_TRY(open_write_check(control, plan.table));
  STROM_TRY(converter.convert_all(rows, [&](const TableRows& converted) -> Status {
    const Status valid = check.add(converted);
    return valid.ok() ? control.check_running() : Error{kQueryInvalid, valid.error().message};
  }));
  return control.check_running();
}

Result<model::TableDescriptor> ingest_descriptor(const arrow::Schema& schema, const IngestTable& table) {
  CreateTableStatement create;
  create.columns = STROM_TRY(columns_for(schema));
  create.primary_key = table.primary_key;
  create.options = table.options;
  keep_rows_by_default(create);
  return table_descriptor(std::move(create));
}

}  // namespace

Result<std::vector<model::Column>> columns_for(const arrow::Schema& schema) {
  if (schema.num_fields() == 0 || schema.fields().size() > kMaxStatementColumns) {
    return make_error(kQueryInvalid, "expected 1 to {} columns, found {}", kMaxStatementColumns,
                      schema.num_fields());
  }
  std::vector<model::Column> columns;
  for (const auto& field : schema.fields()) {
    auto type = is_interval_type(*field->type()) ? model::DataType::string() : column_type_of(*field->type());
    if (!type.ok()) {
      return make_error(kQueryInvalid, "column {}: no column type holds {}; cast it", excerpt(field->name()),
                        excerpt(field->type()->ToString()));
    }
    columns.push_back({field->name(), *std::move(type)});
  }
  return columns;
}

Status create_table_for(const scan::Source& source, const model::TablePath& path, const arrow::Schema& schema,
                        const IngestTable& table) {
  const model::TableDescriptor descriptor = STROM_TRY(ingest_descriptor(schema, table));
  const auto created = source.ask(&client::Admin::create_table_with_defaults, path, descriptor,
                                  table.if_not_exists ? client::IfExists::kIgnore : client::IfExists::kFail);
  if (created.ok()) return {};
  if (created.code() == ErrorCode::kTableAlreadyExist) return created.error();
  return write_failure(created.error());
}

Result<std::unique_ptr<TableReplacement>> replace_table_for(const scan::Source& source,
                                                            const model::TablePath& path,
                                                            const arrow::Schema& schema,
                                                            const IngestTable& table) {
  const model::TableDescriptor descriptor = STROM_TRY(ingest_descriptor(schema, table));
  const WriteControl control{source, table.cancelled};
  const auto old = source.ask(&client::Admin::table, path);
  if (!old.ok()) return before_any_row(write_failure(old.error()));
  if (const Status checked = check_replacement(control, *old, descriptor, table); !checked.ok())
    return before_any_row(checked.error());
  return TableReplacement::begin(control, *old, descriptor, TableReplacement::IfNotKept::kDelete);
}

WriteOutcome write_batches(const scan::Source& source, const model::TablePath& path,
                           const arrow::Schema& schema, columnar::BatchStream batches,
                           const std::atomic<bool>* cancelled, std::atomic<int64_t>* acknowledged) {
  const Result<WritePlan> plan = ingest_plan(source, path, schema);
  if (!plan.ok()) return {0, before_any_row(plan.error())};
  const WriteControl control{source, cancelled, acknowledged};
  TableWriter writer(control, *plan);
  return writer.finish(ingest_rows(source, *plan, batches, writer));
}

}  // namespace strom::sql
