// What the requests to `strom-lake` child processes share. docs/formats/lake-children.md describes them.
// Pure.
#pragma once

#include <string>

#include "model/table_info.h"
#include "process/envelope.h"

namespace strom::app {

// Returns one line with the members of `request` and the options.
std::string child_request(process::Message request, const model::Properties& options);
// The line also describes the table.
std::string lake_table_request(process::Message request, const model::TableInfo& table,
                               const model::Properties& options);

}  // namespace strom::app
