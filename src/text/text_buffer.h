// TextBuffer: the unread text of a stream, which grows until it holds a whole record. One thread.
#pragma once

#include "text/byte_stream.h"

namespace strom::text {

inline constexpr size_t kMaxRecordBytes = size_t{128} << 20;

class TextBuffer {
 public:
  explicit TextBuffer(ByteStream& bytes) : bytes_(bytes) {}

  // Valid until the next grow().
  std::string_view text() const { return std::string_view(buffer_).substr(start_); }
  bool ended() const { return ended_; }
  // Whether another line can be read without waiting.
  bool ready() const {
    const std::string_view near = text().substr(0, kLookAheadBytes);
    return near.find('\n', near.find_first_not_of(" \t\r\n")) != std::string_view::npos || ended_ ||
           bytes_.ready();
  }
  void consume(size_t bytes) { start_ += bytes; }

  // Adds text or sets ended(). A large record doubles, so that scanning it again each time stays linear.
  Status grow() {
    buffer_.erase(0, std::exchange(start_, 0));
    if (buffer_.size() >= kMaxRecordBytes) {
      return make_error(ErrorCode::kRecordTooLarge,
                        "the record is longer than {} MiB; check for an unclosed quote or bracket",
                        kMaxRecordBytes >> 20);
    }
    const size_t wanted = buffer_.size() < kSmallBytes ? 0 : std::min(buffer_.size() * 2, kMaxRecordBytes);
    while (true) {
      const std::string_view chunk = STROM_TRY(bytes_.next());
      buffer_ += chunk;
      ended_ = chunk.empty();
      if (ended_ || buffer_.size() >= wanted || (chunk.contains('\n') && !bytes_.ready())) return {};
    }
  }

 private:
  static constexpr size_t kLookAheadBytes = 4096;
  static constexpr size_t kSmallBytes = size_t{1} << 20;

  ByteStream& bytes_;
  std::string buffer_;
  size_t start_ = 0;
  bool ended_ = false;
};

}  // namespace strom::text
