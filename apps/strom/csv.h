// Writes CSV as RFC 4180 has it. load/csv_reader.h reads it.
#pragma once

#include <string>
#include <string_view>

namespace strom::app {

// Appends one cell, quoted when it has to be.
void append_csv(std::string& to, std::string_view cell, char delimiter);

}  // namespace strom::app
