// ResponseParser: one HTTP/1.1 response, from the bytes as they arrive. Pure; any thread.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "base/result.h"

namespace strom::metastore::etcd {

// The limit of the bytes that have arrived and were not removed from the body.
inline constexpr size_t kMaxResponseBytes = size_t{256} << 20;

class ResponseParser {
 public:
  ResponseParser();
  ~ResponseParser();
  ResponseParser(const ResponseParser&) = delete;
  ResponseParser& operator=(const ResponseParser&) = delete;

  // The error is kNetwork, and ends the use of this parser.
  Status feed(std::string_view bytes);

  // The body so far. The reader of a stream removes what it has used.
  std::string& body();
  bool done() const;
  // Whether the response is complete and its connection can take another request.
  bool reusable() const;

 private:
  class Message;
  const std::unique_ptr<Message> message_;
  std::string input_;
};

}  // namespace strom::metastore::etcd
