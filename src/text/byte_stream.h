// ByteStream: the bytes of a file or pipe, chunk by chunk. One thread.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"

namespace strom::text {

class ByteStream {
 public:
  virtual ~ByteStream() = default;
  // The next bytes, valid until the next call; empty at the end.
  virtual Result<std::string_view> next() = 0;
  // False if next() would wait for a pipe's writer.
  virtual bool ready() const { return true; }
  // The fraction of the file that was read, if its size is known.
  virtual std::optional<double> progress() const { return std::nullopt; }
};

// "-" is standard input.
Result<std::unique_ptr<ByteStream>> open_bytes(const std::string& path);
std::unique_ptr<ByteStream> bytes_of(std::string text, size_t chunk_bytes = SIZE_MAX);

// Converts text to UTF-8 and removes a byte order mark. UTF-16 is recognized; any other `encoding` is a name
// that iconv knows, or empty for UTF-8, which is passed on unchecked.
Result<std::unique_ptr<ByteStream>> decode_text(std::unique_ptr<ByteStream> bytes,
                                                const std::string& encoding);

// From now on the first SIGINT or SIGTERM sets interrupted() and fails reads of pipes; a second one kills.
void catch_interrupts();
bool interrupted();

}  // namespace strom::text
