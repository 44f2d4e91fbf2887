#include "server/tablet/produce_record.h"

#include "kafka/batch_builder.h"
#include "kafka/produced_batch.h"
#include "rpc/proto/produce_record.pb.h"
#include "server/core/handlers.h"
#include "server/tablet/buckets.h"
#include "server/tablet/writes.h"

namespace strom::server {

namespace {

// The shard builds and validates the batch itself, so a record has a lower limit than a producer's batch.
constexpr size_t kMaxSingleRecordBytes = 8 << 20;

struct SingleRecord {
  model::TableBucket bucket;
  proto::ProduceRecordRequest request;
  WriteTerms terms;
  model::Timestamp now;
};

Buffer batch_of_record(const proto::ProduceRecordRequest& request, model::Timestamp now) {
  Buffer headers;
  for (const proto::PbRecordHeader& header : request.headers()) {
    kafka::append_header(
        headers, {header.key(), header.has_value() ? std::optional(as_bytes(header.value())) : std::nullopt});
  }
  kafka::Record record{.timestamp = now.value, .header_count = request.headers_size(), .headers = headers};
  if (request.has_key()) record.key = as_bytes(request.key());
  if (request.has_value()) record.value = as_bytes(request.value());
  kafka::BatchBuilder builder{kafka::BatchHeader()};
  builder.add(record);
  return std::move(builder).finish();
}

// Applies the rules of Produce, whose errors have Kafka's codes.
Result<Slice> stored_record(const model::TableInfo& table, const SingleRecord& part) {
  if (!table.is_topic()) return make_error(ErrorCode::kInvalidTable, "{} is not a Kafka topic", table.path);
  const model::TopicOptions& options = table.options.topic;
  kafka::ProduceRules rules{
      .needs_keys = options.compacts, .now = part.now, .log_append_time = options.log_append_time};
  if (options.max_message_bytes) rules.max_batch_bytes = static_cast<size_t>(*options.max_message_bytes);
  RawBuffer scratch;
  auto batch = kafka::accept_batch(Slice::own(batch_of_record(part.request, part.now)), 0, rules, scratch);
  if (batch.ok()) return std::move(batch->stored);
  return make_error(ErrorCode::kInvalidConfig, "topic {} refuses the record: {}", options.name,
                    batch.error().message);
}

async::Task<Result<replica::AppendAnswer>> append_single_record(TabletShard& shard, SingleRecord part) {
  const auto replica = STROM_CO_TRY(shard.replicas.find_existing(part.bucket));
  Slice stored = STROM_CO_TRY(stored_record(replica->table(), part));
  STROM_CO_TRY(take_room(shard, *replica, stored.size()));
  co_return co_await replica->append_to_topic(std::move(stored), part.terms.acks, part.terms.deadline);
}

async::Task<Result<proto::ProduceRecordResponse>> produce_single_record(Services& services,
                                                                        rpc::RequestContext context,
                                                                        proto::ProduceRecordRequest request) {
  if (request.ByteSizeLong() > kMaxSingleRecordBytes || request.headers_size() > kafka::kMaxRecordHeaders) {
    co_return make_error(ErrorCode::kInvalidConfig,
                         "the record exceeds {} bytes or {} headers; use a Kafka producer",
                         kMaxSingleRecordBytes, kafka::kMaxRecordHeaders);
  }
  const WriteTerms terms = STROM_CO_TRY(accept_write(services, context, -1, Millis(request.timeout_ms())));
  const model::TableBucket bucket{model::TableId(request.table_id()), std::nullopt,
                                  model::BucketId(request.bucket_id())};
  SingleRecord part{bucket, std::move(request), terms, services.now()};
  const auto appended = co_await on_owner(services, context, std::move(part), append_single_record);
  if (!appended.ok()) co_return services.metadata().with_table_name(appended.error(), bucket.table);
  STROM_CO_TRY(co_await confirm_write(services));
  proto::ProduceRecordResponse response;
  response.set_offset(appended->base_offset.value);
  co_return response;
}

}  // namespace

void serve_produce_record(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with<rpc::ApiKey::kProduceRecord>(dispatcher, services, produce_single_record);
}

}  // namespace strom::server
