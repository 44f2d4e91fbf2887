// Finds the header of a CSV file, below any title lines, and the dialect that it shows. One thread.
#pragma once

#include <functional>

#include "load/csv_record.h"
#include "text/csv_reader.h"

namespace strom::load {

inline constexpr uint64_t kMaxTitleLines = 20;

struct CsvHeader {
  text::CsvDialect dialect;
  std::vector<std::string> names;  // without the unnamed fields at the end; empty if the file is
  size_t fields = 0;
  uint64_t line = 0;
  std::string line_text;
};

// The record at the reader's position in the dialect that `score` rates highest, the earlier one on a tie.
// Does not advance.
Result<CsvHeader> peek_header(text::CsvReader& reader, const ReadOptions& options,
                              const std::function<size_t(const std::vector<std::string>&)>& score);

// Returns the names of a header with none repeated or blank: the second `total` becomes `total_2`, and a
// blank third name `column3`. A blank first name stays, since it marks an index.
std::vector<std::string> numbered_names(std::vector<std::string> names);

// Reads up to and including the line that names the table's columns. If no line does, returns the first that
// is not blank, and the rest of the file cannot be read.
Result<CsvHeader> find_header(text::CsvReader& reader, const ReadContext& context);

}  // namespace strom::load
