#include "cli/admin/lake_snippets.h"

#include <fmt/ranges.h>

#include "base/display_text.h"
#include "base/options_value.h"
#include "cli/output/row_sink.h"
#include "client/lake.h"
#include "model/catalog_keys.h"

namespace strom::app {

Result<admin::LakeEngines> read_lake_engines(Session& session, const model::TablePath& path,
                                             const std::string& catalog_url) {
  const model::TableInfo table = STROM_TRY(table_of(session, path));
  client::LakeClient lake(session.connection());
  const model::Properties reported =
      STROM_TRY(session.run([&](async::Deadline until) { return lake.catalog_properties(path, until); }));
  admin::CatalogEndpoint catalog{"", reported.contains(model::kCatalogLoginKey)};
  if (const std::string* url = catalog_url.empty() ? reported.find(model::kCatalogUrlKey) : &catalog_url)
    catalog.url = STROM_TRY(admin::parse_catalog_url(*url));
  return admin::lake_engines(table, catalog);
}

std::string lake_engines_text(const admin::LakeEngines& engines) {
  std::string text = "\nRead it from other engines:\n";
  for (const std::string& note : engines.notes) text += printable(note) + '\n';
  for (const admin::EngineSnippet& snippet : engines.snippets)
    text += fmt::format("\n{} {}\n{}", snippet.language == "sql" ? "--" : "#", snippet.engine, snippet.code);
  return text;
}

Status print_engine_snippet(const admin::LakeEngines& engines, std::string_view engine) {
  std::vector<std::string> names;
  for (const admin::EngineSnippet& snippet : engines.snippets) {
    if (names.emplace_back(to_lower(snippet.engine)) == to_lower(engine))
      return write_out(stdout, snippet.code);
  }
  if (names.empty()) return make_error(ErrorCode::kInvalidConfig, "{}", fmt::join(engines.notes, " "));
  return make_error(ErrorCode::kInvalidConfig,
                    "this table has no snippet for --engine '{}'; valid values: {}", excerpt(engine),
                    fmt::join(names, ", "));
}

}  // namespace strom::app
