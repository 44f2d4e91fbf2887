#include "json/syntax.h"

#include "json/json.h"

namespace strom::json {

// The library takes a NUL character for the end of the text.
bool is_valid(std::string_view text) { return !text.contains('\0') && Sorted::accept(text); }

}  // namespace strom::json
