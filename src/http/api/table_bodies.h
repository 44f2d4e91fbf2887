// Parses the bodies that create and alter a table, as docs/openapi.json specifies them. Pure; any thread.
#pragma once

#include <string_view>

#include "admin/table_change.h"

namespace strom::http {

struct NewTable {
  model::TablePath path;
  model::TableDescriptor descriptor;
  bool if_not_exists = false;
};

Result<NewTable> parse_new_table(std::string_view json);
// The change is never empty.
Result<admin::TableChange> parse_table_change(std::string_view json);

}  // namespace strom::http
