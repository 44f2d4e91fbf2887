#include <algorithm>

#include "base/contains.h"
#include "base/display_text.h"
#include "load/csv_header.h"
#include "load/repeated_header.h"
#include "model/number_types.h"

namespace strom::load {
namespace {

class CsvSource final : public RowSource {
 public:
  CsvSource(std::unique_ptr<text::ByteStream> text, ReadContext context)
      : text_(std::move(text)), reader_(*text_), context_(context) {}

  Result<bool> advance() override {
    if (!std::exchange(started_, true)) STROM_TRY(start());
    while (true) {
      line_ = reader_.line();
      cells_ = STROM_TRY(peek_record(reader_, dialect_));
      reader_.advance();
      if (cells_.empty()) return false;
      if (is_skipped()) continue;
      if (STROM_TRY(repeated_header_.matches(cells_)) && skip_repeated_header()) continue;
      note_doubts();
      return true;
    }
  }

  Result<format::RowValue> row() override {
    STROM_TRY(check_width());
    const auto& columns = context_.columns.schema().columns();
    const text::CellRules& rules = context_.options.cells;
    format::RowValue row;
    row.fields.resize(columns.size());
    for (size_t i = 0; i < std::min(positions_.size(), cells_.size()); ++i) {
      const text::CsvCell& cell = cells_[i];
      if (!positions_[i]) continue;
      const model::Column& column = columns[*positions_[i]];
      if (is_null_cell(cell, column.type, rules)) continue;
      auto value = text::parse_cell(cell.text, column.type, rules, context_.notices.rounded_time);
      if (!value.ok()) {
        if (may_evolve(cell.text, column.type)) context_.notices.misfit = column.name;
        return in_context(value.error(), "column {}", column.name);
      }
      context_.notices.note_zeros(cell.text, column.type, column.name);
      row.fields[*positions_[i]] = *std::move(value);
    }
    return row;
  }

  std::optional<CsvRecord> csv_record() const override {
    if (cells_.size() < positions_.size() || (cells_.size() > positions_.size() && !check_width().ok()))
      return std::nullopt;
    return CsvRecord{cells_, positions_};
  }

  std::vector<std::pair<size_t, text::CsvCell>> csv_cells() const override {
    std::vector<std::pair<size_t, text::CsvCell>> cells;
    for (size_t i = 0; i < std::min(positions_.size(), cells_.size()); ++i) {
      if (positions_[i]) cells.emplace_back(*positions_[i], cells_[i]);
    }
    return cells;
  }

  uint64_t position() const override { return line_; }
  bool ready() const override { return reader_.ready(); }
  std::optional<double> progress() const override { return text_->progress(); }

 private:
  // Whether --evolve may let a column take a cell that it has refused.
  bool may_evolve(std::string_view cell, const model::DataType& type) const {
    if (!model::is_number(type.root)) return type.is_nested();
    if (model::is_integer(type.root) && !text::doubt_about_integer(cell, context_.options.cells).empty())
      return false;
    bool rounded = false;
    return text::parse_cell(cell, model::DataType::float64(), context_.options.cells, rounded).ok() &&
           !text::is_common_null_text(cell);
  }

  Status start() {
    const ColumnMatcher& columns = context_.columns;
    for (uint64_t i = 0; i < context_.options.skip_lines && reader_.line() == i + 1; ++i)
      STROM_TRY(reader_.skip_line());
    all_nullable_ = std::ranges::all_of(
        columns.expected(), [&](size_t at) { return columns.schema().columns()[at].type.nullable; });
    if (context_.options.no_header) {
      dialect_ = context_.options.dialect(context_.options.delimiter.value_or(','));
      positions_.assign(columns.expected().begin(), columns.expected().end());
      fields_ = positions_.size();
      return {};
    }
    line_ = reader_.line();
    const CsvHeader header = STROM_TRY(find_header(reader_, context_));
    if (header.names.empty()) return {};
    line_ = header.line;
    dialect_ = header.dialect;
    fields_ = header.fields;
    if (fields_ == 1 && context_.options.cells.decimal_comma && !context_.options.delimiter)
      dialect_.delimiter = ';';
    auto positions = columns.match(column_names(header), context_.notices);
    const bool recognized = std::ranges::any_of(
        header.names, [&](const std::string& name) { return columns.find(name).has_value(); });
    if (positions.ok() && !recognized)
      positions = Error{ErrorCode::kCorruptRecord, "the header names no column of the table"};
    if (!recognized) context_.notices.misfit.reset();
    if (!positions.ok()) {
      const char* advice =
          !recognized ? "; use --no-header if the file has no header row, or check --delimiter" : "";
      return reword(positions.error(), "{}{}", positions.error().message, advice);
    }
    positions_ = *std::move(positions);
    repeated_header_ = RepeatedHeader(header.names, context_.options);
    return {};
  }

  // Numbers repeated and blank names. Blank ones at the end count only if the table has their columns.
  std::vector<std::string> column_names(const CsvHeader& header) {
    std::vector<std::string> given = header.names;
    given.resize(header.fields);
    std::vector<std::string> names = numbered_names(given);
    while (names.size() > header.names.size() && !context_.columns.find(names.back())) names.pop_back();
    std::string numbered;
    for (size_t i = 0; i < names.size(); ++i) {
      if (names[i] != given[i])
        numbered += fmt::format("{}field {} as {}", numbered.empty() ? "" : ", ", i + 1, names[i]);
    }
    if (!numbered.empty()) {
      context_.notices.warnings.push_back(
          fmt::format("the header has repeated or empty names; reading {}", excerpt(numbered, 300)));
    }
    return names;
  }

  // A row of empty fields is what a spreadsheet leaves at its end, but also how a row of nulls is written.
  bool is_skipped() {
    if (cells_.size() == 1 && fields_ != 1)
      return !cells_[0].quoted && text::trim_spaces(cells_[0].text).empty();
    if (!std::ranges::all_of(cells_, &text::CsvCell::is_missing)) return false;
    const bool skipped = context_.options.skip_empty_rows || !all_nullable_;
    ++(skipped ? context_.notices.empty_rows_skipped : context_.notices.empty_rows_kept);
    return skipped;
  }

  // Warns of the first repeated header, and returns whether it is left out.
  bool skip_repeated_header() {
    const bool skipped = repeated_header_.is_conclusive();
    if (skipped) ++context_.notices.headers_skipped;
    if (std::exchange(noted_header_, true)) return skipped;
    context_.notices.warnings.push_back(
        fmt::format("line {} repeats the header and is {}", line_,
                    skipped ? "skipped; use --keep-header-rows if it is data"
                            : "read as a row; if files were concatenated, name each of them instead"));
    return skipped;
  }

  Status check_width() const {
    return check_record_width(cells_, {.named = positions_.size(), .fields = fields_}, context_.options);
  }

  // Warns, once for each cause, of a record that loads but may be split wrongly.
  void note_doubts() {
    if (first_width_ == 0) first_width_ = cells_.size();
    if (cells_.size() > std::max(fields_, first_width_) && !noted_width_ && check_width().ok()) {
      noted_width_ = true;
      context_.notices.warnings.push_back(
          fmt::format("line {}: ignoring an empty field past the header's {}; check that no value in this "
                      "line contains an unquoted delimiter",
                      line_, fields_));
    }
    if (dialect_.delimiter != '\t' || !dialect_.quotes || noted_quotes_) return;
    if (const auto doubt = doubt_about_quotes(cells_)) {
      noted_quotes_ = true;
      context_.notices.warnings.push_back(fmt::format(
          "line {}: {}; use --no-quotes if quotes are ordinary characters in this file", line_, *doubt));
    }
  }

  const std::unique_ptr<text::ByteStream> text_;
  text::CsvReader reader_;
  const ReadContext context_;
  text::CsvDialect dialect_;
  std::vector<std::optional<size_t>> positions_;  // in the table, of the file's named fields
  size_t fields_ = 0;
  std::span<const text::CsvCell> cells_;
  uint64_t line_ = 1;
  size_t first_width_ = 0;
  RepeatedHeader repeated_header_;
  bool noted_header_ = false;
  bool noted_width_ = false;
  bool noted_quotes_ = false;
  bool started_ = false;
  bool all_nullable_ = true;
};

}  // namespace

std::unique_ptr<RowSource> read_csv(std::unique_ptr<text::ByteStream> text, ReadContext context) {
  return std::make_unique<CsvSource>(std::move(text), context);
}

}  // namespace strom::load
