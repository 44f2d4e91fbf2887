// The checksums and the compressed parts of binlogs. Memory follows the actual output, not a declared size.
// Pure. Errors are kCorruptMessage.
#pragma once

#include <memory>

#include "base/bytes.h"
#include "base/result.h"

struct ZSTD_DCtx_s;

namespace strom::ingest::mysql {

uint32_t event_checksum(ByteView bytes);

// Decompresses the body of a MariaDB event, or a value of a COMPRESSED column.
Result<Buffer> inflate_block(ByteView block);

// Decompresses a MySQL transaction piece by piece.
class ZstdReader {
 public:
  // `input` must outlive the reader.
  explicit ZstdReader(ByteView input);

  // Appends `count` bytes to `to`, or fewer at the end of the input.
  Status read(size_t count, Buffer& to);

 private:
  ByteView input_;
  std::unique_ptr<ZSTD_DCtx_s, size_t (*)(ZSTD_DCtx_s*)> context_;
};

}  // namespace strom::ingest::mysql
