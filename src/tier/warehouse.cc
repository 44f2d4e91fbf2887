#include "tier/warehouse.h"

#include "async/run_blocking.h"
#include "client/lake.h"
#include "iceberg/catalog.h"
#include "model/store_settings.h"
#include "paimon/catalog.h"
#include "s3/config.h"
#include "tier/aws_cloud.h"

namespace strom::tier {

namespace {

constexpr std::chrono::seconds kCatalogRequestTimeout{60};

// A REST catalog may send each table to another store, so its address counts too, without any login.
std::string endpoint_of(model::LakeFormat format, const model::Properties& options,
                        const model::Properties& catalog) {
  const model::Properties store = model::store_settings(options, format);
  const auto config = s3::Config::of_warehouse(store);
  const std::string uri = model::setting_or(catalog, "uri");
  return fmt::format("{} {}", config.ok() ? config->endpoint.url() : "", uri.substr(uri.rfind('@') + 1));
}

}  // namespace

Result<Warehouse> open_warehouse(async::Runtime& runtime, model::LakeFormat format,
                                 const model::Properties& options) {
  const model::Properties catalog = model::catalog_settings(options, format);
  WarehouseAccess access = open_aws_cloud(runtime, format, options);
  Warehouse warehouse{std::move(access.store), nullptr, endpoint_of(format, options, catalog)};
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
  if (!table.options.lake_format) {
    return make_error(ErrorCode::kLakeStorageNotConfigured,
                      "table {} has never had a lake table; to take one over, create the table with "
                      "table.datalake.format set to that table's format",
                      table.path);
  }
  const model::LakeFormat format = *table.options.lake_format;
  if (table.options.lake_enabled && !model::with_reported_catalog(table.properties, format, {}).empty())
    return open_warehouse(runtime, table, options);
  client::LakeClient lake(connection);
  async::EventLoop& loop = connection.loop();
  const model::Properties reported = STROM_TRY(async::run_blocking(loop, [&] {
    return lake.catalog_properties(table.path, async::Deadline::after(loop, kCatalogRequestTimeout));
  }));
  return open_warehouse(runtime, format, model::with_reported_catalog(reported, format, options));
}

}  // namespace strom::tier
