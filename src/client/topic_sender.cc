#include "client/topic_sender.h"

#include <algorithm>

#include "client/source_sender.h"
#include "rpc/messages/mirror_batch.h"
#include "rpc/typed.h"
#include "rpc/yield.h"

namespace strom::client {

using async::Deadline;
using async::Task;
using model::BucketId;
using model::Offset;

namespace {

// A larger batch has a request of its own.
constexpr size_t kTopicRequestBytes = 4 << 20;
constexpr size_t kTopicRequestBatches = 1000;
constexpr int kTopicRequestsPerServer = 8;

bool fits_topic_request(size_t bytes, size_t batches, size_t added) {
  return batches == 0 || (batches < kTopicRequestBatches && bytes + added <= kTopicRequestBytes);
}

}  // namespace

TopicSender::TopicSender(Connection& connection, const model::TableInfo& table, TopicWriterOptions options)
    : connection_(connection),
      table_(table),
      options_(std::move(options)),
      backoff_(connection.options().retry),
      settled_(connection.loop()),
      scope_(connection.loop()) {}

Error TopicSender::fail(const Error& error) {
  if (!failure_) failure_ = in_context(error, "failed to write to topic {}", table_.options.topic.name);
  scope_.request_stop();
  // Other writers share the memory. A request in flight has references of its own.
  for (Lane& lane : lanes_) {
    for (const Batch& batch : lane.batches) options_.memory->resize(batch.memory, 0);
    lane.batches.clear();
  }
  ready_.clear();
  settled_.notify_all();
  options_.memory->freed().notify_all();
  return *failure_;
}

Result<Offset> TopicSender::stored_end(BucketId bucket, const BucketSources& stored) const {
  const Offset end = mirrored_end(table_, bucket, stored);
  if (stored.log_end <= end) return end;
  return make_error(kSourceTargetLost, "partition {} has records of clients at the offsets {} to {}", bucket,
                    end, stored.log_end - 1);
}

Result<Offset> TopicSender::verified_end(BucketId bucket, const BucketSources& stored,
                                         Offset expected) const {
  const Offset end = mirrored_end(table_, bucket, stored);
  if (end >= expected && stored.loss_epoch == lane(bucket).loss_epoch) return end;
  return make_error(kSourceMustReplay,
                    "partition {} was recovered and may have lost records; it ends at offset {}, expected {}",
                    bucket, end, expected);
}

Status TopicSender::add_lanes(const TablePositions& stored) {
  for (size_t i = 0; i < lanes_.size(); ++i) {
    if (lanes_[i].end() == Offset(0))
      lanes_[i].committed = table_.options.topic.start_offset(BucketId(static_cast<int32_t>(i)));
  }
  for (size_t i = lanes_.size(); i < stored.buckets.size(); ++i) {
    const Offset end = STROM_TRY(stored_end(BucketId(static_cast<int32_t>(i)), stored.buckets[i]));
    lanes_.push_back({end, stored.buckets[i].loss_epoch});
  }
  return {};
}

void TopicSender::push(BucketId bucket, Batch batch) {
  Lane& lane = lane_of(bucket);
  STROM_CHECK(!failure_ && batch.end > lane.end(), "a batch of bucket {} ends at offset {}, not after {}",
              bucket, batch.end, lane.end());
  if (lane.batches.empty() && !lane.is_sent) ready_.push_back(bucket);
  options_.memory->resize(0, batch.memory);
  lane.batches.push_back(std::move(batch));
  wake();
}

void TopicSender::pop(Lane& lane) {
  lane.committed = lane.batches.front().end;
  lane.failing_since.reset();
  options_.memory->resize(lane.batches.front().memory, 0);
  lane.batches.pop_front();
}

void TopicSender::wake() {
  if (dispatches_ || ready_.empty()) return;
  dispatches_ = true;
  scope_.spawn(dispatch());
}

Task<void> TopicSender::dispatch() {
  co_await rpc::Yield{scope_.loop()};
  const auto placement = co_await connection_.placement({table_.path, std::nullopt}, table_.table_id,
                                                        scope_.deadline_after(options_.delivery_timeout));
  dispatches_ = false;
  if (placement.ok()) {
    start_requests(**placement);
  } else {
    (void)fail(placement.error());
  }
}

// A bucket whose leader has enough requests stays ready, and the end of one of them wakes the dispatcher.
void TopicSender::start_requests(const Placement& placement) {
  std::list<Request> requests;
  std::map<model::ServerId, Request*> newest;
  for (auto bucket = ready_.begin(); bucket != ready_.end();) {
    const std::optional<model::ServerId> leader = placement.leader(*bucket);
    const model::ServerId server = leader.value_or(model::kNoServer);
    Request*& request = newest[server];
    const size_t first = lane(*bucket).batches.front().bytes.size();
    if (request == nullptr || !fits_topic_request(request->bytes, request->message.buckets.size(), first)) {
      if (in_flight_[server] == kTopicRequestsPerServer) {
        ++bucket;
        continue;
      }
      ++in_flight_[server];
      request = &requests.emplace_back(Request{leader});
    }
    add_to(*request, *bucket);
    bucket = ready_.erase(bucket);
  }
  for (Request& request : requests) scope_.spawn(deliver(std::move(request)));
}

// If the leader refuses one batch of a bucket, the later ones do not begin at the end of its log.
void TopicSender::add_to(Request& request, BucketId bucket) {
  Lane& lane = lane_of(bucket);
  lane.is_sent = true;
  request.buckets.push_back(bucket);
  Offset base = lane.committed;
  for (const Batch& batch : lane.batches) {
    if (!fits_topic_request(request.bytes, request.message.buckets.size(), batch.bytes.size())) break;
    rpc::Payload records(Slice::own(rpc::MirrorLead{batch.end, options_.ages_by_arrival}.encode()));
    records.add(batch.bytes);
    request.bytes += batch.bytes.size();
    const model::SourceCondition condition{.follows = model::SourcePosition(base.value),
                                           .loss_epoch = lane.loss_epoch,
                                           .mirror = options_.mirror};
    request.message.buckets.push_back({.bucket = bucket, .records = std::move(records), .source = condition});
    base = batch.end;
  }
}

Task<void> TopicSender::deliver(Request request) {
  Refusals refusals = co_await send(request);
  --in_flight_[request.leader.value_or(model::kNoServer)];
  for (const BucketId bucket : request.buckets) {
    if (!refusals.contains(bucket)) release(bucket);
  }
  wake();
  settled_.notify_all();
  if (refusals.empty()) {
    backoff_.reset();
    co_return;
  }
  connection_.metadata().forget({table_.path, std::nullopt});
  for (const auto& [bucket, refusal] : refusals) {
    if (failure_) co_return;
    if (const Status recovered = co_await recover(bucket, refusal); !recovered.ok())
      (void)fail(recovered.error());
  }
  settled_.notify_all();
  co_await connection_.pause(pause_after(refusals.begin()->second.code, backoff_, connection_.random()),
                             scope_.until_stopped());
  for (const auto& entry : refusals) release(entry.first);
  wake();
}

// Removes the batches that were acknowledged, and returns the first error of each other bucket.
Task<TopicSender::Refusals> TopicSender::send(Request& request) {
  const Deadline deadline = connection_.attempt(scope_.until_stopped());
  std::vector<BucketId> sent;
  sent.reserve(request.message.buckets.size());
  for (const rpc::ProduceLogRequest::Bucket& part : request.message.buckets) sent.push_back(part.bucket);
  request.message.acks = -1;
  request.message.table = table_.table_id;
  request.message.timeout = connection_.server_timeout();
  Result<Channel> channel = Error{ErrorCode::kLeaderNotAvailable, "the partition has no leader"};
  if (request.leader) channel = co_await connection_.metadata().server(*request.leader, deadline);
  Result<rpc::ProduceLogResponse> response = Error{ErrorCode::kNetwork, "the response lacks a partition"};
  if (!channel.ok()) {
    response = channel.error();
  } else if (auto called = co_await rpc::call_as<rpc::ProduceLogResponse>(
                 **channel, rpc::ApiKey::kProduceLog, std::move(request.message), deadline);
             !called.ok() || called->buckets.size() == sent.size()) {
    response = std::move(called);
  }
  request.message = {};
  Refusals refusals;
  for (size_t i = 0; i < sent.size() && !failure_; ++i) {
    if (!response.ok()) {
      refusals.try_emplace(sent[i], response.error());
    } else if (const std::optional<Error>& error = response->buckets[i].error) {
      refusals.try_emplace(sent[i], *error);
    } else if (!refusals.contains(sent[i])) {
      Lane& lane = lane_of(sent[i]);
      totals_.rows_written += static_cast<uint64_t>(lane.batches.front().records);
      totals_.bytes_written += lane.batches.front().bytes.size();
      pop(lane);
    }
  }
  co_return refusals;
}

// Succeeds if the bucket's batches are to be sent again.
Task<Status> TopicSender::recover(BucketId bucket, Error refusal) {
  if (refusal.code != ErrorCode::kOutOfOrderSequence && !may_pass(refusal.code)) co_return refusal;
  retry_reason_ = refusal.message;
  const async::Instant since = lane(bucket).failing_since.value_or(scope_.loop().now());
  lane_of(bucket).failing_since = since;
  const Deadline deadline{since + options_.delivery_timeout, &scope_.stop_source()};
  if (deadline.passed(scope_.loop())) {
    co_return make_error(ErrorCode::kRequestTimeOut, "delivery to partition {} timed out: {}", bucket,
                         refusal.message);
  }
  if (refusal.code != ErrorCode::kOutOfOrderSequence) co_return Status();
  // A refusal says nothing that is committed, so the end is read before any batch is skipped.
  const SourceTarget target{{table_.path, std::nullopt}, table_.table_id};
  const BucketSources stored =
      STROM_CO_TRY(co_await read_bucket_positions(connection_, target, bucket, deadline));
  STROM_CO_TRY(status());
  Lane& lane = lane_of(bucket);
  STROM_CO_TRY(stored_end(bucket, stored));
  const Offset end = STROM_CO_TRY(verified_end(bucket, stored, lane.committed));
  while (!lane.batches.empty() && lane.batches.front().end <= end) {
    totals_.rows_skipped += static_cast<uint64_t>(lane.batches.front().records);
    pop(lane);
  }
  if (lane.committed == end) co_return Status();
  co_return make_error(kSourceMustReplay, "another writer has continued partition {} up to offset {}", bucket,
                       end);
}

void TopicSender::release(BucketId bucket) {
  Lane& lane = lane_of(bucket);
  lane.is_sent = false;
  if (!lane.batches.empty()) ready_.push_back(bucket);
}

Error TopicSender::timed_out() const {
  const bool is_failing =
      std::ranges::any_of(lanes_, [](const Lane& lane) { return lane.failing_since.has_value(); });
  return make_error(ErrorCode::kRequestTimeOut, "timed out waiting for the writes to topic {}{}",
                    table_.options.topic.name, is_failing ? ": " + retry_reason_ : "");
}

Task<Status> TopicSender::wait_for_room(Deadline deadline) {
  if (!options_.memory->full()) co_return status();
  while (!failure_ && !options_.memory->has_room()) {
    if (co_await options_.memory->freed().wait(deadline) != async::WaitResult::kReady) co_return timed_out();
  }
  co_return status();
}

Task<Status> TopicSender::flush(Deadline deadline) {
  std::vector<Offset> ends;
  ends.reserve(lanes_.size());
  for (const Lane& lane : lanes_) ends.push_back(lane.end());
  for (size_t i = 0; i < ends.size(); ++i) {
    while (!failure_ && lanes_[i].committed < ends[i]) {
      if (co_await settled_.wait(deadline) != async::WaitResult::kReady) co_return timed_out();
    }
  }
  co_return status();
}

Task<Result<std::vector<Offset>>> TopicSender::checkpoint(Deadline deadline) {
  STROM_CO_TRY(co_await flush(deadline));
  std::vector<Offset> ends;
  ends.reserve(lanes_.size());
  for (const Lane& lane : lanes_) ends.push_back(lane.committed);
  auto stored = co_await read_source_positions(connection_, table_.path, table_.table_id,
                                               PositionDurability::kFsynced, deadline);
  if (!stored.ok()) co_return may_pass(stored.code()) ? stored.error() : fail(stored.error());
  if (stored->buckets.size() < ends.size()) {
    connection_.metadata().forget({table_.path, std::nullopt});
    co_return make_error(ErrorCode::kLeaderNotAvailable, "the new partitions of topic {} are not known yet",
                         table_.options.topic.name);
  }
  for (size_t i = 0; i < ends.size(); ++i) {
    const Result<Offset> end = verified_end(BucketId(static_cast<int32_t>(i)), stored->buckets[i], ends[i]);
    if (!end.ok()) co_return fail(end.error());
    ends[i] = *end;
  }
  co_return ends;
}

Task<void> TopicSender::close() {
  (void)fail({ErrorCode::kOperationNotAttempted, "the writer is closed"});
  co_await scope_.stop();
}

}  // namespace strom::client
