#include "server/lake/reported_catalog.h"

#include <algorithm>

#include <fmt/ranges.h>

#include "base/options_dynamic.h"
#include "fs/uri.h"
#include "model/store_option_names.h"
#include "model/store_settings.h"
#include "objectstore/config.h"

namespace strom::server {

namespace {

// The warehouse of a REST catalog is a name, and its tables may be anywhere.
bool may_be_on_s3(const model::Properties& catalog) {
  const std::string* warehouse = catalog.find("warehouse");
  return catalog.contains("uri") || (warehouse != nullptr && fs::scheme_of(*warehouse).starts_with("s3"));
}

// Only what the options or the environment say is reported. Amazon's defaults are left to the client.
model::Properties s3_address(const model::Properties& store) {
  std::vector<OptionSetting> settings;
  for (const char* key : {"s3.endpoint", "s3.region", "s3.path-style-access"}) {
    if (const std::string* value = store.find(key)) settings.push_back({key, *value, "configuration"});
  }
  const auto options = Options::from_settings(settings);
  if (!options.ok()) return {};
  const auto config = objectstore::Config::from(*options, objectstore::process_environment);
  if (!config.ok()) return {};
  const auto is_given = [&](Option<std::string> option, std::initializer_list<const char*> variables) {
    return !options->get(option).empty() || std::ranges::any_of(variables, [](auto name) {
      return !objectstore::process_environment(name).empty();
    });
  };
  const bool has_endpoint = is_given(option::kS3Endpoint, {"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"});
  model::Properties address;
  if (has_endpoint) address.set("s3.endpoint", config->endpoint.url());
  if (has_endpoint || is_given(option::kS3Region, {"AWS_REGION", "AWS_DEFAULT_REGION"}))
    address.set("s3.region", config->region);
  if (config->path_style) address.set("s3.path-style-access", "true");
  return address;
}

model::Properties store_address(const model::Properties& catalog, const model::Properties& store) {
  model::Properties address = may_be_on_s3(catalog) ? s3_address(store) : model::Properties();
  const std::optional<StoreKind> kind = store_kind_of(setting_or(catalog, "warehouse"));
  for (const auto& [key, value] : store) {
    if (model::is_store_address(key, value) && !value.contains('@') &&
        (catalog.contains("uri") || store_kind_of_option(key) == kind))
      address.set(key, value);
  }
  return address;
}

}  // namespace

void report_lake_catalog(const coordinator::LakeConfig& config, model::LakeFormat format,
                         model::Properties& properties) {
  config.add_catalog_properties(format, properties);
  const model::Properties catalog = config.catalog(format);
  // Lance passes its options to a library that has other names for them.
  if (format == model::LakeFormat::kLance) return;
  const std::string prefix = fmt::format("table.datalake.{}.", to_string(format));
  // An endpoint may be part of a secret connection string.
  model::Properties visible;
  for (const auto& [key, value] : catalog) {
    if (!is_secret_setting(prefix + key, value)) visible.set(key, value);
  }
  const model::Properties own = model::own_store_settings(visible);
  const model::Properties store = model::store_settings(config.child_options(), format);
  std::vector<std::string> inherited;
  for (const auto& [key, value] : store_address(catalog, store)) {
    if (own.contains(key)) continue;
    properties.set(prefix + key, value);
    inherited.push_back(key);
  }
  if (inherited.empty()) return;
  properties.set(prefix + std::string(model::kInheritedStoreKeys), fmt::to_string(fmt::join(inherited, ",")));
}

}  // namespace strom::server
