#include "kafka/frame.h"

#include "base/endian.h"

namespace strom::kafka {
namespace {

constexpr size_t kFrameLengthBytes = 4;

bool is_flexible(const RequestHeader& header) { return api_of(header.key).is_flexible(header.version); }

// A client reads the header of an ApiVersions response before it knows the server's versions.
bool has_flexible_response_header(const RequestHeader& request) {
  return is_flexible(request) && request.key != ApiKey::kApiVersions;
}

Codec begin_frame(int16_t version) {
  Buffer prefix(kFrameLengthBytes);
  prefix.reserve(128);
  return Codec(std::move(prefix), version, false);
}

}  // namespace

Result<Slice> read_client_id(RequestHeader& header, Slice bytes) {
  Codec codec(std::move(bytes), header.version, false);
  std::optional<std::string> client_id;
  codec(client_id);
  codec.set_flexible(is_flexible(header));
  codec.tagged_fields();
  STROM_TRY(codec.status());
  header.client_id = std::move(client_id).value_or("");
  return codec.rest();
}

Result<Slice> read_request_header(RequestHeader& header, Slice frame) {
  Codec codec(std::move(frame), 0, false);
  int16_t key = 0;
  codec(key, header.version, header.correlation_id);
  STROM_TRY(codec.status());
  if (find_api(key) == nullptr) return error(Code::kUnsupportedVersion, "Kafka API {} is not supported", key);
  header.key = static_cast<ApiKey>(key);
  return read_client_id(header, codec.rest());
}

Codec begin_request(const RequestHeader& header) {
  Codec codec = begin_frame(header.version);
  RequestHeader fields = header;
  auto key = static_cast<int16_t>(header.key);
  codec(key, fields.version, fields.correlation_id, fields.client_id);
  codec.set_flexible(is_flexible(header));
  codec.tagged_fields();
  return codec;
}

Codec begin_response(const RequestHeader& request) {
  Codec codec = begin_frame(request.version);
  int32_t correlation_id = request.correlation_id;
  codec(correlation_id);
  codec.set_flexible(has_flexible_response_header(request));
  codec.tagged_fields();
  codec.set_flexible(is_flexible(request));
  return codec;
}

Slice finish_frame(Codec& codec, size_t external) {
  Buffer& frame = codec.output();
  const size_t length = frame.size() - kFrameLengthBytes + external;
  STROM_CHECK(length <= INT32_MAX, "a Kafka frame has {} bytes", length);
  store_be(frame.data(), static_cast<int32_t>(length));
  return Slice::own(std::move(frame));
}

Result<Slice> response_message(const RequestHeader& request, Slice frame) {
  const size_t size = frame.size();
  Codec codec(std::move(frame), request.version, has_flexible_response_header(request));
  int32_t length = 0;
  int32_t correlation_id = 0;
  codec(length, correlation_id);
  codec.tagged_fields();
  STROM_TRY(codec.status());
  if (static_cast<size_t>(length) == size - kFrameLengthBytes && correlation_id == request.correlation_id)
    return codec.rest();
  return error(Code::kInvalidRequest, "response {} has length {}; expected response {} with length {}",
               correlation_id, length, request.correlation_id, size - kFrameLengthBytes);
}

}  // namespace strom::kafka
