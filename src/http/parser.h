// RequestParser: turns the bytes of one connection into HTTP/1.x requests. parser.cc is the only file that
// includes Boost.Beast. Not shared between threads.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "http/message.h"

namespace strom::http {

inline constexpr size_t kMaxHeaderBytes = 32 << 10;  // with the request line
inline constexpr size_t kMaxBodyBytes = 64 << 10;

class RequestParser {
 public:
  RequestParser();
  ~RequestParser();

  void feed(std::string_view bytes) { input_ += bytes; }
  // Bytes that were fed but not parsed yet.
  size_t buffered() const { return input_.size(); }

  // The next request. Nothing if it is incomplete, or after a rejection.
  std::optional<Request> next();
  // The response to invalid input: 400, 413 or 431. The connection must then be closed.
  const std::optional<Response>& rejection() const { return rejection_; }

 private:
  class Message;

  std::string input_;
  std::unique_ptr<Message> message_;
  size_t consumed_ = 0;  // by the current request
  std::optional<Response> rejection_;
};

}  // namespace strom::http
