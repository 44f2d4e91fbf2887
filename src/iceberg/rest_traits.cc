#include "iceberg/rest_traits.h"

#include "iceberg/rest_options.h"

namespace strom::iceberg {
namespace {

// The bucket's name also tells when such a table is reached through Glue.
bool is_in_s3_tables(const model::Properties& options, const std::string& location) {
  if (location.empty()) return setting_or(options, "warehouse").contains("s3tables");
  return location.substr(0, location.find('/', std::string_view("s3a://").size())).ends_with("--table-s3");
}

}  // namespace

void set_catalog_traits(const model::Properties& options, Metadata& metadata) {
  // Nessie shows one snapshot of one branch, so a client can never tell that a file is unused.
  const bool is_nessie = is_enabled(options, "nessie.is-nessie-catalog") ||
                         metadata.properties.contains("nessie.catalog.content-id");
  const bool is_managed =
      is_in_s3_tables(options, metadata.location) || setting_or(options, "uri").contains("/unity-catalog/");
  metadata.versioned_by_catalog = is_nessie && metadata.snapshots.size() <= 1;
  metadata.maintained_by_catalog =
      is_nessie || setting_or(options, kMaintenanceOption, is_managed ? "catalog" : "strom") == "catalog";
  metadata.takes_tags =
      options.contains(kTagOption) ? is_enabled(options, kTagOption) : !is_nessie && !is_managed;
}

}  // namespace strom::iceberg
