// Quotes text for the commands that messages print. Any thread.
#pragma once

#include <string>
#include <string_view>

namespace strom {

// Returns the text as one argument of a POSIX shell.
inline std::string single_quoted(std::string_view text) {
  std::string quoted = "'";
  for (const char c : text) quoted += c == '\'' ? R"('\'')" : std::string(1, c);
  return quoted + "'";
}

}  // namespace strom
