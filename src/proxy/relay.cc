#include "proxy/relay.h"

#include "base/endian.h"

namespace strom::proxy {
namespace {

constexpr size_t kRequestHead = rpc::kFrameLengthSize + rpc::kRequestHeaderSize;
constexpr size_t kResponseHead = rpc::kFrameLengthSize + rpc::kResponseHeaderSize;
constexpr size_t kAnyLength = INT32_MAX;  // the peers have their own limits

// Moves bytes from `bytes` to `head` until it has `size`; returns whether it has.
bool fill_head(Buffer& head, size_t size, ByteView& bytes) {
  const size_t count = std::min(bytes.size(), size - std::min(size, head.size()));
  append(head, bytes.first(count));
  bytes = bytes.subspan(count);
  return head.size() >= size;
}

}  // namespace

Status Relay::from_client(ByteView bytes) {
  while (!bytes.empty()) {
    const size_t skipped = std::min(request_left_, bytes.size());
    request_left_ -= skipped;
    bytes = bytes.subspan(skipped);
    if (fill_head(request_head_, kRequestHead, bytes)) STROM_TRY(begin_request());
  }
  return {};
}

Status Relay::begin_request() {
  const ByteView head = request_head_;
  // Also stops a loop in which the proxy connects to itself.
  if (!first_request_ && head[0] == 0x16 && head[1] == 0x03) {
    return make_error(
        ErrorCode::kNetwork,
        "the client started a TLS handshake, but the proxy expects plaintext; check that no server "
        "advertises the proxy's own address");
  }
  request_left_ = STROM_TRY(rpc::decode_request_length(head.first<rpc::kFrameLengthSize>(), kAnyLength));
  const rpc::RequestHeader header =
      rpc::decode_request_header(head.subspan<rpc::kFrameLengthSize, rpc::kRequestHeaderSize>());
  request_head_.clear();
  if (!first_request_) first_request_ = header.id;
  if (awaited_.contains(header.id))
    return make_error(ErrorCode::kNetwork, "duplicate request ID {}", header.id);
  if (!carries_addresses(header.api_key)) return {};
  if (awaited_.size() >= kMaxAwaited)
    return make_error(ErrorCode::kNetwork, "more than {} metadata requests are in flight", kMaxAwaited);
  awaited_[header.id] = rpc::ApiKey(header.api_key);
  return {};
}

Result<rpc::Payload> Relay::from_server(const Slice& bytes) {
  rpc::Payload out;
  ByteView rest = bytes.view();
  while (!rest.empty()) {
    if (response_left_ == 0) {
      if (!fill_head(response_head_, rpc::kFrameLengthSize, rest)) break;
      const size_t length = STROM_TRY(
          rpc::decode_response_length(ByteView(response_head_).first<rpc::kFrameLengthSize>(), kAnyLength));
      // A server failure may be shorter than the header of other responses.
      if (!fill_head(response_head_, std::min(kResponseHead, rpc::kFrameLengthSize + length), rest)) break;
      response_left_ = rpc::kFrameLengthSize + length - response_head_.size();
      begin_response(out);
    }
    const ByteView part = rest.first(std::min(response_left_, rest.size()));
    rest = rest.subspan(part.size());
    response_left_ -= part.size();
    if (!collecting_) {
      out.add(Slice(bytes.owner(), part));
      continue;
    }
    if (!collecting_->too_large) append(collected_, part);
    if (response_left_ == 0) end_response(out);
  }
  return out;
}

void Relay::begin_response(rpc::Payload& out) {
  const Buffer head = std::exchange(response_head_, {});
  if (head.size() == kResponseHead) {
    const auto type = rpc::ResponseType(head[rpc::kFrameLengthSize]);
    const rpc::RequestId id(load_be<int32_t>(&head[rpc::kFrameLengthSize + 1]));
    if (const auto found = awaited_.find(id);
        found != awaited_.end() && type != rpc::ResponseType::kServerFailure) {
      if (type == rpc::ResponseType::kSuccess)
        collecting_ = {found->second, id, response_left_ > kMaxCollectedBytes};
      awaited_.erase(found);
    }
  }
  if (!collecting_) out.add(Slice::copy(head));
}

void Relay::end_response(rpc::Payload& out) {
  const Awaited awaited = *std::exchange(collecting_, std::nullopt);
  const Buffer body = std::exchange(collected_, {});
  Result<std::string> rewritten =
      awaited.too_large
          ? make_error(ErrorCode::kNetwork, "it exceeds the limit of {} bytes", kMaxCollectedBytes)
          : rewrite_addresses(awaited.api, body, map_);
  if (rewritten.ok()) return out.add(rpc::encode_response(awaited.id, Slice::own(*std::move(rewritten))));
  out.add(rpc::encode_response(
      awaited.id, make_error(ErrorCode::kNetwork, "strom proxy failed to rewrite the {} response: {}",
                             awaited.api, rewritten.error().message)));
}

}  // namespace strom::proxy
