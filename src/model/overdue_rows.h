// A new table with this custom property, which is not stored, keeps overdue rows as the tables of earlier
// releases do. Format: docs/formats/nodes.md.
#pragma once

#include <string_view>

namespace strom::model {

inline constexpr std::string_view kKeepsOverdueRowsKey = "strom.keeps-overdue-rows";

}  // namespace strom::model
