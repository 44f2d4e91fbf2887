#include "avro/decoder.h"

#include <limits>
#include <utility>

#include "base/endian.h"

namespace strom::avro {
namespace {

// Approximate memory of a JSON value and of an object's member, without their strings.
constexpr size_t kAvroValueCost = 48;
constexpr size_t kAvroMemberCost = 64;

}  // namespace

Result<int64_t> AvroDecoder::read_long() {
  uint64_t bits = 0;
  for (int shift = 0; shift < 64; shift += 7) {
    if (rest_.empty()) return Error{ErrorCode::kCorruptRecord, "Avro data is truncated"};
    const uint8_t byte = rest_.front();
    rest_ = rest_.subspan(1);
    if (shift == 63 && byte > 1) break;
    bits |= uint64_t{byte & 0x7fU} << shift;
    if (byte < 0x80) return static_cast<int64_t>((bits >> 1) ^ (0 - (bits & 1)));
  }
  return Error{ErrorCode::kCorruptRecord, "Avro integer exceeds 64 bits"};
}

Result<ByteView> AvroDecoder::read_fixed(size_t size) {
  if (size > rest_.size()) {
    return make_error(ErrorCode::kCorruptRecord, "Avro data is truncated: expected {} bytes, found {}", size,
                      rest_.size());
  }
  return std::exchange(rest_, rest_.subspan(size)).first(size);
}

Result<ByteView> AvroDecoder::read_bytes() {
  const int64_t size = STROM_TRY(read_long());
  if (size < 0) return make_error(ErrorCode::kCorruptRecord, "invalid Avro length {}", size);
  return read_fixed(static_cast<size_t>(size));
}

Result<int64_t> AvroDecoder::read_block_count() {
  const int64_t count = STROM_TRY(read_long());
  if (count >= 0) return count;
  if (count == std::numeric_limits<int64_t>::min())
    return make_error(ErrorCode::kCorruptRecord, "invalid Avro item count {}", count);
  STROM_TRY(read_long());  // a negative count is followed by the block's size
  return -count;
}

Result<size_t> AvroDecoder::read_index(size_t count, std::string_view what) {
  const int64_t index = STROM_TRY(read_long());
  if (index < 0 || static_cast<size_t>(index) >= count)
    return make_error(ErrorCode::kCorruptRecord, "invalid Avro {} {}; the schema has {}", what, index, count);
  return static_cast<size_t>(index);
}

Status AvroDecoder::charge(size_t bytes) {
  if (bytes > budget_) return Error{ErrorCode::kCorruptRecord, "Avro data exceeds the limit on decoded size"};
  budget_ -= bytes;
  return {};
}

Result<nlohmann::json> AvroDecoder::read_value(const AvroSchema& schema, size_t& budget) {
  schema_ = &schema;
  budget_ = budget;
  nlohmann::json value;
  STROM_TRY(decode(schema.root(), 0, value));
  budget = budget_;
  return value;
}

Status AvroDecoder::decode(const AvroType& type, int depth, nlohmann::json& value) {
  if (depth > kMaxAvroDepth)
    return make_error(ErrorCode::kCorruptRecord, "Avro data is nested more than {} levels deep",
                      kMaxAvroDepth);
  if (type.kind == AvroKind::kUnion) {
    const size_t branch = STROM_TRY(read_index(type.children.size(), "union branch"));
    return decode((*schema_)[type.children[branch]], depth, value);
  }
  STROM_TRY(charge(kAvroValueCost));
  if (type.kind == AvroKind::kArray || type.kind == AvroKind::kMap) return decode_items(type, depth, value);
  if (type.kind != AvroKind::kRecord) return decode_scalar(type, value);
  value = nlohmann::json::object();
  for (const AvroField& field : type.fields) {
    STROM_TRY(charge(kAvroMemberCost + field.name.size()));
    STROM_TRY(decode((*schema_)[field.type], depth + 1, value[field.name]));
  }
  return {};
}

Status AvroDecoder::decode_items(const AvroType& type, int depth, nlohmann::json& value) {
  const AvroType& item = (*schema_)[type.children.front()];
  value = type.kind == AvroKind::kArray ? nlohmann::json::array() : nlohmann::json::object();
  while (true) {
    const int64_t count = STROM_TRY(read_block_count());
    if (count == 0) return {};
    for (int64_t i = 0; i < count; ++i) {
      if (type.kind == AvroKind::kArray) {
        STROM_TRY(decode(item, depth + 1, value.emplace_back()));
        continue;
      }
      const ByteView key = STROM_TRY(read_bytes());
      STROM_TRY(charge(kAvroMemberCost + key.size()));
      STROM_TRY(decode(item, depth + 1, value[to_string(key)]));
    }
  }
}

Status AvroDecoder::decode_scalar(const AvroType& type, nlohmann::json& value) {
  switch (type.kind) {
    case AvroKind::kBoolean: {
      const uint8_t byte = STROM_TRY(read_fixed(1)).front();
      if (byte > 1) return make_error(ErrorCode::kCorruptRecord, "invalid Avro boolean {}", byte);
      value = byte == 1;
      return {};
    }
    case AvroKind::kInt:
    case AvroKind::kLong: {
      const int64_t number = STROM_TRY(read_long());
      if (type.kind == AvroKind::kInt && !std::in_range<int32_t>(number))
        return make_error(ErrorCode::kCorruptRecord, "Avro int {} exceeds 32 bits", number);
      value = number;
      return {};
    }
    case AvroKind::kFloat:
      value = load_le<float>(STROM_TRY(read_fixed(4)).data());
      return {};
    case AvroKind::kDouble:
      value = load_le<double>(STROM_TRY(read_fixed(8)).data());
      return {};
    case AvroKind::kEnum: {
      const size_t symbol = STROM_TRY(read_index(type.symbols.size(), "enum symbol"));
      value = type.symbols[symbol];
      return charge(type.symbols[symbol].size());
    }
    case AvroKind::kBytes:
    case AvroKind::kFixed:
    case AvroKind::kString: {
      const ByteView bytes = STROM_TRY(type.kind == AvroKind::kFixed ? read_fixed(type.size) : read_bytes());
      STROM_TRY(charge(bytes.size()));
      value = type.kind == AvroKind::kString ? nlohmann::json(to_string(bytes))
                                             : nlohmann::json::binary(Buffer(bytes.begin(), bytes.end()));
      return {};
    }
    default:
      value = nullptr;
      return {};
  }
}

}  // namespace strom::avro
