// The rules for one CSV record that inference and loading share. One thread.
#pragma once

#include "load/row_source.h"

namespace strom::load {

struct CsvWidth {
  size_t named = 0;
  size_t fields = 0;  // This includes the header's unnamed fields at the end.
};

// Calls CsvReader::peek(), and adds the remedy to an error about quotes.
Result<std::span<const text::CsvCell>> peek_record(text::CsvReader& reader, text::CsvDialect dialect);

// A record needs a cell for each named field, unless rows are padded. Any further cells must be blank.
Status check_record_width(std::span<const text::CsvCell> cells, CsvWidth width, const ReadOptions& options);

// Describes a sign that a tab-separated file does not use quoting, if the record shows one.
std::optional<std::string_view> doubt_about_quotes(std::span<const text::CsvCell> cells);

// Returns the record's cells, joined by the delimiter and its padding.
std::string record_text(std::span<const text::CsvCell> cells, text::CsvDialect dialect);

// Whether a line that starts with # reads as a comment rather than as a header such as "#id,name".
bool reads_as_comment(std::string_view line);

// Returns the warning that quotes the lines skipped above the header.
std::string title_warning(const std::vector<std::string>& titles, uint64_t header_line);

}  // namespace strom::load
