#include "format/column_block.h"

namespace strom::format {

ColumnBlock::ColumnBlock(std::shared_ptr<const model::DataType> row_type, size_t capacity)
    : row_type_(std::move(row_type)),
      capacity_(capacity),
      present_(row_type_->fields.size() * capacity),
      cells_(std::make_unique_for_overwrite<uint8_t[]>(present_.size() * kCellBytes)) {
  STROM_CHECK(row_type_->root == model::TypeRoot::kRow && capacity > 0 && capacity <= UINT32_MAX,
              "a block of {} rows of {}", capacity, *row_type_);
  for (const model::DataField& field : row_type_->fields) kinds_.push_back(kind_of(field.type.root));
}

ColumnBlock::Kind ColumnBlock::kind_of(model::TypeRoot root) {
  using model::TypeRoot;
  switch (root) {
    case TypeRoot::kBoolean:
      return Kind::kBool;
    case TypeRoot::kTinyInt:
      return Kind::kInt8;
    case TypeRoot::kSmallInt:
      return Kind::kInt16;
    case TypeRoot::kInteger:
    case TypeRoot::kDate:
    case TypeRoot::kTime:
      return Kind::kInt32;
    case TypeRoot::kBigInt:
      return Kind::kInt64;
    case TypeRoot::kFloat:
      return Kind::kFloat;
    case TypeRoot::kDouble:
      return Kind::kDouble;
    case TypeRoot::kDecimal:
      return Kind::kDecimal;
    case TypeRoot::kTimestamp:
    case TypeRoot::kTimestampLtz:
      return Kind::kTimestamp;
    case TypeRoot::kChar:
    case TypeRoot::kString:
      return Kind::kText;
    default:
      return Kind::kBoxed;
  }
}

void ColumnBlock::set_value(size_t column, Value value) {
  if (value.is_null()) return;
  if (kinds_[column] == Kind::kBoxed) {
    store(next_cell(column, Kind::kBoxed), boxed_.size());
    return boxed_.push_back(std::move(value));
  }
  std::visit(
      [&]<class T>(const T& datum) {
        if constexpr (std::is_same_v<T, std::string>) {
          set_text(column, datum);
        } else if constexpr (kind_of<T>() != Kind::kBoxed) {
          set(column, datum);
        } else {
          STROM_CHECK(false, "column {} has another type", column);
        }
      },
      value.data());
}

void ColumnBlock::discard_row() {
  if (full()) return;
  for (size_t column = 0; column < kinds_.size(); ++column) present_[column * capacity_ + rows_] = 0;
  text_.truncate(ended_text_);
  boxed_.resize(ended_boxed_);
}

void ColumnBlock::add_row(RowValue row) {
  STROM_CHECK(row.fields.size() == kinds_.size(), "{} fields for {} columns", row.fields.size(),
              kinds_.size());
  for (size_t column = 0; column < kinds_.size(); ++column) set_value(column, std::move(row.fields[column]));
  end_row();
}

Value ColumnBlock::value(size_t column, size_t row) const {
  const ColumnView cells = this->column(column);
  if (cells.is_null(row)) return {};
  switch (kinds_[column]) {
    case Kind::kBool:
      return cells.get<bool>(row);
    case Kind::kInt8:
      return cells.get<int8_t>(row);
    case Kind::kInt16:
      return cells.get<int16_t>(row);
    case Kind::kInt32:
      return cells.get<int32_t>(row);
    case Kind::kInt64:
      return cells.get<int64_t>(row);
    case Kind::kFloat:
      return cells.get<float>(row);
    case Kind::kDouble:
      return cells.get<double>(row);
    case Kind::kDecimal: {
      const model::DataType& type = row_type_->fields[column].type;
      return Decimal{.unscaled = cells.get<Int128>(row), .precision = type.precision, .scale = type.scale};
    }
    case Kind::kTimestamp:
      return cells.get<Timestamp>(row);
    case Kind::kText:
      return strom::to_string(cells.text(row));
    case Kind::kBoxed:
      break;
  }
  return boxed_[cells.get<size_t>(row)];
}

RowValue ColumnBlock::row(size_t row) const {
  RowValue result;
  result.fields.reserve(kinds_.size());
  for (size_t column = 0; column < kinds_.size(); ++column) result.fields.push_back(value(column, row));
  return result;
}

}  // namespace strom::format
