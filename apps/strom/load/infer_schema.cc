#include "load/infer_schema.h"

#include <algorithm>
#include <map>

#include "base/display_text.h"
#include "json_value.h"
#include "load/csv_header.h"
#include "load/json_reader.h"
#include "load/type_guess.h"

namespace strom::app {

namespace {

constexpr size_t kMaxInferredFields = 1000;  // an object with more is data, not structure

Error in_line(uint64_t line, const Error& error) {
  return make_error(error.code, "line {}: {}", line, error.message);
}

void note_null_text(const std::string& column, const TypeGuess& guess, LoadNotices& notices) {
  const std::string text = guess.null_text_in_the_way();
  if (text.empty()) return;
  notices.warnings.push_back(
      fmt::format("column {} is a STRING because it has '{}'; use --null '{}' if that means null",
                  excerpt(column), text, text));
}

class JsonGuess {
 public:
  void add(const Json& json, const CellRules& rules) {
    if (json.is_array()) {
      elements_.resize(1);
      for (const Json& element : json) elements_[0].add(element, rules);
    } else if (json.is_object()) {
      for (const auto& member : json.items()) add_member(member.key(), member.value(), rules);
    } else if (json.is_string()) {
      const auto& text = json.get_ref<const std::string&>();
      if (std::ranges::find(rules.nulls, text) == rules.nulls.end()) scalars_.add_string(text, rules);
    } else if (!json.is_null()) {
      scalars_.add_text(json_source_text(json), rules.for_typed());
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
    for (const auto& [name, position] : names_) note_null_text(name, members_[position].scalars_, notices);
  }

 private:
  void add_member(const std::string& name, const Json& value, const CellRules& rules) {
    if (too_wide()) return;
    const size_t position = names_.try_emplace(name, names_.size()).first->second;
    members_.resize(names_.size());
    members_[position].add(value, rules);
  }

  TypeGuess scalars_;
  bool has_scalars_ = false;
  std::vector<JsonGuess> elements_;  // one, if there were arrays
  std::map<std::string, size_t> names_;
  std::vector<JsonGuess> members_;
};

Result<std::vector<std::string>> csv_column_names(const CsvHeader& header, bool no_header) {
  std::vector<std::string> names;
  for (size_t i = 0; i < (no_header ? header.fields : header.names.size()); ++i) {
    names.push_back(no_header ? fmt::format("column{}", i + 1) : std::string(trim_spaces(header.names[i])));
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

// The header is the first line that is about as wide as the widest, in the dialect in which most lines agree.
Result<CsvLayout> infer_csv_layout(ByteStream& text, const ReadOptions& options) {
  std::string sample;
  constexpr size_t kSampleBytes = size_t{1} << 20;
  for (std::string_view chunk = " "; !chunk.empty() && sample.size() < kSampleBytes; sample += chunk)
    chunk = STROM_TRY(text.next());
  CsvLayout best{options.delimiter.value_or(','), options.skip_lines};
  std::pair<size_t, size_t> best_rank;
  for (const char delimiter : options.delimiter ? std::string(1, *options.delimiter) : std::string("\t;|,")) {
    const auto bytes = bytes_of(sample);
    CsvReader reader(*bytes);
    for (uint64_t i = 0; i < options.skip_lines && reader.line() == i + 1; ++i) STROM_TRY(reader.skip_line());
    struct Line {
      uint64_t number;
      size_t fields;
      size_t filled;
    };
    std::vector<Line> lines;
    std::map<size_t, size_t> widths;
    for (auto cells = reader.peek({delimiter});
         cells.ok() && !cells->empty() && lines.size() < 5 * kMaxTitleLines;
         cells = reader.peek({delimiter})) {
      const size_t filled =
          cells->size() - static_cast<size_t>(std::ranges::count_if(*cells, &CsvCell::is_missing));
      if (filled > 0) lines.push_back({reader.line(), cells->size(), filled});
      if (filled > 0 && cells->size() > 1) ++widths[cells->size()];
      reader.advance();
    }
    const auto usual = std::ranges::max_element(
        widths, {}, [](const auto& width) { return std::pair(width.second, width.first); });
    if (usual == widths.end() || usual->second * 2 < lines.size()) continue;
    const auto header = std::ranges::find_if(lines, [&](const Line& line) {
      return line.fields == usual->first && (line.filled * 2 > line.fields || line.filled + 1 >= line.fields);
    });
    const std::pair rank(usual->second, usual->first);
    if (header == lines.end() || rank <= best_rank) continue;
    best_rank = rank;
    best = {delimiter, options.no_header ? options.skip_lines : header->number - 1};
  }
  return best;
}

Result<std::vector<model::Column>> infer_csv_columns(ByteStream& text, const ReadOptions& options,
                                                     LoadNotices& notices) {
  CsvReader reader(text);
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

Result<std::vector<model::Column>> infer_json_columns(ByteStream& text, const ReadOptions& options,
                                                      LoadNotices& notices) {
  JsonReader reader(text);
  JsonGuess guess;
  while (true) {
    const auto record = reader.next();
    if (!record.ok()) return in_line(reader.line(), record.error());
    if (record->empty()) break;
    // The load reports or skips a malformed record.
    if (const auto json = parse_json_record(*record); json.ok()) guess.add(*json, options.cells);
  }
  if (guess.too_wide())
    return make_error(ErrorCode::kCorruptRecord, "the records have more than {} different fields",
                      kMaxInferredFields);
  guess.note_null_texts(notices);
  return guess.columns();
}

}  // namespace strom::app
