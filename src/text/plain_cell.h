// The fast path of cell_text.h: cells in the canonical form of their type go straight into a ColumnBlock.
// Pure.
#pragma once

#include <string_view>

#include "format/column_block.h"
#include "text/cell_text.h"

namespace strom::text {

// Sets `column` of the block's next row to what parse_cell() would return, and returns true. Such a value is
// not null, is valid UTF-8, and fits its type without rounding. Any other text returns false and sets
// nothing.
using PlainCellParser = bool (*)(std::string_view text, format::ColumnBlock& block, size_t column);

// For a column of `type`. Its parser rejects every text if the type or the rules have no fast path.
PlainCellParser plain_cell_parser(const model::DataType& type, const CellRules& rules);

}  // namespace strom::text
