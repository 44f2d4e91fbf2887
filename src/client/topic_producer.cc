#include "client/topic_producer.h"

#include "base/endian.h"
#include "client/attempt_failures.h"
#include "client/call.h"
#include "rpc/proto/produce_record.pb.h"

namespace strom::client {

namespace {

proto::ProduceRecordRequest produce_request_of(const TopicRecord& record) {
  proto::ProduceRecordRequest request;
  if (record.key) request.set_key(std::string(as_text(*record.key)));
  if (record.value) request.set_value(std::string(as_text(*record.value)));
  for (const TopicRecord::Header& header : record.headers) {
    proto::PbRecordHeader& added = *request.add_headers();
    added.set_key(header.key);
    if (header.value) added.set_value(std::string(as_text(*header.value)));
  }
  return request;
}

async::Task<Result<Channel>> partition_leader(Connection& connection, const model::TableInfo& table,
                                              model::BucketId bucket, async::Deadline deadline) {
  const auto placement = STROM_CO_TRY(co_await connection.metadata().placement(
      model::PhysicalTablePath{table.path}, table.table_id, deadline));
  if (const auto leader = placement->leader(bucket))
    co_return co_await connection.metadata().server(*leader, deadline);
  co_return make_error(ErrorCode::kLeaderNotAvailable, "partition {} of {} has no leader", bucket,
                       table.path);
}

// After these errors, another attempt is as safe as for Kafka's producers.
bool is_wrong_leader(ErrorCode code) {
  return code == ErrorCode::kNotLeaderOrFollower || code == ErrorCode::kUnknownTableOrBucket ||
         code == ErrorCode::kLeaderNotAvailable;
}

}  // namespace

// This is MurmurHash2 with Kafka's seed.
int32_t partition_of_key(ByteView key, int32_t partitions) {
  constexpr uint32_t kSeed = 0x9747b28c;
  constexpr uint32_t kMultiplier = 0x5bd1e995;
  uint32_t hash = kSeed ^ static_cast<uint32_t>(key.size());
  for (; key.size() >= 4; key = key.subspan(4)) {
    const uint32_t word = load_le<uint32_t>(key.data()) * kMultiplier;
    hash = (hash * kMultiplier) ^ ((word ^ (word >> 24)) * kMultiplier);
  }
  for (size_t i = 0; i < key.size(); ++i) hash ^= uint32_t{key[i]} << (8 * i);
  if (!key.empty()) hash *= kMultiplier;
  hash = (hash ^ (hash >> 13)) * kMultiplier;
  return static_cast<int32_t>((hash ^ (hash >> 15)) & INT32_MAX) % partitions;
}

async::Task<Result<ProducedRecord>> produce_record(Connection& connection, model::TableInfo table,
                                                   TopicRecord record, async::Deadline deadline) {
  if (!table.is_topic())
    co_return make_error(ErrorCode::kInvalidTable, "{} is not a Kafka topic; append rows to it instead",
                         table.path);
  const int32_t count = table.bucket_count;
  const int32_t partition = record.partition.value_or(
      record.key ? partition_of_key(*record.key, count)
                 : static_cast<int32_t>(connection.random() % static_cast<uint64_t>(count)));
  if (partition < 0 || partition >= count) {
    co_return make_error(ErrorCode::kInvalidConfig, "topic {} has partitions 0 to {}, found {}",
                         table.options.topic.name, count - 1, partition);
  }
  proto::ProduceRecordRequest request = produce_request_of(record);
  request.set_table_id(table.table_id.value);
  request.set_bucket_id(partition);
  request.set_timeout_ms(static_cast<int32_t>(connection.server_timeout().count()));
  Backoff backoff(connection.options().retry);
  AttemptFailures failures(connection.loop(), deadline);
  while (true) {
    const async::Deadline attempt = connection.attempt(deadline);
    const auto leader = co_await partition_leader(connection, table, model::BucketId(partition), attempt);
    Error failure = leader.ok() ? Error() : leader.error();
    if (leader.ok()) {
      const auto response = co_await rpc::call<rpc::ApiKey::kProduceRecord>(**leader, request, attempt);
      if (response.ok()) co_return ProducedRecord{partition, model::Offset(response->offset())};
      failure = response.error();
      if (may_pass(failure.code) && !is_wrong_leader(failure.code))
        co_return reword(failure, "{}; the record may have been written", failure.message);
    }
    if (!may_pass(failure.code)) co_return failure;
    failure = failures.note(std::move(failure));
    connection.metadata().forget(model::PhysicalTablePath{table.path});
    if (!co_await connection.pause(pause_after(failure.code, backoff, connection.random()), deadline))
      co_return failure;
  }
}

}  // namespace strom::client
