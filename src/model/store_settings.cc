#include "model/store_settings.h"

#include "base/options_known.h"
#include "model/store_option_names.h"

namespace strom::model {

namespace {

// The name under which a server's option concerns a store; empty if it does not.
std::string general_store_option(std::string_view given) {
  const std::string_view key = current_option_key(given);
  if (store_kind_of_option(key)) return std::string(key);
  return key.starts_with("azure.") ? store_option_of(key) : std::string();
}

// A client must not send its secrets to an identity provider that the server has named, nor log in as the
// server's principal.
bool is_about_server_login(std::string_view key, std::string_view value) {
  const std::string option = store_option_of(key);
  return store_kind_of_option(option).value_or(StoreKind::kS3) != StoreKind::kS3 &&
         !is_store_address(option, value);
}

}  // namespace

std::string setting_or(const Properties& settings, std::string_view key, std::string_view absent) {
  const std::string* value = settings.find(key);
  return value != nullptr ? *value : std::string(absent);
}

Properties lake_settings(const Options& options) {
  Properties settings;
  for (const auto& [given, setting] : options.settings()) {
    const std::string_view key = current_option_key(given);
    if (!general_store_option(key).empty() || key.starts_with("datalake.") || key.starts_with("strom.lake."))
      settings.set(key, setting.value);
  }
  return settings;
}

Properties catalog_settings(const Properties& options, LakeFormat format) {
  const std::string prefix = fmt::format("datalake.{}.", to_string(format));
  Properties catalog;
  for (const auto& [key, value] : options) {
    if (key.starts_with(prefix)) catalog.set(std::string_view(key).substr(prefix.size()), value);
  }
  return catalog;
}

Properties own_store_settings(const Properties& catalog) {
  Properties settings = options_of_connection_string(setting_or(catalog, "adls.connection-string"));
  if (setting_or(catalog, "gcs.no-auth") == "true") settings.set("fs.gs.auth.type", "UNAUTHENTICATED");
  // pyiceberg, and Iceberg's S3FileIO, reach OSS with the options of S3.
  if (store_kind_of(setting_or(catalog, "warehouse")) == StoreKind::kOss) {
    for (const auto& [theirs, ours] : Properties{{"s3.endpoint", "fs.oss.endpoint"},
                                                 {"s3.access-key-id", "fs.oss.accessKeyId"},
                                                 {"s3.secret-access-key", "fs.oss.accessKeySecret"},
                                                 {"s3.session-token", "fs.oss.securityToken"}}) {
      if (const std::string* value = catalog.find(theirs)) settings.set(ours, *value);
    }
  }
  for (const auto& [given, value] : catalog) {
    if (const std::string key = store_option_of(given); !key.empty()) settings.set(key, value);
  }
  return settings;
}

Properties general_store_settings(const Properties& options) {
  Properties settings;
  for (const auto& [given, value] : options) {
    if (const std::string key = general_store_option(given); !key.empty()) settings.set(key, value);
  }
  return settings;
}

Properties store_settings(const Properties& options, LakeFormat format) {
  Properties settings = general_store_settings(options);
  override_store_settings(settings, own_store_settings(catalog_settings(options, format)));
  return settings;
}

Properties with_reported_catalog(const Properties& reported, LakeFormat format, const Properties& options) {
  const std::string prefix = fmt::format("datalake.{}.", to_string(format));
  const std::string property_prefix = "table." + prefix;
  const std::string* listed = reported.find(property_prefix + std::string(kInheritedStoreKeys));
  const std::string inherited = fmt::format(",{},", listed != nullptr ? *listed : "");
  Properties merged;
  for (const auto& [property, value] : reported) {
    if (!property.starts_with(property_prefix)) continue;
    const std::string key = property.substr(property_prefix.size());
    if (key != kInheritedStoreKeys && !is_about_server_login(key, value))
      merged.set(inherited.contains("," + key + ",") ? key : prefix + key, value);
  }
  for (const auto& [key, value] : options) {
    if (key != prefix + "warehouse" || !merged.contains(key)) merged.set(current_option_key(key), value);
  }
  return merged;
}

}  // namespace strom::model
