#include "metastore/etcd/response_parser.h"

#include <boost/beast/http/basic_parser.hpp>

namespace strom::metastore::etcd {

class ResponseParser::Message final : public boost::beast::http::basic_parser<false> {
 public:
  Message() { body_limit(UINT64_MAX); }  // A stream has no end.

  std::string body;

 private:
  using Text = boost::beast::string_view;
  using Code = boost::beast::error_code;

  size_t on_body_impl(Text part, Code&) override {
    body.append(part.data(), part.size());
    return part.size();
  }
  size_t on_chunk_body_impl(uint64_t, Text part, Code& error) override { return on_body_impl(part, error); }
  // The gateway repeats the status in the body of an error.
  void on_response_impl(int, Text, int, Code&) override {}
  void on_request_impl(boost::beast::http::verb, Text, Text, int, Code&) override {}
  void on_field_impl(boost::beast::http::field, Text, Text, Code&) override {}
  void on_header_impl(Code&) override {}
  void on_body_init_impl(const boost::optional<uint64_t>&, Code&) override {}
  void on_chunk_header_impl(uint64_t, Text, Code&) override {}
  void on_finish_impl(Code&) override {}
};

ResponseParser::ResponseParser() : message_(std::make_unique<Message>()) {}
ResponseParser::~ResponseParser() = default;

Status ResponseParser::feed(std::string_view bytes) {
  input_.append(bytes);
  if (input_.size() + message_->body.size() > kMaxResponseBytes)
    return make_error(ErrorCode::kNetwork, "the response exceeds {} bytes", kMaxResponseBytes);
  boost::beast::error_code error;
  size_t used = 0;
  while (!error && !done() && used < input_.size())
    used += message_->put(boost::asio::const_buffer(input_.data() + used, input_.size() - used), error);
  input_.erase(0, used);
  if (!error || error == boost::beast::http::error::need_more) return {};
  return make_error(ErrorCode::kNetwork,
                    "invalid HTTP response ({}); check the port and the strom.etcd.ssl options",
                    error.message());
}

std::string& ResponseParser::body() { return message_->body; }
bool ResponseParser::done() const { return message_->is_done(); }
bool ResponseParser::reusable() const { return done() && input_.empty() && message_->keep_alive(); }

}  // namespace strom::metastore::etcd
