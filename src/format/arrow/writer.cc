#include "format/arrow/writer.h"

#include <algorithm>

#include "format/arrow/block_rows.h"
#include "format/arrow/column.h"
#include "format/arrow/layout.h"
#include "format/arrow/value_check.h"
#include "format/row/scalar.h"

namespace strom::format::arrow {
namespace {

using model::DataType;

// Offsets are 32-bit numbers; a batch stays far enough below.
constexpr size_t kMaxValueBytes = size_t{1} << 30;
constexpr size_t kForFrames = 4096;  // and what else a codec may need beside the values

}  // namespace

ArrowWriter::ArrowWriter(DataType row_type, WriterOptions options)
    : ArrowWriter(std::make_shared<const DataType>(std::move(row_type)), options) {}

ArrowWriter::ArrowWriter(std::shared_ptr<const DataType> row_type, WriterOptions options)
    : row_type_(std::move(row_type)), options_(options) {
  STROM_CHECK(row_type_->root == model::TypeRoot::kRow, "an Arrow writer for {}", *row_type_);
  for (const model::DataField& field : row_type_->fields)
    fixed_bytes_ += std::max<size_t>(value_width(field.type), 4);
}

ArrowWriter::~ArrowWriter() = default;
ArrowWriter::ArrowWriter(ArrowWriter&&) noexcept = default;
ArrowWriter& ArrowWriter::operator=(ArrowWriter&&) noexcept = default;

Status ArrowWriter::count(size_t bytes) {
  if (bytes > kMaxValueBytes - std::min(value_bytes_, kMaxValueBytes)) {
    return make_error(ErrorCode::kRecordTooLarge,
                      "a row of {} bytes does not fit into a batch of {} bytes, the limit is {}", bytes,
                      value_bytes_, kMaxValueBytes);
  }
  value_bytes_ += bytes;
  return {};
}

// Made with the first row.
Column& ArrowWriter::root() {
  if (root_ == nullptr) root_ = std::make_unique<Column>(*row_type_);
  return *root_;
}

Status ArrowWriter::add(const RowValue& row) {
  STROM_TRY(count(STROM_TRY(check_fields(*row_type_, row))));
  root().append_row(row);
  ++root_->length;
  return {};
}

Status ArrowWriter::add_encoded(const RowLayout& layout, ByteView row) {
  fields_.resize(root().children.size());
  STROM_CHECK(layout.arity() <= fields_.size(), "a row of {} fields for {} columns", layout.arity(),
              fields_.size());
  STROM_TRY(layout.split(row, fields_));
  return add_fields(layout.format(), fields_, row.size());
}

Status ArrowWriter::add_fields(RowFormat format, std::span<const FieldBytes> fields, size_t bytes) {
  Column& columns = root();
  STROM_CHECK(fields.size() == columns.children.size(), "{} fields for {} columns", fields.size(),
              columns.children.size());
  STROM_TRY(count(fixed_bytes_ + bytes));
  for (size_t i = 0; i < fields.size(); ++i) {
    Status added = columns.children[i].append_encoded(format, fields[i]);
    if (!added.ok()) [[unlikely]]
      return in_field(row_type_->fields[i], added.error());
  }
  ++columns.length;
  return {};
}

Status ArrowWriter::add_block_rows(const BlockRows& rows, std::span<const uint32_t> chosen) {
  size_t bytes = 0;
  for (const uint32_t row : chosen) bytes += rows.value_bytes(row);
  STROM_TRY(count(bytes));
  Column& columns = root();
  for (size_t i = 0; i < columns.children.size(); ++i)
    columns.children[i].append_cells(rows.block(), i, chosen);
  columns.length += chosen.size();
  return {};
}

void ArrowWriter::reserve(size_t rows, size_t bytes) {
  std::vector<Column>& columns = root().children;
  const auto shares = std::ranges::count_if(columns, [](const Column& one) { return !one.offsets.empty(); });
  for (Column& column : columns) column.reserve(rows, bytes / std::max<size_t>(shares, 1));
}

int32_t ArrowWriter::record_count() const {
  return root_ == nullptr ? 0 : static_cast<int32_t>(root_->length);
}

Buffer ArrowWriter::finish() {
  Buffer message;
  finish(message);
  return message;
}

void ArrowWriter::finish(Buffer& to) {
  if (record_count() == 0) return;
  WriterOptions options = options_;
  if (value_bytes_ < options.compress_from) options.compression = Compression::kNone;
  RecordBatchMetadata metadata{.record_count = static_cast<int64_t>(root_->length),
                               .compression = options.compression};
  RawBuffer body;
  body.reserve(value_bytes_ + value_bytes_ / 64 + kForFrames);
  for (const Column& column : root_->children) column.write(options, metadata, body);
  metadata.body_length = static_cast<int64_t>(body.size());
  append_message_head(to, metadata);
  append(to, body);
  root_.reset();
  value_bytes_ = 0;
}

}  // namespace strom::format::arrow
