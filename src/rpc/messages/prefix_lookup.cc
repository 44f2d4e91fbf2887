#include "rpc/messages/prefix_lookup.h"

#include "rpc/messages/wire.h"

namespace strom::rpc {
namespace {

using wire::kBytes;
using wire::kVarint;
using wire::Reader;
using wire::tag;

PrefixLookupRequest::Bucket read_request_bucket(Reader reader, const Slice& body) {
  PrefixLookupRequest::Bucket bucket;
  std::optional<int32_t> id;
  while (reader.next()) {
    switch (reader.tag_and_type()) {
      case tag(1, kVarint):
        bucket.partition.emplace(reader.get_int64());
        break;
      case tag(2, kVarint):
        id = reader.get_int32();
        break;
      case tag(3, kBytes):
        wire::push(bucket.prefixes, wire::slice_of(body, reader.get_view()));
        break;
      case tag(4, kVarint):
        bucket.routing_bucket_count = reader.get_int32();
        break;
      default:
        reader.skip();
    }
  }
  bucket.bucket = model::BucketId(wire::required(id, "bucket_id"));
  return bucket;
}

PrefixLookupRequest read_request(const Slice& body) {
  PrefixLookupRequest request;
  std::optional<int64_t> table;
  Reader reader = wire::reader_of(body.view());
  while (reader.next()) {
    switch (reader.tag_and_type()) {
      case tag(1, kVarint):
        table = reader.get_int64();
        break;
      case tag(2, kBytes):
        wire::push(request.buckets, read_request_bucket(reader.get_message(), body));
        break;
      case tag(1000, kVarint):
        request.max_bucket_bytes = reader.get_int64();
        break;
      default:
        reader.skip();
    }
  }
  request.table = model::TableId(wire::required(table, "table_id"));
  return request;
}

// As many rows as there are: only requests of others are bounded.
std::vector<Slice> read_values(Reader reader, const Slice& body) {
  std::vector<Slice> values;
  while (reader.next()) {
    if (reader.tag_and_type() == tag(1, kBytes)) {
      values.push_back(wire::slice_of(body, reader.get_view()));
    } else {
      reader.skip();
    }
  }
  return values;
}

PrefixLookupResponse::Bucket read_response_bucket(Reader reader, const Slice& body) {
  PrefixLookupResponse::Bucket bucket;
  wire::AnswerHead head;
  while (reader.next()) {
    if (head.read(reader)) continue;
    switch (reader.tag_and_type()) {
      case tag(5, kBytes):
        wire::push(bucket.value_lists, read_values(reader.get_message(), body));
        break;
      default:
        reader.skip();
    }
  }
  std::move(head).give(bucket);
  return bucket;
}

PrefixLookupResponse read_response(const Slice& body) {
  return {.buckets = wire::read_list(body, read_response_bucket)};
}

}  // namespace

// Found by argument lookup from wire.h, hence not in the anonymous namespace.
template <class Sink>
static void write_fields(Sink& sink, const PrefixLookupRequest::Bucket& bucket) {
  wire::put(sink, 1, bucket.partition);
  wire::put(sink, 2, bucket.bucket);
  for (const Slice& prefix : bucket.prefixes) wire::put(sink, 3, prefix);
  wire::put(sink, 4, bucket.routing_bucket_count);
}

template <class Sink>
static void write_fields(Sink& sink, const PrefixLookupRequest& request) {
  wire::put(sink, 1, request.table);
  for (const auto& bucket : request.buckets) wire::put_message(sink, 2, bucket);
  wire::put(sink, 1000, request.max_bucket_bytes);
}

template <class Sink>
static void write_fields(Sink& sink, const PrefixLookupResponse::Bucket& bucket) {
  wire::put_answer_head(sink, bucket);
  for (const auto& values : bucket.value_lists) {
    wire::put_nested(sink, 5, [&values](auto& to) {
      for (const Slice& value : values) wire::put(to, 1, value);
    });
  }
  for (const Slice& part : bucket.encoded_lists.parts()) sink.slice(part);
}

template <class Sink>
static void write_fields(Sink& sink, const PrefixLookupResponse& response) {
  for (const auto& bucket : response.buckets) wire::put_message(sink, 1, bucket);
}

Result<PrefixLookupRequest> PrefixLookupRequest::decode(const Slice& body) {
  return wire::guarded<PrefixLookupRequest>("PREFIX_LOOKUP request", body, read_request);
}
Payload PrefixLookupRequest::encode() const { return wire::encode(*this); }

Result<PrefixLookupResponse> PrefixLookupResponse::decode(const Slice& body) {
  return wire::guarded<PrefixLookupResponse>("PREFIX_LOOKUP response", body, read_response);
}
Payload PrefixLookupResponse::encode() const { return wire::encode(*this); }

}  // namespace strom::rpc
