// Renders docs/reference/table-options.md. The keys, their defaults and whether they can be altered come from
// the code that validates tables, and the descriptions from model/option_reference.h. Pure; any thread.
#pragma once

#include <string>

namespace strom::coordinator {

// Returns the whole page. `./dev gen` writes it, and a test compares it with the tracked file.
std::string render_table_options_page();

}  // namespace strom::coordinator
