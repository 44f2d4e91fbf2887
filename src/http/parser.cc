#include "http/parser.h"

#include <algorithm>

#include <boost/beast/http/basic_parser.hpp>
#include <fmt/format.h>

#include "base/check.h"
#include "base/options_value.h"

namespace strom::http {

namespace {

namespace beast = boost::beast;

// Beast limits neither chunk extensions nor trailers.
constexpr size_t max_request_bytes(size_t max_body) { return kMaxHeaderBytes + 2 * max_body; }

Response header_too_large() {
  return error_response(431, fmt::format("the request line and headers exceed {} bytes", kMaxHeaderBytes));
}

Response body_too_large(size_t max_body) {
  return error_response(413, fmt::format("the request body exceeds {} bytes", max_body));
}

}  // namespace

class RequestParser::Message final : public beast::http::basic_parser<true> {
 public:
  Message() {
    header_limit(kMaxHeaderBytes);
    body_limit(UINT64_MAX);  // The limit depends on the route.
  }

  Request request;
  uint64_t chunked_bytes = 0;  // The sum of the announced chunk sizes.

 private:
  using Text = beast::string_view;
  using Code = beast::error_code;

  void on_request_impl(beast::http::verb, Text method, Text target, int version, Code&) override {
    request.takes_chunks = version > 10;
    request.method.assign(method.data(), method.size());
    request.set_target({target.data(), target.size()});
  }
  void on_field_impl(beast::http::field, Text name, Text value, Code&) override {
    if (header_done_) return;  // a trailer must not pose as a header
    request.headers.emplace_back(to_lower({name.data(), name.size()}),
                                 std::string(value.data(), value.size()));
  }
  void on_header_impl(Code&) override { header_done_ = true; }
  size_t on_body_impl(Text body, Code&) override {
    request.body.append(body.data(), body.size());
    return body.size();
  }
  size_t on_chunk_body_impl(uint64_t, Text body, Code& error) override { return on_body_impl(body, error); }
  void on_response_impl(int, Text, int, Code&) override {}
  void on_body_init_impl(const boost::optional<uint64_t>&, Code&) override {}
  void on_chunk_header_impl(uint64_t size, Text, Code&) override { chunked_bytes += size; }
  void on_finish_impl(Code&) override {}

  bool header_done_ = false;
};

RequestParser::RequestParser(std::function<bool(const Request&)> is_upload)
    : is_upload_(std::move(is_upload)), message_(std::make_unique<Message>()) {}
RequestParser::~RequestParser() = default;

void RequestParser::check_headers() {
  Request& request = message_->request;
  request.keep_alive = message_->keep_alive();
  const std::vector<std::string>& path = request.segments;
  if (path.size() > 2 && path[0] == "api" && path[1] == "v2") max_body_ = kMaxV2BodyBytes;
  // A proxy and this server could disagree about the host, or about where the body ends.
  if (std::ranges::count(request.headers, "host", &Fields::value_type::first) > 1) {
    rejection_ = error_response(400, "invalid HTTP request: duplicate Host header");
  } else if (request.header("transfer-encoding") && !message_->chunked()) {
    rejection_ = error_response(400, "invalid HTTP request: Transfer-Encoding must be chunked");
  } else if (is_upload_ && is_upload_(request)) {
    in_upload_ = true;
  } else if (message_->content_length().value_or(0) > max_body_) {
    rejection_ = body_too_large(max_body_);
  }
}

// Stops at the end of the input, of the request, or of an upload's headers.
void RequestParser::parse() {
  const std::string& body = message_->request.body;
  const bool upload = in_upload_;
  beast::error_code error;
  size_t used = 0;
  while (!rejection_ && !error && !message_->is_done() && used < input_.size() && upload == in_upload_) {
    const bool in_header = !message_->is_header_done();
    const size_t body_before = body.size();
    const size_t step =
        message_->put(boost::asio::const_buffer(input_.data() + used, input_.size() - used), error);
    used += step;
    // In an upload, the limit applies to what lies between two parts of the body.
    consumed_ = upload && body.size() > body_before ? 0 : consumed_ + step;
    const bool incomplete = error == beast::http::error::need_more;
    const size_t size = consumed_ + (incomplete ? input_.size() - used : 0);
    if (error == beast::http::error::header_limit || (in_header && size > kMaxHeaderBytes)) {
      rejection_ = header_too_large();
    } else if (upload && size > max_request_bytes(kMaxBodyBytes)) {
      rejection_ = error_response(400, "invalid HTTP request: a chunk header or trailer is too long");
    } else if (!upload && (message_->chunked_bytes > max_body_ || size > max_request_bytes(max_body_))) {
      rejection_ = body_too_large(max_body_);
    } else if (error && !incomplete) {
      rejection_ = error_response(400, "invalid HTTP request: " + error.message());
    } else if (in_header && message_->is_header_done()) {
      check_headers();
    }
  }
  input_.erase(0, used);
}

void RequestParser::start_message() {
  message_ = std::make_unique<Message>();
  max_body_ = kMaxBodyBytes;
  consumed_ = 0;
  in_upload_ = false;
}

std::optional<Request> RequestParser::next() {
  STROM_CHECK(!in_upload_, "the body of an upload would be read as a request");
  parse();
  if (rejection_ || (!in_upload_ && !message_->is_done())) return std::nullopt;
  Request request = std::exchange(message_->request, {});
  if (!in_upload_) start_message();
  return request;
}

std::optional<uint64_t> RequestParser::upload_size() const {
  STROM_CHECK(in_upload_, "there is no upload");
  const auto size = message_->content_length();
  return size ? std::optional(*size) : std::nullopt;
}

std::string RequestParser::take_upload() {
  STROM_CHECK(in_upload_, "there is no upload");
  parse();
  std::string bytes = std::exchange(message_->request.body, {});
  if (!rejection_ && message_->is_done()) start_message();
  return bytes;
}

}  // namespace strom::http
