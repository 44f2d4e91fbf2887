#include "load/csv_header.h"

#include <algorithm>
#include <map>
#include <set>

#include "base/display_text.h"

namespace strom::load {

namespace {

CsvHeader header_of(std::span<const text::CsvCell> cells, text::CsvDialect dialect, uint64_t line) {
  CsvHeader header{
      .dialect = dialect, .fields = cells.size(), .line = line, .line_text = record_text(cells, dialect)};
  for (const text::CsvCell& cell : cells) header.names.emplace_back(cell.text);
  while (!header.names.empty() && text::trim_spaces(header.names.back()).empty()) header.names.pop_back();
  return header;
}

size_t named_fields(const std::vector<std::string>& names) {
  return static_cast<size_t>(
      std::ranges::count_if(names, [](const std::string& name) { return !name.empty(); }));
}

}  // namespace

Result<CsvHeader> peek_header(text::CsvReader& reader, const ReadOptions& options,
                              const std::function<size_t(const std::vector<std::string>&)>& score) {
  std::optional<CsvHeader> best;
  Error failure;
  for (const char candidate : options.delimiter ? std::string(1, *options.delimiter) : std::string(",;\t|")) {
    text::CsvDialect dialect = options.dialect(candidate);
    auto cells = peek_record(reader, dialect);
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

std::vector<std::string> numbered_names(std::vector<std::string> names) {
  std::set<std::string> taken;
  for (const std::string& name : names) taken.insert(folded_name(name));
  std::map<std::string, size_t> numbers;  // It has the last number that each name was given.
  for (size_t i = 0; i < names.size(); ++i) {
    const std::string name(text::trim_spaces(names[i]));
    if (name.empty() ? i == 0 : numbers.try_emplace(name, 1).second) continue;
    names[i] = name.empty() ? fmt::format("column{}", i + 1) : name;
    const std::string stem = names[i];
    size_t blank_number = 1;
    size_t& number = name.empty() ? blank_number : numbers[name];
    while (!taken.insert(folded_name(names[i])).second) names[i] = fmt::format("{}_{}", stem, ++number);
  }
  return names;
}

Result<CsvHeader> find_header(text::CsvReader& reader, const ReadContext& context) {
  const auto known = [&](const std::vector<std::string>& names) {
    return static_cast<size_t>(std::ranges::count_if(
        names, [&](const std::string& name) { return context.columns.find(name).has_value(); }));
  };
  std::optional<CsvHeader> first;
  size_t widest_title = 0;
  std::vector<std::string> skipped;
  for (uint64_t titles = 0; titles <= kMaxTitleLines;) {
    auto header = peek_header(reader, context.options, known);
    if (!header.ok() && !first) return header;
    if (!header.ok() || header->fields == 0) break;
    reader.advance();
    if (header->names.empty()) continue;
    const size_t named = named_fields(header->names);
    const bool comment = header->line_text.starts_with('#') && !context.columns.find(header->names[0]) &&
                         (known(header->names) == 0 || reads_as_comment(header->line_text));
    // A title is narrower than the header. A line that is not may be data, and is never skipped.
    if (!comment && known(header->names) > 0 && (!first || named > widest_title)) {
      if (first) context.notices.warnings.push_back(title_warning(skipped, header->line));
      return header;
    }
    if (!first) first = *header;
    if (skipped.size() < kMaxTitleLines) skipped.push_back(header->line_text);
    if (comment) continue;
    widest_title = std::max(widest_title, named);
    ++titles;
  }
  if (!first) return CsvHeader();
  // The reader is past this line, so a comment that mentions a column must not pass for the header.
  if (known(first->names) > 0) {
    return make_error(ErrorCode::kCorruptRecord,
                      "found no header below the comment '{}'; if that is the header, remove its #",
                      excerpt(first->line_text));
  }
  return *std::move(first);
}

}  // namespace strom::load
