#include "cli/load/infer_schema.h"

#include <algorithm>
#include <map>

#include "base/display_text.h"
#include "cli/load/csv_header.h"
#include "cli/load/json_reader.h"
#include "cli/load/type_guess.h"
#include "text/json_value.h"

namespace strom::app {

namespace {

constexpr size_t kMaxInferredFields = 1000;  // an object with more is data, not structure

Error in_line(uint64_t line, const Error& error) {
  return make_error(error.code, "line {}: {}", line, error.message);
}

void note_null_text(const std::string& column, const TypeGuess& guess, LoadNotices& notices) {
  if (guess.has_decimal_comma()) {
    notices.warnings.push_back(
        fmt::format("column {} has numbers with commas; without --decimal-comma or --thousands-comma it is a "
                    "STRING, and 1.000 is one",
                    excerpt(column)));
  }
  const std::string text = guess.null_text_in_the_way();
  if (text.empty()) return;
  notices.warnings.push_back(
      fmt::format("column {} is a STRING because it has '{}'; use --null '{}' if that means null",
                  excerpt(column), text, text));
}

class JsonGuess {
 public:
  void add(const text::Json& json, const text::CellRules& rules) {
    if (json.is_array()) {
      elements_.resize(1);
      for (const text::Json& element : json) elements_[0].add(element, rules);
    } else if (json.is_object()) {
      for (const auto& member : json.items()) add_member(member.key(), member.value(), rules);
    } else if (json.is_string()) {
      const auto& text = json.get_ref<const std::string&>();
      if (std::ranges::find(rules.nulls, text) == rules.nulls.end()) scalars_.add_string(text, rules);
    } else if (!json.is_null()) {
      const std::string text = text::json_source_text(json);
      if (text == "NaN" && std::ranges::find(rules.nulls, text) != rules.nulls.end()) return;
      has_nan_ = has_nan_ || text == "NaN";
      scalars_.add_text(text, rules.for_typed());
    }
    has_scalars_ = has_scalars_ || (!json.is_structured() && !json.is_null());
  }

  model::DataType type() const {
    const int shapes = (has_scalars_ ? 1 : 0) + (elements_.empty() ? 0 : 1) + (names_.empty() ? 0 : 1);
    if (shapes != 1 || too_wide()) return model::DataType::string();
    if (has_scalars_) return scalars_.type();
    if (!elements_.empty()) return model::DataType::array(elements_[0].type());
    std::vector<model::DataField> fields;
    for (model::Column& column : columns())
      fields.push_back({std::move(column.name), std::move(column.type)});
    return model::DataType::row(std::move(fields));
  }

  bool too_wide() const { return names_.size() > kMaxInferredFields; }
  std::vector<model::Column> columns() const {
    std::vector<model::Column> columns(names_.size());
    for (const auto& [name, position] : names_) columns[position] = {name, members_[position].type()};
    return columns;
  }
  void note_null_texts(LoadNotices& notices) const {
    for (const auto& [name, position] : names_) {
      const JsonGuess& member = members_[position];
      note_null_text(name, member.scalars_, notices);
      if (!member.has_nan_ || !holds_text(member.type())) continue;
      notices.warnings.push_back(fmt::format(
          "column {} is a STRING and keeps NaN as text; use --null NaN if that means null", excerpt(name)));
    }
  }

 private:
  void add_member(const std::string& name, const text::Json& value, const text::CellRules& rules) {
    if (too_wide()) return;
    const size_t position = names_.try_emplace(name, names_.size()).first->second;
    members_.resize(names_.size());
    members_[position].add(value, rules);
  }

  TypeGuess scalars_;
  bool has_scalars_ = false;
  bool has_nan_ = false;
  std::vector<JsonGuess> elements_;  // one, if there were arrays
  std::map<std::string, size_t> names_;
  std::vector<JsonGuess> members_;
};

struct SampleLine {
  uint64_t number = 0;
  size_t fields = 0;
  size_t filled = 0;
  bool has_index = false;  // only its first field is empty
  bool has_number = false;
};

SampleLine sample_line(std::span<const text::CsvCell> cells, uint64_t number) {
  const size_t filled =
      cells.size() - static_cast<size_t>(std::ranges::count_if(cells, &text::CsvCell::is_missing));
  return {number, cells.size(), filled, cells[0].is_missing() && filled + 1 == cells.size(),
          std::ranges::any_of(cells, [](const text::CsvCell& cell) {
            return text::plain_digits(text::trim_spaces(cell.text)).has_value();
          })};
}

// A title fills at most half of the usual fields. Lines are skipped only if what follows them looks like a
// header.
uint64_t header_line(const std::vector<SampleLine>& lines, size_t usual_fields) {
  const auto header = std::ranges::find_if(
      lines, [&](const SampleLine& line) { return line.filled * 2 > usual_fields || line.has_index; });
  return header == lines.end() || header->has_number ? lines[0].number : header->number;
}

Result<std::vector<std::string>> csv_column_names(const CsvHeader& header, bool no_header) {
  std::vector<std::string> names;
  for (size_t i = 0; i < (no_header ? header.fields : header.names.size()); ++i) {
    names.push_back(no_header ? fmt::format("column{}", i + 1)
                              : std::string(text::trim_spaces(header.names[i])));
    if (names[i].empty() && i > 0)
      return make_error(ErrorCode::kCorruptRecord, "field {} of the header has no name", i + 1);
    if (!is_utf8(names[i])) {
      return make_error(ErrorCode::kCorruptRecord,
                        "the header is not UTF-8; give the encoding, such as --encoding windows-1252");
    }
  }
  return names;
}

}  // namespace

// The delimiter is the one with which most lines agree on their width.
Result<CsvLayout> infer_csv_layout(text::ByteStream& text, const ReadOptions& options) {
  std::string sample;
  constexpr size_t kSampleBytes = size_t{1} << 20;
  for (std::string_view chunk = " "; !chunk.empty() && sample.size() < kSampleBytes; sample += chunk)
    chunk = STROM_TRY(text.next());
  CsvLayout best{options.delimiter.value_or(options.cells.decimal_comma ? ';' : ','), options.skip_lines};
  std::pair<size_t, size_t> best_rank;
  for (const char delimiter : options.delimiter ? std::string(1, *options.delimiter) : std::string("\t;|,")) {
    const auto bytes = text::bytes_of(sample);
    text::CsvReader reader(*bytes);
    for (uint64_t i = 0; i < options.skip_lines && reader.line() == i + 1; ++i) STROM_TRY(reader.skip_line());
    std::vector<SampleLine> lines;
    std::map<size_t, size_t> widths;
    for (auto cells = reader.peek({delimiter});
         cells.ok() && !cells->empty() && lines.size() < 5 * kMaxTitleLines;
         cells = reader.peek({delimiter})) {
      const SampleLine line = sample_line(*cells, reader.line());
      if (line.filled > 0) lines.push_back(line);
      if (line.filled > 0 && cells->size() > 1) ++widths[cells->size()];
      reader.advance();
    }
    const auto usual = std::ranges::max_element(
        widths, {}, [](const auto& width) { return std::pair(width.second, width.first); });
    if (usual == widths.end() || usual->second * 2 < lines.size()) continue;
    if (delimiter == ',' && options.cells.decimal_comma && lines[0].fields == 1) continue;
    const std::pair rank(usual->second, usual->first);
    if (rank <= best_rank) continue;
    best_rank = rank;
    best = {delimiter, options.no_header ? options.skip_lines : header_line(lines, usual->first) - 1};
  }
  return best;
}

Result<std::vector<model::Column>> infer_csv_columns(text::ByteStream& text, const ReadOptions& options,
                                                     LoadNotices& notices) {
  text::CsvReader reader(text);
  for (uint64_t i = 0; i < options.skip_lines && reader.line() == i + 1; ++i) STROM_TRY(reader.skip_line());
  auto header = peek_header(reader, options.delimiter, [](const auto&) { return size_t{0}; });
  auto names = header.ok() ? csv_column_names(*header, options.no_header) : header.error();
  if (!names.ok()) return in_line(reader.line(), names.error());
  if (options.no_header) header->dialect.padded = false;
  if (!options.no_header) reader.advance();
  std::vector<TypeGuess> guesses(names->size());
  for (;; reader.advance()) {
    const auto cells = reader.peek(header->dialect);
    if (!cells.ok()) return in_line(reader.line(), cells.error());
    if (cells->empty()) break;
    const bool blank = cells->size() == 1 && text::trim_spaces((*cells)[0].text).empty();
    if (cells->size() != header->fields && !blank && !options.skip_bad_rows) {
      return in_line(reader.line(), make_error(ErrorCode::kCorruptRecord, "expected {} fields, found {}",
                                               header->fields, cells->size()));
    }
    for (size_t i = 0; i < guesses.size() && cells->size() == header->fields; ++i) {
      const std::string_view cell = (*cells)[i].text;
      if (std::ranges::find(options.cells.nulls, cell) == options.cells.nulls.end())
        guesses[i].add_text(cell, options.cells);
    }
  }
  std::vector<model::Column> columns;
  for (size_t i = 0; i < guesses.size(); ++i) {
    if (is_index_column((*names)[i], i)) continue;
    columns.push_back({(*names)[i], guesses[i].type()});
    note_null_text((*names)[i], guesses[i], notices);
  }
  return columns;
}

Result<std::vector<model::Column>> infer_json_columns(text::ByteStream& text, const ReadOptions& options,
                                                      LoadNotices& notices) {
  JsonReader reader(text);
  JsonGuess guess;
  while (true) {
    const auto record = reader.next();
    if (!record.ok()) return in_line(reader.line(), record.error());
    if (record->empty()) break;
    const auto json = text::parse_json_record(*record);
    if (!json.ok() && !options.skip_bad_rows) return in_line(reader.line(), json.error());
    if (json.ok()) guess.add(*json, options.cells);
  }
  if (guess.too_wide())
    return make_error(ErrorCode::kCorruptRecord, "the records have more than {} different fields",
                      kMaxInferredFields);
  guess.note_null_texts(notices);
  return guess.columns();
}

}  // namespace strom::app
