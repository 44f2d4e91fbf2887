#include "format/index_order.h"

#include <algorithm>

#include "base/endian.h"
#include "format/row/field_values.h"

namespace strom::format {
namespace {

// Text ends with a zero. The first byte of any other value is the number of bytes that follow.
constexpr uint8_t kOrderedText = 0;
constexpr uint8_t kOrderedEscape = 1;
constexpr uint64_t kOrderedSign = uint64_t{1} << 63;

template <class... T>
Status append_ordered_numbers(Buffer& to, T... numbers) {
  to.push_back((sizeof(T) + ...));
  const auto append = [&to](auto number) {
    to.resize(to.size() + sizeof(number));
    store_be(to.data() + to.size() - sizeof(number), number);
  };
  (append(numbers), ...);
  return {};
}

uint64_t with_ordered_sign(int64_t number) { return static_cast<uint64_t>(number) ^ kOrderedSign; }

// INDEXED rows pad CHAR and BINARY with zeros, so trailing zeros do not count.
Status append_ordered_bytes(ByteView bytes, Buffer& to) {
  bytes = bytes.first(std::min(bytes.size(), kMaxOrderedText));
  while (!bytes.empty() && bytes.back() == 0) bytes = bytes.first(bytes.size() - 1);
  to.push_back(kOrderedText);
  for (const uint8_t byte : bytes) {
    if (byte <= kOrderedEscape) to.push_back(kOrderedEscape);
    to.push_back(byte <= kOrderedEscape ? static_cast<uint8_t>(byte + 1) : byte);
  }
  to.push_back(0);
  return {};
}

}  // namespace

Status append_ordered(const Value& value, Buffer& to) {
  const auto integer = [&to](int64_t number) {
    return append_ordered_numbers(to, with_ordered_sign(number));
  };
  if (const auto* flag = value.get_if<bool>()) return integer(*flag ? 1 : 0);
  if (const auto* number = value.get_if<int8_t>()) return integer(*number);
  if (const auto* number = value.get_if<int16_t>()) return integer(*number);
  if (const auto* number = value.get_if<int32_t>()) return integer(*number);
  if (const auto* number = value.get_if<int64_t>()) return integer(*number);
  if (const auto* text = value.get_if<std::string>()) return append_ordered_bytes(as_bytes(*text), to);
  if (const auto* bytes = value.get_if<Buffer>()) return append_ordered_bytes(*bytes, to);
  if (const auto* decimal = value.get_if<Decimal>()) {
    return append_ordered_numbers(to, with_ordered_sign(static_cast<int64_t>(decimal->unscaled >> 64)),
                                  static_cast<uint64_t>(decimal->unscaled));
  }
  // SQL sees microseconds, whatever a client has written.
  if (const auto* time = value.get_if<Timestamp>()) {
    return append_ordered_numbers(to, with_ordered_sign(time->millis),
                                  static_cast<uint16_t>(time->nanos_of_milli / 1000));
  }
  if (!value.is_null())
    return make_error(ErrorCode::kCorruptRecord, "floating-point and nested values cannot be indexed");
  to.push_back(kOrderedNull);
  return {};
}

Status append_ordered(RowFormat format, const model::DataType& type, FieldBytes field, Buffer& to) {
  using enum model::TypeRoot;
  if (field.is_null()) return append_ordered(Value(), to);
  if (type.root == kChar || type.root == kString || type.root == kBinary || type.root == kBytes)
    return append_ordered_bytes(field.view(), to);
  return append_ordered(STROM_TRY(field_value(format, type, field)), to);
}

ByteView skip_ordered(ByteView bytes, size_t count) {
  for (; count > 0 && !bytes.empty(); --count) {
    size_t size = bytes.front() == kOrderedNull ? 1 : size_t{1} + bytes.front();
    if (bytes.front() == kOrderedText)
      size = static_cast<size_t>(std::find(bytes.begin() + 1, bytes.end(), 0) - bytes.begin()) + 1;
    bytes = bytes.subspan(std::min(size, bytes.size()));
  }
  return bytes;
}

}  // namespace strom::format
