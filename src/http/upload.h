// Upload: the body of a request, which its handler reads piece by piece after it has checked the headers. If
// the handler leaves a part unread, the connection is closed after the response. Lives on: the HTTP loop.
#pragma once

#include <optional>
#include <string>

#include "async/task.h"
#include "base/result.h"

namespace strom::http {

class Upload {
 public:
  // The client has strom.http.io-timeout to send this much.
  static constexpr size_t kPieceBytes = 256 << 10;

  virtual ~Upload() = default;
  // Returns the Content-Length, if there is one.
  virtual std::optional<uint64_t> size() const = 0;
  virtual bool ended() const = 0;
  // Returns about kPieceBytes, or the rest. It must not be called once the body has ended. Errors are
  // kRequestTimeOut for a slow client, kCorruptMessage for a malformed or incomplete body, and kNetwork.
  virtual async::Task<Result<std::string>> read() = 0;
};

}  // namespace strom::http
