// Writes CSV as RFC 4180 has it. csv_reader.h reads it.
#pragma once

#include <string>
#include <string_view>

namespace strom::text {

// Appends one cell, quoted when it has to be.
void append_csv(std::string& to, std::string_view cell, char delimiter);
// Puts an apostrophe before what a spreadsheet would evaluate: at the start of the cell, or after a character
// at which some locales split it. Numbers stay as they are.
std::string without_formulas(std::string_view cell);

}  // namespace strom::text
