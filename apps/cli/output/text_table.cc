#include "cli/output/text_table.h"

#include <algorithm>

#include <unistd.h>

#include "base/check.h"
#include "base/display_text.h"
#include "base/strings.h"

namespace strom::app {

TextTable::TextTable(std::vector<std::string> header) : widths_(header.size()) { add(std::move(header)); }

void TextTable::add(std::vector<std::string> cells) {
  STROM_CHECK(cells.size() == widths_.size(), "{} cells, expected {}", cells.size(), widths_.size());
  // On a terminal, a cell that would wrap anyway must not pad all other rows.
  static const size_t widest = ::isatty(STDOUT_FILENO) == 1 ? 200 : SIZE_MAX;
  for (size_t i = 0; i < cells.size(); ++i) {
    for (char& c : cells[i]) {
      if (static_cast<unsigned char>(c) < ' ' || c == '\x7f') c = ' ';
    }
    cells[i] = printable(cells[i]);
    if (const size_t width = count_characters(cells[i]); width <= widest)
      widths_[i] = std::max(widths_[i], width);
  }
  rows_.push_back(std::move(cells));
}

std::string TextTable::take(const std::vector<bool>& numbers) {
  std::string text;
  for (size_t r = 0; r < rows_.size(); ++r) {
    std::string line;
    for (size_t i = 0; i < widths_.size(); ++i) {
      const std::string& cell = rows_[r][i];
      const std::string padding(widths_[i] - std::min(widths_[i], count_characters(cell)), ' ');
      const bool right = i < numbers.size() && numbers[i];
      line += (i == 0 ? "" : "  ") + (right ? padding + cell : cell + padding);
    }
    line.erase(line.find_last_not_of(' ') + 1);
    text += line + '\n';
    if (!began_) {
      for (size_t i = 0; i < widths_.size(); ++i) text += (i == 0 ? "" : "  ") + std::string(widths_[i], '-');
      text += '\n';
      began_ = true;
    }
  }
  rows_.clear();
  return text;
}

}  // namespace strom::app
