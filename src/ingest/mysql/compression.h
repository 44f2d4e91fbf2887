// MariaDB's compressed blocks. Memory follows the actual output, not a declared size. Pure; any thread.
#pragma once

#include "base/raw_buffer.h"
#include "base/result.h"

namespace strom::ingest::mysql {

// Decompresses the body of an event, or a value of a COMPRESSED column. Returns a view of `block` or of
// `storage`, which must be empty. Fails with kCorruptMessage.
Result<ByteView> inflate_block(ByteView block, RawBuffer& storage);

}  // namespace strom::ingest::mysql
