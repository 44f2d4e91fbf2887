#include "serve/workers/frames.h"

#include <cstdint>

namespace strom::serve {

namespace {

constexpr std::string_view kWorkerFrameKinds = "QAHDWEZ";
constexpr size_t kKeptParserBytes = size_t{1} << 20;

}  // namespace

void append_worker_frame(std::string& out, WorkerFrame::Kind kind, std::string_view payload) {
  STROM_CHECK(payload.size() <= kMaxWorkerFrameBytes, "a frame of {} bytes is too large", payload.size());
  out += static_cast<char>(kind);
  for (int shift = 24; shift >= 0; shift -= 8) out += static_cast<char>((payload.size() >> shift) & 0xff);
  out += payload;
}

void WorkerFrameParser::feed(std::string_view bytes) {
  buffer_.erase(0, std::exchange(position_, 0));
  buffer_ += bytes;
}

Result<std::optional<WorkerFrame>> WorkerFrameParser::next() {
  const std::string_view rest = std::string_view(buffer_).substr(position_);
  if (rest.size() < kWorkerFrameHeaderBytes) return std::optional<WorkerFrame>();
  if (!kWorkerFrameKinds.contains(rest[0]))
    return make_error(ErrorCode::kCorruptMessage, "unknown frame kind {}", static_cast<uint8_t>(rest[0]));
  size_t size = 0;
  for (const char byte : rest.substr(1, 4)) size = size << 8 | static_cast<uint8_t>(byte);
  if (size > kMaxWorkerFrameBytes) {
    return make_error(ErrorCode::kCorruptMessage, "a frame has {} bytes, more than the limit of {}", size,
                      kMaxWorkerFrameBytes);
  }
  if (rest.size() < kWorkerFrameHeaderBytes + size) return std::optional<WorkerFrame>();
  WorkerFrame frame{static_cast<WorkerFrame::Kind>(rest[0]),
                    std::string(rest.substr(kWorkerFrameHeaderBytes, size))};
  position_ += kWorkerFrameHeaderBytes + size;
  if (buffer_.capacity() > kKeptParserBytes) {
    buffer_.erase(0, std::exchange(position_, 0));
    buffer_.shrink_to_fit();
  }
  return std::optional(std::move(frame));
}

}  // namespace strom::serve
