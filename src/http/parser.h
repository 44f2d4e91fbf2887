// RequestParser: turns the bytes of one connection into HTTP/1.x requests. parser.cc is the only file that
// includes Boost.Beast. Not shared between threads.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "http/message.h"

namespace strom::http {

inline constexpr size_t kMaxHeaderBytes = 32 << 10;  // with the request line
inline constexpr size_t kMaxBodyBytes = 64 << 10;
// This takes its place under /api/v2, where a body has many keys or parameters.
inline constexpr size_t kMaxV2BodyBytes = 1 << 20;

class RequestParser {
 public:
  // `is_upload` sees each request without its body. next() returns an upload as soon as its headers are
  // complete, and kMaxBodyBytes does not apply to it.
  explicit RequestParser(std::function<bool(const Request&)> is_upload = nullptr);
  ~RequestParser();

  void feed(std::string_view bytes) { input_ += bytes; }
  // Bytes that were fed but not parsed yet.
  size_t buffered() const { return input_.size(); }

  // The next request. Nothing if it is incomplete, or after a rejection.
  std::optional<Request> next();
  // Whether the last request is an upload whose body has not been taken to its end. It forbids next().
  bool in_upload() const { return in_upload_; }
  // Returns the upload's Content-Length, if it has one.
  std::optional<uint64_t> upload_size() const;
  // Returns the bytes of the upload's body that were fed since the last call.
  std::string take_upload();
  // The response to invalid input: 400, 413 or 431. The connection must then be closed.
  const std::optional<Response>& rejection() const { return rejection_; }

 private:
  class Message;

  void parse();
  void check_headers();
  void start_message();

  std::function<bool(const Request&)> is_upload_;
  bool in_upload_ = false;
  std::string input_;
  std::unique_ptr<Message> message_;
  size_t max_body_ = kMaxBodyBytes;  // of the current request
  size_t consumed_ = 0;              // by the current request
  std::optional<Response> rejection_;
};

}  // namespace strom::http
