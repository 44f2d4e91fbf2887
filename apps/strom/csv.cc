#include "csv.h"

#include <fmt/format.h>

namespace strom::app {

bool CsvReader::read_line() {
  if (!std::getline(in_, text_)) return false;
  if (text_.ends_with('\r')) text_.pop_back();
  if (++lines_ == 1 && text_.starts_with("\xef\xbb\xbf")) text_.erase(0, 3);  // a byte order mark
  return true;
}

Result<std::optional<std::vector<CsvCell>>> CsvReader::next() {
  std::optional<std::vector<CsvCell>> cells;
  if (!read_line()) return cells;
  record_line_ = lines_;
  cells.emplace();
  for (size_t at = 0;; ++at) {
    if (at < text_.size() && text_[at] == '"') {
      cells->push_back(STROM_TRY(quoted_cell(at)));
    } else {
      const size_t end = std::min(text_.find(delimiter_, at), text_.size());
      cells->push_back({text_.substr(at, end - at)});
      at = end;
    }
    if (at == text_.size()) return cells;
  }
}

// From the opening quote to what follows the closing one, perhaps lines later.
Result<CsvCell> CsvReader::quoted_cell(size_t& at) {
  CsvCell cell{.quoted = true};
  for (++at;; ++at) {
    if (at >= text_.size()) {
      if (!read_line()) return make_error(ErrorCode::kCorruptRecord, "unterminated quote");
      cell.text += '\n';
      at = static_cast<size_t>(-1);
    } else if (text_[at] != '"') {
      cell.text += text_[at];
    } else if (++at < text_.size() && text_[at] == '"') {
      cell.text += '"';
    } else if (at == text_.size() || text_[at] == delimiter_) {
      return cell;
    } else {
      return make_error(ErrorCode::kCorruptRecord, "expected '{}' after the closing quote, found '{}'",
                        delimiter_, text_.substr(at, 20));
    }
  }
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

}  // namespace strom::app
