#include "tier/warehouse.h"

#include <array>

#include "async/run_blocking.h"
#include "base/options.h"
#include "client/lake.h"
#include "iceberg/catalog.h"
#include "lake/file_store.h"
#include "paimon/catalog.h"
#include "s3/aws_transport.h"
#include "s3/s3_file_system.h"

namespace strom::tier {

namespace {

constexpr std::chrono::seconds kCatalogRequestTimeout{60};

// How Paimon, Iceberg and Hadoop name the keys of a catalog's own object store, and our names for them.
constexpr std::array<std::pair<std::string_view, std::string_view>, 13> kStoreKeys{{
    {"s3.endpoint", "s3.endpoint"},
    {"s3.region", "s3.region"},
    {"s3.endpoint.region", "s3.region"},
    {"client.region", "s3.region"},
    {"s3.access-key", "s3.access-key"},
    {"s3.access.key", "s3.access-key"},
    {"s3.access-key-id", "s3.access-key"},
    {"s3.secret-key", "s3.secret-key"},
    {"s3.secret.key", "s3.secret-key"},
    {"s3.secret-access-key", "s3.secret-key"},
    {"s3.path-style-access", "s3.path-style-access"},
    {"s3.path.style.access", "s3.path-style-access"},
    {"s3.ca-file", "strom.s3.ca-file"},
}};

model::Properties without_prefix(const model::Properties& options, std::string_view prefix) {
  model::Properties found;
  for (const auto& [key, value] : options) {
    if (key.starts_with(prefix)) found.set(std::string_view(key).substr(prefix.size()), value);
  }
  return found;
}

// The server's s3.* keys, overridden by those of the catalog.
std::vector<OptionSetting> store_settings(const model::Properties& options,
                                          const model::Properties& catalog) {
  std::vector<OptionSetting> settings;
  for (const auto& [key, value] : options) {
    if (key.starts_with("s3.") || key.starts_with("strom.s3."))
      settings.push_back({key, value, "configuration"});
  }
  for (const auto& [given, value] : catalog) {
    std::string key = given;
    for (const std::string_view prefix : {"iceberg.hadoop.", "hadoop."}) {
      if (key.starts_with(prefix)) key.erase(0, prefix.size());
    }
    if (key.starts_with("fs.s3a.")) key.replace(0, std::string_view("fs.s3a").size(), "s3");
    for (const auto& [theirs, ours] : kStoreKeys) {
      if (key == theirs) settings.push_back({std::string(ours), value, "catalog option " + given});
    }
  }
  return settings;
}

Result<std::unique_ptr<fs::FileSystem>> open_s3(async::Runtime& runtime,
                                                const std::vector<OptionSetting>& settings) {
  s3::Config config =
      STROM_TRY(s3::Config::from(STROM_TRY(Options::from_settings(settings)), s3::process_environment));
  auto transport = STROM_TRY(s3::make_aws_transport(config));
  return s3::S3FileSystem::open(runtime, "/", std::move(config), std::move(transport));
}

// The catalog options among a table's properties, overridden by the caller's options.
model::Properties with_reported(const model::Properties& reported, const model::Properties& options) {
  model::Properties merged = without_prefix(reported, "table.");
  for (const auto& [key, value] : options) {
    // The server knows where the table is, even if the caller's configuration is out of date.
    if (!key.starts_with("datalake.") || !key.ends_with(".warehouse") || !merged.contains(key))
      merged.set(key, value);
  }
  return merged;
}

}  // namespace

Result<Warehouse> open_warehouse(async::Runtime& runtime, model::LakeFormat format,
                                 const model::Properties& options) {
  const model::Properties catalog = without_prefix(options, fmt::format("datalake.{}.", to_string(format)));
  Warehouse warehouse;
  warehouse.store = std::make_unique<lake::FileStore>(
      runtime,
      [&runtime, settings = store_settings(options, catalog)] { return open_s3(runtime, settings); });
#ifdef STROM_WITH_paimon
  if (format == model::LakeFormat::kPaimon)
    warehouse.catalog = STROM_TRY(paimon::open_catalog(catalog, *warehouse.store));
#endif
#ifdef STROM_WITH_iceberg
  if (format == model::LakeFormat::kIceberg)
    warehouse.catalog = STROM_TRY(iceberg::open_catalog(catalog, *warehouse.store));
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
  return open_warehouse(runtime, *table.options.lake_format, with_reported(table.properties, options));
}

Result<Warehouse> open_warehouse(async::Runtime& runtime, client::Connection& connection,
                                 const model::TableInfo& table, const model::Properties& options) {
  if (!table.options.lake_format)
    return make_error(ErrorCode::kLakeStorageNotConfigured, "table {} has never had a lake table",
                      table.path);
  const model::LakeFormat format = *table.options.lake_format;
  const std::string prefix = fmt::format("table.datalake.{}.", to_string(format));
  if (table.options.lake_enabled && !without_prefix(table.properties, prefix).empty())
    return open_warehouse(runtime, table, options);
  client::LakeClient lake(connection);
  async::EventLoop& loop = connection.loop();
  const model::Properties reported = STROM_TRY(async::run_blocking(loop, [&] {
    return lake.catalog_properties(table.path, async::Deadline::after(loop, kCatalogRequestTimeout));
  }));
  return open_warehouse(runtime, format, with_reported(reported, options));
}

}  // namespace strom::tier
