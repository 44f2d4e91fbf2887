#include "sql/write/table_warnings.h"

#include "admin/new_table.h"
#include "admin/property_hints.h"
#include "model/lake_layout.h"
#include "model/lake_warnings.h"
#include "sql/write/table_definition.h"

namespace strom::sql {

namespace {

void pass_warning(const scan::Source& source, const std::optional<std::string>& warning) {
  if (warning && source.warn) source.warn(*warning);
}

// SQL also warns of a plain label, since a WITH clause is meant for options. A statement that `enables_lake`
// exposes the whole table to the faults of connectors, and any other only the options that it sets.
void warn_of_options(const scan::Source& source, const model::TableInfo& table,
                     const model::Properties& options, bool enables_lake) {
  const model::TableDescriptor stored = table.descriptor();
  for (const auto& [key, value] : options) {
    const auto mistake = admin::mistaken_property_warning(stored, key);
    pass_warning(source, mistake ? mistake : custom_option_warning(key));
    if (!enables_lake) pass_warning(source, model::lake_layout_warning(key, value, table.has_primary_key()));
  }
  if (!enables_lake) return;
  for (const std::string& warning : model::connector_warnings(stored)) pass_warning(source, warning);
}

}  // namespace

void warn_of_new_table(const scan::Source& source, const model::TablePath& path,
                       const model::TableDescriptor& requested) {
  if (requested.properties.empty() && requested.custom_properties.empty()) return;
  const auto table = source.ask(&client::Admin::table, path);  // The server has chosen the lake format.
  if (!table.ok()) return;
  model::Properties options = requested.properties;
  for (const auto& [key, value] : requested.custom_properties) options.set(key, value);
  warn_of_options(source, *table, options, table->options.lake_enabled);
}

void warn_of_filled_table(const scan::Source& source, const model::TableInfo& table, int64_t written) {
  pass_warning(source, source.ask(admin::duplicate_key_warning, table, written));
  pass_warning(source, admin::expiry_notice(table));
}

void warn_of_set_options(const scan::Source& source, const model::TablePath& path,
                         const model::Properties& options) {
  if (options.empty()) return;
  const auto table = source.ask(&client::Admin::table, path);
  if (!table.ok()) return;
  warn_of_options(source, *table, options,
                  table->options.lake_enabled && options.contains(model::kLakeEnabledKey));
}

void warn_of_added_columns(const scan::Source& source, const model::TableInfo& table,
                           const model::ColumnChanges& changes) {
  for (const model::AddColumn& added : changes.add)
    pass_warning(source, model::lake_precision_warning(table.options, added.column.name, added.column.type));
}

}  // namespace strom::sql
