#include "cli/output/row_sink.h"

#include <cerrno>
#include <cstring>

#include "cli/output/text_table.h"
#include "format/arrow/writer.h"
#include "model/number_types.h"
#include "text/csv.h"
#include "text/json_value.h"
#include "text/value_text.h"

namespace strom::app {

using format::RowValue;
using format::Value;
using model::Column;
using model::TypeRoot;

namespace {

class TableSink final : public RowSink {
 public:
  TableSink(std::FILE* out, const std::vector<Column>& columns)
      : out_(out), columns_(columns), table_(names(columns)) {
    for (const Column& column : columns) numbers_.push_back(model::is_number(column.type.root));
  }

  Status write(std::vector<RowValue> rows) override {
    for (const RowValue& row : rows) {
      std::vector<std::string> cells;
      for (size_t i = 0; i < columns_.size(); ++i) {
        cells.push_back(row.fields[i].is_null() ? "NULL" : text::value_text(row.fields[i], columns_[i].type));
      }
      table_.add(std::move(cells));
    }
    return write_out(out_, table_.take(numbers_));
  }
  Status finish() override { return write_out(out_, table_.take(numbers_)); }

 private:
  static std::vector<std::string> names(const std::vector<Column>& columns) {
    std::vector<std::string> names;
    for (const Column& column : columns) names.push_back(column.name);
    return names;
  }

  std::FILE* out_;
  const std::vector<Column> columns_;
  TextTable table_;
  std::vector<bool> numbers_;
};

class CsvSink final : public RowSink {
 public:
  CsvSink(std::FILE* out, const std::vector<Column>& columns, bool spreadsheet = false)
      : spreadsheet_(spreadsheet), out_(out), columns_(columns) {
    if (spreadsheet) text_ = "\xef\xbb\xbf";
    for (const Column& column : columns) add(column.name);
    end_line();
  }

  Status write(std::vector<RowValue> rows) override {
    for (const RowValue& row : rows) {
      for (size_t i = 0; i < columns_.size(); ++i) {
        if (row.fields[i].is_null()) {
          separate();
        } else {
          add(text::value_text(row.fields[i], columns_[i].type));
        }
      }
      end_line();
    }
    return finish();
  }
  Status finish() override { return write_out(out_, std::exchange(text_, {})); }

 private:
  void separate() {
    if (!std::exchange(first_, false)) text_ += ',';
  }
  void add(std::string_view cell) {
    separate();
    text::append_csv(text_, spreadsheet_ ? std::string_view(text::without_formulas(cell)) : cell, ',');
  }
  void end_line() {
    text_ += '\n';
    first_ = true;
  }

  const bool spreadsheet_;
  std::FILE* out_;
  const std::vector<Column> columns_;
  std::string text_;
  bool first_ = true;  // of the line
};

class JsonSink final : public RowSink {
 public:
  JsonSink(std::FILE* out, const std::vector<Column>& columns) : out_(out), row_type_(type_of(columns)) {}

  Status write(std::vector<RowValue> rows) override {
    std::string text;
    for (RowValue& row : rows) text += text::json_text(Value(std::move(row)), row_type_) + '\n';
    return write_out(out_, text);
  }
  Status finish() override { return {}; }

  static model::DataType type_of(const std::vector<Column>& columns) {
    std::vector<model::DataField> fields;
    for (const Column& column : columns) fields.push_back({column.name, column.type});
    return model::DataType::row(std::move(fields));
  }

 private:
  std::FILE* out_;
  const model::DataType row_type_;
};

class ArrowSink final : public RowSink {
 public:
  ArrowSink(std::FILE* out, const model::DataType& row_type, format::arrow::IpcKind kind)
      : out_(out), batch_(row_type), ipc_(kind, row_type.fields) {}

  Status write(std::vector<RowValue> rows) override {
    STROM_TRY(begin());
    for (const RowValue& row : rows) STROM_TRY(batch_.add(row));
    if (batch_.record_count() > 0) STROM_TRY(write_out(out_, as_text(ipc_.add(batch_.finish()))));
    return {};
  }
  Status finish() override {
    STROM_TRY(begin());
    return write_out(out_, as_text(ipc_.end()));
  }

 private:
  Status begin() { return std::exchange(began_, true) ? Status() : write_out(out_, as_text(ipc_.begin())); }

  std::FILE* out_;
  format::arrow::ArrowWriter batch_;
  format::arrow::IpcWriter ipc_;
  bool began_ = false;
};

}  // namespace

std::unique_ptr<RowSink> write_table(std::FILE* out, const std::vector<Column>& columns) {
  return std::make_unique<TableSink>(out, columns);
}
std::unique_ptr<RowSink> write_csv(std::FILE* out, const std::vector<Column>& columns) {
  return std::make_unique<CsvSink>(out, columns);
}
std::unique_ptr<RowSink> write_spreadsheet_csv(std::FILE* out, const std::vector<Column>& columns) {
  return std::make_unique<CsvSink>(out, columns, true);
}

std::unique_ptr<RowSink> write_json(std::FILE* out, const std::vector<Column>& columns) {
  return std::make_unique<JsonSink>(out, columns);
}
std::unique_ptr<RowSink> write_arrow(std::FILE* out, const std::vector<Column>& columns,
                                     format::arrow::IpcKind kind) {
  return std::make_unique<ArrowSink>(out, JsonSink::type_of(columns), kind);
}

Status write_out(std::FILE* out, std::string_view text) {
  if (std::fwrite(text.data(), 1, text.size(), out) == text.size() && std::fflush(out) == 0) return {};
  return make_error(ErrorCode::kStorage, "failed to write the output: {}", std::strerror(errno));
}

}  // namespace strom::app
