// LIST_OFFSETS: earliest, latest, or by commit timestamp, for buckets of one table or partition.
#include "async/join.h"
#include "rpc/proto/log.pb.h"
#include "server/convert/names.h"
#include "server/core/handlers.h"
#include "server/tablet/log_questions.h"
#include "server/tablet/record_times.h"
#include "server/tablet/routing.h"

namespace strom::server {

using async::Task;
using model::Offset;

namespace {

enum OffsetType : int32_t {
  kEarliest = 0,
  kLatest = 1,
  kByTimestamp = 2,
  kLeaderStart = 3,
  kKnownCommitted = 1000,  // only for servers
};

struct Question {
  model::TableBucket bucket;
  int32_t type = kEarliest;
  bool follower = false;  // asked by another server: the log's end instead of the watermark
  std::optional<model::Timestamp> timestamp;
  model::Timestamp now;
  RoutingCount routing;
  async::Worker* record_search_pool = nullptr;  // set if a topic is searched by the timestamps of its records
  bool wants_last_row = false;                  // the latest offset must follow a row
};

// The Rust and Python clients end a bounded read only at a row, so they would wait after a marker, or after
// records that compaction has removed. Without remote storage, the log's end is the best that is known.
Task<Offset> offset_after_last_row(std::shared_ptr<replica::Replica> replica) {
  const Offset end = replica->readable_end();
  const model::TableInfo& table = replica->table();
  const bool has_gaps = table.options.topic.compacts || replica->log().transactions().is_used() ||
                        replica->mirror().has_holes(end - 1);
  if (!table.is_topic() || !has_gaps) co_return end;
  const Result<rpc::Payload> last = co_await replica->last_records(1);
  if (!last.ok()) co_return end;
  if (!last->empty())
    co_return format::LogBatchHeader::parse(last->parts().back().view()).value().next_offset();
  const Result<Offset> start = co_await replica->readable_start();
  co_return start.ok() ? *start : end;
}

// Returns the end for readers if no record is that late.
Task<Result<Offset>> offset_at_record_time(std::shared_ptr<replica::Replica> replica, async::Worker& pool,
                                           model::Timestamp time) {
  STROM_CO_TRY(co_await replica->catch_up());
  const Offset end = replica->readable_end();
  const auto deadline = async::Deadline::after(replica->loop(), kRecordSearchTimeout);
  const auto found = STROM_CO_TRY(co_await search_record_times(replica, pool, time, deadline));
  co_return found ? std::min(found->offset, end) : end;
}

Task<Result<Offset>> find_offset(TabletShard& shard, Question question) {
  auto replica = STROM_CO_TRY(shard.replicas.find(question.bucket));
  if (question.follower && question.type == kKnownCommitted && !replica->is_diskless())
    co_return shard.replicas.known_committed(*replica);
  // The end of its log every replica tells: the longest may have to lead.
  const bool own_end = question.follower && question.type == kLatest;
  if (!own_end && !replica->is_leader()) {
    co_return make_error(ErrorCode::kNotLeaderOrFollower,
                         "this server is not the leader of bucket {}; refresh the metadata", question.bucket);
  }
  if (!question.follower) STROM_CO_TRY(check_routing(shard, *replica, question.routing));
  switch (question.type) {
    case kEarliest:
      co_return co_await replica->readable_start();
    case kLatest:
      if (question.follower) co_return replica->log().end_offset();
      STROM_CO_TRY(co_await replica->catch_up());
      if (question.wants_last_row) co_return co_await offset_after_last_row(replica);
      co_return replica->readable_end();
    case kByTimestamp:
      if (!question.timestamp) {
        co_return make_error(ErrorCode::kUnknownServerError,
                             "listing offsets by timestamp requires startTimestamp");
      }
      if (question.record_search_pool != nullptr && replica->table().is_topic())
        co_return co_await offset_at_record_time(replica, *question.record_search_pool, *question.timestamp);
      co_return co_await replica->offset_at(*question.timestamp, question.now);
    case kLeaderStart:
      co_return replica->leader_start();
    default:
      co_return make_error(ErrorCode::kUnknownServerError,
                           "offset type {} is unknown, expected 0 (earliest), 1 (latest), 2 (timestamp) or 3",
                           question.type);
  }
}

Task<Result<Offset>> ask(Services& services, Question question) {
  using coordinator::LogQuestion;
  const size_t owner = services.owner(question.bucket);
  const auto answer = [question, &loop = services.runtime().loop(owner)](TabletShard& shard) {
    if (!question.follower || question.type <= kKnownCommitted ||
        question.type > std::to_underlying(LogQuestion::kIntactLength))
      return find_offset(shard, question);
    return answer_log_question(shard, loop, question.bucket, static_cast<LogQuestion>(question.type),
                               Offset(question.timestamp.value_or(model::Timestamp(0)).value));
  };
  co_return co_await services.tablet(owner, answer, Services::stopping);
}

// For the coordinator, beside the error: the operator may have to elect the longest incomplete log.
Task<std::optional<Offset>> incomplete_end(Services& services, model::TableBucket bucket) {
  co_return co_await services.tablet(
      services.owner(bucket), [bucket](TabletShard& shard) { return shard.replicas.incomplete_end(bucket); },
      std::optional<Offset>());
}

Task<Result<proto::ListOffsetsResponse>> list_offsets(Services& services, rpc::RequestContext context,
                                                      proto::ListOffsetsRequest request) {
  std::vector<Task<Result<Offset>>> tasks;
  for (int32_t bucket : request.bucket_id()) {
    Question question{
        .bucket = {model::TableId(request.table_id()), partition_id(request), model::BucketId(bucket)},
        .type = request.offset_type(),
        .follower = request.follower_server_id() >= 0,
        .timestamp = std::nullopt,
        .now = services.now(),
        .routing = routing_count_of(request)};
    if (request.has_starttimestamp()) question.timestamp = model::Timestamp(request.starttimestamp());
    if (request.by_record_time()) question.record_search_pool = &services.runtime().pool();
    question.wants_last_row = context.connection->client_software == "fluss-rust";
    tasks.push_back(ask(services, std::move(question)));
  }
  auto offsets = co_await async::when_all(services.loop(), std::move(tasks));
  proto::ListOffsetsResponse response;
  for (int i = 0; i < request.bucket_id_size(); ++i) {
    auto* answer = response.add_buckets_resp();
    answer->set_bucket_id(request.bucket_id(i));
    const auto& offset = offsets[static_cast<size_t>(i)];
    if (offset.ok()) {
      answer->set_offset(offset->value);
    } else {
      answer->set_error_code(static_cast<int32_t>(offset.code()));
      answer->set_error_message(
          services.metadata().with_table_name(offset.error(), model::TableId(request.table_id())).message);
      if (request.follower_server_id() < 0 || request.offset_type() != kLatest) continue;
      const model::TableBucket bucket{model::TableId(request.table_id()), partition_id(request),
                                      model::BucketId(request.bucket_id(i))};
      if (const auto end = co_await incomplete_end(services, bucket)) answer->set_offset(end->value);
    }
  }
  co_return response;
}

}  // namespace

void serve_list_offsets(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with<rpc::ApiKey::kListOffsets>(dispatcher, services, list_offsets);
}

}  // namespace strom::server
