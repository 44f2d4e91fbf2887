#include "ingest/mysql/compression.h"

#include "codec/compression.h"
#include "ingest/mysql/byte_reader.h"

namespace strom::ingest::mysql {
namespace {

// The first byte of a block is 0 if the rest is not compressed, and otherwise has these fields.
constexpr uint8_t kMethodMask = 0xF0;
constexpr uint8_t kMethodZlib = 0x80;
constexpr uint8_t kRawDeflate = 0x08;
constexpr uint8_t kLengthBytesMask = 0x07;

}  // namespace

Result<ByteView> inflate_block(ByteView block, RawBuffer& storage) {
  ByteReader reader(block);
  const uint8_t header = reader.byte();
  const uint64_t size = reader.big_endian(header & kLengthBytesMask);
  const ByteView input = reader.rest();
  if (header == 0) return input;
  if ((header & kMethodMask) != kMethodZlib || size > kMaxEventBytes) return corrupt("compressed block");

  const auto format = (header & kRawDeflate) != 0 ? codec::Format::kDeflate : codec::Format::kZlib;
  if (codec::decompress(format, input, size, storage) != codec::Outcome::kOk || storage.size() != size)
    return corrupt("compressed block");
  return ByteView(storage);
}

}  // namespace strom::ingest::mysql
