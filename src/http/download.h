// Download: the body of a response that its handler sends piece by piece, as HTTP chunks. Once it has begun,
// the handler's own Response only ends it: the body is the last piece, and the headers are trailers. With a
// status other than 200, the connection is closed before the final chunk, so the client sees an incomplete
// response. Lives on: the HTTP loop.
#pragma once

#include <string>

#include "async/task.h"
#include "base/result.h"
#include "http/message.h"

namespace strom::http {

class Download {
 public:
  // The client has strom.http.io-timeout to read this much.
  static constexpr size_t kPieceBytes = 256 << 10;

  virtual ~Download() = default;
  // Sends the status, the headers and the body so far. kUnsupportedVersion for HTTP/1.0, in which a cut body
  // would look complete; the download has then not begun.
  virtual async::Task<Status> begin(Response first) = 0;
  virtual bool has_begun() const = 0;
  // Returns when the connection has taken the bytes. After an error, nothing more is sent.
  virtual async::Task<Status> send(std::string bytes) = 0;
};

}  // namespace strom::http
