#include <fmt/format.h>

#include "cast_value.h"
#include "format/arrow/ipc_stream.h"
#include "format/arrow/reader.h"
#include "row_source.h"

namespace strom::app {
namespace {

constexpr size_t kBytesAtOnce = 1 << 20;

class ArrowSource final : public RowSource {
 public:
  ArrowSource(std::istream& in, const model::Schema& schema) : in_(in), schema_(schema) {}

  Status read(std::vector<format::RowValue>& rows) override {
    while (rows.empty()) {
      const auto message = STROM_TRY(reader_.next());
      if (reader_.columns() && !stored_) STROM_TRY(match_columns(*reader_.columns()));
      if (message) {
        STROM_TRY(add_rows(*message, rows));
      } else if (reader_.at_end()) {
        return {};
      } else {
        Buffer bytes(kBytesAtOnce);
        in_.read(reinterpret_cast<char*>(bytes.data()), kBytesAtOnce);
        if (in_.gcount() == 0) return at_end_of_file();
        reader_.add(ByteView(bytes).first(static_cast<size_t>(in_.gcount())));
      }
    }
    return {};
  }

 private:
  Status at_end_of_file() const {
    if (reader_.columns() && reader_.unread() == 0) return {};
    return make_error(ErrorCode::kCorruptRecord,
                      "the Arrow data is truncated in the middle of a message, after row {}", rows_);
  }

  Status match_columns(const std::vector<model::DataField>& found) {
    stored_ = model::DataType::row(found);
    for (const model::DataField& field : found) {
      const auto position = schema_.index_of(field.name);
      if (!position) return make_error(ErrorCode::kCorruptRecord, "the table has no column '{}'", field.name);
      const model::DataType& wanted = schema_.columns()[*position].type;
      if (!can_cast(field.type, wanted)) {
        return make_error(ErrorCode::kCorruptRecord, "column {}: expected {}, found {}", field.name, wanted,
                          field.type);
      }
      positions_.push_back(*position);
    }
    return {};
  }

  Status add_rows(ByteView message, std::vector<format::RowValue>& rows) {
    for (format::RowValue& stored : STROM_TRY(format::arrow::read_rows(message, *stored_))) {
      ++rows_;
      format::RowValue row;
      row.fields.resize(schema_.columns().size());
      for (size_t i = 0; i < positions_.size(); ++i) {
        const model::Column& column = schema_.columns()[positions_[i]];
        auto value = cast_value(std::move(stored.fields[i]), column.type);
        if (!value.ok()) return in_row(column.name, value.error().message);
        row.fields[positions_[i]] = std::move(*value);
      }
      for (size_t i = 0; i < row.fields.size(); ++i) {
        const model::Column& column = schema_.columns()[i];
        if (!column.type.nullable && row.fields[i].is_null()) {
          return in_row(column.name, fmt::format("expected {}, found null", column.type));
        }
      }
      rows.push_back(std::move(row));
    }
    return {};
  }

  Error in_row(std::string_view column, std::string_view message) const {
    return make_error(ErrorCode::kCorruptRecord, "row {}: column {}: {}", rows_, column, message);
  }

  std::istream& in_;
  const model::Schema& schema_;
  format::arrow::IpcReader reader_;
  std::optional<model::DataType> stored_;  // a ROW of the file's columns
  std::vector<size_t> positions_;          // of these in the table
  size_t rows_ = 0;                        // that were looked at
};

}  // namespace

std::unique_ptr<RowSource> read_arrow(std::istream& in, const model::Schema& schema) {
  return std::make_unique<ArrowSource>(in, schema);
}

}  // namespace strom::app
