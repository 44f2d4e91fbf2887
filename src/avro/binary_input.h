// BinaryInput: bounds-checked reading for the decoders of Avro and Protobuf.
// Errors are kBadRecord. Pure; any thread.
#pragma once

#include "base/endian.h"
#include "ingest/topic/record.h"

namespace strom::ingest::topic {

inline int64_t from_zigzag(uint64_t bits) { return static_cast<int64_t>((bits >> 1) ^ (0 - (bits & 1))); }

class BinaryInput {
 public:
  explicit BinaryInput(ByteView bytes) : rest_(bytes) {}

  ByteView rest() const { return rest_; }

  Result<ByteView> take(uint64_t count) {
    if (count > rest_.size())
      return make_error(kBadRecord, "expected {} more bytes, found {}", count, rest_.size());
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
    return make_error(kBadRecord, "an integer is truncated or has more than 64 bits");
  }

  Result<int64_t> zigzag() { return from_zigzag(STROM_TRY(varint())); }

 private:
  ByteView rest_;
};

}  // namespace strom::ingest::topic
