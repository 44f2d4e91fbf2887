#include "format/row/row_formats.h"
#include "format/row/scalar.h"
#include "format/row/slots.h"

namespace strom::format {

using model::DataType;

namespace {

constexpr size_t kSlotSize = 8;
constexpr size_t kHeaderBits = 8;  // one byte before the null bits: the row kind in Paimon, 0 here

size_t head_size(size_t arity) { return (arity + kHeaderBits + 63) / 64 * 8; }

// The size of null bits and slots, where the variable part starts.
Result<size_t> check_size(size_t arity, ByteView bytes) {
  const size_t fixed_size = head_size(arity) + arity * kSlotSize;
  if (bytes.size() >= fixed_size) return fixed_size;
  return make_error(ErrorCode::kCorruptRecord, "aligned row: expected {} bytes for {} fields, found {}",
                    fixed_size, arity, bytes.size());
}

Result<Value> read_field(ByteView bytes, SlotReader& slots, size_t arity, size_t index,
                         const DataType& type) {
  if ((bytes[(index + kHeaderBits) / 8] >> (index + kHeaderBits) % 8 & 1) != 0) return Value();
  const size_t slot = head_size(arity) + index * kSlotSize;
  if (scalar_size(type) > 0) return load_scalar(bytes.data() + slot, type);
  return slots.read(slot, type);
}

}  // namespace

Result<Buffer> encode_aligned_row(const DataType& row_type, const RowValue& row) {
  const size_t slots_start = head_size(row.fields.size());
  Buffer bytes(slots_start + row.fields.size() * kSlotSize);
  for (size_t i = 0; i < row.fields.size(); ++i) {
    const Value& value = row.fields[i];
    if (value.is_null()) {
      bytes[(i + kHeaderBits) / 8] |= static_cast<uint8_t>(1 << (i + kHeaderBits) % 8);
      continue;
    }
    const model::DataField& field = row_type.fields[i];
    const size_t slot = slots_start + i * kSlotSize;
    const Status written = scalar_size(field.type) > 0
                               ? store_scalar(bytes.data() + slot, field.type, value)
                               : write_slot(bytes, slot, RowFormat::kAligned, field.type, value);
    if (!written.ok()) return in_field(field, written.error());
  }
  return bytes;
}

Result<RowValue> decode_aligned_row(const DataType& row_type, ByteView bytes) {
  const size_t arity = row_type.fields.size();
  const size_t fixed_size = STROM_TRY(check_size(arity, bytes));
  SlotReader slots(bytes, fixed_size, RowFormat::kAligned);
  RowValue row;
  row.fields.reserve(arity);
  for (size_t i = 0; i < arity; ++i) {
    const model::DataField& field = row_type.fields[i];
    auto value = read_field(bytes, slots, arity, i, field.type);
    if (!value.ok()) return in_field(field, value.error());
    row.fields.push_back(*std::move(value));
  }
  return row;
}

Result<Value> decode_aligned_field(const DataType& type, size_t arity, size_t index, ByteView bytes) {
  SlotReader slots(bytes, STROM_TRY(check_size(arity, bytes)), RowFormat::kAligned);
  return read_field(bytes, slots, arity, index, type);
}

}  // namespace strom::format
