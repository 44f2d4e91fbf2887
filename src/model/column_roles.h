// What keeps a column from being renamed, dropped or retyped. Pure; any thread. Described in
// docs/guides/tables.md.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "model/table_info.h"

namespace strom::model {

// Returns the role, such as "a partition key", that allows only the column's comment to change.
std::optional<std::string_view> fixed_column_role(const TableInfo& table, const std::string& name);
// Returns the key of a property that would be invalid without a column of this name.
std::optional<std::string_view> property_naming(const TableInfo& table, const std::string& name);

}  // namespace strom::model
