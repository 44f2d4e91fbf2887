// The settings with which other engines reach a warehouse in an object store other than S3. Secrets are
// placeholders, such as <account-key>. Pure; any thread. Written down in
// docs/reference/lakehouse-catalogs.md.
#pragma once

#include <string>

#include "model/properties.h"

namespace strom::admin {

// An engine's entry is empty if it cannot read this store.
struct StoreLogins {
  std::string duckdb = {};  // statements
  model::Properties pyiceberg = {};
  model::Properties spark_iceberg = {};
  std::string iceberg_package = {};
  model::Properties pypaimon = {};
  model::Properties spark_paimon = {};
  std::string paimon_package = {};
  std::string note = {};  // It says what replaces the placeholders.
};

// `store` has the reported address of the store. Everything is empty for S3 and for a local directory.
StoreLogins store_logins(const std::string& warehouse, const model::Properties& store);

}  // namespace strom::admin
