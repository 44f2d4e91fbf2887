// Infers a table's columns from a whole text file, choosing types that keep every value. One thread. Written
// down in docs/guides/loading-files.md.
#pragma once

#include "load/schema_guess.h"

namespace strom::load {

struct CsvLayout {
  char delimiter = ',';
  uint64_t skip_lines = 0;          // above the header
  std::vector<std::string> titles;  // These are the skipped lines that the user did not ask to skip.
};

inline Error in_line(uint64_t line, const Error& error) { return in_context(error, "line {}", line); }

// Reads only the first lines.
Result<CsvLayout> infer_csv_layout(text::ByteStream& text, const ReadOptions& options);
// These add the file's columns to `schema`. For CSV, `options` has the layout.
Status infer_csv_columns(text::ByteStream& text, const ReadOptions& options, SchemaGuess& schema,
                         LoadNotices& notices);
Status infer_json_columns(text::ByteStream& text, const ReadOptions& options, SchemaGuess& schema);

}  // namespace strom::load
