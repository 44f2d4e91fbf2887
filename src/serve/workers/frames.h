// The frames between a query worker and its parent, as in docs/formats/query-process.md. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"

namespace strom::serve {

inline constexpr size_t kWorkerFrameHeaderBytes = 5;
// This leaves room for the largest request with its parameters.
inline constexpr size_t kMaxWorkerFrameBytes = size_t{65} << 20;

// Users of a pool see only kHead, kData, kWarning and kEnd.
struct WorkerFrame {
  enum class Kind : char {
    kRequest = 'Q',   // The request's line, followed by its parameters.
    kAccepted = 'A',  // Until it has sent this, the worker has done nothing for the request.
    kHead = 'H',      // What the format tells its caller apart from the data, such as the columns.
    kData = 'D',      // The next bytes of the result. It is never empty.
    kWarning = 'W',   // The text of one warning. It may come at any time before the end.
    kError = 'E',     // The statement has failed, also after data. kEnd follows.
    kEnd = 'Z',       // The last frame of a response. The payload is the format's trailer.
  };

  Kind kind = Kind::kEnd;
  std::string payload = {};
};

// `payload` has at most kMaxWorkerFrameBytes.
void append_worker_frame(std::string& out, WorkerFrame::Kind kind, std::string_view payload);

// Cuts a byte stream into frames. It keeps only what it was given, whatever size a header claims.
class WorkerFrameParser {
 public:
  void feed(std::string_view bytes);
  // Nullopt if more bytes are needed. An unknown kind or an oversized frame is kCorruptMessage, permanently.
  Result<std::optional<WorkerFrame>> next();
  // Whether every byte has been returned in a frame.
  bool empty() const { return position_ == buffer_.size(); }

 private:
  std::string buffer_;
  size_t position_ = 0;
};

}  // namespace strom::serve
