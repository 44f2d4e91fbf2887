#include "format/arrow/ipc_stream.h"

#include "base/endian.h"
#include "format/arrow/message.h"

namespace strom::format::arrow {

namespace {

constexpr std::string_view kMagic = "ARROW1";
constexpr size_t kFileHeadSize = 8;  // the magic, padded
constexpr size_t kMaxMessageSize = size_t{2} << 30;

void append_end_mark(Buffer& to) {
  const size_t at = to.size();
  to.resize(at + 8);
  store_le(to.data() + at, uint32_t{0xffffffff});
}

}  // namespace

Buffer IpcWriter::begin() {
  Buffer bytes;
  if (kind_ == IpcKind::kFile) {
    append(bytes, as_bytes(kMagic));
    bytes.resize(kFileHeadSize);
  }
  append_schema_message(bytes, columns_);
  position_ = static_cast<int64_t>(bytes.size());
  return bytes;
}

Buffer IpcWriter::add(Buffer message) {
  const auto head = static_cast<int32_t>(8 + load_le<int32_t>(message.data() + 4));
  const auto size = static_cast<int64_t>(message.size());
  if (kind_ == IpcKind::kFile) blocks_.push_back({position_, head, size - head});
  position_ += size;
  return message;
}

Buffer IpcWriter::end() {
  Buffer bytes;
  append_end_mark(bytes);
  if (kind_ == IpcKind::kFile) {
    append_file_footer(bytes, columns_, blocks_);
    append(bytes, as_bytes(kMagic));
  }
  return bytes;
}

void IpcReader::add(ByteView bytes) {
  if (ended_) return;
  buffer_.erase(buffer_.begin(), buffer_.begin() + static_cast<ptrdiff_t>(std::exchange(position_, 0)));
  append(buffer_, bytes);
}

Result<std::optional<ByteView>> IpcReader::next() {
  while (!ended_) {
    const ByteView rest = ByteView(buffer_).subspan(position_);
    if (!began_) {
      if (rest.size() < kFileHeadSize) break;
      if (as_text(rest).starts_with(kMagic)) position_ += kFileHeadSize;
      began_ = true;
      continue;
    }
    const auto size = STROM_TRY(message_size(rest));
    if (!size) break;
    if (*size > kMaxMessageSize) {
      return make_error(ErrorCode::kCorruptRecord,
                        "an Arrow message of {} bytes is too large; write smaller record batches", *size);
    }
    if (rest.size() < *size) break;
    position_ += *size;
    if (*size == 0) {
      ended_ = true;
    } else if (!columns_) {
      columns_ = STROM_TRY(read_schema_message(rest));
    } else {
      return std::optional<ByteView>(rest.first(*size));
    }
  }
  return std::optional<ByteView>();
}

}  // namespace strom::format::arrow
