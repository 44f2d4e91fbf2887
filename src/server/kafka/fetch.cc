// Fetch: whole batches of many partitions, or a wait until there are some. It reads as FETCH_LOG does, and
// remote segments come through the server. In a fetch session (KIP-227), requests and responses name only
// the partitions that have changed. Format: docs/formats/kafka.md.
#include "kafka/messages/fetch.h"

#include <algorithm>

#include "kafka/gap_batches.h"
#include "server/core/costs.h"
#include "server/kafka/kafka_shard.h"
#include "server/kafka/partition_errors.h"
#include "server/kafka/partition_reader.h"
#include "server/kafka/read_replicas.h"
#include "server/kafka/requests.h"
#include "server/tablet/fetch_reader.h"
#include "server/tablet/fetch_tally.h"
#include "server/tablet/session_reader.h"

namespace strom::server {

using async::Task;
using kafka::FetchRequest;
using kafka::FetchResponse;

namespace {

// Clients accept responses of about 100 MB by default.
constexpr int32_t kMaxFetchBytes = 55 << 20;
// The session epochs of a full request: it opens a session, or wants none.
constexpr int32_t kOpeningEpoch = 0;
constexpr int32_t kSessionlessEpoch = -1;

// One request, with a table of `read` for each of its topics.
struct KafkaFetch {
  FetchResponse response;
  rpc::FetchLogRequest read;
  std::vector<std::vector<size_t>> places;  // in the response's topic, by table and bucket of `read`
  size_t buckets = 0;                       // of `read`
  bool has_errors = false;
  std::string rack = {};  // of the consumer
  size_t min_bytes = 0;
  async::Deadline until = {};
  uint64_t access_generation = 0;  // before its topics were authorized
  bool reads_committed = false;
  std::vector<model::TableId> provisional_topics = {};
};

bool has_topic_ids(const KafkaCall& call) { return call.header.version >= FetchRequest::kTopicIdVersion; }

template <class Named>
Result<Topic> fetched_topic(const KafkaCall& call, const Named& named) {
  return has_topic_ids(call) ? call.topic_by_id(named.id) : call.topic(named.name);
}

// After a response that has only an empty batch, kafka-go goes back to offset 1. Its reader uses no later
// version than 10, and no leader epochs. librdkafka doubles its fetch size, and finally reports an error.
Buffer replacement_of_empty_batch(const KafkaCall& call, const FetchPartAnswer& done) {
  if (call.header.version <= 10 && !done.part.leader_epoch) {
    if (done.part.from > model::Offset(0)) return kafka::filled_gap_batch(done.part.from, done.read_end);
    return {};
  }
  Buffer marker;
  const auto take_first = [&](const Slice& part) {
    if (marker.empty()) marker = kafka::marker_gap_batch(part.view(), done.read_end);
  };
  done.answer.records->visit(take_first, [](const async::FileRange&) {});
  return marker;
}

void replace_empty_batch(const KafkaCall& call, FetchPartAnswer& done) {
  if (done.bytes() != kafka::kBatchHeaderBytes) return;
  if (Buffer batch = replacement_of_empty_batch(call, done); !batch.empty())
    done.answer.records = rpc::Payload(Slice::own(std::move(batch)));
}

// Whether more data may come soon enough to be worth waiting for.
bool should_wait(const KafkaFetch& fetch, const FetchPartAnswers& answers) {
  size_t bytes = 0;
  bool can_grow = false;
  for (const FetchPartAnswer& part : answers) {
    if (part.answer.error || part.answer_full || part.read_replica) return false;
    bytes += part.available();
    can_grow = can_grow || !part.held_back;
  }
  return bytes < fetch.min_bytes && can_grow && answers.size() == fetch.buckets;
}

// Whatever keeps a follower from serving, the leader may not have that problem. The Java consumer returns to
// it because of the error, but librdkafka stays with a follower until it is given another read replica.
void send_back_to_leader(const KafkaCall& call, const FetchPart& part, FetchResponse::Partition& partition) {
  if (part.rack_reader == nullptr) return;
  if (const auto leader = other_leading_broker(call, part.key)) {
    partition.error = kafka::Code::kNotLeaderOrFollower;
    partition.preferred_replica = leader->value;
  }
}

// `records` has those of the response's partitions, in order.
rpc::Payload fetch_frame(const kafka::RequestHeader& header, FetchResponse& response,
                         const std::vector<rpc::Payload>& records) {
  size_t external = 0;
  for (const rpc::Payload& batches : records) external += batches.size();
  kafka::Codec codec = kafka::begin_response(header);
  codec(response);
  STROM_CHECK(codec.gaps().size() == records.size());
  const Slice fields = kafka::finish_frame(codec, external);
  rpc::Payload frame;
  size_t sent = 0;
  for (size_t i = 0; i < records.size(); ++i) {
    frame.add(fields.sub(sent, codec.gaps()[i] - sent));
    frame.add(records[i]);
    sent = codec.gaps()[i];
  }
  frame.add(fields.sub(sent, fields.size() - sent));
  return frame;
}

// After any such error, a client sends a full request.
rpc::Response session_error(const KafkaCall& call, kafka::Code code) {
  return kafka::encode_response(call.header, FetchResponse{.error = code});
}

// A topic that has yielded its name to a table stays idle, so no read would show that.
bool has_yielded_topic(const KafkaCall& call, FetchSession& session) {
  bool has_yielded = false;
  std::erase_if(session.provisional_topics(), [&](model::TableId table) {
    const std::optional<Topic> topic = call.shard.topics.resolve(table);
    has_yielded = has_yielded || !topic;
    return !topic || !topic->is_provisional();
  });
  return has_yielded;
}

kafka::Code check_session(const KafkaCall& call, const FetchRequest& request) {
  const auto session = FetchSession::find(call.context, request.session_id);
  if (session == nullptr) return kafka::Code::kFetchSessionIdNotFound;
  if (request.session_epoch != session->epoch() + 1) return kafka::Code::kInvalidFetchSessionEpoch;
  if (session->kafka_mode().has_topic_ids != has_topic_ids(call))
    return kafka::Code::kFetchSessionTopicIdError;
  // The session would not read its idle partitions again.
  if (session->kafka_mode().reads_committed != (request.isolation_level == FetchRequest::kReadCommitted))
    return kafka::Code::kFetchSessionIdNotFound;
  return has_yielded_topic(call, *session) ? kafka::Code::kFetchSessionIdNotFound : kafka::Code::kNone;
}

int32_t unused_session_id(const KafkaCall& call) {
  while (true) {
    const auto id = static_cast<int32_t>(call.services().runtime().random() % INT32_MAX) + 1;
    if (FetchSession::find(call.context, id) == nullptr) return id;
  }
}

// Opens or continues a session. Returns null if there is no room for it. A session holds buckets, so
// a request with a partition that is missing or denied gets none either.
std::shared_ptr<FetchSession> join_session(const KafkaCall& call, const FetchRequest& request,
                                           KafkaFetch& fetch) {
  if (fetch.has_errors) return nullptr;
  const bool is_incremental = request.session_epoch != kOpeningEpoch;
  rpc::FetchLogRequest read = fetch.read;
  std::erase_if(read.tables, [](const auto& table) { return table.buckets.empty(); });
  read.session = {.id = is_incremental ? request.session_id : unused_session_id(call),
                  .epoch = request.session_epoch,
                  .is_incremental = is_incremental};
  for (const FetchRequest::ForgottenTopic& forgotten : request.forgotten) {
    const Result<Topic> topic = fetched_topic(call, forgotten);
    if (!is_incremental || !topic.ok()) continue;
    for (const int32_t index : forgotten.partitions)
      read.session.forgotten.push_back({topic->table->table_id, std::nullopt, model::BucketId(index)});
  }
  std::shared_ptr<FetchSession> session = FetchSession::join(call.services(), call.context, read);
  if (session == nullptr) return nullptr;
  session->set_kafka_mode({.has_topic_ids = has_topic_ids(call), .reads_committed = fetch.reads_committed});
  session->provisional_topics().insert(fetch.provisional_topics.begin(), fetch.provisional_topics.end());
  fetch.read = std::move(read);
  return session;
}

// Makes the response list the partitions of `answers`, which are ordered by bucket. Returns false if one of
// their topics has been deleted, or may no longer be read.
bool list_partitions(const KafkaCall& call, KafkaFetch& fetch, FetchPartAnswers& answers) {
  fetch.response.topics.clear();
  fetch.places.clear();
  for (size_t i = 0; i < answers.size(); ++i) {
    FetchPart& part = answers[i].part;
    if (i == 0 || answers[i - 1].part.key.table != part.key.table) {
      const std::optional<Topic> topic = call.shard.topics.resolve(part.key.table);
      if (!topic || !call.topic(topic->name).ok()) return false;
      fetch.response.topics.push_back({.name = topic->name, .id = topic->id});
      fetch.places.emplace_back();
    }
    part.table = fetch.places.size() - 1;
    part.bucket = fetch.places.back().size();
    part.turn = i;
    fetch.places.back().push_back(part.bucket);
    fetch.response.topics.back().partitions.push_back({part.key.bucket.value});
  }
  return true;
}

class KafkaFetchHandler {
 public:
  explicit KafkaFetchHandler(KafkaShard& shard)
      : services_(shard.services),
        committed_(shard.services, fetch_partition),
        uncommitted_(shard.services, fetch_uncommitted),
        errors_(shard, kafka::ApiKey::kFetch, 6) {}

  Task<rpc::Response> serve(KafkaCall call, FetchRequest request) {
    const bool is_full = request.session_epoch == kOpeningEpoch || request.session_epoch == kSessionlessEpoch;
    if (is_full) {
      FetchSession::close(call.context, request.session_id);
    } else if (const kafka::Code code = check_session(call, request); code != kafka::Code::kNone) {
      co_return session_error(call, code);
    }
    KafkaFetch fetch = plan(call, request);
    const auto session =
        request.session_epoch == kSessionlessEpoch ? nullptr : join_session(call, request, fetch);
    if (session != nullptr) co_return co_await serve_in_session(call, fetch, *session);
    if (is_full) co_return co_await serve_alone(call, fetch);
    FetchSession::close(call.context, request.session_id);
    co_return session_error(call, kafka::Code::kFetchSessionIdNotFound);
  }

 private:
  // Those of one isolation level.
  struct Readers {
    Readers(Services& services, ReadBucket read) : alone(services, read), in_session(services, read) {}
    FetchReader alone;
    SessionReader in_session;
  };

  Readers& readers(const KafkaFetch& fetch) { return fetch.reads_committed ? committed_ : uncommitted_; }

  Task<rpc::Response> serve_in_session(const KafkaCall& call, KafkaFetch& fetch, FetchSession& session) {
    const auto id = static_cast<int32_t>(fetch.read.session.id);
    if (session.size() == 0) {
      FetchSession::close(call.context, id);
      co_return kafka::encode_response(call.header, FetchResponse{});
    }
    auto answers = co_await readers(fetch).in_session.read(call.context, session, fetch.read,
                                                           {.min_bytes = fetch.min_bytes,
                                                            .until = fetch.until.at,
                                                            .errors_end_wait = true,
                                                            .rack_reader = rack_reader_of(call, fetch.rack)});
    if (!answers.ok()) co_return std::move(answers).error();
    if (session.is_closed() || !list_partitions(call, fetch, *answers)) {
      FetchSession::close(call.context, id);
      co_return session_error(call, kafka::Code::kFetchSessionIdNotFound);
    }
    fetch.response.session_id = id;
    co_return respond(call, fetch, *answers);
  }

  Task<rpc::Response> serve_alone(const KafkaCall& call, KafkaFetch& fetch) {
    const rpc::RequestContext& context = call.context;
    const std::vector<FetchFilters::Filter> no_filters(fetch.read.tables.size());
    const auto rack_reader = rack_reader_of(call, fetch.rack);
    bool is_last = fetch.has_errors || fetch.min_bytes == 0;
    FetchTally tally;
    while (true) {
      // The last read asks every shard, so a response that is short of min_bytes is never out of date.
      is_last = is_last || fetch.until.passed(services_.loop());
      if (is_last) tally = {};
      auto answers = co_await readers(fetch).alone.read(context, fetch.read, no_filters, 0, !is_last,
                                                        rack_reader, {}, &tally);
      if (!answers.ok()) co_return std::move(answers).error();
      is_last = is_last || !should_wait(fetch, *answers);
      if (is_last && tally.is_counting()) continue;
      if (is_last) co_return respond(call, fetch, *answers);
      std::vector<replica::FetchPosition> positions;
      for (FetchPartAnswer& part : *answers) {
        positions.push_back({part.part.key, std::max(part.next, part.high_watermark)});
        tally.add(part);
      }
      answers->clear();
      context.memory->release();
      is_last = !co_await services_.tablet().waits.wait(std::move(positions), fetch.until);
    }
  }

  KafkaFetch plan(const KafkaCall& call, const FetchRequest& request) {
    KafkaFetch fetch{
        .read = {.max_bytes = std::clamp(request.max_bytes, 1, kMaxFetchBytes), .read_through = true},
        .rack = request.rack,
        .access_generation = call.access().generation(),
        .reads_committed = request.isolation_level == FetchRequest::kReadCommitted};
    fetch.min_bytes = static_cast<size_t>(std::clamp(request.min_bytes, 0, fetch.read.max_bytes));
    fetch.until =
        call.context.deadline.earlier(services_.loop().now() + Millis(std::max(request.max_wait_ms, 0)));
    for (const FetchRequest::Topic& asked : request.topics) {
      const Result<Topic> topic = fetched_topic(call, asked);
      fetch.response.topics.push_back({.name = topic.ok() ? topic->name : asked.name, .id = asked.id});
      auto& partitions = fetch.response.topics.back().partitions;
      std::vector<size_t>& places = fetch.places.emplace_back();
      rpc::FetchLogRequest::Table& table = fetch.read.tables.emplace_back();
      if (topic.ok()) table = {.table = topic->table->table_id, .reader_schema = topic->table->schema_id};
      if (topic.ok() && topic->is_provisional()) fetch.provisional_topics.push_back(table.table);
      for (const FetchRequest::Partition& partition : asked.partitions) {
        Result<model::TableBucket> bucket = topic.ok() ? topic->partition(partition.index) : topic.error();
        if (bucket.ok() && partition.offset < 0)
          bucket = make_error(ErrorCode::kLogOffsetOutOfRange, "offset {} is negative", partition.offset);
        if (!bucket.ok()) {
          partitions.push_back(
              {partition.index, errors_.report(call, asked.name, partition.index, bucket.error())});
          fetch.has_errors = true;
          continue;
        }
        places.push_back(partitions.size());
        // This error remains only if the bucket's shard is stopping.
        partitions.push_back({partition.index, kafka::Code::kNotLeaderOrFollower});
        // The first batch comes whatever the limit is.
        table.buckets.push_back({.bucket = bucket->bucket,
                                 .fetch_offset = model::Offset(partition.offset),
                                 .max_fetch_bytes = std::max(partition.max_bytes, 1)});
        if (partition.leader_epoch >= 0)
          table.buckets.back().leader_epoch = model::LeaderEpoch(partition.leader_epoch);
        ++fetch.buckets;
      }
    }
    return fetch;
  }

  rpc::Payload respond(const KafkaCall& call, KafkaFetch& fetch, FetchPartAnswers& answers) {
    std::ranges::sort(answers, {}, [](const FetchPartAnswer& done) { return done.part.turn; });
    std::vector<rpc::Payload> records;
    for (FetchPartAnswer& done : answers) {
      FetchResponse::Topic& topic = fetch.response.topics[done.part.table];
      FetchResponse::Partition& partition = topic.partitions[fetch.places[done.part.table][done.part.bucket]];
      // A grant may have been revoked during the wait.
      if (call.access().generation() != fetch.access_generation) {
        if (const Result<Topic> readable = call.topic(topic.name); !readable.ok())
          done.answer.error = readable.error();
      }
      if (done.answer.error) {
        partition.error = errors_.report(call, topic.name, partition.index, *done.answer.error);
        send_back_to_leader(call, done.part, partition);
        if (partition.error == kafka::Code::kNotLeaderOrFollower ||
            partition.error == kafka::Code::kFencedLeaderEpoch)
          partition.current_leader = known_leader(call, done.part.key);
        continue;
      }
      partition.error = kafka::Code::kNone;
      partition.high_watermark = done.high_watermark.value;
      partition.last_stable_offset = done.last_stable.value;
      if (fetch.reads_committed) partition.aborted.emplace();
      partition.log_start_offset = done.answer.log_start_offset.value_or(model::Offset(-1)).value;
      if (done.read_replica) partition.preferred_replica = done.read_replica->value;
      replace_empty_batch(call, done);
      partition.records.external = done.bytes();
      if (done.bytes() == 0) continue;
      for (const replica::AbortedStart& aborted : done.aborted)
        partition.aborted->push_back({aborted.producer_id, aborted.first.value});
      replica::Traffic& traffic = *services_.tablet().replicas.traffic().of(done.part.key.table);
      traffic.bytes_out += static_cast<int64_t>(done.bytes());
      traffic.rows_out += done.rows;
      racks_.sent_to_client(fetch.rack, done.bytes());
      records.push_back(*std::move(done.answer.records));
    }
    return fetch_frame(call.header, fetch.response, records);
  }

  Services& services_;
  Readers committed_;
  Readers uncommitted_;
  PartitionErrors errors_;
  RackTraffic racks_{services_};
};

}  // namespace

void serve_kafka_fetch(KafkaShard& shard) {
  shard.dispatcher.on_frame(FetchRequest::kKey, [handler = std::make_shared<KafkaFetchHandler>(shard)](
                                                    KafkaCall call, Slice message) {
    auto request = kafka::decode<FetchRequest>(call.header.key, call.header.version, std::move(message));
    if (!request.ok())
      return async::ready<rpc::Response>(KafkaDispatcher::invalid(call.header, request.error()));
    return handler->serve(std::move(call), *std::move(request));
  });
}

}  // namespace strom::server
