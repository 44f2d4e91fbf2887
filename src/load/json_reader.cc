#include "load/json_reader.h"

#include <algorithm>

#include "base/display_text.h"

namespace strom::load {

// False at the end.
Result<bool> JsonReader::skip_to_record() {
  while (true) {
    const std::string_view text = buffer_.text();
    if (text.empty() && !buffer_.ended()) {
      STROM_TRY(buffer_.grow());
      continue;
    }
    const bool in_array = layout_ == Layout::kArray;
    if (text.empty() && in_array)
      return make_error(ErrorCode::kCorruptRecord, "the JSON array is not closed; the file may be truncated");
    if (text.empty()) return false;
    if (text[0] == '\n') {
      ++line_;
    } else if (text[0] == '[' && (layout_ == Layout::kUnknown || layout_ == Layout::kAfterArray)) {
      layout_ = Layout::kArray;
    } else if (text[0] == ']' && in_array) {
      layout_ = Layout::kAfterArray;
    } else if (text[0] != ' ' && text[0] != '\t' && text[0] != '\r' && (text[0] != ',' || !in_array)) {
      if (layout_ != Layout::kAfterArray) return true;
      return make_error(ErrorCode::kCorruptRecord, "expected the end after the JSON array, found '{}'",
                        excerpt(text.substr(0, 20)));
    }
    buffer_.consume(1);
  }
}

// nullopt if the record goes on. A malformed record ends with its line where that is certain, and fails when
// parsed.
std::optional<size_t> JsonReader::record_size(std::string_view text) const {
  int64_t depth = 0;
  bool in_string = false;
  for (size_t at = 0; at < text.size(); ++at) {
    const char c = text[at];
    if (c == '\n' && (in_string || depth == 0 || layout_ == Layout::kLines)) return at;
    if (in_string) {
      in_string = c != '"';
      if (c == '\\') ++at;
    } else if (c == '"') {
      in_string = true;
    } else if (c == '{' || c == '[') {
      ++depth;
    } else if ((c == ',' || c == ']') && depth == 0 && layout_ == Layout::kArray) {
      return at;
    } else if ((c == '}' || c == ']') && --depth <= 0) {
      return at + 1;
    }
  }
  return buffer_.ended() ? std::optional(text.size()) : std::nullopt;
}

Result<std::string_view> JsonReader::next() {
  line_ += std::exchange(record_lines_, 0);
  if (!STROM_TRY(skip_to_record())) return std::string_view();
  std::optional<size_t> size = record_size(buffer_.text());
  for (; !size; size = record_size(buffer_.text())) STROM_TRY(buffer_.grow());
  const std::string_view record = buffer_.text().substr(0, *size);
  buffer_.consume(*size);
  if (layout_ != Layout::kLines) record_lines_ = static_cast<uint64_t>(std::ranges::count(record, '\n'));
  if (layout_ == Layout::kUnknown) layout_ = record_lines_ == 0 ? Layout::kLines : Layout::kSequence;
  return record;
}

}  // namespace strom::load
