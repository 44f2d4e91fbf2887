#include "format/key/key_encoder.h"

#include <algorithm>

#include "format/bucketing.h"
#include "format/key/key_formats.h"
#include "format/row/field_values.h"

namespace strom::format {

using model::DataType;
using model::LakeFormat;

namespace {

bool is_key_type(KeyEncoding encoding, const DataType& type) {
  switch (encoding) {
    case KeyEncoding::kCompacted:
    case KeyEncoding::kPaimon:
      return !type.is_nested();
    case KeyEncoding::kIceberg:
      return is_iceberg_key_type(type);
    case KeyEncoding::kHudi:
      return is_hudi_key_type(type);
  }
  STROM_CHECK(false, "key encoding {}", static_cast<int>(encoding));
}

// Appends the Paimon or Iceberg key of a single INT, DATE or BIGINT without building a Value. Returns false
// for any other key.
bool append_integer_lake_key(Buffer& key, KeyEncoding encoding, const DataType& type, RowFormat format,
                             FieldBytes field) {
  const bool narrow = type.root == model::TypeRoot::kInteger || type.root == model::TypeRoot::kDate;
  if (encoding == KeyEncoding::kHudi || field.is_null() || (!narrow && type.root != model::TypeRoot::kBigInt))
    return false;
  const int64_t number = narrow ? int32_value(format, field) : int64_value(format, field);
  // An ALIGNED row has 8 bytes of header and null bits, and leaves the rest of a slot zero.
  const bool aligned = encoding == KeyEncoding::kPaimon;
  key.resize(aligned ? 2 * sizeof(int64_t) : sizeof(int64_t));
  store_le(&key[key.size() - sizeof(int64_t)], aligned && narrow ? number & UINT32_MAX : number);
  return true;
}

}  // namespace

std::string_view to_string(KeyEncoding encoding) {
  switch (encoding) {
    case KeyEncoding::kCompacted:
      return "compacted";
    case KeyEncoding::kPaimon:
      return "paimon";
    case KeyEncoding::kIceberg:
      return "iceberg";
    case KeyEncoding::kHudi:
      return "hudi";
  }
  STROM_CHECK(false, "key encoding {}", static_cast<int>(encoding));
}

KeyEncoding bucket_key_encoding(std::optional<LakeFormat> lake) {
  if (!lake) return KeyEncoding::kCompacted;
  switch (*lake) {
    case LakeFormat::kPaimon:
      return KeyEncoding::kPaimon;
    case LakeFormat::kLance:
      return KeyEncoding::kCompacted;
    case LakeFormat::kIceberg:
      return KeyEncoding::kIceberg;
    case LakeFormat::kHudi:
      return KeyEncoding::kHudi;
  }
  STROM_CHECK(false, "lake format {}", static_cast<int>(*lake));
}

Result<KeyEncoding> primary_key_encoding(const PrimaryKeyRule& rule) {
  if (rule.kv_format_version != 1 && rule.kv_format_version != 2) {
    return make_error(ErrorCode::kInvalidTable, "expected KV format version 1 or 2, found {}",
                      rule.kv_format_version);
  }
  if (rule.lake == LakeFormat::kHudi) return KeyEncoding::kCompacted;
  if (rule.kv_format_version == 2 && !rule.default_bucket_key) return KeyEncoding::kCompacted;
  return bucket_key_encoding(rule.lake);
}

Result<model::BucketId> bucket_of(KeyEncoding encoding, ByteView key, int32_t bucket_count) {
  switch (encoding) {
    case KeyEncoding::kCompacted:
      return fluss_bucket(key, bucket_count);
    case KeyEncoding::kPaimon:
      return paimon_bucket(key, bucket_count);
    case KeyEncoding::kIceberg:
      return iceberg_bucket(key, bucket_count);
    case KeyEncoding::kHudi:
      return hudi_bucket(key, bucket_count);
  }
  STROM_CHECK(false, "key encoding {}", static_cast<int>(encoding));
}

Result<KeyEncoder> KeyEncoder::make(KeyEncoding encoding, const DataType& row_type,
                                    const std::vector<std::string>& columns) {
  STROM_CHECK(row_type.root == model::TypeRoot::kRow, "KeyEncoder with the type {}", row_type);
  if (columns.empty() || (encoding == KeyEncoding::kIceberg && columns.size() != 1)) {
    return make_error(ErrorCode::kInvalidTable, "{} key: expected {}, found {} columns", to_string(encoding),
                      columns.empty() ? "at least one column" : "exactly one column", columns.size());
  }
  std::vector<model::DataField> fields;
  std::vector<size_t> positions;
  for (const std::string& name : columns) {
    const auto field = std::ranges::find(row_type.fields, name, &model::DataField::name);
    if (field == row_type.fields.end()) {
      return make_error(ErrorCode::kInvalidTable, "{} key: column {} is not in {}", to_string(encoding), name,
                        row_type);
    }
    if (!is_key_type(encoding, field->type)) {
      return make_error(ErrorCode::kInvalidTable, "{} key: column {} of type {} can't be a key column",
                        to_string(encoding), name, field->type);
    }
    positions.push_back(static_cast<size_t>(field - row_type.fields.begin()));
    fields.push_back(*field);
  }
  return KeyEncoder(encoding, DataType::row(std::move(fields)), std::move(positions));
}

Result<Buffer> KeyEncoder::encode(const RowValue& row) const {
  RowValue key;
  key.fields.reserve(positions_.size());
  for (const size_t position : positions_) {
    if (position >= row.fields.size()) {
      return make_error(ErrorCode::kCorruptRecord, "expected a row with more than {} fields, found {}",
                        position, row.fields.size());
    }
    key.fields.push_back(row.fields[position]);
  }
  return encode_key(key);
}

Status KeyEncoder::encode(RowFormat format, std::span<const FieldBytes> row, Buffer& key) const {
  key.clear();
  if (encoding_ == KeyEncoding::kCompacted) {
    for (size_t i = 0; i < positions_.size(); ++i)
      STROM_TRY(append_compacted_key(key, key_type_.fields[i], format, row[positions_[i]]));
    return {};
  }
  if (positions_.size() == 1 &&
      append_integer_lake_key(key, encoding_, key_type_.fields[0].type, format, row[positions_[0]])) {
    return {};
  }
  RowValue values;
  values.fields.reserve(positions_.size());
  for (size_t i = 0; i < positions_.size(); ++i) {
    const FieldBytes& field = row[positions_[i]];
    values.fields.push_back(
        field.is_null() ? Value() : STROM_TRY(field_value(format, key_type_.fields[i].type, field)));
  }
  key = STROM_TRY(encode_key(values));
  return {};
}

Result<Buffer> KeyEncoder::encode_key(const RowValue& key) const {
  switch (encoding_) {
    case KeyEncoding::kCompacted:
      return encode_compacted_key(key_type_, key);
    case KeyEncoding::kPaimon:
      return encode_row(RowFormat::kAligned, key_type_, key);
    case KeyEncoding::kIceberg:
      return encode_iceberg_key(key_type_.fields[0], key.fields[0]);
    case KeyEncoding::kHudi:
      return encode_hudi_key(key_type_, key);
  }
  STROM_CHECK(false, "key encoding {}", static_cast<int>(encoding_));
}

Result<RowValue> KeyEncoder::read_key(ByteView key) const {
  switch (encoding_) {
    case KeyEncoding::kCompacted:
      return decode_compacted_key(key_type_, key);
    case KeyEncoding::kPaimon:
      return decode_row(RowFormat::kAligned, key_type_, key);
    case KeyEncoding::kIceberg:
      return RowValue{{STROM_TRY(decode_iceberg_key(key_type_.fields[0], key))}};
    case KeyEncoding::kHudi:
      break;
  }
  STROM_CHECK(false, "a {} key can't be decoded", to_string(encoding_));
}

Result<RowValue> KeyEncoder::decode(ByteView key) const {
  RowValue row = STROM_TRY(read_key(key));
  // A row has one key: under another spelling of it, such as a longer varint, it would be there twice.
  const Buffer written = STROM_TRY(encode_key(row));
  if (!std::ranges::equal(written, key)) {
    return make_error(
        ErrorCode::kCorruptRecord,
        "{} key is not canonical: expected the {} bytes that encode {}, found {} different bytes",
        to_string(encoding_), written.size(), debug_text(row), key.size());
  }
  return row;
}

}  // namespace strom::format
