// Adapts ByteStream to Arrow's streams and back. One thread.
#pragma once

#include <memory>

#include <arrow/io/type_fwd.h>

#include "load/input_file.h"

namespace strom::app {

std::shared_ptr<arrow::io::InputStream> arrow_stream_of(std::unique_ptr<text::ByteStream> bytes);
Result<std::unique_ptr<text::ByteStream>> decompress_bytes(std::unique_ptr<text::ByteStream> bytes,
                                                           load::FileCompression compression);
// Copies the stream to a temporary file that has no name.
Result<std::shared_ptr<arrow::io::RandomAccessFile>> spool_to_file(arrow::io::InputStream& stream);

}  // namespace strom::app
