#include "sql/write/row_statements.h"

#include <algorithm>

#include <arrow/record_batch.h>

#include "sql/write/change_rows.h"
#include "sql/write/exact_values.h"
#include "sql/write/staged_write.h"
#include "sql/write/statement_rows.h"
#include "sql/write/table_definition.h"
#include "sql/write/table_warnings.h"

namespace strom::sql {

namespace {

constexpr int64_t kDefaultSandboxBytes = int64_t{1} << 30;

class RowStatement {
 public:
  RowStatement(StatementContext& context, const ClusterStatement& statement, const WriteExtension& extension)
      : context_(context),
        statement_(statement),
        extension_(extension),
        control_{context.catalog().source(), &context.catalog().cancelled(), context.options().acknowledged} {
  }

  Result<int64_t> run() {
    const auto* create = std::get_if<CreateTableStatement>(&statement_.body);
    const Result<WriteOutcome> outcome = create != nullptr ? fill_new_table(*create) : write_table();
    if (!outcome.ok()) return before_any_row(outcome.error());
    if (!outcome->status.ok()) return outcome->status.error();
    return outcome->rows;
  }

 private:
  // The sandbox may not use the disk.
  StagedRows::Limits limits() const {
    const SqlOptions& options = context_.options();
    if (!options.sandbox) return {};
    return {static_cast<size_t>((options.memory_bytes > 0 ? options.memory_bytes : kDefaultSandboxBytes) / 2),
            false};
  }

  // Whether a time without a zone means UTC, as far as these columns are concerned. The sandbox allows no
  // SET.
  Result<bool> is_utc(const std::vector<model::Column>& columns) {
    if (context_.options().sandbox || std::ranges::none_of(columns, holds_instants, &model::Column::type))
      return true;
    const std::string zone = STROM_TRY(query_string(context_, "SELECT current_setting('TimeZone')"));
    return zone == "UTC" || zone == "Etc/UTC";
  }

  // An error of the outer Result means that no row was sent.
  Result<WriteOutcome> write_table() {
    const model::TableInfo& table = *statement_.table;
    const bool utc = STROM_TRY(is_utc(table.schema.columns()));
    if (std::holds_alternative<ChangeStatement>(statement_.body))
      return change_rows(context_, statement_, control_,
                         {utc, limits(), extension_.on_lake_only, extension_.lake_only_reason});
    StatementRows rows = STROM_TRY(open_rows(context_, statement_));
    const WritePlan plan = STROM_TRY(plan_of(statement_, table, rows.targets));
    // A missing right should not be found only after a long query.
    TableWriter writer(control_, plan);
    STROM_TRY(writer.open());
    StagedWrite write(control_, plan, limits());
    if (statement_.head.overwrite) STROM_TRY(write.check_ahead());
    STROM_TRY(write.stage(std::move(rows.batches), std::move(rows.targets), utc));
    return extension_.send ? extension_.send(write, plan, writer) : write.send(writer, table);
  }

  Result<model::TableDescriptor> descriptor_for(CreateTableStatement create,
                                                const arrow::Schema& result) const {
    keep_rows_by_default(create);
    if (!create.columns.empty()) return table_descriptor(std::move(create));
    create.columns = STROM_TRY(columns_for(result));
    if (create.names.size() > create.columns.size()) {
      return make_error(kQueryInvalid, "the statement names {} columns, but its query has {}",
                        create.names.size(), create.columns.size());
    }
    for (size_t i = 0; i < create.names.size(); ++i) create.columns[i].name = create.names[i];
    return table_descriptor(std::move(create));
  }

  // The table is created or replaced only after the query has succeeded, which may thus read the old one.
  Result<WriteOutcome> fill_new_table(const CreateTableStatement& create) {
    if (!STROM_TRY(is_to_be_created(statement_))) return WriteOutcome();
    const bool utc = STROM_TRY(is_utc(create.columns));
    StatementRows rows = STROM_TRY(open_rows(context_, statement_));
    const model::TableDescriptor descriptor = STROM_TRY(descriptor_for(create, *rows.schema));
    const model::TableInfo provisional = STROM_TRY(provisional_table(statement_.path, descriptor));
    const auto targets = STROM_TRY(positional_targets(provisional, {}, rows.schema->fields().size()));
    const WritePlan draft = STROM_TRY(plan_of(statement_, provisional, targets));
    StagedWrite write(control_, draft, limits());
    const Status allowed = create.with_data && statement_.table ? write.check_ahead() : Status();
    if (!allowed.ok())
      return in_context(allowed.error(), "table {} was not replaced, and has its old rows", statement_.path);
    if (create.with_data) STROM_TRY(write.stage(std::move(rows.batches), targets, utc));
    WriteOutcome outcome;
    const auto fill = [&](const model::TablePath& target) -> Status {
      if (!create.with_data) return {};
      Result<WriteOutcome> sent = send_to_new_table(write, draft, target);
      outcome = sent.ok() ? *std::move(sent) : WriteOutcome{0, before_any_row(sent.error())};
      return outcome.status;
    };
    const Result<bool> created = create_described_table(context_.catalog(), statement_, descriptor, fill);
    if (!created.ok() && outcome.status.ok()) return created.error();
    if (!created.ok()) outcome.status = created.error();
    if (!created.ok() || !*created || !create.with_data) return outcome;
    if (const auto table = control_.source.ask(&client::Admin::table, statement_.path); table.ok())
      warn_of_filled_table(control_.source, *table, outcome.rows);
    return outcome;
  }

  Result<WriteOutcome> send_to_new_table(StagedWrite& write, const WritePlan& draft,
                                         const model::TablePath& target) {
    const auto table = control_.source.ask(&client::Admin::table, target);
    if (!table.ok()) return write_failure(table.error());
    if (table->schema != draft.table.schema)
      return make_error(kQueryFailed, "it was altered or recreated during the statement");
    const WritePlan plan = STROM_TRY(plan_of(statement_, *table, draft.given));
    TableWriter writer(control_, plan);
    STROM_TRY(writer.open());
    return write.send(writer, *table);
  }

  StatementContext& context_;
  const ClusterStatement& statement_;
  const WriteExtension& extension_;
  const WriteControl control_;
};

}  // namespace

bool writes_rows(const ClusterStatement& statement) {
  if (const auto* create = std::get_if<CreateTableStatement>(&statement.body)) return !create->query.empty();
  return std::holds_alternative<InsertStatement>(statement.body) ||
         std::holds_alternative<ChangeStatement>(statement.body) ||
         std::holds_alternative<CopyStatement>(statement.body);
}

Result<int64_t> write_rows(StatementContext& context, const ClusterStatement& statement,
                           const WriteExtension& extension) {
  return RowStatement(context, statement, extension).run();
}

Result<columnar::SchemaPtr> parameters_of_write(StatementContext& context,
                                                const ClusterStatement& statement) {
  const WriteQuery query = STROM_TRY(query_of(statement, QueryUse::kDescribe));
  return STROM_TRY(context.describe_query(query.text)).parameters;
}

Result<std::string> query_string(StatementContext& context, const std::string& query) {
  SqlResult result = STROM_TRY(context.query(query));
  std::string text;
  while (const columnar::Batch batch = STROM_TRY(result.rows())) {
    if (batch->num_rows() == 0) continue;
    const format::Value value = columnar::value_at(*batch->column(0), 0);
    if (const auto* found = value.get_if<std::string>()) text = *found;
  }
  return text;
}

}  // namespace strom::sql
