#include "model/store_settings.h"

#include <algorithm>
#include <array>

#include "base/options_known.h"

namespace strom::model {

namespace {

// Names that only catalogs have. They also accept the server's spellings.
constexpr std::array<std::pair<std::string_view, std::string_view>, 4> kCatalogStoreKeys{{
    {"client.region", "s3.region"},
    {"s3.access-key-id", "s3.access-key"},
    {"s3.secret-access-key", "s3.secret-key"},
    {"s3.ca-file", "strom.s3.ca-file"},
}};

bool is_store_option(std::string_view key) { return key.starts_with("s3.") || key.starts_with("strom.s3."); }

// The server's name for an option of a catalog; empty if it does not concern the store.
std::string_view store_option_of(std::string_view key) {
  for (const std::string_view prefix : {"iceberg.hadoop.", "hadoop."}) {
    if (key.starts_with(prefix)) key.remove_prefix(prefix.size());
  }
  for (const auto& [theirs, ours] : kCatalogStoreKeys) {
    if (key == theirs) return ours;
  }
  key = current_option_key(key);
  const bool known = std::ranges::find(option_rows(), key, &OptionRow::key) != option_rows().end();
  return known && is_store_option(key) ? key : std::string_view();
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
    if (is_store_option(key) || key.starts_with("datalake.") || key.starts_with("strom.lake."))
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
  Properties settings;
  for (const auto& [given, value] : catalog) {
    if (const std::string_view key = store_option_of(given); !key.empty()) settings.set(key, value);
  }
  return settings;
}

Properties store_settings(const Properties& options, LakeFormat format) {
  Properties settings;
  for (const auto& [given, value] : options) {
    if (const std::string_view key = current_option_key(given); is_store_option(key))
      settings.set(key, value);
  }
  for (const auto& [key, value] : own_store_settings(catalog_settings(options, format)))
    settings.set(key, value);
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
    if (key != kInheritedStoreKeys)
      merged.set(inherited.contains("," + key + ",") ? key : prefix + key, value);
  }
  for (const auto& [key, value] : options) {
    if (key != prefix + "warehouse" || !merged.contains(key)) merged.set(current_option_key(key), value);
  }
  return merged;
}

}  // namespace strom::model
