// infer_csv_columns() of infer_schema.h.
#include <algorithm>

#include "base/display_text.h"
#include "load/csv_header.h"
#include "load/infer_schema.h"
#include "load/repeated_header.h"

namespace strom::load {

namespace {

// What the rows of a CSV file say about its columns.
struct CsvGuess {
  std::vector<std::string> names;
  std::vector<TypeGuess> types;
  bool has_index = false;  // The first field is an unnamed index.
  bool index_counts_rows = true;
};

Result<std::vector<std::string>> csv_column_names(const CsvHeader& header, bool no_header) {
  std::vector<std::string> names;
  for (size_t i = 0; i < (no_header ? header.fields : header.names.size()); ++i) {
    names.push_back(no_header ? fmt::format("column{}", i + 1)
                              : std::string(text::trim_spaces(header.names[i])));
    if (!is_utf8(names[i])) {
      return make_error(ErrorCode::kCorruptRecord,
                        "the header is not UTF-8; give the encoding, such as --encoding windows-1252");
    }
  }
  return names;
}

// The header's unnamed fields at the end are columns once a row has a value in them.
void add_unnamed_columns(std::span<const text::CsvCell> cells, size_t fields, CsvGuess& guess) {
  for (size_t i = guess.names.size(); cells.size() <= fields && i < cells.size(); ++i) {
    if (text::trim_spaces(cells[i].text).empty()) continue;
    guess.names.resize(i + 1);
    guess.types.resize(i + 1);
  }
}

// After an error, the reader is at the record that caused it.
Status guess_from_rows(text::CsvReader& reader, const CsvHeader& header, const text::ByteStream& text,
                       const ReadOptions& options, CsvGuess& guess, SchemaGuess& schema) {
  const RepeatedHeader repeated(header.names, options);
  RowCounter counter;
  for (;; reader.advance()) {
    const auto cells = STROM_TRY(peek_record(reader, header.dialect));
    if (cells.empty()) return {};
    if (cells.size() == 1 && text::trim_spaces(cells[0].text).empty()) continue;
    if (repeated.is_conclusive() && STROM_TRY(repeated.matches(cells))) continue;
    schema.count_records(1, text.progress());
    if (guess.has_index && guess.index_counts_rows && !cells[0].text.empty())
      guess.index_counts_rows = counter.is_next(text::trim_spaces(cells[0].text));
    add_unnamed_columns(cells, header.fields, guess);
    if (Status width =
            check_record_width(cells, {.named = guess.names.size(), .fields = header.fields}, options);
        !width.ok()) {
      if (options.skip_bad_rows) continue;
      return width;
    }
    for (size_t i = 0; i < std::min(guess.types.size(), cells.size()); ++i) {
      if (std::ranges::find(options.cells.nulls, cells[i].text) == options.cells.nulls.end())
        guess.types[i].add_text(cells[i].text, options.cells);
    }
  }
}

// Returns the names above the columns that are not strings, if all those names are values of their columns.
std::vector<std::string> names_that_are_values(const CsvGuess& guess, const text::CellRules& rules) {
  std::vector<std::string> values;
  for (size_t i = 0; i < guess.names.size(); ++i) {
    const std::string& name = guess.names[i];
    if (name.empty() || text::is_common_null_text(name) || holds_text(guess.types[i].type())) continue;
    TypeGuess with_name = guess.types[i];
    with_name.add_text(name, rules);
    if (holds_text(with_name.type())) return {};
    values.push_back(name);
  }
  return values;
}

// Wide tables name their columns by ascending years, and pandas numbers them from 0.
bool are_usual_number_names(const std::vector<std::string>& names) {
  const auto is_year = [](const std::string& name) {
    return name.size() == 4 && (name.starts_with("19") || name.starts_with("20")) &&
           name.find_first_not_of("0123456789") == std::string::npos;
  };
  if (names.size() > 1 && std::ranges::all_of(names, is_year))
    return std::ranges::adjacent_find(names, std::ranges::greater_equal()) == names.end();
  for (size_t i = 0; i < names.size(); ++i) {
    if (names[i] != std::to_string(i)) return false;
  }
  return true;
}

Status check_header(const CsvHeader& header, const CsvGuess& guess, const ReadOptions& options,
                    LoadNotices& notices) {
  if (guess.names.size() == 1 && guess.names[0].find_first_of(",;\t|") != std::string::npos) {
    notices.warnings.push_back(
        fmt::format("the file has the single column '{}'; use --delimiter if that is several columns",
                    excerpt(guess.names[0])));
  }
  if (options.no_header || options.header) return {};
  const std::vector<std::string> values = names_that_are_values(guess, options.cells);
  if (values.empty()) return {};
  const std::string message = fmt::format(
      "'{}' looks like a row of data; use --no-header if it is one, or --header if it names the columns",
      excerpt(header.line_text));
  if (!are_usual_number_names(values)) return in_line(header.line, {ErrorCode::kCorruptRecord, message});
  notices.warnings.push_back("the header " + message);
  return {};
}

void add_guessed_columns(const CsvGuess& guess, char delimiter, const text::CellRules& rules,
                         SchemaGuess& schema) {
  const bool decimal_commas =
      !rules.decimal_comma && !rules.thousands_comma &&
      std::ranges::any_of(guess.types, [&](const TypeGuess& type) {
        return type.has_decimal_comma() || (delimiter == ';' && type.has_unread_number());
      });
  if (decimal_commas) schema.note_decimal_commas();
  const std::vector<std::string> names = numbered_names(guess.names);
  for (size_t i = 0; i < names.size(); ++i) {
    const bool index = i == 0 && guess.has_index;
    if (index && guess.index_counts_rows) continue;
    schema.add_csv_column(index ? index_column_name(names, i) : names[i], guess.types[i]);
  }
}

}  // namespace

Status infer_csv_columns(text::ByteStream& text, const ReadOptions& options, SchemaGuess& schema,
                         LoadNotices& notices) {
  text::CsvReader reader(text);
  for (uint64_t i = 0; i < options.skip_lines && reader.line() == i + 1; ++i) STROM_TRY(reader.skip_line());
  auto header = peek_header(reader, options, [](const auto&) { return size_t{0}; });
  auto names = header.ok() ? csv_column_names(*header, options.no_header) : header.error();
  if (!names.ok()) return in_line(reader.line(), names.error());
  if (names->empty()) return {};
  if (options.no_header) header->dialect.padded = false;
  if (!options.no_header) reader.advance();
  CsvGuess guess{.names = *names,
                 .types = std::vector<TypeGuess>(names->size()),
                 .has_index = is_index_column(names->front(), 0)};
  if (const Status read = guess_from_rows(reader, *header, text, options, guess, schema); !read.ok())
    return in_line(reader.line(), read.error());
  STROM_TRY(check_header(*header, guess, options, notices));
  add_guessed_columns(guess, header->dialect.delimiter, options.cells, schema);
  return {};
}

}  // namespace strom::load
