#include "text/csv.h"

#include <algorithm>
#include <charconv>
#include <cmath>

namespace strom::text {

std::string without_formulas(std::string_view cell) {
  double number = 0;
  const auto parsed = std::from_chars(cell.begin(), cell.end(), number);
  if (parsed.ptr == cell.end() && std::isfinite(number)) return std::string(cell);
  std::string safe;
  for (size_t at = 0; at < cell.size(); safe += cell[at++]) {
    if (at > 0 && !std::string_view(";\t\r\n").contains(cell[at - 1])) continue;
    const std::string_view rest = cell.substr(std::min(cell.find_first_not_of(" \"", at), cell.size()));
    for (const std::string_view sign : {"=", "+", "-", "@", "＝", "＋", "－", "＠"}) {
      if (rest.starts_with(sign)) safe += '\'';
    }
  }
  return safe;
}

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

}  // namespace strom::text
