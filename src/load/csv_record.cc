#include "load/csv_record.h"

#include <algorithm>

#include <fmt/ranges.h>

#include "base/display_text.h"

namespace strom::load {

Result<std::span<const text::CsvCell>> peek_record(text::CsvReader& reader, text::CsvDialect dialect) {
  auto cells = reader.peek(dialect);
  if (cells.cause() != Cause::kQuoting) return cells;
  return reword(cells.error(), "{}; use --no-quotes if quotes are ordinary characters in this file{}",
                cells.error().message,
                dialect.escape == 0 ? R"(, or --escape '\' if it writes them as \")" : "");
}

Status check_record_width(std::span<const text::CsvCell> cells, CsvWidth width, const ReadOptions& options) {
  const auto wrong_width = [&](std::string_view advice) {
    return make_error(ErrorCode::kCorruptRecord, "expected {} fields, found {}; {}", width.fields,
                      cells.size(), advice);
  };
  if (cells.size() < width.named && !options.pad_rows) {
    const bool other_delimiter =
        cells.size() == 1 && cells[0].text.find_first_of(",;\t|") != std::string_view::npos;
    if (other_delimiter) return wrong_width("check --delimiter");
    return wrong_width(fmt::format("use --pad-rows to fill short rows with nulls{}",
                                   cells.size() == 1 ? ", or --skip-bad-rows if the line is a note" : ""));
  }
  for (size_t i = width.named; i < cells.size(); ++i) {
    if (text::trim_spaces(cells[i].text).empty()) continue;
    if (cells.size() > width.fields)
      return wrong_width("quote values that contain the delimiter, or check --delimiter and --skip-lines");
    return make_error(ErrorCode::kCorruptRecord, "field {} has the value '{}' but no name in the header",
                      i + 1, excerpt(cells[i].text));
  }
  return {};
}

std::optional<std::string_view> doubt_about_quotes(std::span<const text::CsvCell> cells) {
  for (const text::CsvCell& cell : cells) {
    if (!cell.quoted && cell.text.starts_with('"'))
      return "a field goes on after its closing quote and keeps its quotes, while fully quoted fields lose "
             "theirs";
    if (cell.quoted && cells.size() > 1 && cell.text.find_first_of("\r\n") != std::string_view::npos &&
        std::ranges::count(cell.text, '\t') + 1 >= std::ssize(cells))
      return "a quoted field contains lines that look like rows";
  }
  return std::nullopt;
}

std::string record_text(std::span<const text::CsvCell> cells, text::CsvDialect dialect) {
  std::string line;
  for (size_t i = 0; i < cells.size(); ++i) {
    if (i > 0) line += dialect.delimiter;
    if (i > 0 && dialect.padded) line += ' ';
    line += cells[i].text;
  }
  return line;
}

bool reads_as_comment(std::string_view line) {
  if (line == "#" || line.starts_with("##")) return true;
  return line.starts_with("# ") && (line.contains(", ") || line.contains("; ") ||
                                    line.find_first_of(",;\t|") == std::string_view::npos);
}

std::string title_warning(const std::vector<std::string>& titles, uint64_t header_line) {
  return fmt::format("ignoring the text above the header in line {}: '{}'", header_line,
                     excerpt(fmt::to_string(fmt::join(titles, "', '")), 200));
}

}  // namespace strom::load
