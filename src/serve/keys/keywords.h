// DuckDB's keywords, in any case. Pure; any thread.
#pragma once

#include <string_view>

namespace strom::serve {

bool is_keyword(std::string_view word);
// Whether the word needs quotes to be the name of a table or column.
bool is_reserved_keyword(std::string_view word);

}  // namespace strom::serve
