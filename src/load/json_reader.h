// JsonReader: splits text into JSON records: one per line, indented one after another, or the elements of one
// array. One thread.
#pragma once

#include "text/text_buffer.h"

namespace strom::load {

class JsonReader {
 public:
  explicit JsonReader(text::ByteStream& bytes) : buffer_(bytes) {}

  // The text of the next record, which is not parsed yet and is valid until the next call; empty at the end.
  Result<std::string_view> next();
  // Where that record, or the error, begins; the first line is 1.
  uint64_t line() const { return line_; }
  bool ready() const { return buffer_.ready(); }

 private:
  enum class Layout : uint8_t { kUnknown, kLines, kSequence, kArray, kAfterArray };
  Result<bool> skip_to_record();
  std::optional<size_t> record_size(std::string_view text) const;

  text::TextBuffer buffer_;
  Layout layout_ = Layout::kUnknown;
  uint64_t line_ = 1;
  uint64_t record_lines_ = 0;
};

}  // namespace strom::load
