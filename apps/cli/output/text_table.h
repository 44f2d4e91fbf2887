// TextTable: rows of cells with aligned columns, for people. Wide cells of a later part move only that part.
#pragma once

#include <string>
#include <vector>

namespace strom::app {

class TextTable {
 public:
  explicit TextTable(std::vector<std::string> header);

  // As many cells as the header has. Line ends and other control characters are shown as spaces.
  void add(std::vector<std::string> cells);
  // What was added since the last call; the header is in the first part. Columns of `numbers` stand to the
  // right.
  std::string take(const std::vector<bool>& numbers = {});

 private:
  std::vector<std::vector<std::string>> rows_;
  std::vector<size_t> widths_;
  bool began_ = false;
};

}  // namespace strom::app
