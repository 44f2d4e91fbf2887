#include <algorithm>
#include <tuple>

#include "client/batch_sender.h"
#include "client/batch_sender_target.h"
#include "model/table_names.h"

namespace strom::client {

using async::Deadline;
using async::Instant;
using async::Task;

Task<void> BatchSender::run() {
  while (!scope_.stopping() && !failed_) {
    woken_ = false;
    const Instant wake = is_following_ ? Instant::never() : send_what_is_ready();
    if (!woken_) co_await work_.wait(Deadline{wake, &scope_.stop_source()});
  }
}

// Returns when there may be more without anybody saying so.
Instant BatchSender::send_what_is_ready() {
  const Instant now = connection_.loop().now();
  Instant wake = Instant::never();
  std::vector<Request> requests;
  for (Target* target : active_targets_) {
    std::erase_if(target->active, [target](model::BucketId bucket) {
      return target->active_queue(bucket).empty() && !target->active_queue(bucket).filling();
    });
    for (const model::BucketId bucket : target->active) {
      BatchQueue* queue = &target->active_queue(bucket);
      if (!queue->filling() || options_.repeatable) continue;
      // Otherwise small batches pile up whenever responses take longer than a few linger times.
      if (queue->is_window_full()) continue;
      const Instant due = queue->filling_since() + options_.linger;
      if (due <= now) {
        queue->seal();
      } else {
        wake = std::min(wake, due);
      }
    }
    if (collect(*target, requests, wake) || target->locating) continue;
    target->locating = true;
    scope_.spawn(locate(target));
  }
  std::erase_if(active_targets_, [](const Target* target) { return target->active.empty(); });
  for (Request& request : requests) scope_.spawn(send(std::move(request)));
  return wake;
}

// Adds the target's batches that can be sent to the requests. False when a leader is missing.
bool BatchSender::collect(Target& target, std::vector<Request>& requests, Instant& wake) {
  const Instant now = connection_.loop().now();
  bool located = true;
  for (const model::BucketId bucket : target.active) {
    BatchQueue* queue = &target.active_queue(bucket);
    if (queue->empty()) continue;
    // A repeatable batch may fill for any time, so only the caller's deadline limits its delivery.
    const Instant limit = options_.repeatable
                              ? Instant::never()
                              : queue->oldest().first_row + options_.linger + options_.delivery_timeout;
    if (limit <= now && !queue->oldest().on_its_way) {
      fail(target.trouble.value_or(make_error(ErrorCode::kRequestTimeOut, "delivery timed out")));
      return true;
    }
    wake = std::min(wake, limit <= now ? Instant::never() : limit);
    if (queue->paused_until() > now) wake = std::min(wake, queue->paused_until());
    const auto leader = target.placement->leader(bucket);
    if (!leader) located = false;
    if (!leader || target.locating) continue;
    // The batches of one bucket go into one request after the other, in their order.
    auto next = requests.begin();
    while (PendingBatch* batch = queue->next_to_send(now)) {
      const size_t size = batch->bytes.size();
      next = std::find_if(next, requests.end(), [&](const Request& request) {
        return request.leader == *leader && request.bytes + size <= options_.request_bytes;
      });
      if (next == requests.end()) next = requests.insert(next, Request{.leader = *leader});
      next->parts.push_back({&target, queue, batch, target.placement->bucket(bucket)});
      next->bytes += size;
      if (batch->attempts > 0) ++totals_.resends;
      queue->sent(*batch, now);
      ++next;
    }
  }
  return located;
}

// Asks where the target's buckets are until those with batches have a leader.
Task<void> BatchSender::locate(Target* target) {
  Backoff backoff(connection_.options().retry);
  const Deadline deadline = scope_.until_stopped();
  while (!scope_.stopping() && !failed_ && !is_following_) {
    connection_.metadata().forget(target->path);
    auto placement = co_await place(target->path, deadline);
    if (placement.ok() && (*placement)->partition != target->placement->partition) {
      placement =
          make_error(ErrorCode::kPartitionNotExists, "partition {} was dropped and recreated", target->path);
    }
    if (!placement.ok()) {
      fail(placement.error());
      break;
    }
    target->placement = std::move(*placement);
    bool complete = true;
    for (size_t i = 0; i < target->queues.size(); ++i) {
      const bool needed = target->queues[i] != nullptr && !target->queues[i]->empty();
      if (needed && !target->placement->leader(model::BucketId(static_cast<int32_t>(i)))) complete = false;
    }
    if (complete) break;
    target->troubled = nullptr;
    target->trouble =
        make_error(ErrorCode::kLeaderNotAvailable, "buckets of {} have no leader", target->path);
    co_await connection_.pause(backoff.next_during_failover(connection_.random()), deadline);
  }
  target->locating = false;
  wake();
}

Task<Result<std::vector<BatchAnswer>>> BatchSender::ask(model::ServerId leader, BatchRequest request) {
  const Deadline deadline = connection_.attempt(scope_.until_stopped());
  Channel channel = STROM_CO_TRY(co_await connection_.metadata().server(leader, deadline));
  co_return co_await protocol_->send(std::move(channel), std::move(request), deadline);
}

Task<void> BatchSender::send(Request request) {
  BatchRequest message{
      .acks = options_.acks, .table = table_id_, .timeout = connection_.server_timeout(), .parts = {}};
  for (const Request::Part& part : request.parts)
    message.parts.push_back({part.bucket, part.batch->bytes, part.target->placement->bucket_count(),
                             part.target->original_partition});
  const auto answers = co_await ask(request.leader, std::move(message));
  using Key = std::tuple<std::optional<model::PartitionId>, model::BucketId, std::optional<std::string>>;
  std::map<Key, const BatchAnswer*> by_bucket;
  if (answers.ok()) {
    for (const BatchAnswer& answer : *answers)
      by_bucket[Key(answer.partition, answer.bucket, answer.original_partition)] = &answer;
  }
  for (const Request::Part& part : request.parts) {
    const auto found =
        by_bucket.find(Key(part.bucket.partition, part.bucket.bucket, part.target->original_partition));
    Result<model::Offset> offset = model::Offset(-1);
    float pressure = 0;
    if (found != by_bucket.end()) {
      offset = found->second->offset;
      pressure = found->second->pressure;
    } else if (answers.ok()) {
      offset = make_error(ErrorCode::kNetwork, "the response is missing {}", part.bucket);
    } else {
      offset = answers.error();
    }
    if (offset.code() == ErrorCode::kStorageBackpressure) ++totals_.refusals;
    part.queue->answered(*part.batch, std::move(offset));
    hold(*part.queue, pressure);
    settle(*part.target, part.bucket.bucket, *part.queue);
  }
  wake();
}

// Little pressure hardly slows the writer; near 1, where the server would refuse the next batch, it rests.
void BatchSender::hold(BatchQueue& queue, float pressure) {
  if (!(pressure > 0)) return;  // nor when it is no number
  const double part = std::min(1.0, static_cast<double>(pressure) * pressure);
  const auto rest =
      std::chrono::duration<double, std::nano>(part * static_cast<double>(options_.longest_hold.count()));
  queue.hold_until(connection_.loop().now() + std::chrono::duration_cast<async::Duration>(rest));
}

void BatchSender::settle(Target& target, model::BucketId bucket, BatchQueue& queue) {
  const Instant now = connection_.loop().now();
  while (auto batch = queue.pop_acknowledged()) {
    totals_.rows_written += static_cast<uint64_t>(batch->rows);
    totals_.bytes_written += batch->bytes.size();
    ++totals_.batches_written;
    if (target.troubled == nullptr || target.troubled == &queue) target.trouble.reset();
    if (options_.on_batch) {
      options_.on_batch({.bucket = target.placement->bucket(bucket),
                         .offset = batch->offset,
                         .rows = batch->rows,
                         .bytes = batch->bytes.size(),
                         .first_row = batch->first_row,
                         .sent = batch->sent,
                         .acknowledged = now});
    }
  }
  settled_.notify_all();
  auto failure = queue.take_failure();
  if (!failure) return;
  if (!may_pass(failure->code)) return fail(*failure);
  queue.pause(now, connection_.random(), failure->code);
  // A leader that does not answer may have been replaced.
  const bool may_have_moved =
      means_stale_metadata(failure->code) || failure->code == ErrorCode::kRequestTimeOut;
  if (may_have_moved && !target.locating) {
    target.locating = true;
    scope_.spawn(locate(&target));
  }
  target.trouble = std::move(failure);
  target.troubled = &queue;
}

std::string BatchSender::trouble_note() const {
  for (const auto& [name, target] : targets_) {
    if (target->trouble) return ": " + target->trouble->message;
  }
  return "";
}

void BatchSender::fail(const Error& error) {
  if (failed_ || is_following_) return;
  const bool is_gone =
      error.code == ErrorCode::kTableNotExist || error.code == ErrorCode::kPartitionNotExists;
  is_following_ = is_gone && adopt_ && !options_.repeatable;
  if (is_following_ && scope_.spawn(follow(error))) return;
  is_following_ = false;
  give_up(error);
}

void BatchSender::give_up(const Error& error) {
  if (failed_) return;
  int64_t rows = 0;
  for (const auto& [name, target] : targets_) {
    for (const auto& queue : target->queues) rows += queue == nullptr ? 0 : queue->unacknowledged_rows();
  }
  // A server that has restarted since a drop knows only the IDs.
  const Error named = model::with_table_name(error, table_id_, table_.path,
                                             [](model::PartitionId) { return std::optional<std::string>(); });
  failed_ = reword(error, "{} {} of {} {} not acknowledged: {}", rows, rows == 1 ? "row" : "rows",
                   table_.path, rows == 1 ? "was" : "were", named.message);
  settled_.notify_all();
  wake();
}

}  // namespace strom::client
