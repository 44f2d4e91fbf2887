#include "sql/flight/catalog.h"

#include <algorithm>
#include <numeric>

#include <arrow/array/builder_binary.h>
#include <arrow/record_batch.h>
#include <arrow/type.h>
#include <arrow/util/key_value_metadata.h>

#include "client/own_rights.h"
#include "client/views.h"
#include "columnar/arrow_status.h"
#include "json/json.h"
#include "sql/flight/batches.h"
#include "sql/flight/sql_info.h"
#include "sql/sql_engine.h"
#include "sql/views/view_columns.h"

namespace strom::sql {

namespace {

using ListingType = FlightCommand::Type;

constexpr std::string_view kFlightTableType = "TABLE";
constexpr std::string_view kFlightViewType = "VIEW";

struct ListedRows {
  nlohmann::json rows = nlohmann::json::array();
  std::vector<std::string> table_schemas = {};  // JSON cannot hold these bytes.
};

// An object that is dropped during a listing, or that the user may not describe, is left out.
bool is_unlisted(ErrorCode code) {
  return code == ErrorCode::kTableNotExist || code == ErrorCode::kDatabaseNotExist ||
         code == ErrorCode::kAuthorization;
}

Result<std::vector<std::string>> sorted_matches(Result<std::vector<std::string>> names,
                                                std::string_view pattern) {
  if (!names.ok()) return is_unlisted(names.code()) ? std::vector<std::string>() : names;
  std::erase_if(*names, [&](const std::string& name) { return !matches_like_pattern(name, pattern); });
  std::ranges::sort(*names);
  return names;
}

Result<std::vector<std::string>> matching_databases(const scan::Source& source, std::string_view pattern) {
  return sorted_matches(source.ask([&](client::Admin&, async::Deadline until) {
    return client::visible_databases(source.connection, until);
  }),
                        pattern);
}

Result<std::optional<model::TableInfo>> listed_table(const scan::Source& source,
                                                     const model::TablePath& path) {
  if (!path.validate().ok()) return std::optional<model::TableInfo>();
  auto table = source.ask(&client::Admin::table, path);
  if (is_unlisted(table.code())) return std::optional<model::TableInfo>();
  return std::optional(STROM_TRY(std::move(table)));
}

std::shared_ptr<arrow::Field> described_column(const model::TablePath& path, const model::Column& column,
                                               bool auto_increment) {
  const auto metadata = std::make_shared<arrow::KeyValueMetadata>();
  const auto add = [&](std::string_view key, std::string value) {
    metadata->Append(fmt::format("ARROW:FLIGHT:SQL:{}", key), std::move(value));
  };
  add("CATALOG_NAME", std::string(kCatalogName));
  add("SCHEMA_NAME", path.database);
  add("TABLE_NAME", path.table);
  add("TYPE_NAME", sql_type_name(column.type));
  if (column.type.length > 0) add("PRECISION", std::to_string(column.type.length));
  if (column.type.root == model::TypeRoot::kDecimal) {
    add("PRECISION", std::to_string(column.type.precision));
    add("SCALE", std::to_string(column.type.scale));
  }
  add("IS_AUTO_INCREMENT", auto_increment ? "1" : "0");
  if (column.comment) add("REMARKS", *column.comment);
  return arrow::field(column.name, columnar::arrow_type(column.type), column.type.nullable, metadata);
}

Status list_tables_of(const scan::Source& source, const std::string& database, const FlightCommand& command,
                      ListedRows& found) {
  auto names = source.ask(&client::Admin::list_tables, database);
  for (const std::string& name : STROM_TRY(sorted_matches(std::move(names), command.table))) {
    if (command.include_schema) {
      const auto table = STROM_TRY(listed_table(source, {database, name}));
      if (!table) continue;
      arrow::FieldVector fields;
      for (const model::Column& column : table->schema.columns()) {
        const bool counts = std::ranges::count(table->schema.auto_increment_columns(), column.name) > 0;
        fields.push_back(described_column(table->path, column, counts));
      }
      found.table_schemas.push_back(STROM_TRY(serialize_schema(arrow::Schema(std::move(fields)))));
    }
    found.rows.push_back({kCatalogName, database, name, kFlightTableType});
  }
  return {};
}

Status list_views_of(const scan::Source& source, const std::string& database, const FlightCommand& command,
                     ListedRows& found) {
  const auto views = source.ask([&](client::Admin&, async::Deadline until) {
    return client::list_views(source.connection, database, until);
  });
  if (!views.ok()) return is_unlisted(views.code()) ? Status() : Status(views.error());
  for (const model::NamedView& view : *views) {
    if (!matches_like_pattern(view.path.table, command.table)) continue;
    if (command.include_schema) {
      arrow::FieldVector fields;
      for (const model::Column& column : columns_of_view(view.view))
        fields.push_back(described_column(view.path, column, false));
      found.table_schemas.push_back(STROM_TRY(serialize_schema(arrow::Schema(std::move(fields)))));
    }
    found.rows.push_back({kCatalogName, database, view.path.table, kFlightViewType});
  }
  return {};
}

// Flight SQL orders the rows by database and name.
void sort_listed_tables(ListedRows& found) {
  std::vector<size_t> order(found.rows.size());
  std::iota(order.begin(), order.end(), size_t{0});
  std::ranges::sort(order, [&](size_t one, size_t other) { return found.rows[one] < found.rows[other]; });
  ListedRows sorted;
  for (const size_t index : order) {
    sorted.rows.push_back(std::move(found.rows[index]));
    if (!found.table_schemas.empty()) sorted.table_schemas.push_back(std::move(found.table_schemas[index]));
  }
  found = std::move(sorted);
}

Status list_catalog_tables(const scan::Source& source, const FlightCommand& command, ListedRows& found) {
  const auto is_wanted = [&](std::string_view type) {
    return command.table_types.empty() || std::ranges::count(command.table_types, type) > 0;
  };
  for (const std::string& database : STROM_TRY(matching_databases(source, command.database))) {
    if (is_wanted(kFlightTableType)) STROM_TRY(list_tables_of(source, database, command, found));
    if (is_wanted(kFlightViewType)) STROM_TRY(list_views_of(source, database, command, found));
  }
  sort_listed_tables(found);
  return {};
}

Status list_catalog_keys(const scan::Source& source, const FlightCommand& command, ListedRows& found) {
  const std::vector<std::string> databases =
      command.database.empty() ? STROM_TRY(matching_databases(source, "")) : std::vector{command.database};
  for (const std::string& database : databases) {
    const auto table = STROM_TRY(listed_table(source, {database, command.table}));
    if (!table) continue;
    int position = 0;
    for (const std::string& column : table->schema.primary_key())
      found.rows.push_back(
          {kCatalogName, database, command.table, column, ++position, command.table + "_pkey"});
  }
  return {};
}

Status list_in_cluster(const scan::Source& source, const FlightCommand& command, ListedRows& found) {
  if (command.type == ListingType::kTables) return list_catalog_tables(source, command, found);
  if (command.type == ListingType::kPrimaryKeys) return list_catalog_keys(source, command, found);
  for (const std::string& database : STROM_TRY(matching_databases(source, command.database)))
    found.rows.push_back(nlohmann::json::array({kCatalogName, database}));
  return {};
}

Result<columnar::Batch> listing_batch(const FlightCommand& command, const ListedRows& found) {
  const std::string rows = json::print(found.rows);
  const columnar::Batch batch = STROM_TRY(batch_from_json(catalog_schema({.type = command.type}), rows));
  if (!command.include_schema) return batch;
  arrow::BinaryBuilder schemas;
  STROM_TRY(columnar::from_arrow(schemas.AppendValues(found.table_schemas)));
  arrow::ArrayVector columns = batch->columns();
  columns.push_back(STROM_TRY(columnar::from_arrow(schemas.Finish())));
  return arrow::RecordBatch::Make(catalog_schema(command), batch->num_rows(), std::move(columns));
}

}  // namespace

columnar::SchemaPtr catalog_schema(const FlightCommand& command) {
  const auto name = [](const char* field) { return arrow::field(field, arrow::utf8(), false); };
  const auto optional = [](const char* field) { return arrow::field(field, arrow::utf8()); };
  const auto sequence = arrow::field("key_sequence", arrow::int32(), false);
  switch (command.type) {
    case ListingType::kSqlInfo:
      return sql_info_schema();
    case ListingType::kTypeInfo:
      return type_info_schema();
    case ListingType::kCatalogs:
      return arrow::schema({name("catalog_name")});
    case ListingType::kDatabases:
      return arrow::schema({optional("catalog_name"), name("db_schema_name")});
    case ListingType::kTables: {
      arrow::FieldVector fields{optional("catalog_name"), optional("db_schema_name"), name("table_name"),
                                name("table_type")};
      if (command.include_schema) fields.push_back(arrow::field("table_schema", arrow::binary(), false));
      return arrow::schema(std::move(fields));
    }
    case ListingType::kTableTypes:
      return arrow::schema({name("table_type")});
    case ListingType::kPrimaryKeys:
      return arrow::schema({optional("catalog_name"), optional("db_schema_name"), name("table_name"),
                            name("column_name"), sequence, optional("key_name")});
    case ListingType::kForeignKeys:
      return arrow::schema({optional("pk_catalog_name"), optional("pk_db_schema_name"), name("pk_table_name"),
                            name("pk_column_name"), optional("fk_catalog_name"),
                            optional("fk_db_schema_name"), name("fk_table_name"), name("fk_column_name"),
                            sequence, optional("fk_key_name"), optional("pk_key_name"),
                            arrow::field("update_rule", arrow::uint8(), false),
                            arrow::field("delete_rule", arrow::uint8(), false)});
    default:
      return nullptr;
  }
}

Result<std::vector<columnar::Batch>> list_catalog(const FlightOptions& options,
                                                  const client::BasicCredentials& user,
                                                  const FlightCommand& command) {
  if (command.type == ListingType::kSqlInfo) return std::vector{STROM_TRY(sql_info(options, command.info))};
  if (command.type == ListingType::kTypeInfo) return std::vector{STROM_TRY(type_info(command.data_type))};
  ListedRows found;
  if (command.type == ListingType::kCatalogs) {
    found.rows.push_back(nlohmann::json::array({kCatalogName}));
  } else if (command.type == ListingType::kTableTypes) {
    found.rows.push_back(nlohmann::json::array({kFlightTableType}));
    found.rows.push_back(nlohmann::json::array({kFlightViewType}));
  } else if (command.type != ListingType::kForeignKeys &&
             matches_like_pattern(kCatalogName, command.catalog)) {
    const Status listed = options.with_cluster(
        user, [&](const scan::Source& source) { return list_in_cluster(source, command, found); });
    if (!listed.ok()) return query_failure(listed.error());
  }
  return split_by_bytes(STROM_TRY(listing_batch(command, found)));
}

}  // namespace strom::sql
