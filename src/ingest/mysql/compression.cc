#include "ingest/mysql/compression.h"

#include <zlib.h>
#include <zstd.h>

#include "ingest/mysql/byte_reader.h"

namespace strom::ingest::mysql {
namespace {

constexpr size_t kOutputStep = 64 << 10;

// The first byte of a block is 0 if the rest is not compressed, and otherwise has these fields.
constexpr uint8_t kMethodMask = 0xF0;
constexpr uint8_t kMethodZlib = 0x80;
constexpr uint8_t kRawDeflate = 0x08;
constexpr uint8_t kLengthBytesMask = 0x07;

}  // namespace

uint32_t event_checksum(ByteView bytes) {
  return static_cast<uint32_t>(crc32_z(0, bytes.data(), bytes.size()));
}

Result<Buffer> inflate_block(ByteView block) {
  ByteReader reader(block);
  const uint8_t header = reader.byte();
  const uint64_t size = reader.big_endian(header & kLengthBytesMask);
  const ByteView input = reader.rest();
  if (header == 0) return Buffer(input.begin(), input.end());
  if ((header & kMethodMask) != kMethodZlib || size > kMaxEventBytes) return corrupt("compressed block");

  z_stream stream{};
  stream.next_in = const_cast<uint8_t*>(input.data());
  stream.avail_in = static_cast<uInt>(input.size());
  int status = inflateInit2(&stream, (header & kRawDeflate) != 0 ? -MAX_WBITS : MAX_WBITS);
  Buffer output;
  while (status == Z_OK && stream.total_out <= size) {
    stream.avail_out = static_cast<uInt>(std::min(kOutputStep, size + 1 - stream.total_out));
    output.resize(stream.total_out + stream.avail_out);
    stream.next_out = output.data() + stream.total_out;
    status = inflate(&stream, Z_NO_FLUSH);
  }
  output.resize(stream.total_out);
  inflateEnd(&stream);
  if (status != Z_STREAM_END || output.size() != size) return corrupt("compressed block");
  return output;
}

ZstdReader::ZstdReader(ByteView input) : input_(input), context_(ZSTD_createDCtx(), ZSTD_freeDCtx) {
  STROM_CHECK(context_ != nullptr, "failed to allocate a zstd context");
}

Status ZstdReader::read(size_t count, Buffer& to) {
  const size_t end = to.size() + count;
  while (to.size() < end) {
    const size_t start = to.size();
    to.resize(std::min(end, start + kOutputStep));
    ZSTD_inBuffer input{input_.data(), input_.size(), 0};
    ZSTD_outBuffer output{to.data(), to.size(), start};
    if (ZSTD_isError(ZSTD_decompressStream(context_.get(), &output, &input)) != 0)
      return corrupt("compressed transaction");
    input_ = input_.subspan(input.pos);
    to.resize(output.pos);
    if (input.pos == 0 && output.pos == start) break;
  }
  return {};
}

}  // namespace strom::ingest::mysql
