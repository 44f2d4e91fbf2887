// Compresses and decompresses whole buffers. Decompression accepts any input and stops at the caller's limit.
// Pure; any thread.
#pragma once

#include <memory>

#include "base/raw_buffer.h"

struct ZSTD_DCtx_s;

namespace strom::codec {

// kDeflate and kZlib are one stream, and bytes after it are ignored: some Avro writers leave a part of zlib's
// checksum there. kSnappy is one raw block. The others are one or more frames.
enum class Format : uint8_t { kDeflate, kZlib, kGzip, kSnappy, kLz4, kZstd };

enum class [[nodiscard]] Outcome : uint8_t { kOk, kCorrupt, kTooLarge };

// Appends at most `max_bytes`, which must be below 2 GiB, to `out`. After a failure, the appended bytes are
// unspecified.
Outcome decompress(Format format, ByteView input, size_t max_bytes, RawBuffer& out);

// Appends the compressed form of `input`, which must be smaller than 2 GiB, to `to`.
void compress(Format format, ByteView input, Buffer& to, int zstd_level = 3);

// Returns zlib's CRC-32, which is not the CRC32C of base/crc32c.h.
uint32_t crc32(ByteView bytes);

// Decompresses Zstandard frames piece by piece. Memory follows the actual output, not the requested size.
class ZstdReader {
 public:
  // `input` must outlive the reader.
  explicit ZstdReader(ByteView input);

  // Appends `count` bytes to `to`, or fewer at the end of the input. Returns false if the input is corrupt.
  [[nodiscard]] bool read(size_t count, Buffer& to);

 private:
  ByteView input_;
  std::unique_ptr<ZSTD_DCtx_s, size_t (*)(ZSTD_DCtx_s*)> context_;
};

}  // namespace strom::codec
