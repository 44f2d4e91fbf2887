#include <fmt/format.h>

#include "csv.h"
#include "row_source.h"
#include "value_text.h"

namespace strom::app {
namespace {

class CsvSource final : public RowSource {
 public:
  CsvSource(std::istream& in, const model::Schema& schema, const CsvOptions& options)
      : in_(in), reader_(in, options.delimiter), schema_(schema), header_(options.header) {
    if (header_) return;
    for (size_t i = 0; i < schema.columns().size(); ++i) {
      if (options.columns.empty()) positions_.push_back(i);
    }
    for (const std::string& name : options.columns) positions_.push_back(schema.index_of(name).value());
  }

  Status read(std::vector<format::RowValue>& rows) override {
    while (!enough(rows, in_)) {
      auto cells = reader_.next();
      if (!cells.ok()) return at_line(cells.error());
      if (!*cells) break;
      if (is_empty_line(**cells) && positions_.size() != 1) continue;
      if (std::exchange(header_, false)) {
        STROM_TRY(read_header(**cells));
        continue;
      }
      auto row = row_of(**cells);
      if (!row.ok()) return at_line(row.error());
      rows.push_back(std::move(*row));
    }
    return {};
  }

 private:
  Error at_line(const Error& error) const {
    return make_error(error.code, "line {}: {}", reader_.line(), error.message);
  }

  static bool is_empty_line(const std::vector<CsvCell>& cells) {
    return cells.size() == 1 && cells[0].text.empty() && !cells[0].quoted;
  }

  Status read_header(const std::vector<CsvCell>& cells) {
    for (const CsvCell& cell : cells) {
      const auto position = schema_.index_of(cell.text);
      if (!position) {
        std::vector<std::string_view> names;
        for (const model::Column& column : schema_.columns()) names.push_back(column.name);
        return make_error(ErrorCode::kCorruptRecord,
                          "line {}: the table has no column '{}'; valid columns: {}; use --no-header if the "
                          "file has no header row",
                          reader_.line(), cell.text, fmt::join(names, ", "));
      }
      positions_.push_back(*position);
    }
    return {};
  }

  Result<format::RowValue> row_of(const std::vector<CsvCell>& cells) const {
    if (cells.size() != positions_.size()) {
      return make_error(ErrorCode::kCorruptRecord, "expected {} fields, found {}", positions_.size(),
                        cells.size());
    }
    const auto& columns = schema_.columns();
    format::RowValue row;
    row.fields.resize(columns.size());
    for (size_t i = 0; i < cells.size(); ++i) {
      if (cells[i].text.empty() && !cells[i].quoted) continue;
      const model::Column& column = columns[positions_[i]];
      auto value = parse_value(cells[i].text, column.type);
      if (!value.ok()) return make_error(value.code(), "column {}: {}", column.name, value.error().message);
      row.fields[positions_[i]] = std::move(*value);
    }
    for (size_t i = 0; i < columns.size(); ++i) {
      if (columns[i].type.nullable || !row.fields[i].is_null()) continue;
      return make_error(ErrorCode::kCorruptRecord, "column {}: expected {}, found null", columns[i].name,
                        columns[i].type);
    }
    return row;
  }

  std::istream& in_;
  CsvReader reader_;
  const model::Schema& schema_;
  bool header_;                    // is still to be read
  std::vector<size_t> positions_;  // in the table, of the file's columns
};

}  // namespace

std::unique_ptr<RowSource> read_csv(std::istream& in, const model::Schema& schema, CsvOptions options) {
  return std::make_unique<CsvSource>(in, schema, options);
}

}  // namespace strom::app
