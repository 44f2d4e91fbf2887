// BinaryInput: reads the primitives of Avro's binary encoding, with bounds checks. Protobuf has the same
// integers, so its decoder uses this too. Errors are kCorruptRecord. Pure; any thread.
#pragma once

#include "base/bytes.h"
#include "base/endian.h"
#include "base/result.h"

namespace strom::avro {

inline int64_t from_zigzag(uint64_t bits) { return static_cast<int64_t>((bits >> 1) ^ (0 - (bits & 1))); }

class BinaryInput {
 public:
  explicit BinaryInput(ByteView bytes) : rest_(bytes) {}

  ByteView rest() const { return rest_; }

  Result<ByteView> take(uint64_t count) {
    if (count > rest_.size())
      return make_error(ErrorCode::kCorruptRecord, "expected {} more bytes, found {}", count, rest_.size());
    const ByteView taken = rest_.first(count);
    rest_ = rest_.subspan(count);
    return taken;
  }

  template <class T>
  Result<T> little_endian() {
    return load_le<T>(STROM_TRY(take(sizeof(T))).data());
  }

  Result<uint64_t> varint() {
    uint64_t bits = 0;
    for (int shift = 0; !rest_.empty(); shift += 7) {
      const uint64_t byte = rest_.front();
      rest_ = rest_.subspan(1);
      if (shift == 63 && byte > 1) break;
      bits |= (byte & 0x7f) << shift;
      if (byte < 0x80) return bits;
    }
    return make_error(ErrorCode::kCorruptRecord, "an integer is truncated or has more than 64 bits");
  }

  Result<int64_t> zigzag() {
    if (rest_.empty() || rest_.front() >= 0x80) return from_zigzag(STROM_TRY(varint()));
    const uint8_t byte = rest_.front();  // Most lengths, counts and indexes take one byte.
    rest_ = rest_.subspan(1);
    return from_zigzag(byte);
  }

  Result<ByteView> sized_bytes() { return take(static_cast<uint64_t>(STROM_TRY(zigzag()))); }

  // Returns the number of items in the next block of an array or map, which is 0 at its end.
  Result<uint64_t> block_count() {
    const int64_t count = STROM_TRY(zigzag());
    if (count >= 0) return static_cast<uint64_t>(count);
    STROM_TRY(zigzag());  // The block's size follows a negated count.
    return 0 - static_cast<uint64_t>(count);
  }

 private:
  ByteView rest_;
};

}  // namespace strom::avro
