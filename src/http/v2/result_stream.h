// ResultStream: the response that carries rows of any number. It holds their first 256 KiB back, so that a
// small result has a Content-Length and an early error its own status. A later error breaks both the HTTP
// framing and the format's syntax. Lives on: the HTTP loop.
#pragma once

#include <string>
#include <vector>

#include "http/download.h"
#include "text/result_text.h"

namespace strom::http {

std::string_view media_type_of(text::ResultFormat format);

class ResultStream {
 public:
  // The request is a POST, and outlives the stream.
  ResultStream(const Request& request, text::ResultFormat format)
      : download_(*request.download), format_(format) {}

  // Append the body to this. JSON must stay inside an array of the top-level object, and Arrow between two
  // messages, whenever flush(), finish() or fail() is called.
  std::string& out() { return out_; }
  void warn(std::string text);
  bool has_begun() const { return download_.has_begun(); }

  bool is_due() const { return out_.size() >= (has_begun() ? kLaterBytes : Download::kPieceBytes); }
  // Sends what was appended. After an error, return abandon().
  async::Task<Status> flush();
  Response abandon(const Error& error) { return fail(505, error.message); }

  // `members` go before JSON's `warnings`, and each ends with a comma.
  Response finish(std::string_view members = "");
  Response fail(int status, std::string_view message);

 private:
  static constexpr size_t kLaterBytes = 32 << 10;

  // Takes what was appended, and the warnings that no header has had yet.
  Response take();

  Download& download_;
  const text::ResultFormat format_;
  std::string out_;
  std::vector<std::string> warnings_;
  size_t sent_warnings_ = 0;
};

}  // namespace strom::http
