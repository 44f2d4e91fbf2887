#include "load/column_parser.h"

#include <algorithm>

#include "model/number_types.h"

namespace strom::load {

ColumnParser::ColumnParser(ReadContext context, const client::RowRouter* router)
    : context_(context),
      check_(context.columns, router),
      row_type_(std::make_shared<const model::DataType>(context.columns.schema().row_type())) {
  if (router != nullptr) router_.emplace(*router);
  for (const model::DataField& field : row_type_->fields) {
    columns_.push_back({.type = &field.type,
                        .parse = text::plain_cell_parser(field.type, context.options.cells),
                        .is_text = holds_text(field.type),
                        .has_numbers = model::is_number(field.type.root) || field.type.is_nested()});
  }
  for (const size_t position : context.columns.wanted()) {
    if (!columns_[position].type->nullable) required_.push_back(position);
  }
}

format::ColumnBlock ColumnParser::make_block() const {
  constexpr size_t kCells = 32'000;
  return {row_type_, std::clamp<size_t>(kCells / columns_.size(), 50, 4000)};
}

std::optional<size_t> ColumnParser::set_general_cell(std::string_view text, size_t position,
                                                     format::ColumnBlock& block, bool& rounded) const {
  const model::DataType& type = *columns_[position].type;
  Result<format::Value> value = text::parse_cell(text, type, context_.options.cells, rounded);
  if (!value.ok()) return std::nullopt;
  const Result<size_t> bytes = text::check_storable(*value, type, rounded);
  if (!bytes.ok()) return std::nullopt;
  block.set_value(position, *std::move(value));
  return *bytes - text::kBytesPerValue;
}

std::optional<size_t> ColumnParser::set_cells(const CsvRecord& record, format::ColumnBlock& block,
                                              bool& rounded) const {
  const text::CellRules& rules = context_.options.cells;
  size_t bytes = 0;
  for (size_t i = 0; i < record.positions.size(); ++i) {
    if (!record.positions[i]) continue;
    const size_t position = *record.positions[i];
    const Column& column = columns_[position];
    const text::CsvCell& cell = record.cells[i];
    if (is_null_cell(cell, *column.type, rules)) continue;
    // Most numbers start with another digit, and are spared the call.
    if (column.has_numbers && !cell.text.empty() && (cell.text[0] < '1' || cell.text[0] > '9'))
      context_.notices.note_zeros(cell.text, *column.type, row_type_->fields[position].name);
    if (column.parse(cell.text, block, position)) {
      if (column.is_text) bytes += cell.text.size();
      continue;
    }
    const std::optional<size_t> size = set_general_cell(cell.text, position, block, rounded);
    if (!size) return std::nullopt;
    bytes += *size;
  }
  return bytes;
}

// Checks what concerns the row that is being set as a whole.
bool ColumnParser::is_storable(const format::ColumnBlock& block) {
  const auto is_null = [&](size_t position) { return block.column(position).is_null(block.rows()); };
  return std::ranges::none_of(required_, is_null) &&
         (!router_ || router_->partition(block, block.rows()).ok());
}

Result<size_t> ColumnParser::add_record(RowSource& source, format::ColumnBlock& block) {
  if (const std::optional<CsvRecord> record = source.csv_record()) {
    bool rounded = false;
    const std::optional<size_t> bytes = set_cells(*record, block, rounded);
    if (bytes && is_storable(block)) {
      block.end_row();
      if (rounded) context_.notices.rounded_time = true;
      return *bytes + text::kBytesPerValue * context_.columns.wanted().size();
    }
    block.discard_row();
  }
  format::RowValue row = STROM_TRY(source.row());
  const size_t bytes = STROM_TRY(check_.check(row, context_.notices));
  block.add_row(std::move(row));
  return bytes;
}

}  // namespace strom::load
