// What the requests to `strom-lake` child processes share. docs/formats/lake-children.md describes them.
// Pure.
#pragma once

#include <string>

#include <nlohmann/json_fwd.hpp>

#include "model/table_info.h"

namespace strom::app {

// One line: the members of `request`, the table, and the options.
std::string lake_table_request(nlohmann::json request, const model::TableInfo& table,
                               const model::Properties& options);

}  // namespace strom::app
