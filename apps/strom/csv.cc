#include "csv.h"

namespace strom::app {

void append_csv(std::string& to, std::string_view cell, char delimiter) {
  const char special[] = {delimiter, '"', '\n', '\r'};
  if (!cell.empty() &&
      cell.find_first_of(std::string_view(special, sizeof special)) == std::string_view::npos) {
    to += cell;
    return;
  }
  to += '"';
  for (const char c : cell) {
    if (c == '"') to += '"';
    to += c;
  }
  to += '"';
}

}  // namespace strom::app
