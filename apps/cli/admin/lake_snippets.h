// The snippets of `strom lake status TABLE`, with which other engines read the table.
#pragma once

#include "admin/lake_engines.h"
#include "cli/session.h"

namespace strom::app {

// An empty `catalog_url` stands for the active coordinator's.
Result<admin::LakeEngines> read_lake_engines(Session& session, const model::TablePath& path,
                                             const std::string& catalog_url);
std::string lake_engines_text(const admin::LakeEngines& engines);
// Prints only the code for one engine, whose name may have any case.
Status print_engine_snippet(const admin::LakeEngines& engines, std::string_view engine);

}  // namespace strom::app
