#include "kv/changelog.h"

#include "format/arrow/writer.h"
#include "format/batch_limits.h"
#include "format/log_batch_builder.h"
#include "format/row/field_values.h"
#include "kv/recode_fields.h"

namespace strom::kv {

using format::ChangeType;
using format::FieldBytes;
using format::RowFormat;
using format::RowLayout;
using model::LogFormat;

namespace {

// Of the values of a batch. One or two rows get hardly smaller, but to compress them takes several times
// the instructions of all else that a put does to them
// (docs/decisions/0014-small-changelogs-stay-as-they-are.md).
constexpr size_t kCompressFrom = 1024;

format::arrow::WriterOptions writer_options(const model::TableOptions& options) {
  using format::arrow::Compression;
  Compression compression = Compression::kNone;
  if (options.arrow_compression == model::ArrowCompression::kLz4Frame) compression = Compression::kLz4Frame;
  if (options.arrow_compression == model::ArrowCompression::kZstd) compression = Compression::kZstd;
  return {.compression = compression, .zstd_level = options.zstd_level, .compress_from = kCompressFrom};
}

Status check_changelog_bytes(size_t bytes) {
  if (bytes <= format::kMaxLogBatchBytes) return {};
  return make_error(ErrorCode::kRecordTooLarge,
                    "the changelog of this write has at least {} bytes, the limit is {}; it includes the "
                    "previous rows, so update or delete fewer rows per batch",
                    bytes, format::kMaxLogBatchBytes);
}

std::vector<size_t> key_positions(const model::Schema& schema) {
  std::vector<size_t> positions;
  for (const std::string& name : schema.primary_key()) positions.push_back(*schema.index_of(name));
  return positions;
}

}  // namespace

Status recode_fields(const model::DataType& row_type, RowFormat from, RowFormat to,
                     std::span<FieldBytes> fields, std::span<Buffer> storage) {
  for (size_t i = 0; i < fields.size(); ++i) {
    if (fields[i].is_null()) continue;
    const model::DataType& type = row_type.fields[i].type;
    const format::Value value = STROM_TRY(format::field_value(from, type, fields[i]));
    fields[i] = STROM_TRY(format::encode_field(to, type, value, storage[i]));
  }
  return {};
}

struct ChangelogBuilder::Batch {
  Batch(std::shared_ptr<const TableRows> of, model::WriterId writer, model::BatchSequence sequence);

  Result<const RowLayout*> layout_of(model::SchemaId schema);
  Status add(ChangeType change, const StoredRow& row, std::span<const FieldBytes> fields);
  Result<ByteView> recode(const RowLayout& layout, ByteView row);
  Status check_key(ByteView row) const;

  std::shared_ptr<const TableRows> table;
  const Schemas::Entry& newest;
  std::vector<size_t> key;
  std::vector<std::pair<model::SchemaId, RowLayout>> layouts;  // of the rows so far
  format::LogBatchBuilder records;

  // ARROW
  std::vector<ChangeType> changes;
  std::optional<format::arrow::ArrowWriter> arrow;

  // Row formats
  std::optional<RowLayout> logged;
  std::vector<FieldBytes> fields;
  std::vector<Buffer> recoded;
  Buffer row;
};

ChangelogBuilder::Batch::Batch(std::shared_ptr<const TableRows> of, model::WriterId writer,
                               model::BatchSequence sequence)
    : table(std::move(of)),
      newest(table->schemas->latest()),
      key(key_positions(*newest.schema)),
      records({.schema = table->schemas->latest_id(),
               .append_only = false,
               .writer = writer,
               .sequence = sequence}) {
  if (table->options.log_format == LogFormat::kArrow) {
    // The row type lives as long as the schemas.
    arrow.emplace(std::shared_ptr<const model::DataType>(table->schemas, &newest.row_type),
                  writer_options(table->options));
  } else {
    logged.emplace(format::row_format(table->options.log_format), newest.row_type);
    fields.resize(logged->arity());
  }
}

Result<const RowLayout*> ChangelogBuilder::Batch::layout_of(model::SchemaId schema) {
  for (const auto& [id, layout] : layouts) {
    if (id == schema) return &layout;
  }
  const Schemas::Entry* entry = table->schemas->find(schema);
  if (entry == nullptr) {
    return make_error(ErrorCode::kSchemaNotExist, "a row has schema ID {}, but the table's latest is {}",
                      schema, table->schemas->latest_id());
  }
  layouts.emplace_back(schema, RowLayout(table->format, entry->row_type));
  return &layouts.back().second;
}

// A row without its key could be logged, but no state could be rebuilt from it.
Status ChangelogBuilder::Batch::check_key(ByteView bytes) const {
  for (const size_t position : key) {
    if (!RowLayout::is_null(bytes, position)) continue;
    return make_error(ErrorCode::kCorruptRecord, "column {} of the primary key is null",
                      newest.schema->columns()[position].name);
  }
  return {};
}

// The row with the newest schema in the format of the log.
Result<ByteView> ChangelogBuilder::Batch::recode(const RowLayout& layout, ByteView bytes) {
  STROM_TRY(layout.split(bytes, fields));
  const bool same_format = layout.format() == logged->format();
  if (same_format && layout.arity() == logged->arity()) return bytes;
  if (!same_format) {
    recoded.resize(fields.size());
    STROM_TRY(recode_fields(newest.row_type, layout.format(), logged->format(), fields, recoded));
  }
  row.resize(logged->joined_size(fields));
  logged->join(fields, row);
  return ByteView(row);
}

Status ChangelogBuilder::Batch::add(ChangeType change, const StoredRow& stored,
                                    std::span<const FieldBytes> known) {
  if (!arrow) {
    records.add_row(change, STROM_TRY(recode(*STROM_TRY(layout_of(stored.schema)), stored.row)));
    return check_key(stored.row);
  }
  if (known.empty()) {
    STROM_TRY(arrow->add_encoded(*STROM_TRY(layout_of(stored.schema)), stored.row));
  } else {
    STROM_TRY(arrow->add_fields(table->format, known, stored.row.size()));
  }
  changes.push_back(change);
  return check_key(stored.row);
}

ChangelogBuilder::ChangelogBuilder(std::shared_ptr<const TableRows> table, model::WriterId writer,
                                   model::BatchSequence sequence)
    : batch_(std::make_unique<Batch>(std::move(table), writer, sequence)) {}
ChangelogBuilder::~ChangelogBuilder() = default;
ChangelogBuilder::ChangelogBuilder(ChangelogBuilder&&) noexcept = default;

void ChangelogBuilder::reserve(size_t records, size_t bytes) {
  if (!batch_->arrow || records == 0) return;
  batch_->changes.reserve(records);
  batch_->arrow->reserve(records, bytes);
}

Status ChangelogBuilder::add(ChangeType change, const StoredRow& row, std::span<const FieldBytes> fields) {
  STROM_TRY(batch_->add(change, row, fields));
  // Before compression, because readers limit the decompressed size too.
  return check_changelog_bytes(batch_->arrow ? batch_->arrow->value_bytes() : batch_->records.size());
}

int32_t ChangelogBuilder::record_count() const {
  return batch_->arrow ? batch_->arrow->record_count() : batch_->records.record_count();
}

Result<Buffer> ChangelogBuilder::finish() && {
  if (batch_->arrow && !batch_->changes.empty()) batch_->records.set_arrow(batch_->changes, *batch_->arrow);
  STROM_TRY(check_changelog_bytes(batch_->records.size()));
  return std::move(batch_->records).finish();
}

}  // namespace strom::kv
