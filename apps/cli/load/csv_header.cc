#include "cli/load/csv_header.h"

#include <algorithm>

namespace strom::app {

namespace {

CsvHeader header_of(std::span<const text::CsvCell> cells, text::CsvDialect dialect, uint64_t line) {
  CsvHeader header{.dialect = dialect, .fields = cells.size(), .line = line};
  for (const text::CsvCell& cell : cells) header.names.emplace_back(cell.text);
  while (!header.names.empty() && text::trim_spaces(header.names.back()).empty()) header.names.pop_back();
  return header;
}

size_t named_fields(const std::vector<std::string>& names) {
  return static_cast<size_t>(
      std::ranges::count_if(names, [](const std::string& name) { return !name.empty(); }));
}

}  // namespace

Result<CsvHeader> peek_header(text::CsvReader& reader, std::optional<char> delimiter,
                              const std::function<size_t(const std::vector<std::string>&)>& score) {
  std::optional<CsvHeader> best;
  Error failure;
  for (const char candidate : delimiter ? std::string(1, *delimiter) : std::string(",;\t|")) {
    text::CsvDialect dialect{candidate};
    auto cells = reader.peek(dialect);
    const auto padded = [](const text::CsvCell& cell) { return !cell.quoted && cell.text.starts_with(' '); };
    if (cells.ok() && cells->size() > 1 && std::ranges::all_of(cells->subspan(1), padded)) {
      dialect.padded = true;
      cells = reader.peek(dialect);
    }
    if (!cells.ok() && cells.code() != ErrorCode::kCorruptRecord) return cells.error();
    if (!cells.ok()) {
      if (failure.message.empty()) failure = cells.error();
      continue;
    }
    CsvHeader header = header_of(*cells, dialect, reader.line());
    const auto rank = [&](const CsvHeader& one) { return std::pair(score(one.names), one.fields); };
    if (!best || rank(header) > rank(*best)) best = std::move(header);
  }
  if (!best) return failure;
  STROM_TRY(reader.peek(best->dialect));
  return *std::move(best);
}

Result<CsvHeader> find_header(text::CsvReader& reader, const ReadContext& context) {
  const auto known = [&](const std::vector<std::string>& names) {
    return static_cast<size_t>(std::ranges::count_if(
        names, [&](const std::string& name) { return context.columns.find(name).has_value(); }));
  };
  std::optional<CsvHeader> first;
  size_t widest_title = 0;
  for (uint64_t titles = 0; titles <= kMaxTitleLines;) {
    auto header = peek_header(reader, context.options.delimiter, known);
    if (!header.ok() && !first) return header;
    if (!header.ok() || header->fields == 0) break;
    reader.advance();
    if (header->names.empty()) continue;
    const size_t named = named_fields(header->names);
    // A title is narrower than the header. A line that is not may be data, and is never skipped.
    if (known(header->names) > 0 && (!first || named > widest_title)) {
      if (first)
        context.notices.warnings.push_back(
            fmt::format("ignoring the text above the header in line {}", header->line));
      return header;
    }
    if (!first) first = *header;
    widest_title = std::max(widest_title, named);
    ++titles;
  }
  return first.value_or(CsvHeader());
}

}  // namespace strom::app
