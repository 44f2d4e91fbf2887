// Parsers for the responses of a REST catalog, except table metadata. Errors are kCorruptRecord and quote no
// value. Pure; any thread. Format: Iceberg's rest-catalog-open-api.yaml.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "iceberg/json.h"
#include "model/properties.h"

namespace strom::iceberg {

// All maps of options hold only those that a catalog may set, with valid values.
struct CatalogConfig {
  model::Properties defaults;
  model::Properties overrides;
  std::set<std::string, std::less<>> endpoints;  // empty if the catalog does not list them
};
Result<CatalogConfig> parse_catalog_config(std::string_view body);

struct TableAccess {
  model::Properties config;
  std::map<std::string, model::Properties> credentials;  // by prefix; only those that Strom can use
};
// Reads a response with a table or with its credentials.
Result<TableAccess> parse_table_access(const Json& body);

struct IssuedToken {
  std::string token;
  std::optional<int32_t> lifetime_s;
};
Result<IssuedToken> parse_issued_token(std::string_view body);

// The text of an Iceberg, OAuth2 or AWS error as one short line, with `secrets` and their longer words
// masked.
std::string error_message_of(std::string_view body, const std::vector<std::string>& secrets);

}  // namespace strom::iceberg
