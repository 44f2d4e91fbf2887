#include "kv/value_codec.h"

#include "base/endian.h"
#include "format/row/field_values.h"

namespace strom::kv {

namespace {

constexpr int64_t kNeverExpires = INT64_MAX;

// The instant at which clocks in `zone` show `local_ms`.
int64_t instant_of_local_time(const model::TimeZone& zone, int64_t local_ms) {
  constexpr int64_t kYear10000 = 253'402'300'800'000;
  if (local_ms <= -kYear10000 || local_ms >= kYear10000) return local_ms;
  const int64_t seconds = local_ms / 1000;
  return local_ms - int64_t{1000} * zone.offset_at(seconds - zone.offset_at(seconds));
}

}  // namespace

Result<std::shared_ptr<const ValueCodec>> ValueCodec::make(std::shared_ptr<const TableRows> table) {
  std::shared_ptr<ValueCodec> codec(new ValueCodec(std::move(table)));
  const TableRows& rows = *codec->table_;
  const int32_t layout = rows.options.kv_value_layout.value_or(model::kPlainValueLayout);
  if (layout != model::kPlainValueLayout && layout != model::kTaggedValueLayout) {
    return make_error(ErrorCode::kInvalidTable, "'{}' is {}, expected 1 or 2; upgrade the server",
                      model::kKvValueLayoutKey, layout);
  }
  codec->tagged_ = layout == model::kTaggedValueLayout;
  if (codec->tagged_ && rows.options.kv_ttl_time_column)
    STROM_TRY(codec->find_time_column(*rows.options.kv_ttl_time_column));
  for (const auto& [id, schema] : rows.schemas->all()) {
    if (schema.is_prefix) continue;
    auto converter =
        format::RowConverter::make(rows.format, schema.row_type, rows.schemas->latest().row_type);
    if (!converter.ok())
      return make_error(ErrorCode::kInvalidTable, "schema {}: {}", id, converter.error().message);
    codec->converters_.emplace(id, *std::move(converter));
  }
  return std::shared_ptr<const ValueCodec>(std::move(codec));
}

Status ValueCodec::find_time_column(const std::string& name) {
  using model::TypeRoot;
  const model::Schema& newest = *table_->schemas->latest().schema;
  const auto index = newest.index_of(name);
  const TypeRoot root = index ? newest.columns()[*index].type.root : TypeRoot::kRow;
  if (root != TypeRoot::kBigInt && root != TypeRoot::kTimestamp && root != TypeRoot::kTimestampLtz) {
    return make_error(ErrorCode::kInvalidTable,
                      "'{}' names '{}', expected a BIGINT, TIMESTAMP or TIMESTAMP_LTZ column",
                      model::kKvTtlTimeColumnKey, name);
  }
  TimeColumn& column = time_column_.emplace(TimeColumn{.index = *index, .zone = {}, .layouts = {}});
  if (root == TypeRoot::kTimestamp) column.zone = model::TimeZone::of_machine();
  for (const auto& [id, schema] : table_->schemas->all()) {
    if (schema.is_prefix) column.layouts.emplace(id, format::RowLayout(table_->format, schema.row_type));
  }
  return {};
}

ExpiryCutoff ValueCodec::cutoff(model::Timestamp now) const {
  const std::optional<Millis>& ttl = table_->options.kv_ttl;
  if (!tagged_ || !ttl || ttl->count() <= 0 || now.value < 0) return kNothingExpired;
  return ExpiryCutoff(now.value - ttl->count() + 1);
}

Result<int64_t> ValueCodec::event_time(const StoredRow& row) const {
  const format::RowLayout& layout = time_column_->layouts.at(row.schema);
  const size_t index = time_column_->index;
  const format::FieldBytes field =
      index < layout.arity() ? STROM_TRY(layout.field(row.row, index)) : format::FieldBytes{};
  if (field.is_null()) return kNeverExpires;
  // All three types start with their milliseconds.
  return instant_of_local_time(time_column_->zone, format::int64_value(table_->format, field));
}

Result<std::optional<int64_t>> ValueCodec::tag_of(const StoredRow& row, model::Timestamp commit_time) const {
  if (!tagged_) return std::optional<int64_t>();
  return std::optional(time_column_ ? STROM_TRY(event_time(row)) : commit_time.value);
}

Result<std::optional<ByteView>> ValueCodec::unexpired(ByteView stored, ExpiryCutoff cutoff) const {
  if (!tagged_) return std::optional(stored);
  if (stored.size() < kValueTagSize) {
    return make_error(ErrorCode::kCorruptRecord, "a stored value has {} bytes, expected a tag of {}",
                      stored.size(), kValueTagSize);
  }
  if (load_be<int64_t>(stored.data()) < cutoff.value) return std::optional<ByteView>();
  return std::optional(stored.subspan(kValueTagSize));
}

const format::RowConverter* ValueCodec::converter(model::SchemaId schema) const {
  const auto found = converters_.find(schema);
  return found == converters_.end() ? nullptr : &found->second;
}

Result<StoredRow> ValueCodec::mergeable(const StoredRow& row, MadeRows& made) const {
  const format::RowConverter* to_newest = converter(row.schema);
  if (to_newest == nullptr) return row;
  const auto fields = STROM_TRY(to_newest->fields(row.row, made.conversion));
  const MutableBytes converted = made.allocate(to_newest->target_layout().joined_size(fields));
  to_newest->target_layout().join(fields, converted);
  return StoredRow{table_->schemas->latest_id(), converted};
}

Result<bool> ValueCodec::widen(ByteView value, format::RowConverter::Scratch& scratch, Buffer& out) const {
  const Schemas& schemas = *table_->schemas;
  const StoredRow row = STROM_TRY(format::KvValue::parse(value));
  if (row.schema >= schemas.widened_to()) return false;
  const Schemas::Entry* schema = schemas.find(row.schema);
  if (schema == nullptr || !schema->is_narrow) return false;
  out.resize(out.size() + sizeof(int16_t));
  store_le(&out[out.size() - sizeof(int16_t)], static_cast<int16_t>(schemas.latest_id().value));
  STROM_TRY(converters_.at(row.schema).convert(row.row, scratch, out));
  return true;
}

ValueReader::ValueReader(std::shared_ptr<const ValueCodec> codec, model::Timestamp now)
    : cutoff_(codec->cutoff(now)) {
  if (!codec->is_transparent()) codec_ = std::move(codec);
}

Result<std::optional<ByteView>> ValueReader::read(ByteView stored) {
  if (is_transparent()) return std::optional(stored);
  widened_.clear();
  const std::optional<ByteView> value = STROM_TRY(codec_->unexpired(stored, cutoff_));
  if (value && STROM_TRY(codec_->widen(*value, scratch_, widened_))) return std::optional<ByteView>(widened_);
  return value;
}

Status ValueReader::read_all(StoredValues& values) {
  if (is_transparent()) return {};
  for (std::optional<Slice>& value : values) {
    if (!value) continue;
    const std::optional<ByteView> plain = STROM_TRY(read(value->view()));
    if (!plain) {
      value.reset();
    } else {
      value = widened_.empty() ? Slice(value->owner(), *plain) : Slice::copy(*plain);
    }
  }
  return {};
}

}  // namespace strom::kv
