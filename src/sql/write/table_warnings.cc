#include "sql/write/table_warnings.h"

#include "admin/new_table.h"
#include "admin/property_hints.h"
#include "model/lake_layout.h"
#include "model/lake_warnings.h"
#include "sql/write/table_definition.h"

namespace strom::sql {

namespace {

void pass_warning(const query::Source& source, const std::optional<std::string>& warning) {
  if (warning && source.warn) source.warn(*warning);
}

// SQL also warns of a plain label, since a WITH clause is meant for options.
void warn_of_options(const query::Source& source, const model::TableInfo& table,
                     const model::Properties& options) {
  const model::TableDescriptor stored = table.descriptor();
  for (const auto& [key, value] : options) {
    const auto mistake = admin::mistaken_property_warning(stored, key);
    pass_warning(source, mistake ? mistake : custom_option_warning(key));
    pass_warning(source, model::lake_layout_warning(key, value, table.has_primary_key()));
  }
}

void warn_of_lake_precision(const query::Source& source, const model::TableInfo& table) {
  for (const model::Column& column : table.schema.columns())
    pass_warning(source, model::lake_precision_warning(table.options, column.name, column.type));
}

}  // namespace

void warn_of_new_table(const query::Source& source, const model::TablePath& path,
                       const model::TableDescriptor& requested) {
  if (requested.properties.empty() && requested.custom_properties.empty()) return;
  const auto table = source.ask(&client::Admin::table, path);  // The server has chosen the lake format.
  if (!table.ok()) return;
  warn_of_options(source, *table, requested.properties);
  warn_of_options(source, *table, requested.custom_properties);
  warn_of_lake_precision(source, *table);
}

void warn_of_filled_table(const query::Source& source, const model::TableInfo& table, int64_t written) {
  pass_warning(source, source.ask(admin::duplicate_key_warning, table, written));
  pass_warning(source, admin::expiry_notice(table));
}

void warn_of_set_options(const query::Source& source, const model::TablePath& path,
                         const model::Properties& options) {
  if (options.empty()) return;
  const auto table = source.ask(&client::Admin::table, path);
  if (!table.ok()) return;
  warn_of_options(source, *table, options);
  if (options.contains(model::kLakeEnabledKey)) warn_of_lake_precision(source, *table);
}

void warn_of_added_columns(const query::Source& source, const model::TableInfo& table,
                           const model::ColumnChanges& changes) {
  for (const model::AddColumn& added : changes.add)
    pass_warning(source, model::lake_precision_warning(table.options, added.column.name, added.column.type));
}

}  // namespace strom::sql
