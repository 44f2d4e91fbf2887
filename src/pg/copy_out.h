// COPY … TO STDOUT: its options, and the CopyData messages of a query's rows. Pure.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "pg/failure.h"
#include "text/sql_cursor.h"

namespace strom::pg {

struct CopyOptions {
  enum class Format : uint8_t { kText, kCsv, kBinary };

  Format format = Format::kText;
  char delimiter = '\t';
  char quote = '"';
  char escape = '"';
  std::string null = "\\N";
  bool has_header = false;
  bool quotes_all = false;
  std::vector<std::string> quoted_columns = {};
};

// Takes what follows TO STDOUT, in the present syntax or in that without parentheses.
Result<CopyOptions> take_copy_options(text::SqlCursor& cursor);

class CopyWriter {
 public:
  // `options` outlives the writer.
  explicit CopyWriter(const CopyOptions& options) : options_(options) {}

  // Writes CopyOutResponse and any header line.
  Failure begin(std::string& out, std::span<const pgwire::Field> fields);
  // `rows` are DataRow messages, whose values are binary if the format is.
  void add(std::string& out, std::string_view rows);
  // Ends with CopyDone.
  void end(std::string& out);

 private:
  void add_row(std::string& out, std::string_view row);
  void add_value(std::string& out, size_t column, std::optional<std::string_view> value,
                 bool is_quoted) const;

  const CopyOptions& options_;
  std::vector<bool> quoted_;  // by column
  // Drivers expect the binary format's header in the same message as the first row.
  std::string_view pending_;
};

// Removes the next value from the body of a DataRow after its count. A null is nothing.
std::optional<std::string_view> take_row_value(std::string_view& values);
// Removes the first of several whole messages, and returns its body.
std::string_view take_row(std::string_view& rows);

}  // namespace strom::pg
