// Kafka's frames. Integers are big-endian, and `length` does not count itself.
//   request    length:4 | key:2 version:2 correlation ID:4 | client ID, [tagged fields] | message
//   response   length:4 | correlation ID:4                 | [tagged fields]            | message
// The first twelve bytes of a request are laid out as in a Fluss request. Pure; any thread.
// Format: docs/formats/kafka.md.
#pragma once

#include "kafka/api.h"
#include "kafka/codec.h"

namespace strom::kafka {

struct RequestHeader {
  ApiKey key{};
  int16_t version = 0;
  int32_t correlation_id = 0;
  std::string client_id = {};  // empty if it was null
};

// Reads the rest of the header from `bytes`, which follow the correlation ID, and returns the message.
// INVALID_REQUEST.
Result<Slice> read_client_id(RequestHeader& header, Slice bytes);

// The same for a whole request without its length. UNSUPPORTED_VERSION for a key that is not in the table.
Result<Slice> read_request_header(RequestHeader& header, Slice frame);

// INVALID_REQUEST. Bytes after the message are ignored.
template <class Message>
Result<Message> decode(ApiKey key, int16_t version, Slice bytes) {
  Codec codec(std::move(bytes), version, api_of(key).is_flexible(version));
  Message message;
  codec(message);
  STROM_TRY(codec.status());
  return message;
}

// Each returns a codec that has written the header, for the message.
Codec begin_request(const RequestHeader& header);
Codec begin_response(const RequestHeader& request);
// Sets the length, which includes `external` bytes, and returns the frame.
Slice finish_frame(Codec& codec, size_t external = 0);

template <class Message>
Slice encode_response(const RequestHeader& request, Message message) {
  Codec codec = begin_response(request);
  codec(message);
  return finish_frame(codec);
}

// The client's side, for tests.
template <class Message>
Slice encode_request(const RequestHeader& header, Message message) {
  Codec codec = begin_request(header);
  codec(message);
  return finish_frame(codec);
}
// Returns the message in a whole response frame. INVALID_REQUEST, also for another correlation ID.
Result<Slice> response_message(const RequestHeader& request, Slice frame);

}  // namespace strom::kafka
