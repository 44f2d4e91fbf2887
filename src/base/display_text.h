// Users' text in messages and on terminals. Pure.
#pragma once

#include <string>
#include <string_view>

namespace strom {

bool is_utf8(std::string_view text);
// Control characters and bytes that are not UTF-8 as escapes such as \n, \x1b and \u009b, except those in
// `keep`.
std::string printable(std::string_view text, std::string_view keep = "");
// printable(), with the middle left out if the text has more than `limit` bytes.
std::string excerpt(std::string_view text, size_t limit = 60, std::string_view keep = "");

}  // namespace strom
