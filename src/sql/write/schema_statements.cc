#include "sql/write/schema_statements.h"

#include "admin/property_hints.h"
#include "admin/replacement_notices.h"
#include "base/display_text.h"
#include "model/sequence_groups.h"
#include "sql/query_errors.h"
#include "sql/write/drop_statements.h"
#include "sql/write/statement_parts.h"
#include "sql/write/table_definition.h"
#include "sql/write/table_replacement.h"
#include "sql/write/table_warnings.h"
#include "sql/write/write_control.h"
#include "sql/write/write_plan.h"

namespace strom::sql {

using async::Deadline;
using client::Admin;
using client::IfExists;
using client::IfMissing;

namespace {

void print_warning(const scan::Source& source, const std::string& text) {
  if (source.warn) source.warn(text);
}

// A request that was sent is not cancelled, so that its outcome is known.
template <class... Request>
Status request_change(const scan::Source& source, const Request&... request) {
  const Status status = source.ask(request...);
  return status.ok() ? status : write_failure(status.error());
}

class TableAlteration {
 public:
  TableAlteration(const scan::Source& source, const model::TableInfo& table, const AlterTableStatement& alter)
      : source_(source), table_(table), alter_(alter) {}

  Status run() const {
    std::vector<std::string> warnings = alter_.warnings;
    if (alter_.logical_type && !table_.options.logical_types)
      STROM_TRY(without_logical_type(*alter_.logical_type, warnings));
    for (const std::string& warning : warnings) print_warning(source_, warning);
    if (alter_.add_partition || alter_.drop_partition) return change_partition();
    if (alter_.set.contains(kBucketCountOption)) return rescale();
    return alter_.columns.empty() ? change_options() : change_columns();
  }

 private:
  Result<const model::Column*> column(const std::string& name) const {
    return &table_.schema.columns()[STROM_TRY(find_sql_column(table_.schema.columns(), name))];
  }

  Status respell(std::string& name) const {
    name = STROM_TRY(column(name))->name;
    return {};
  }

  Status respell(std::optional<model::ColumnPosition>& position) const {
    return position && position->after ? respell(*position->after) : Status();
  }

  // SQL could not tell two columns apart whose names differ only in case.
  Status check_unused(const std::string& name, const std::string& except) const {
    for (const model::Column& used : table_.schema.columns()) {
      if (used.name != except && equal_ignoring_case(used.name, name))
        return make_error(kQueryInvalid, "column {} of {} already exists", used.name, table_.path);
    }
    return {};
  }

  bool has_column(const std::string& name) const { return !check_unused(name, "").ok(); }

  Status complete(model::ModifyColumn& modified) const {
    const model::Column& old = *STROM_TRY(column(modified.name));
    modified.name = old.name;
    if (alter_.drop_not_null) modified.type = old.type.with_nullable(true);
    if (alter_.keep_nullability && modified.type) modified.type->nullable = old.type.nullable;
    return respell(modified.position);
  }

  Status change_columns() const {
    model::ColumnChanges changes = alter_.columns;
    for (model::AddColumn& added : changes.add) {
      if (alter_.conditional && has_column(added.column.name)) return {};
      STROM_TRY(check_unused(added.column.name, ""));
      STROM_TRY(respell(added.position));
    }
    for (std::string& dropped : changes.drop) {
      if (alter_.conditional && !has_column(dropped)) return {};
      STROM_TRY(respell(dropped));
    }
    for (model::RenameColumn& renamed : changes.rename) {
      STROM_TRY(respell(renamed.from));
      STROM_TRY(check_unused(renamed.to, renamed.from));
    }
    for (model::ModifyColumn& modified : changes.modify) STROM_TRY(complete(modified));
    STROM_TRY(request_change(source_, &Admin::alter_columns, table_.path, changes));
    warn_of_added_columns(source_, table_, changes);
    return alter_.logical_type && table_.options.logical_types
               ? set_logical_type(changes.add.front().column.name)
               : Status();
  }

  // The column has its ID only now.
  Status set_logical_type(const std::string& name) const {
    const auto altered = source_.ask(&Admin::table, table_.path);
    if (!altered.ok()) return write_failure(altered.error());
    const model::Column* added = altered->schema.find(name);
    if (added == nullptr)
      return make_error(kQueryFailed, "column {} of {} was dropped meanwhile", name, table_.path);
    const std::vector<client::PropertyChange> changes{
        {model::logical_type_key(added->id), alter_.logical_type->to_json()}};
    return request_change(source_, &Admin::alter_table, table_.path, changes);
  }

  Status change_options() const {
    std::vector<client::PropertyChange> changes;
    for (const auto& [key, value] : alter_.set) changes.push_back({key, value});
    for (const std::string& key : alter_.reset) changes.push_back({key, std::nullopt});
    for (const client::PropertyChange& change : changes) {
      const bool is_aggregation =
          change.key.starts_with("fields.") && !model::is_sequence_group_property(change.key);
      if (change.key.starts_with("bucket.") || is_aggregation || change.key == "auto-increment.fields")
        return make_error(kQueryInvalid, "{} can be given only in CREATE TABLE", excerpt(change.key));
      const auto warning = change.value ? custom_option_warning(change.key) : std::nullopt;
      if (warning && table_.is_topic()) {
        return make_error(kQueryInvalid, "{} would have no effect; set a table option, such as table.log.ttl",
                          excerpt(change.key));
      }
    }
    const auto removed = source_.ask([&](Admin&, async::Deadline until) {
      return client::alter_options(source_.connection, table_.path, changes, until);
    });
    if (!removed.ok()) return write_failure(removed.error());
    if (*removed) print_warning(source_, admin::replacement_notice(**removed));
    warn_of_set_options(source_, table_.path, alter_.set);
    return {};
  }

  Status rescale() const {
    if (alter_.set.size() > 1)
      return make_error(kQueryInvalid, "{} must be the only option of its statement", kBucketCountOption);
    const int32_t count = STROM_TRY(parse_bucket_count(*alter_.set.find(kBucketCountOption)));
    STROM_TRY(request_change(source_, &Admin::set_bucket_count, table_.path, count));
    if (table_.is_topic() || count == table_.bucket_count) return {};
    print_warning(source_, admin::rescale_warning(table_.path));
    return {};
  }

  Status change_partition() const {
    model::PartitionSpec spec = alter_.add_partition ? *alter_.add_partition : *alter_.drop_partition;
    for (auto& [key, value] : spec.entries) STROM_TRY(respell(key));
    if (alter_.add_partition) {
      return request_change(source_, &Admin::create_partition, table_.path, spec,
                            alter_.conditional ? IfExists::kIgnore : IfExists::kFail);
    }
    const client::PartitionDropOptions options{alter_.conditional ? IfMissing::kIgnore : IfMissing::kFail,
                                               alter_.purge};
    const auto drop = source_.ask([&](Admin&, async::Deadline until) {
      return client::drop_partition(source_.connection, table_.path, spec, options, until);
    });
    if (!drop.ok()) return write_failure(drop.error());
    if (!drop->warning.empty()) print_warning(source_, drop->warning);
    if (drop->removed) print_warning(source_, admin::replacement_notice(*drop->removed));
    return {};
  }

  const scan::Source& source_;
  const model::TableInfo& table_;
  const AlterTableStatement& alter_;
};

}  // namespace

Result<bool> is_to_be_created(const ClusterStatement& statement) {
  if (!statement.table) {
    const Status valid = statement.path.validate();
    if (!valid.ok()) return Error{kQueryInvalid, valid.error().message};
    return true;
  }
  if (statement.head.conditional != statement.head.replace) return statement.head.replace;
  return make_error(kQueryInvalid, "table {} already exists{}", statement.table->path,
                    statement.head.replace ? "; write either OR REPLACE or IF NOT EXISTS" : "");
}

Result<bool> create_described_table(SqlCatalog& catalog, const ClusterStatement& statement,
                                    const model::TableDescriptor& descriptor, const FillTable& fill) {
  const scan::Source& source = catalog.source();
  const WriteControl control{source, &catalog.cancelled()};
  STROM_TRY(control.check_running());
  // The coordinator reports an existing table only after it has checked the user's right and the definition.
  const Result<std::string> created =
      source.ask(&Admin::create_table_with_defaults, statement.path, descriptor, IfExists::kFail);
  const bool exists = created.code() == ErrorCode::kTableAlreadyExist;
  if (exists && statement.head.conditional) return false;
  std::unique_ptr<TableReplacement> replacement;
  if (exists && statement.head.replace && statement.table) {
    replacement = STROM_TRY(
        TableReplacement::begin(control, *statement.table, descriptor, TableReplacement::IfNotKept::kRefuse));
  } else if (!created.ok()) {
    return write_failure(created.error());
  }
  for (const std::string& warning : std::get<CreateTableStatement>(statement.body).warnings)
    print_warning(source, warning);
  if (created.ok() && !created->empty()) print_warning(source, *created);
  if (!replacement) {
    warn_of_new_table(source, statement.path, descriptor);
    const Status filled = fill ? fill(statement.path) : Status();
    if (!filled.ok())
      return in_context(filled.error(), "table {} was created, but not filled", statement.path);
    return true;
  }
  STROM_TRY(replacement->end(fill ? fill(replacement->target()) : Status()));
  warn_of_new_table(source, statement.path, descriptor);
  if (statement.table->has_primary_key() && !descriptor.has_primary_key())
    print_warning(source, fmt::format("{} had a primary key, and is now a log table", statement.path));
  return true;
}

Status change_schema(SqlCatalog& catalog, const ClusterStatement& statement) {
  const scan::Source& source = catalog.source();
  const model::TablePath& path = statement.path;
  STROM_TRY((WriteControl{source, &catalog.cancelled()}).check_running());
  if (const auto* create = std::get_if<CreateTableStatement>(&statement.body)) {
    if (STROM_TRY(is_to_be_created(statement)))
      STROM_TRY(create_described_table(catalog, statement, STROM_TRY(table_descriptor(*create))));
    return {};
  }
  if (const auto* create = std::get_if<CreateDatabaseStatement>(&statement.body)) {
    return request_change(source, [&](Admin& admin, Deadline until) {
      return admin.create_database(path.database, {create->comment, create->options},
                                   statement.head.conditional ? IfExists::kIgnore : IfExists::kFail, until);
    });
  }
  if (const auto* alter = std::get_if<AlterTableStatement>(&statement.body))
    return statement.table ? TableAlteration(source, *statement.table, *alter).run() : Status();
  return drop_or_undrop(catalog, statement);
}

}  // namespace strom::sql
