#include "tests/fuzz/kafka_inputs.h"

#include "base/crc32c.h"
#include "base/endian.h"
#include "format/arrow/reader.h"
#include "kafka/arrow_batches.h"
#include "kafka/batch_builder.h"
#include "kafka/frame.h"
#include "kafka/gap_batches.h"
#include "kafka/group/consumer_messages.h"
#include "kafka/messages/api_versions.h"
#include "kafka/messages/fetch.h"
#include "kafka/messages/init_producer_id.h"
#include "kafka/messages/list_offsets.h"
#include "kafka/messages/metadata.h"
#include "kafka/messages/produce.h"
#include "kafka/produced_batch.h"
#include "kafka/transaction/operator_messages.h"
#include "model/topic.h"
#include "replica/mirrored_log.h"
#include "rpc/messages/mirror_batch.h"

namespace strom::fuzz {

namespace {

template <class Request>
void read_kafka_request(const kafka::RequestHeader& header, const Slice& message) {
  if (header.key != Request::kKey) return;
  const auto request = kafka::decode<Request>(header.key, header.version, message);
  if (!request.ok()) return;
  const Slice written = kafka::encode_request(header, *request);
  kafka::RequestHeader again;
  const Slice rest = kafka::read_request_header(again, written.sub(4, written.size() - 4)).value();
  const Request read = kafka::decode<Request>(again.key, again.version, rest).value();
  check_same(written.view(), kafka::encode_request(again, read).view(), "a Kafka request");
}

template <class Request>
void add_kafka_seeds(std::vector<Buffer>& seeds, const Request& request) {
  const kafka::Api& api = kafka::api_of(Request::kKey);
  for (int16_t version = api.min_version; version <= api.max_version; ++version)
    seeds.push_back(
        seed({}, kafka::encode_request({api.key, version, 1, "client"}, request).view().subspan(4)));
}

// Compaction and bit rot make batches in a log that Produce would refuse.
void read_as_stored(const kafka::RecordBatch& batch) {
  if (batch.header.last_offset_delta == INT32_MAX) return;
  const Buffer stored = kafka::to_stored(batch, {});
  (void)kafka::to_fetched(Slice::copy(stored));
  if (kafka::starts_sparse(stored)) (void)kafka::leading_gap(stored, batch.header.last_offset());
  (void)kafka::find_record(stored, {model::Offset(0), model::Timestamp(1)});
  (void)kafka::find_newest_record(stored, model::Offset(0), model::Offset(INT64_MAX));
  (void)kafka::to_arrow(stored, {.max_bytes = 1 << 20});
}

// The input's own first bytes serve as a second lead.
void offer_as_mirrored(ByteView records, const kafka::BatchHeader& header) {
  if (header.base_offset.value < 0) return;
  const log::SourceState sources;
  const replica::MirrorTarget target{sources, header.base_offset, header.base_offset};
  Buffer sent = rpc::MirrorLead{header.last_offset().next()}.encode();
  append(sent, records);
  for (const ByteView bytes : {ByteView(sent), records}) {
    const auto batch = replica::accept_mirror_batch(Slice::copy(bytes), header.base_offset, target);
    STROM_CHECK(!batch.ok() || format::LogBatchView::parse(batch->stored.view()).value().crc_ok(),
                "a mirrored batch has a wrong CRC");
  }
}

}  // namespace

void kafka_requests(ByteView input) {
  kafka::RequestHeader header;
  const auto message = kafka::read_request_header(header, Slice::copy(input));
  if (!message.ok()) return;
  read_kafka_request<kafka::ApiVersionsRequest>(header, *message);
  read_kafka_request<kafka::MetadataRequest>(header, *message);
  read_kafka_request<kafka::ProduceRequest>(header, *message);
  read_kafka_request<kafka::FetchRequest>(header, *message);
  read_kafka_request<kafka::ListOffsetsRequest>(header, *message);
  read_kafka_request<kafka::InitProducerIdRequest>(header, *message);
  read_kafka_request<kafka::AddPartitionsToTxnRequest>(header, *message);
  read_kafka_request<kafka::AddOffsetsToTxnRequest>(header, *message);
  read_kafka_request<kafka::EndTxnRequest>(header, *message);
  read_kafka_request<kafka::WriteTxnMarkersRequest>(header, *message);
  read_kafka_request<kafka::DescribeProducersRequest>(header, *message);
  read_kafka_request<kafka::DescribeTransactionsRequest>(header, *message);
  read_kafka_request<kafka::ListTransactionsRequest>(header, *message);
  read_kafka_request<kafka::ConsumerGroupHeartbeatRequest>(header, *message);
}

std::vector<Buffer> kafka_request_seeds() {
  std::vector<Buffer> seeds;
  add_kafka_seeds(seeds, kafka::ApiVersionsRequest{"client", "1"});
  add_kafka_seeds(seeds, kafka::MetadataRequest{.topics = {{{.name = "t"}}}});
  add_kafka_seeds(seeds, kafka::ProduceRequest{.topics = {{"t", {{0, {Slice::copy(as_bytes("batch"))}}}}}});
  add_kafka_seeds(seeds, kafka::FetchRequest{.topics = {{"t", {{.offset = 1}}}}, .forgotten = {{"u", {1}}}});
  add_kafka_seeds(seeds, kafka::ListOffsetsRequest{.topics = {{"t", {{.index = 1}}}}});
  add_kafka_seeds(seeds, kafka::InitProducerIdRequest{.transactional_id = "x"});
  const std::vector<kafka::NamedPartitions> partitions(1, kafka::NamedPartitions{"t", {0, 1}});
  add_kafka_seeds(seeds, kafka::AddPartitionsToTxnRequest{"x", 1, 0, partitions});
  add_kafka_seeds(seeds, kafka::AddOffsetsToTxnRequest{"x", 1, 0, "g"});
  add_kafka_seeds(seeds, kafka::EndTxnRequest{"x", 1, 0, true});
  add_kafka_seeds(seeds,
                  kafka::WriteTxnMarkersRequest{.markers = {{.producer_id = 1, .topics = partitions}}});
  add_kafka_seeds(seeds, kafka::DescribeProducersRequest{partitions});
  add_kafka_seeds(seeds, kafka::DescribeTransactionsRequest{.ids = {"x"}});
  add_kafka_seeds(seeds, kafka::ListTransactionsRequest{.states = {"Ongoing"}, .producer_ids = {1}});
  add_kafka_seeds(seeds,
                  kafka::ConsumerGroupHeartbeatRequest{.group = "g", .owned = {{{.partitions = {1}}}}});
  return seeds;
}

// An accepted batch must be a valid log batch, and every Fluss client must be able to read all its records.
void kafka_batches(ByteView input) {
  if (input.size() < kafka::kBatchHeaderBytes) return;
  const Slice records = Slice::copy(input);
  store_be(records.writable().data() + 8, static_cast<int32_t>(input.size() - 12));
  store_be(records.writable().data() + 17, crc32c(input.subspan(21)));
  if (const auto batch = kafka::RecordBatch::parse(records.view()); batch.ok()) {
    read_as_stored(*batch);
    offer_as_mirrored(records.view(), batch->header);
  }
  RawBuffer scratch;
  const auto produced = kafka::accept_batch(records, 0, {.max_decompressed_bytes = 1 << 20}, scratch);
  if (!produced.ok()) {
    (void)kafka::find_invalid_records(records.view(), {.max_decompressed_bytes = 1 << 20}, 10, scratch);
    return;
  }
  const format::LogBatchView stored = format::LogBatchView::parse(produced->stored.view()).value();
  STROM_CHECK(stored.crc_ok(), "a stored batch has a wrong CRC");
  const format::ConvertedBatches converted = kafka::to_arrow(stored.bytes(), {}).value();
  int64_t rows = 0;
  for (const Slice& part : converted.parts) {
    const ByteView message = format::LogBatchView::parse(part.view()).value().records();
    rows += std::ssize(format::arrow::read_rows(message, model::topic_schema().row_type()).value());
  }
  STROM_CHECK(rows == stored.record_count(), "{} records became {} rows", stored.record_count(), rows);
}

std::vector<Buffer> kafka_batch_seeds() {
  Buffer headers;
  kafka::append_header(headers, {"name", as_bytes("value")});
  std::vector<Buffer> seeds;
  for (uint8_t codec = 0; codec <= static_cast<uint8_t>(kafka::Compression::kZstd); ++codec) {
    kafka::BatchBuilder builder({.compression = static_cast<kafka::Compression>(codec),
                                 .producer_id = 1,
                                 .producer_epoch = 0,
                                 .base_sequence = 0});
    builder.add({model::Offset(0), 5, as_bytes("key"), as_bytes("aaaaaaaaaaaaaaaaaaaaaaaa"), 1, headers});
    builder.add({model::Offset(1), 4});
    seeds.push_back(std::move(builder).finish());
  }
  kafka::BatchBuilder with_holes({.base_offset = model::Offset(7), .last_offset_delta = 9});
  with_holes.add({model::Offset(8), 5});
  seeds.push_back(std::move(with_holes).finish());
  return seeds;
}

}  // namespace strom::fuzz
