#include "tests/fuzz/messages.h"

#include "rpc/api_messages.h"
#include "rpc/codec.h"
#include "rpc/frame.h"
#include "rpc/messages/fetch_log.h"
#include "rpc/messages/produce_log.h"
#include "rpc/proto/access.pb.h"
#include "rpc/proto/acl.pb.h"
#include "rpc/proto/attach_table.pb.h"
#include "rpc/proto/backup.pb.h"
#include "rpc/proto/backup_copy.pb.h"
#include "rpc/proto/cluster.pb.h"
#include "rpc/proto/connection.pb.h"
#include "rpc/proto/copy_offsets.pb.h"
#include "rpc/proto/database.pb.h"
#include "rpc/proto/dropped.pb.h"
#include "rpc/proto/groups.pb.h"
#include "rpc/proto/identity.pb.h"
#include "rpc/proto/import_schemas.pb.h"
#include "rpc/proto/index.pb.h"
#include "rpc/proto/ingest.pb.h"
#include "rpc/proto/kv.pb.h"
#include "rpc/proto/lake.pb.h"
#include "rpc/proto/lake_record.pb.h"
#include "rpc/proto/lake_removal.pb.h"
#include "rpc/proto/log.pb.h"
#include "rpc/proto/metadata.pb.h"
#include "rpc/proto/partition.pb.h"
#include "rpc/proto/produce_record.pb.h"
#include "rpc/proto/producer.pb.h"
#include "rpc/proto/promotion.pb.h"
#include "rpc/proto/put_if.pb.h"
#include "rpc/proto/registry.pb.h"
#include "rpc/proto/remote_log.pb.h"
#include "rpc/proto/remote_loss.pb.h"
#include "rpc/proto/replication.pb.h"
#include "rpc/proto/scan.pb.h"
#include "rpc/proto/snapshot.pb.h"
#include "rpc/proto/source_positions.pb.h"
#include "rpc/proto/statements.pb.h"
#include "rpc/proto/status.pb.h"
#include "rpc/proto/table.pb.h"
#include "rpc/proto/table_offsets.pb.h"
#include "rpc/proto/topic.pb.h"
#include "rpc/proto/transaction_admin.pb.h"
#include "rpc/proto/transactions.pb.h"
#include "rpc/proto/truncate_log.pb.h"
#include "rpc/proto/view.pb.h"
#include "rpc/proto/wal.pb.h"
#include "server/convert/metadata.h"
#include "tests/golden/fixtures.h"

namespace strom::fuzz {

using namespace rpc;  // NOLINT: the subject

namespace {

Buffer buffer_of(const Slice& bytes) { return Buffer(bytes.view().begin(), bytes.view().end()); }
Buffer buffer_of(const Payload& payload) { return buffer_of(payload.flatten()); }

void look_at_request(ByteView input, size_t max_length) {
  constexpr size_t kHead = kFrameLengthSize + kRequestHeaderSize;
  if (input.size() < kHead) return;
  const auto size = decode_request_length(input.first<kFrameLengthSize>(), max_length);
  const RequestHeader header = decode_request_header(input.subspan<kFrameLengthSize, kRequestHeaderSize>());
  (void)find_api(header.api_key);
  if (!size.ok()) return;
  STROM_CHECK(*size <= max_length, "a body of {} bytes", *size);
  const Slice body = Slice::copy(input.subspan(kHead, std::min(*size, input.size() - kHead)));
  const Slice again = encode_request(header, body).flatten();
  check_same(again.view().subspan(kFrameLengthSize),
             input.subspan(kFrameLengthSize, again.size() - kFrameLengthSize), "a request");
}

}  // namespace

void frames(ByteView input) {
  constexpr size_t kMax = 1 << 20;
  look_at_request(input, kMax);
  if (input.size() < kFrameLengthSize) return;
  if (!decode_response_length(input.first<kFrameLengthSize>(), kMax).ok()) return;
  const auto response = decode_response(Slice::copy(input.subspan(kFrameLengthSize)));
  if (response.ok() && response->type != ResponseType::kSuccess) (void)decode_error(response->body.view());
}

std::vector<Buffer> frame_seeds() {
  const Slice body = Slice::copy(Buffer(3));
  return {buffer_of(encode_request({1003, 0, RequestId(7)}, body)),
          buffer_of(encode_response(RequestId(7), Response(body))),
          buffer_of(encode_response(RequestId(7), Response(Error{ErrorCode::kStorage, "broken"}))),
          buffer_of(encode_server_failure(Error{ErrorCode::kStorage, "broken"}))};
}

namespace {

using google::protobuf::MessageLite;

template <class Message>
std::unique_ptr<MessageLite> make_message() {
  return std::make_unique<Message>();
}

constexpr std::unique_ptr<MessageLite> (*kGenerated[])() = {
#define STROM_API(enumerator, key, name, min_version, max_version, served_by, kind, operation, resource, \
                  message)                                                                               \
  make_message<proto::message##Request>, make_message<proto::message##Response>,
#include "rpc/api.inc"
#undef STROM_API
};

}  // namespace

void messages(ByteView input) {
  Choices choices(input);
  const size_t chosen = choices.below(std::size(kGenerated));
  const auto message = kGenerated[chosen]();
  if (!parse_into(*message, Slice::copy(choices.rest())).ok()) return;
  const Slice written = serialize_message(*message);
  const auto again = kGenerated[chosen]();
  STROM_CHECK(parse_into(*again, written).ok(), "{} can't be read again", message->GetTypeName());
  check_same(written.view(), serialize_message(*again).view(), message->GetTypeName());
}

std::vector<Buffer> message_seeds() {
  std::vector<Buffer> seeds;
  for (size_t i = 0; i < std::size(kGenerated); ++i)
    seeds.push_back(seed({i}, kGenerated[i]()->SerializePartialAsString()));
  return seeds;
}

namespace {

// A message that is read and written by hand.
struct Kind {
  void (*run)(const Slice& body);
  Buffer seed;
};

template <class Message>
void by_hand(const Slice& body) {
  const auto message = Message::decode(body);
  if (!message.ok()) return;
  const Slice written = message->encode().flatten();
  const auto again = Message::decode(written);
  STROM_CHECK(again.ok(), "a message can't be read again: {}", again.ok() ? "" : again.error().message);
  check_same(written.view(), again->encode().flatten().view(), "a message");
}

template <class Message>
Kind kind_of(const Message& example) {
  return {by_hand<Message>, buffer_of(example.encode())};
}

FetchLogRequest fetch_request() {
  const FetchLogRequest::Bucket bucket{.partition = model::PartitionId(3), .fetch_offset = model::Offset(5)};
  FetchLogRequest request{.max_bytes = 1 << 20, .max_wait = Millis(5), .min_bytes = 1};
  request.tables.push_back({.table = model::TableId(1),
                            .projection_enabled = true,
                            .projected_fields = {0, 2},
                            .buckets = {bucket},
                            .filter_predicate = Slice::copy(Buffer(9)),
                            .filter_schema = model::SchemaId(1)});
  return request;
}

FetchLogResponse fetch_response() {
  FetchLogResponse::Bucket bucket{.high_watermark = model::Offset(7),
                                  .records = Payload(Slice::copy(Buffer(9)))};
  bucket.remote = {.directory = "d", .partition_name = "p", .segments = {{.id = "s", .size = 5}}};
  const FetchLogResponse::Bucket failed{.error = Error{ErrorCode::kStorage, "broken"}};
  return {{{model::TableId(1), {bucket, failed}}}};
}

ProduceLogRequest produce_request() {
  const golden::Json batch = golden::json_lines("log_batch_indexed/batches.jsonl").front();
  ProduceLogRequest request{.acks = -1, .table = model::TableId(1), .timeout = Millis(100)};
  request.buckets.push_back(
      {.bucket = model::BucketId(2), .records = Slice::own(golden::bytes_of(batch.at("hex")))});
  return request;
}

ProduceLogResponse produce_response() {
  return {{{.bucket = model::BucketId(2), .base_offset = model::Offset(4)},
           {.error = Error{ErrorCode::kStorage, "broken"}}}};
}

const std::vector<Kind>& kinds_by_hand() {
  static const auto* const kKinds = new std::vector<Kind>{
      kind_of(produce_request()),
      kind_of(produce_response()),
      kind_of(fetch_request()),
      kind_of(fetch_response()),
  };
  return *kKinds;
}

}  // namespace

void log_messages(ByteView input) {
  Choices choices(input);
  const Kind& chosen = kinds_by_hand()[choices.below(kinds_by_hand().size())];
  chosen.run(Slice::copy(choices.rest()));
}

std::vector<Buffer> log_message_seeds() {
  std::vector<Buffer> seeds;
  for (size_t i = 0; i < kinds_by_hand().size(); ++i) seeds.push_back(seed({i}, kinds_by_hand()[i].seed));
  return seeds;
}

void metadata_updates(ByteView input) {
  const auto request = parse_message<proto::UpdateMetadataRequest>(Slice::copy(input));
  if (!request.ok()) return;
  const auto news = server::metadata_news(*request);
  if (!news.ok()) return;
  server::MetadataCache cache;
  cache.apply(*news);
  for (const auto& bucket : news->buckets) (void)cache.knows(bucket.key);
  for (const auto& table : news->tables) {
    proto::PbTableMetadata message;
    server::write(*table, message);
    const auto again = server::table_info(message);
    STROM_CHECK(again.ok(), "a table can't be told on: {}", again.ok() ? "" : again.error().message);
  }
  cache.apply(*news);
}

std::vector<Buffer> metadata_update_seeds() {
  std::vector<Buffer> seeds;
  for (const std::string& json : golden::text_lines("json/table_descriptor.txt")) {
    proto::UpdateMetadataRequest request;
    proto::PbServerNode& server = *request.add_tablet_servers();
    server.set_node_id(1);
    server.set_host("h");
    server.set_port(9123);
    server.set_listeners("FLUSS://h:9123,CLIENT://h:9124");
    proto::PbTableMetadata& table = *request.add_table_metadata();
    table.mutable_table_path()->set_database_name("db");
    table.mutable_table_path()->set_table_name("t");
    table.set_table_id(5);
    table.set_schema_id(1);
    table.set_table_json(json);
    table.set_created_time(1);
    table.set_modified_time(2);
    proto::PbPartitionMetadata& partition = *request.add_partition_metadata();
    partition.set_table_id(5);
    partition.set_partition_name("2024");
    partition.set_partition_id(8);
    for (auto* bucket : {table.add_bucket_metadata(), partition.add_bucket_metadata()}) {
      bucket->set_bucket_id(0);
      bucket->add_replica_id(1);
    }
    seeds.push_back(buffer_of(serialize_message(request)));
  }
  return seeds;
}

}  // namespace strom::fuzz
