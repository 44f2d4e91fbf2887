// ByteReader: reads the fields of binlog events. A read past the end returns nothing or zero and makes
// failed() true, so a caller checks once after several reads. Pure.
#pragma once

#include "base/bytes.h"
#include "base/result.h"

namespace strom::ingest::mysql {

// The largest event that a server sends, and the limit for anything that is decompressed.
inline constexpr size_t kMaxEventBytes = size_t{1} << 30;

inline Error corrupt(std::string_view what) {
  return make_error(ErrorCode::kCorruptMessage, "corrupt {} in the binlog", what);
}

class ByteReader {
 public:
  explicit ByteReader(ByteView bytes) : rest_(bytes) {}

  ByteView take(uint64_t count) {
    if (count > rest_.size()) {
      fail();
      return {};
    }
    const ByteView taken = rest_.first(count);
    rest_ = rest_.subspan(count);
    return taken;
  }
  uint64_t little_endian(size_t width) {
    const ByteView bytes = take(width);
    uint64_t value = 0;
    for (size_t i = bytes.size(); i > 0; --i) value = value << 8 | bytes[i - 1];
    return value;
  }
  uint64_t big_endian(size_t width) {
    uint64_t value = 0;
    for (const uint8_t next : take(width)) value = value << 8 | next;
    return value;
  }
  // Requires a width of 1 to 8 bytes.
  int64_t signed_little_endian(size_t width) {
    const size_t unused_bits = 64 - 8 * width;
    return static_cast<int64_t>(little_endian(width) << unused_bits) >> unused_bits;
  }
  uint8_t byte() { return static_cast<uint8_t>(little_endian(1)); }
  // Reads the protocol's length-encoded integer: one byte, or a marker and 2, 3 or 8 bytes.
  uint64_t packed() {
    switch (const uint8_t first = byte()) {
      case 0xFC:
        return little_endian(2);
      case 0xFD:
        return little_endian(3);
      case 0xFE:
        return little_endian(8);
      default:
        return first;
    }
  }
  ByteView packed_bytes() { return take(packed()); }

  ByteView rest() const { return rest_; }
  bool empty() const { return rest_.empty(); }
  bool failed() const { return failed_; }
  void fail() {
    failed_ = true;
    rest_ = {};
  }

 private:
  ByteView rest_;
  bool failed_ = false;
};

}  // namespace strom::ingest::mysql
