#include "coordinator/lake/config.h"

#include <filesystem>

#include "base/options_dynamic.h"
#include "fs/uri.h"
#include "model/store_settings.h"

namespace strom::coordinator {

using model::LakeFormat;
using model::Properties;

namespace {

// Whether the warehouse is a directory. For other catalogs it may be a name.
bool fill_catalog_type(LakeFormat format, Properties& catalog) {
  if (format == LakeFormat::kPaimon) {
    if (!catalog.contains("metastore")) catalog.set("metastore", "filesystem");
    return *catalog.find("metastore") == "filesystem";
  }
  if (format != LakeFormat::kIceberg) return true;
  if (catalog.contains("catalog-impl")) return false;
  if (!catalog.contains("type")) catalog.set("type", "hadoop");
  return *catalog.find("type") == "hadoop";
}

}  // namespace

LakeConfig::LakeConfig(const Options& options, std::string remote_root, bool standalone)
    : settings_(model::lake_settings(options)),
      remote_root_(std::move(remote_root)),
      cluster_format_(options.get(option::kDatalakeFormat)),
      enabled_(options.get(option::kDatalakeEnabled)),
      standalone_(standalone),
      builtin_(options.get(option::kLakeTiering).empty() ? standalone
                                                         : options.get(option::kLakeTiering) == "builtin") {}

std::string LakeConfig::unavailable() const {
  if (!enabled_) return "the server option datalake.enabled is false";
  if (cluster_format_.empty() && !standalone_ && !builtin_)
    return "the cluster has no lake; set strom.lake.tiering to builtin, or datalake.format to paimon or "
           "iceberg, on all servers";
  return "";
}

Properties LakeConfig::catalog(LakeFormat format) const {
  Properties catalog = model::catalog_settings(settings_, format);
  if (!fill_catalog_type(format, catalog)) return catalog;
  const std::string* warehouse = catalog.find("warehouse");
  if (warehouse == nullptr || warehouse->empty()) {
    catalog.set("warehouse", remote_root_ + "/warehouse");
  } else if (fs::scheme_of(*warehouse).empty() && !warehouse->starts_with('/')) {
    std::error_code ignored;  // clients have other working directories
    catalog.set("warehouse", std::filesystem::absolute(*warehouse, ignored).lexically_normal().string());
  }
  return catalog;
}

std::string LakeConfig::location(LakeFormat format) const {
  const Properties options = catalog(format);
  const std::string* found = options.contains("warehouse") ? options.find("warehouse") : options.find("uri");
  return found != nullptr ? redacted_value(fmt::format("datalake.{}.uri", to_string(format)), *found) : "";
}

void LakeConfig::add_catalog_properties(LakeFormat format, Properties& properties) const {
  for (const auto& [key, value] : catalog(format)) {
    const std::string property = fmt::format("table.datalake.{}.{}", to_string(format), key);
    // Paimon's readers have the same default.
    if (property == "table.datalake.paimon.metastore" && !settings_.contains("datalake.paimon.metastore"))
      continue;
    if (!is_secret_setting(property, value)) properties.set(property, value);
  }
}

Properties LakeConfig::child_options() const {
  Properties options = settings_;
  options.set("datalake.format", default_format());
  options.set("remote.data.dir", remote_root_);
  for (const LakeFormat format : {LakeFormat::kPaimon, LakeFormat::kIceberg, LakeFormat::kLance}) {
    for (const auto& [key, value] : catalog(format))
      options.set(fmt::format("datalake.{}.{}", to_string(format), key), value);
  }
  return options;
}

}  // namespace strom::coordinator
