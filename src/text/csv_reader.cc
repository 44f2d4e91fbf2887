#include "text/csv_reader.h"

#include <algorithm>
#include <bit>

#include "base/display_text.h"
#include "base/endian.h"

namespace strom::text {

namespace {

// Moves past bytes that can end neither a field nor a line, eight at a time. It may stop early.
size_t skip_field_text(std::string_view text, size_t at, char delimiter) {
  constexpr uint64_t kOnes = 0x0101'0101'0101'0101;
  const uint64_t delimiters = kOnes * static_cast<uint8_t>(delimiter);
  for (; text.size() - at >= sizeof(uint64_t); at += sizeof(uint64_t)) {
    const auto word = load_le<uint64_t>(as_bytes(text).data() + at);
    const uint64_t others = word ^ delimiters;
    // Subtracting sets the high bit of a byte that was too small. Borrows only affect later bytes.
    const uint64_t found =
        (((others - kOnes) & ~others) | ((word - kOnes * ('\r' + 1)) & ~word)) & kOnes * 0x80;
    if (found != 0) return at + static_cast<size_t>(std::countr_zero(found)) / 8;
  }
  return at;
}

}  // namespace

// 0 if no line ends at `at`, which is inside the text; nullopt if the next byte decides.
std::optional<size_t> CsvReader::line_end_size(std::string_view text, size_t at) {
  if (text[at] != '\n' && text[at] != '\r') return 0;
  const bool last = at + 1 == text.size();
  if (text[at] == '\r' && last && !buffer_.ended()) return std::nullopt;
  const bool pair = text[at] == '\r' && !last && text[at + 1] == '\n';
  if (!newline_) newline_ = pair ? '\n' : text[at];
  if (pair) return 2;
  return text[at] == '\n' || newline_ == '\r' || last ? 1 : 0;
}

Result<bool> CsvReader::add_quoted(std::string_view text, size_t& at) {
  const size_t first = at + 1;
  bool escaped = false;
  for (at = text.find('"', first);
       at != std::string_view::npos && at + 1 < text.size() && text[at + 1] == '"';
       at = text.find('"', at + 2)) {
    escaped = true;
  }
  if (at == std::string_view::npos) {
    return buffer_.ended()
               ? Result<bool>(make_error(ErrorCode::kCorruptRecord, Cause::kQuoting, "unterminated quote"))
               : false;
  }
  std::string_view content = text.substr(first, at++ - first);
  record_lines_ += static_cast<uint64_t>(std::ranges::count(content, newline_.value_or('\n')));
  if (escaped) {
    std::string& plain = unescaped_.emplace_back();
    for (size_t i = 0; i < content.size(); i += content[i] == '"' ? 2 : 1) plain += content[i];
    content = plain;
  }
  cells_.push_back({content, true});
  return true;
}

// Adds a field, and moves past its closing quote or else to its end.
Result<bool> CsvReader::add_escaped(std::string_view text, size_t& at, CsvDialect dialect) {
  const bool quoted = at < text.size() && text[at] == '"' && dialect.quotes;
  const std::string escapable{'"', '\r', '\n', dialect.delimiter, dialect.escape};
  std::string& plain = unescaped_.emplace_back();
  for (at += quoted ? 1 : 0; at < text.size(); ++at) {
    const bool has_next = at + 1 < text.size();
    if (has_next && text[at] == dialect.escape && escapable.contains(text[at + 1])) {
      ++at;
    } else if (quoted && text[at] == '"') {
      if (!has_next || text[at + 1] != '"') break;
      ++at;
    } else if (!quoted && (text[at] == dialect.delimiter || line_end_size(text, at) != 0)) {
      break;
    }
    if (text[at] == newline_.value_or('\n')) ++record_lines_;
    plain += text[at];
  }
  if (quoted && at++ == text.size()) {
    if (!buffer_.ended()) return false;
    return make_error(ErrorCode::kCorruptRecord, Cause::kQuoting, "unterminated quote");
  }
  cells_.push_back({plain, quoted});
  return true;
}

Result<bool> CsvReader::split(std::string_view text, CsvDialect dialect) {
  cells_.clear();
  if (!unescaped_.empty()) unescaped_.clear();
  record_lines_ = 1;
  for (size_t at = 0; cells_.size() < kMaxCsvFields; ++at) {
    while (dialect.padded && at > 0 && at < text.size() && text[at] == ' ') ++at;
    const size_t first = at;
    bool quoted = at < text.size() && text[at] == '"' && dialect.quotes;
    if (dialect.escape != 0) {
      if (!STROM_TRY(add_escaped(text, at, dialect))) return false;
      quoted = true;  // The cell is complete, so only a delimiter or a line end may follow.
    } else if (quoted) {
      const uint64_t lines_before = record_lines_;
      if (!STROM_TRY(add_quoted(text, at))) return false;
      if (dialect.delimiter == '\t' && at < text.size() && !std::string_view("\t\r\n").contains(text[at])) {
        cells_.pop_back();
        record_lines_ = lines_before;
        at = first;
        quoted = false;
      }
    }
    if (!quoted) at = skip_field_text(text, at, dialect.delimiter);
    size_t line_end = 0;
    for (; at < text.size() && text[at] != dialect.delimiter; ++at) {
      if (text[at] > '\r' && !quoted) continue;
      const std::optional<size_t> size = line_end_size(text, at);
      if (!size) return false;
      line_end = *size;
      if (line_end > 0) break;
      if (!quoted) continue;
      const std::string_view rest = text.substr(at, 20);
      return make_error(ErrorCode::kCorruptRecord, Cause::kQuoting,
                        "expected '{}' after the closing quote, found '{}'",
                        printable({&dialect.delimiter, 1}), printable(rest.substr(0, rest.find('\n'))));
    }
    if (at == text.size() && !buffer_.ended()) return false;
    if (!quoted) cells_.push_back({text.substr(first, at - first)});
    record_bytes_ = at + line_end;
    if (line_end > 0 || at == text.size()) return true;
  }
  return make_error(ErrorCode::kRecordTooLarge, "the record has more than {} fields", kMaxCsvFields);
}

Result<std::span<const CsvCell>> CsvReader::peek(CsvDialect dialect) {
  while (!buffer_.text().empty() || !buffer_.ended()) {
    if (STROM_TRY(split(buffer_.text(), dialect))) return std::span<const CsvCell>(cells_);
    STROM_TRY(buffer_.grow());
  }
  record_bytes_ = 0;
  record_lines_ = 0;
  return std::span<const CsvCell>();
}

void CsvReader::advance() {
  buffer_.consume(std::exchange(record_bytes_, 0));
  line_ += std::exchange(record_lines_, 0);
}

Status CsvReader::skip_line() {
  for (size_t at = 0;;) {
    const std::string_view text = buffer_.text();
    if (at == text.size() && buffer_.ended()) {
      buffer_.consume(at);
      return {};
    }
    const std::optional<size_t> size = at < text.size() ? line_end_size(text, at) : std::nullopt;
    if (!size) {
      STROM_TRY(buffer_.grow());
    } else if (*size == 0) {
      ++at;
    } else {
      buffer_.consume(at + *size);
      ++line_;
      return {};
    }
  }
}

}  // namespace strom::text
