#include "rpc/messages/fetch_log.h"
#include "rpc/messages/wire.h"

namespace strom::rpc {
namespace {

using wire::kBytes;
using wire::kVarint;
using wire::Reader;
using wire::tag;

FetchLogRequest::Bucket read_bucket(Reader reader) {
  FetchLogRequest::Bucket bucket;
  std::optional<int32_t> id;
  std::optional<int64_t> offset;
  std::optional<int32_t> max_bytes;
  while (reader.next()) {
    switch (reader.tag_and_type()) {
      case tag(1, kVarint):
        bucket.partition.emplace(reader.get_int64());
        break;
      case tag(2, kVarint):
        id = reader.get_int32();
        break;
      case tag(3, kVarint):
        offset = reader.get_int64();
        break;
      case tag(4, kVarint):
        max_bytes = reader.get_int32();
        break;
      case tag(5, kVarint):
        bucket.routing_bucket_count = reader.get_int32();
        break;
      case tag(1001, kVarint):
        bucket.leader_epoch.emplace(reader.get_int32());
        break;
      default:
        reader.skip();
    }
  }
  bucket.bucket = model::BucketId(wire::required(id, "bucket_id"));
  bucket.fetch_offset = model::Offset(wire::required(offset, "fetch_offset"));
  bucket.max_fetch_bytes = wire::required(max_bytes, "max_fetch_bytes");
  return bucket;
}

FetchLogRequest::Table read_table(Reader reader, const Slice& body) {
  FetchLogRequest::Table table;
  std::optional<int64_t> id;
  std::optional<bool> projection;
  while (reader.next()) {
    switch (reader.tag_and_type()) {
      case tag(1, kVarint):
        id = reader.get_int64();
        break;
      case tag(2, kVarint):
        projection = reader.get_uint64() != 0;
        break;
      case tag(3, kVarint):
        wire::push(table.projected_fields, reader.get_int32());
        break;
      case tag(3, kBytes):
        for (int32_t field : reader.get_packed_int32()) wire::push(table.projected_fields, field);
        break;
      case tag(4, kBytes):
        wire::push(table.buckets, read_bucket(reader.get_message()));
        break;
      case tag(5, kBytes):
        table.filter_predicate = wire::slice_of(body, reader.get_view());
        break;
      case tag(6, kVarint):
        table.filter_schema.emplace(reader.get_int32());
        break;
      case tag(1001, kVarint):
        table.reader_schema.emplace(reader.get_int32());
        break;
      default:
        reader.skip();
    }
  }
  table.table = model::TableId(wire::required(id, "table_id"));
  table.projection_enabled = wire::required(projection, "projection_pushdown_enabled");
  return table;
}

model::TableBucket read_forgotten(Reader reader) {
  std::optional<int64_t> table;
  std::optional<model::PartitionId> partition;
  std::optional<int32_t> bucket;
  while (reader.next()) {
    switch (reader.tag_and_type()) {
      case tag(1, kVarint):
        table = reader.get_int64();
        break;
      case tag(2, kVarint):
        partition.emplace(reader.get_int64());
        break;
      case tag(3, kVarint):
        bucket = reader.get_int32();
        break;
      default:
        reader.skip();
    }
  }
  return {model::TableId(wire::required(table, "table_id")), partition,
          model::BucketId(wire::required(bucket, "bucket_id"))};
}

FetchLogRequest read_request(const Slice& body) {
  FetchLogRequest request;
  std::optional<int32_t> follower;
  std::optional<int32_t> max_bytes;
  Reader reader = wire::reader_of(body.view());
  while (reader.next()) {
    switch (reader.tag_and_type()) {
      case tag(1, kVarint):
        follower = reader.get_int32();
        break;
      case tag(2, kVarint):
        max_bytes = reader.get_int32();
        break;
      case tag(3, kBytes):
        wire::push(request.tables, read_table(reader.get_message(), body));
        break;
      case tag(4, kVarint):
        request.max_wait = Millis(reader.get_int32());
        break;
      case tag(5, kVarint):
        request.min_bytes = reader.get_int32();
        break;
      case tag(6, kVarint):
        request.read_preference = reader.get_int32();
        break;
      case tag(1001, kVarint):
        request.follower_incarnation = model::Incarnation(reader.get_int64());
        break;
      case tag(1010, kVarint):
        request.read_through = reader.get_uint64() != 0;
        break;
      case tag(1011, kVarint):
        request.reads_kept = reader.get_uint64() != 0;
        break;
      case tag(1020, kVarint):
        request.session.id = reader.get_int64();
        break;
      case tag(1021, kVarint):
        request.session.epoch = reader.get_int64();
        break;
      case tag(1022, kVarint):
        request.session.is_incremental = reader.get_uint64() != 0;
        break;
      case tag(1023, kBytes):
        wire::push(request.session.forgotten, read_forgotten(reader.get_message()));
        break;
      default:
        reader.skip();
    }
  }
  request.follower = model::ServerId(wire::required(follower, "follower_server_id"));
  request.max_bytes = wire::required(max_bytes, "max_bytes");
  return request;
}

}  // namespace

// Found by argument lookup from wire.h, hence not in the anonymous namespace.
template <class Sink>
static void write_fields(Sink& sink, const FetchLogRequest::Bucket& bucket) {
  wire::put(sink, 1, bucket.partition);
  wire::put(sink, 2, bucket.bucket);
  wire::put(sink, 3, bucket.fetch_offset);
  wire::put(sink, 4, bucket.max_fetch_bytes);
  wire::put(sink, 5, bucket.routing_bucket_count);
  wire::put(sink, 1001, bucket.leader_epoch);
}

template <class Sink>
static void write_fields(Sink& sink, const FetchLogRequest::Table& table) {
  wire::put(sink, 1, table.table);
  wire::put(sink, 2, table.projection_enabled);
  wire::put_packed(sink, 3, table.projected_fields);
  for (const auto& bucket : table.buckets) wire::put_message(sink, 4, bucket);
  wire::put(sink, 5, table.filter_predicate);
  wire::put(sink, 6, table.filter_schema);
  wire::put(sink, 1001, table.reader_schema);
}

template <class Sink>
static void write_fields(Sink& sink, const FetchLogRequest& request) {
  wire::put(sink, 1, request.follower);
  wire::put(sink, 2, request.max_bytes);
  for (const auto& table : request.tables) wire::put_message(sink, 3, table);
  if (request.max_wait) wire::put(sink, 4, static_cast<int32_t>(request.max_wait->count()));
  wire::put(sink, 5, request.min_bytes);
  wire::put(sink, 6, request.read_preference);
  if (request.follower_incarnation != model::kNoIncarnation)
    wire::put(sink, 1001, request.follower_incarnation);
  if (request.read_through) wire::put(sink, 1010, request.read_through);
  if (request.reads_kept) wire::put(sink, 1011, request.reads_kept);
  if (request.session.id != 0) wire::put(sink, 1020, request.session.id);
  if (request.session.epoch != 0) wire::put(sink, 1021, request.session.epoch);
  if (request.session.is_incremental) wire::put(sink, 1022, request.session.is_incremental);
  for (const model::TableBucket& bucket : request.session.forgotten) {
    wire::put_nested(sink, 1023, [&bucket](auto& nested) {
      wire::put(nested, 1, bucket.table);
      wire::put(nested, 2, bucket.partition);
      wire::put(nested, 3, bucket.bucket);
    });
  }
}

Result<FetchLogRequest> FetchLogRequest::decode(const Slice& body) {
  return wire::guarded<FetchLogRequest>("FETCH_LOG request", body, read_request);
}
bool FetchLogRequest::names_follower(const Slice& body) {
  try {
    protozero::pbf_reader reader(as_text(body.view()).data(), body.size());
    return reader.next() && reader.tag() == 1 && reader.wire_type() == protozero::pbf_wire_type::varint &&
           reader.get_int32() >= 0;
  } catch (const protozero::exception&) {
    return false;
  }
}

Payload FetchLogRequest::encode() const { return wire::encode(*this); }

}  // namespace strom::rpc
