// CsvReader: splits text into the records and fields of RFC 4180. Lines end in LF or CR LF, or all in CR. One
// thread.
#pragma once

#include <deque>
#include <span>
#include <vector>

#include "text/text_buffer.h"

namespace strom::text {

inline constexpr size_t kMaxCsvFields = 65'536;

struct CsvCell {
  std::string_view text;
  bool quoted = false;  // "" is an empty string, while an empty field is null

  bool is_missing() const { return text.empty() && !quoted; }
};

struct CsvDialect {
  char delimiter = ',';
  bool padded = false;  // spaces follow each delimiter and are not data
  bool quotes = true;   // If false, a quote is an ordinary character.
  // If it is not 0, it makes a following quote, delimiter, line end or itself part of the field. Before any
  // other character it stays, as in \N.
  char escape = 0;
};

class CsvReader {
 public:
  explicit CsvReader(ByteStream& bytes) : buffer_(bytes) {}

  // Reads the record at the current position without moving on, so it can be read again in another dialect.
  // The cells are valid until the next peek(). None at the end; an empty line has one. kCorruptRecord for a
  // misplaced quote. Tab-separated text is often written without quoting, so there a field that goes on after
  // its closing quote is read as it stands.
  Result<std::span<const CsvCell>> peek(CsvDialect dialect);
  // Moves past the record of the last successful peek().
  void advance();
  Status skip_line();

  // Of the current position; the first line is 1.
  uint64_t line() const { return line_; }
  bool ready() const { return buffer_.ready(); }

 private:
  // These return false if they need more text.
  Result<bool> split(std::string_view text, CsvDialect dialect);
  Result<bool> add_quoted(std::string_view text, size_t& at);
  Result<bool> add_escaped(std::string_view text, size_t& at, CsvDialect dialect);
  std::optional<size_t> line_end_size(std::string_view text, size_t at);

  TextBuffer buffer_;
  std::vector<CsvCell> cells_;
  std::deque<std::string> unescaped_;
  std::optional<char> newline_;  // decided by the first line
  size_t record_bytes_ = 0;
  uint64_t record_lines_ = 0;
  uint64_t line_ = 1;
};

}  // namespace strom::text
