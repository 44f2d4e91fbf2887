// RepeatedHeader: recognizes the header of a CSV file among its rows, where concatenating files leaves it.
// Pure.
#pragma once

#include <bitset>

#include "load/row_source.h"

namespace strom::load {

class RepeatedHeader {
 public:
  RepeatedHeader() = default;
  // Nothing matches if the options say that the file has no header, or that such rows are data.
  RepeatedHeader(const std::vector<std::string>& names, const ReadOptions& options);

  // Fails if the record has the header's names in another order, which would misplace the values below it.
  Result<bool> matches(std::span<const text::CsvCell> cells) const;
  // In a single column, a value may well equal the column's name.
  bool is_conclusive() const { return names_.size() > 1; }

 private:
  std::vector<std::string> names_;
  std::bitset<256> endings_;  // The last bytes of the names rule out most records at once.
};

}  // namespace strom::load
