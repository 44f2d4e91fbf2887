// Produce: validates one batch per partition and appends it. Each partition succeeds or fails on its own, and
// the batches of a connection reach their logs in the order of its requests (INV-5).
#include "kafka/messages/produce.h"

#include <algorithm>
#include <map>

#include "server/kafka/batch_checks.h"
#include "server/kafka/cut_off.h"
#include "server/kafka/kafka_shard.h"
#include "server/kafka/name_claims.h"
#include "server/kafka/partition_errors.h"
#include "server/kafka/requests.h"
#include "server/kafka/topic_append.h"
#include "server/tablet/buckets.h"

namespace strom::server {

using async::Task;
using kafka::ProduceRequest;
using kafka::ProduceResponse;

namespace {

// A shard validates this much of a request itself. The rest goes to the I/O pool, in steps of about this
// size.
constexpr size_t kBytesCheckedAtOnce = 2 << 20;

// A batch on its way to the log.
struct ProduceTarget {
  size_t topic = 0;  // its place in the response
  size_t partition = 0;
  model::TableBucket bucket;
  size_t ordinal = 0;  // its place in the BatchOrder::Request
  BatchRank rank = BatchRank::kUnknown;
};

// A producer's sequence belongs to the topic's name, which need not exist yet.
BatchOrder::Batch sequenced_batch(std::string_view topic, const ProduceRequest::Partition& partition) {
  const auto batch = kafka::RecordBatch::parse(partition.records.bytes.view());
  if (!batch.ok()) return {};
  return {kafka::writer_of(batch->header),
          std::hash<std::string_view>{}(topic) + static_cast<size_t>(partition.index),
          model::BatchSequence(batch->header.base_sequence)};
}

struct KafkaProduce {
  ProduceResponse response;
  std::optional<std::string> transactional_id;
  bool wants_response = true;
  WriteTerms terms{};
  BatchChecks checks;
  std::vector<ProduceTarget> targets;  // one per check, and later one per append
  std::optional<Error> first_error;
  std::vector<Topic> provisional;
};

Status check_produce_request(const KafkaCall& call, const ProduceRequest& request, WriteTerms& terms) {
  if (call.header.version < 3)
    return kafka::error(kafka::Code::kUnsupportedVersion,
                        "Produce version {} is not supported; use a client for Kafka 0.11 or later",
                        call.header.version);
  terms = STROM_TRY(accept_write(call.services(), call.context, request.acks, Millis(request.timeout_ms)));
  return {};
}

Result<Topic> writable_topic(const KafkaCall& call, std::string_view name) {
  Result<Topic> topic = call.topic(name);
  if (!topic.ok() || !topic->is_table()) return topic;
  return kafka::error(kafka::Code::kInvalidTopic,
                      "{} is a table, which Kafka clients can only read; write to it with a Fluss client",
                      name);
}

kafka::ProduceRules produce_rules(const model::TopicOptions& options, model::Timestamp now) {
  kafka::ProduceRules rules{.needs_keys = options.compacts,
                            .now = now,
                            .log_append_time = options.log_append_time,
                            .max_before_ms = options.timestamp_before_max.count(),
                            .max_after_ms = options.timestamp_after_max.count()};
  if (options.max_message_bytes) rules.max_batch_bytes = static_cast<size_t>(*options.max_message_bytes);
  return rules;
}

// This saves the producer a Metadata request (KIP-951).
void name_current_leader(const KafkaCall& call, const model::TableBucket& bucket,
                         ProduceResponse::Partition& partition, ProduceResponse& response) {
  const MetadataCache& metadata = call.services().metadata();
  const BucketMetadata* known = metadata.find_bucket(bucket);
  if (known == nullptr || !known->leader || known->leader == call.services().facts().server) return;
  const model::ServerId leader = *known->leader;
  const model::Endpoint* endpoint = call.shard.broker(leader, call.listener());
  if (endpoint == nullptr) return;
  partition.leader = ProduceResponse::Leader{leader.value, known->leader_epoch.value};
  auto& brokers = response.brokers ? *response.brokers : response.brokers.emplace();
  if (std::ranges::find(brokers, leader.value, &ProduceResponse::Broker::id) == brokers.end())
    brokers.push_back({leader.value, endpoint->host, endpoint->port, metadata.servers().at(leader).rack});
}

class ProduceHandler {
 public:
  explicit ProduceHandler(KafkaShard& shard)
      : services_(shard.services),
        errors_(shard, ProduceRequest::kKey, 4),
        pool_turns_(shard.services.loop()) {}

  // Its frame must stay small enough for the pool, and would include the frames of inlined coroutines.
  // `message` keeps the request's memory reserved, also for batches that are copied.
  Task<rpc::Response> serve(KafkaCall call, Slice message) {
    BatchOrder::Request order(*services_.facts().batch_order, services_.loop());
    KafkaProduce produce;
    if (!decode_and_plan(call, message, produce, order))
      co_return KafkaDispatcher::invalid(call.header, *produce.first_error);
    produce.checks.run_within(kBytesCheckedAtOnce, scratch_);
    const bool must_queue =
        !produce.checks.done() || produce.transactional_id || queues_.contains(call.context.connection->id);
    if (!must_queue && has_one_plain_batch(produce)) {
      record(call, produce, produce.targets[0], co_await append_only_batch(call, produce), order);
    } else {
      auto appending = must_queue ? append_in_turn(call, produce) : append(call, produce);
      record_all(call, produce, co_await std::move(appending), order);
    }
    if (produce.first_error || !produce.provisional.empty() || must_confirm_write(services_))
      co_return co_await respond_after_checks(call, produce);
    co_return respond(call, produce);
  }

 private:
  using Appended = std::vector<Result<replica::AppendAnswer>>;

  [[gnu::noinline]] Task<rpc::Response> respond_after_checks(const KafkaCall& call, KafkaProduce& produce) {
    if (!produce.provisional.empty()) co_await call.shard.claims->claim(std::move(produce.provisional));
    const Status confirmed = co_await confirm_write(services_);
    for (const ProduceTarget& target : produce.targets) {
      if (!confirmed.ok()) fail(call, produce, target, confirmed.error());
    }
    // A producer retries a timeout at the same server, without asking whether that still leads.
    if (produce.first_error && produce.first_error->code == ErrorCode::kRequestTimeOut) {
      if (!(co_await services_.home(check_not_cut_off)).ok()) co_return stale_metadata();
    }
    co_return respond(call, produce);
  }

  static rpc::Response respond(const KafkaCall& call, KafkaProduce& produce) {
    if (produce.wants_response) return kafka::encode_response(call.header, std::move(produce.response));
    // Only a closed connection makes such a producer refresh its metadata.
    if (produce.first_error)
      return in_context(*produce.first_error, "a Kafka Produce request with acks=0 failed");
    return rpc::Payload();
  }

  // Returns false, and sets the first error, if the request is malformed.
  bool decode_and_plan(const KafkaCall& call, const Slice& message, KafkaProduce& produce,
                       BatchOrder::Request& order) {
    auto request = kafka::decode<ProduceRequest>(call.header.key, call.header.version, message);
    if (request.ok()) {
      plan(call, *request, message.data() - call.header.client_id.size(), produce, order);
    } else {
      produce.first_error = request.error();
    }
    return request.ok();
  }

  // The request's bytes from `unused` on have been decoded, so all but the batches may be overwritten.
  void plan(const KafkaCall& call, ProduceRequest& request, const uint8_t* unused, KafkaProduce& produce,
            BatchOrder::Request& order) {
    produce.wants_response = request.acks != 0;
    produce.transactional_id = std::move(request.transactional_id);
    const Status valid = check_produce_request(call, request, produce.terms);
    for (ProduceRequest::Topic& sent : request.topics) {
      const Result<Topic> topic = valid.ok() ? writable_topic(call, sent.name) : valid.error();
      if (topic.ok() && topic->is_provisional()) produce.provisional.push_back(*topic);
      auto& partitions =
          produce.response.topics.emplace_back(ProduceResponse::Topic{std::move(sent.name)}).partitions;
      for (ProduceRequest::Partition& partition : sent.partitions) {
        ProduceTarget target{produce.response.topics.size() - 1, partitions.size()};
        target.ordinal = order.size();
        target.rank = order.add(sequenced_batch(produce.response.topics.back().name, partition));
        partitions.push_back({partition.index});
        const Slice& records = partition.records.bytes;
        const Result<model::TableBucket> bucket =
            topic.ok() ? topic->partition(partition.index) : topic.error();
        if (!bucket.ok()) {
          fail(call, produce, target, bucket.error());
          continue;
        }
        target.bucket = *bucket;
        produce.targets.push_back(target);
        const model::TopicOptions& options = topic->table->options.topic;
        partitions.back().log_start_offset = options.start_offset(bucket->bucket).value;
        const size_t headroom = records.empty() ? 0 : static_cast<size_t>(records.data() - unused);
        if (!records.empty()) unused = records.data() + records.size();
        const model::Timestamp now = services_.now();
        if (options.log_append_time) partitions.back().append_time_ms = now.value;
        produce.checks.add(records, headroom, produce_rules(options, now));
      }
    }
  }

  static bool has_one_plain_batch(KafkaProduce& produce) {
    const std::vector<Result<kafka::ProducedBatch>>& batches = produce.checks.results();
    return batches.size() == 1 && batches[0].ok() && !batches[0]->is_transactional;
  }

  // Most requests have one batch, which needs none of the lists that several do.
  Task<Result<replica::AppendAnswer>> append_only_batch(const KafkaCall& call, KafkaProduce& produce) {
    const ProduceTarget& target = produce.targets[0];
    TopicAppend part{target.bucket, std::move(produce.checks.results()[0]->stored), produce.terms,
                     target.rank};
    return on_owner(services_, call.context, std::move(part), append_to_topic);
  }

  // Leaves one target for each part.
  template <class Part>
  std::vector<Part> take_valid_parts(const KafkaCall& call, KafkaProduce& produce) {
    for (auto& [position, record] : produce.checks.invalid_records()) {
      const ProduceTarget& target = produce.targets[position];
      produce.response.topics[target.topic].partitions[target.partition].record_errors.push_back(
          {record.index, std::move(record.reason)});
    }
    std::vector<Part> parts;
    parts.reserve(produce.targets.size());
    for (size_t i = 0; i < produce.targets.size(); ++i) {
      const ProduceTarget target = produce.targets[i];
      Result<kafka::ProducedBatch>& batch = produce.checks.results()[i];
      if (batch.ok() && batch->is_transactional && !produce.transactional_id) {
        batch = kafka::error(kafka::Code::kTransactionalIdAuthorizationFailed,
                             "a batch is transactional, but its request has no transactional ID");
      }
      if (!batch.ok()) {
        fail(call, produce, target, batch.error());
        continue;
      }
      produce.targets[parts.size()] = target;
      parts.push_back(Part{TopicAppend{target.bucket, std::move(batch->stored), produce.terms, target.rank}});
      if constexpr (std::is_same_v<Part, AdmittedAppend>) {
        if (batch->is_transactional) parts.back().producer = model::Producer::of(batch->writer);
      }
    }
    produce.targets.resize(parts.size());
    return parts;
  }

  // The batches enter their shards' queues as soon as the task starts.
  [[gnu::noinline]] Task<Appended> append(const KafkaCall& call, KafkaProduce& produce) {
    return on_owners(services_, call.context, take_valid_parts<TopicAppend>(call, produce), append_to_topic);
  }

  // The connection's later requests wait until this one has been validated, its transaction's coordinator has
  // admitted it, and its appends have started.
  [[gnu::noinline]] Task<Appended> append_in_turn(const KafkaCall& call, KafkaProduce& produce) {
    const rpc::ConnectionId connection = call.context.connection->id;
    Queue& queue = queues_.try_emplace(connection, services_.loop()).first->second;
    ++queue.requests;
    auto turn = co_await queue.turns.next();
    while (!produce.checks.done()) {
      // One step per shard at a time bounds the memory, and lets connections alternate.
      const auto pool_turn = co_await pool_turns_.next();
      // A few small requests can queue minutes of work, which must not delay a shutdown.
      if (call.shard.scope.stopping()) produce.checks.give_up(Services::stopping());
      if (call.context.deadline.passed(services_.loop()))
        produce.checks.give_up(
            make_error(ErrorCode::kRequestTimeOut, "timed out validating the batch; retry"));
      if (produce.checks.done()) break;
      auto step = [checks = std::move(produce.checks)]() mutable {
        checks.run_at_least_one(kBytesCheckedAtOnce);
        return std::move(checks);
      };
      produce.checks = co_await async::run_on(services_.runtime().pool(), services_.loop(), std::move(step));
    }
    std::vector<AdmittedAppend> parts = take_valid_parts<AdmittedAppend>(call, produce);
    if (produce.transactional_id) co_await admit_to_transaction(call, *produce.transactional_id, parts);
    auto appending =
        async::start(services_.loop(), on_owners(services_, call.context, std::move(parts), append_admitted));
    turn.end();
    if (--queue.requests == 0) queues_.erase(connection);
    co_return co_await appending.join();
  }

  void record_all(const KafkaCall& call, KafkaProduce& produce, Appended appended,
                  BatchOrder::Request& order) {
    for (size_t i = 0; i < appended.size(); ++i)
      record(call, produce, produce.targets[i], std::move(appended[i]), order);
  }

  void record(const KafkaCall& call, KafkaProduce& produce, const ProduceTarget& target,
              Result<replica::AppendAnswer> appended, BatchOrder::Request& order) {
    ProduceResponse::Partition& partition =
        produce.response.topics[target.topic].partitions[target.partition];
    order.settle(target.ordinal, appended);
    if (appended.ok()) {
      partition.base_offset = appended->base_offset.value;
      return;
    }
    fail(call, produce, target, services_.metadata().with_table_name(appended.error(), target.bucket.table));
    if (partition.error == kafka::Code::kNotLeaderOrFollower)
      name_current_leader(call, target.bucket, partition, produce.response);
  }

  void fail(const KafkaCall& call, KafkaProduce& produce, const ProduceTarget& target, const Error& error) {
    ProduceResponse::Topic& topic = produce.response.topics[target.topic];
    ProduceResponse::Partition& partition = topic.partitions[target.partition];
    partition.error = errors_.report(call, topic.name, partition.index, error);
    partition.message = error.message;
    partition.append_time_ms = -1;
    if (!produce.first_error) produce.first_error = error;
  }

  struct Queue {
    explicit Queue(async::EventLoop& loop) : turns(loop) {}
    async::Turns turns;
    size_t requests = 0;
  };

  Services& services_;
  PartitionErrors errors_;
  RawBuffer scratch_;
  async::Turns pool_turns_;
  std::map<rpc::ConnectionId, Queue>
      queues_;  // of connections with a request on the pool or at a coordinator
};

}  // namespace

void serve_kafka_produce(KafkaShard& shard) {
  shard.dispatcher.on_frame(ProduceRequest::kKey, [handler = std::make_shared<ProduceHandler>(shard)](
                                                      KafkaCall call, Slice message) {
    return handler->serve(std::move(call), std::move(message));
  });
}

}  // namespace strom::server
