#include "tier/warehouse.h"

#include "async/run_blocking.h"
#include "client/lake.h"
#include "client/remote_storage.h"
#include "iceberg/catalog.h"
#include "model/store_option_names.h"
#include "model/store_settings.h"
#include "objectstore/config.h"
#include "paimon/catalog.h"
#include "tier/aws_cloud.h"
#include "tier/vended_store.h"

namespace strom::tier {

namespace {

constexpr std::chrono::seconds kCatalogRequestTimeout{60};

// A REST catalog may send each table to another store, so its address counts too, without any login.
std::string endpoint_of(model::LakeFormat format, const model::Properties& options,
                        const model::Properties& catalog) {
  const model::Properties store = model::store_settings(options, format);
  const auto config = objectstore::Config::of_warehouse(store);
  const std::string uri = model::setting_or(catalog, "uri");
  std::string endpoint =
      fmt::format("{} {}", config.ok() ? config->endpoint.url() : "", uri.substr(uri.rfind('@') + 1));
  for (const auto& [key, value] : store) {
    if (model::is_store_address(key, value)) endpoint += " " + value.substr(value.rfind('@') + 1);
  }
  return endpoint;
}

// With `request_token`, the store reads with the cluster's temporary credentials.
Result<Warehouse> open_with_tokens(async::Runtime& runtime, model::LakeFormat format,
                                   const model::Properties& options, RequestToken request_token) {
  const model::Properties catalog = model::catalog_settings(options, format);
  WarehouseAccess access = open_aws_cloud(runtime, format, options);
  if (request_token)
    access.store =
        open_vended_store(std::move(access.store), access.cloud, catalog, std::move(request_token));
  Warehouse warehouse{std::move(access.store), nullptr, endpoint_of(format, options, catalog)};
  if (std::string location = model::setting_or(catalog, "warehouse"); location.contains('/'))
    warehouse.location = std::move(location);
#ifdef STROM_WITH_paimon
  if (format == model::LakeFormat::kPaimon)
    warehouse.catalog = STROM_TRY(paimon::open_catalog(catalog, *warehouse.store));
#endif
#ifdef STROM_WITH_iceberg
  if (format == model::LakeFormat::kIceberg)
    warehouse.catalog = STROM_TRY(iceberg::open_catalog(catalog, *warehouse.store, std::move(access.cloud)));
#endif
  if (warehouse.catalog != nullptr) return warehouse;
  return make_error(
      ErrorCode::kInvalidConfig,
      "Strom reads and writes Paimon and Iceberg, not {}; tier such tables with Fluss's Flink job "
      "and strom.lake.tiering: external",
      to_string(format));
}

// Returns the table's catalog options as the server reports them, overridden by `options`.
Result<model::Properties> reported_options(client::Connection& connection, const model::TableInfo& table,
                                           const model::Properties& options) {
  if (!table.options.lake_format) {
    return make_error(ErrorCode::kLakeStorageNotConfigured,
                      "table {} has never had a lake table; to take one over, create the table with "
                      "table.datalake.format set to that table's format",
                      table.path);
  }
  const model::LakeFormat format = *table.options.lake_format;
  if (table.options.lake_enabled && !model::with_reported_catalog(table.properties, format, {}).empty())
    return model::with_reported_catalog(table.properties, format, options);
  client::LakeClient lake(connection);
  async::EventLoop& loop = connection.loop();
  const model::Properties reported = STROM_TRY(async::run_blocking(loop, [&] {
    return lake.catalog_properties(table.path, async::Deadline::after(loop, kCatalogRequestTimeout));
  }));
  return model::with_reported_catalog(reported, format, options);
}

}  // namespace

Result<Warehouse> open_warehouse(async::Runtime& runtime, model::LakeFormat format,
                                 const model::Properties& options) {
  return open_with_tokens(runtime, format, options, nullptr);
}

Result<Warehouse> open_warehouse(async::Runtime& runtime, const model::TableInfo& table,
                                 const model::Properties& options) {
  if (!table.options.lake_enabled || !table.options.lake_format) {
    return make_error(ErrorCode::kLakeStorageNotConfigured, "table {} does not have table.datalake.enabled",
                      table.path);
  }
  return open_warehouse(runtime, *table.options.lake_format,
                        model::with_reported_catalog(table.properties, *table.options.lake_format, options));
}

Result<Warehouse> open_warehouse(async::Runtime& runtime, client::Connection& connection,
                                 const model::TableInfo& table, const model::Properties& options) {
  const model::Properties merged = STROM_TRY(reported_options(connection, table, options));
  return open_warehouse(runtime, table.options.lake_format.value_or(model::LakeFormat::kPaimon), merged);
}

Result<Warehouse> open_warehouse_as_user(async::Runtime& runtime, client::Connection& connection,
                                         const model::TableInfo& table, const model::Properties& options) {
  const model::Properties merged = STROM_TRY(reported_options(connection, table, options));
  const model::LakeFormat format = table.options.lake_format.value_or(model::LakeFormat::kPaimon);
  if (!lacks_store_keys(format, merged)) return open_warehouse(runtime, format, merged);
  Warehouse warehouse = STROM_TRY(open_with_tokens(runtime, format, merged, [&connection, path = table.path] {
    async::EventLoop& loop = connection.loop();
    return async::run_blocking(loop, [&] {
      return client::request_storage_token(connection, path,
                                           async::Deadline::after(loop, kCatalogRequestTimeout));
    });
  }));
  warehouse.only_table = table.table_id;
  return warehouse;
}

}  // namespace strom::tier
