#include "format/index_hash.h"

#include <algorithm>
#include <array>

#include "base/endian.h"
#include "format/row/field_values.h"

namespace strom::format {
namespace {

// One step of the SplitMix64 generator, from the state `hash` XOR `word`.
uint64_t mix_index_word(uint64_t hash, uint64_t word) {
  uint64_t mixed = (hash ^ word) + 0x9e37'79b9'7f4a'7c15;
  mixed = (mixed ^ (mixed >> 30)) * 0xbf58'476d'1ce4'e5b9;
  mixed = (mixed ^ (mixed >> 27)) * 0x94d0'49bb'1331'11eb;
  return mixed ^ (mixed >> 31);
}

uint64_t index_hash_of(int64_t number) { return mix_index_word(0, static_cast<uint64_t>(number)); }

// INDEXED rows pad CHAR and BINARY with zeros, so trailing zeros do not count.
uint64_t index_hash_of(ByteView bytes) {
  while (!bytes.empty() && bytes.back() == 0) bytes = bytes.first(bytes.size() - 1);
  uint64_t hash = mix_index_word(0, bytes.size());
  for (; bytes.size() >= sizeof(uint64_t); bytes = bytes.subspan(sizeof(uint64_t)))
    hash = mix_index_word(hash, load_le<uint64_t>(bytes.data()));
  std::array<uint8_t, sizeof(uint64_t)> tail{};
  std::ranges::copy(bytes, tail.begin());
  return mix_index_word(hash, load_le<uint64_t>(tail.data()));
}

uint64_t index_hash_of(const Decimal& decimal) {
  return mix_index_word(mix_index_word(0, static_cast<uint64_t>(decimal.unscaled)),
                        static_cast<uint64_t>(decimal.unscaled >> 64));
}

// SQL sees microseconds, whatever a client has written.
uint64_t index_hash_of(const Timestamp& time) {
  return mix_index_word(index_hash_of(time.millis), static_cast<uint64_t>(time.nanos_of_milli / 1000));
}

}  // namespace

Result<uint64_t> index_hash(const Value& value) {
  if (value.is_null()) return uint64_t{0};
  if (const auto* flag = value.get_if<bool>()) return index_hash_of(int64_t{*flag ? 1 : 0});
  if (const auto* number = value.get_if<int8_t>()) return index_hash_of(int64_t{*number});
  if (const auto* number = value.get_if<int16_t>()) return index_hash_of(int64_t{*number});
  if (const auto* number = value.get_if<int32_t>()) return index_hash_of(int64_t{*number});
  if (const auto* number = value.get_if<int64_t>()) return index_hash_of(*number);
  if (const auto* text = value.get_if<std::string>()) return index_hash_of(as_bytes(*text));
  if (const auto* bytes = value.get_if<Buffer>()) return index_hash_of(ByteView(*bytes));
  if (const auto* decimal = value.get_if<Decimal>()) return index_hash_of(*decimal);
  if (const auto* time = value.get_if<Timestamp>()) return index_hash_of(*time);
  return make_error(ErrorCode::kCorruptRecord, "floating-point and nested values cannot be indexed");
}

Result<uint64_t> index_hash(RowFormat format, const model::DataType& type, FieldBytes field) {
  if (field.is_null()) return uint64_t{0};
  switch (type.root) {
    case model::TypeRoot::kInteger:
    case model::TypeRoot::kDate:
    case model::TypeRoot::kTime:
      return index_hash_of(int64_t{int32_value(format, field)});
    case model::TypeRoot::kBigInt:
      return index_hash_of(int64_value(format, field));
    case model::TypeRoot::kChar:
    case model::TypeRoot::kString:
    case model::TypeRoot::kBinary:
    case model::TypeRoot::kBytes:
      return index_hash_of(field.view());
    default:
      return index_hash(STROM_TRY(field_value(format, type, field)));
  }
}

}  // namespace strom::format
