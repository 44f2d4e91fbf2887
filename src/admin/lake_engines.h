// How other engines read a lake table: whether the built-in catalog has it, and the snippets that the console
// and `strom lake status` show. A table's properties must include the catalog options that GET_TABLE_INFO
// adds. Pure; any thread. Written down in docs/reference/lakehouse-catalogs.md.
#pragma once

#include <string>
#include <vector>

#include "model/table_info.h"
#include "text/json_value.h"

namespace strom::admin {

// Fails with kLakeStorageNotConfigured and the reason, unless it is an Iceberg table in Strom's own
// warehouse.
Status check_in_catalog(const model::TableInfo& table);

// Returns the URL without a final slash. Fails with kInvalidConfig, also if it contains a login.
Result<std::string> parse_catalog_url(std::string_view text);

struct CatalogEndpoint {
  std::string url;  // It is empty if no address is known.
  bool needs_login = false;
};

struct EngineSnippet {
  std::string engine;
  std::string language;  // "sql" or "python"
  std::string code;      // Secrets are placeholders, such as <password>.
};

struct LakeEngines {
  std::vector<EngineSnippet> snippets = {};  // Only engines that read this table correctly have one.
  std::vector<std::string> notes =
      {};  // Sentences on what the user must supply, or why a snippet is missing.
};

LakeEngines lake_engines(const model::TableInfo& table, const CatalogEndpoint& catalog);
text::Json lake_engines_json(const LakeEngines& engines);

}  // namespace strom::admin
