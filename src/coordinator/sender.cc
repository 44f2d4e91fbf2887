#include "coordinator/sender.h"

#include <algorithm>

#include "base/contains.h"
#include "base/logging.h"
#include "coordinator/wal/rules.h"

namespace strom::coordinator {

using namespace std::chrono_literals;

namespace {

constexpr async::Duration kRequestTimeout = 30s;
constexpr async::Duration kRetryPause = 500ms;
constexpr async::Duration kNoticePatience = 2s;  // then others follow a notice that is not answered
constexpr size_t kStopsAtOnce = 100;
constexpr size_t kMaxMergedIsrChanges = 10'000;

struct ReceiverOf {
  ServerId operator()(const UpdateMetadata&) const { return model::kNoServer; }  // goes to many
  template <class Order>
  ServerId operator()(const Order& order) const {
    return order.server;
  }
};

// The server knows of a newer order.
bool is_outdated(ErrorCode code) { return code == ErrorCode::kFencedLeaderEpoch; }

// Appends the ISR changes of `next` to `queued`, if both are nothing else. The receiver applies them in
// order.
bool merge_isr_changes(Send& queued, const Send& next) {
  auto* into = std::get_if<UpdateMetadata>(&queued);
  const auto* from = std::get_if<UpdateMetadata>(&next);
  if (into == nullptr || from == nullptr || !into->only_isr || !from->only_isr) return false;
  std::vector<BucketLeadership>& buckets = into->update.buckets;
  if (buckets.size() + from->update.buckets.size() > kMaxMergedIsrChanges) return false;
  buckets.insert(buckets.end(), from->update.buckets.begin(), from->update.buckets.end());
  return true;
}

void add_snapshot_offsets(const State& state, NotifyLeaders& notice) {
  for (BucketLeadership& told : notice.buckets) {
    const auto place = state.find_bucket(told.bucket);
    told.diskless = place && is_diskless(*place->table);
    if (place && !place->bucket->snapshots.empty())
      told.snapshot_offset = place->bucket->snapshots.back().log_offset;
    if (place && place->partition != nullptr)
      told.bucket_count = place->table->registration.bucket_count_of(place->partition->registration);
  }
}

// A notice is answered as a whole, and diskless buckets wait for object storage, so they get their own.
NotifyLeaders take_diskless(NotifyLeaders& notice) {
  NotifyLeaders diskless{notice.server, {}};
  std::ranges::copy_if(notice.buckets, std::back_inserter(diskless.buckets), &BucketLeadership::diskless);
  std::erase_if(notice.buckets, [](const BucketLeadership& told) { return told.diskless; });
  return diskless;
}

// No stop has to wait for such a notice, because a diskless replica checks its epoch before it opens.
bool is_diskless_notice(const Send& send) {
  const std::vector<BucketLeadership>& buckets = std::get<NotifyLeaders>(send).buckets;
  return !buckets.empty() && buckets.front().diskless;
}

void add_bucket_counts(const State& state, MetadataUpdate& update) {
  for (MetadataUpdate::Partition& told : update.partitions) {
    const TableState* table = state.find_table(told.table);
    if (table == nullptr) continue;
    if (const auto found = table->partitions.find(told.name); found != table->partitions.end())
      told.bucket_count = table->registration.bucket_count_of(found->second.registration);
  }
}

// The servers that clients are told of. A crashed or silent one is among them while it has no successor for a
// bucket: the verdict may be wrong.
std::map<ServerId, model::TabletServerRegistration> published_servers(const State& state) {
  auto published = state.reachable_servers();
  if (published.size() == state.servers.size()) return published;
  state.each_bucket([&](const BucketPlace& place, const TableBucket&) {
    const ServerId leader = place.bucket->leadership.leader;
    if (state.is_cut_off(leader)) published.try_emplace(leader, state.servers.at(leader));
  });
  return published;
}

}  // namespace

async::Task<void> Delivery::wait(async::Deadline deadline) {
  while (left_ > 0) {
    if (co_await done_.wait(deadline) != async::WaitResult::kReady) break;
  }
}

Sender::Sender(async::EventLoop& loop, ControlClient& control, Report report,
               std::function<void(const BucketLeadership&)> leads)
    : loop_(loop), control_(control), report_(std::move(report)), leads_(std::move(leads)), scope_(loop) {}

std::shared_ptr<Delivery> Sender::send(const State& state, std::vector<Send> sends) {
  auto delivery = std::make_shared<Delivery>(loop_);
  auto receiver = [&state](ServerId server) {
    const auto found = state.servers.find(server);
    return found == state.servers.end() ? Receiver{server} : Receiver{server, found->second.life.incarnation};
  };
  for (Send& send : sends) {
    if (auto* news = std::get_if<UpdateMetadata>(&send)) {
      add_bucket_counts(state, news->update);
      const auto published = published_servers(state);
      for (ServerId server : news->servers) {
        if (!state.is_cut_off(server)) enqueue(receiver(server), {*news, state.epoch, published, delivery});
      }
      continue;
    }
    const Receiver to = receiver(std::visit(ReceiverOf(), send));
    if (state.is_cut_off(to.server)) continue;
    // A stalled server may never finish work on its replicas, so nothing waits for that.
    const auto stall = state.stalls.find(to.server);
    const bool stalled =
        stall != state.stalls.end() && !stall->second.recovering && stall->second.covers_replicated_tables();
    const auto awaited = stalled ? std::make_shared<Delivery>(loop_) : delivery;
    if (auto* notice = std::get_if<NotifyLeaders>(&send)) {
      add_snapshot_offsets(state, *notice);
      if (NotifyLeaders diskless = take_diskless(*notice); !diskless.buckets.empty()) {
        enqueue(to, {std::move(diskless), state.epoch, {}, awaited, stalled});
        if (notice->buckets.empty()) continue;
      }
    }
    enqueue(to, {std::move(send), state.epoch, {}, awaited, stalled});
  }
  return delivery;
}

void Sender::enqueue(Receiver to, Order order) {
  auto& queue = queues_[to.server];
  if (queue == nullptr) {
    queue = std::make_shared<Queue>(loop_, to);
    if (!scope_.spawn(run(queue))) return;
  }
  // The first in the queue may be in flight.
  if (queue->orders.size() > 1 && merge_isr_changes(queue->orders.back().send, order.send)) {
    queue->orders.back().live_servers = std::move(order.live_servers);
    return;
  }
  order.delivery->add();
  const bool stops = std::holds_alternative<StopReplicas>(order.send);
  (stops ? queue->stops : queue->orders).push_back(std::move(order));
  queue->changed.notify_all();
}

void Sender::forget(ServerId server) {
  auto found = queues_.find(server);
  if (found == queues_.end()) return;
  found->second->gone = true;
  found->second->changed.notify_all();
  queues_.erase(found);
}

void Sender::keep_only(const std::map<ServerId, model::TabletServerRegistration>& live) {
  std::erase_if(queues_, [&](auto& entry) {
    if (live.contains(entry.first)) return false;
    entry.second->gone = true;
    entry.second->changed.notify_all();
    return true;
  });
}

async::Task<void> Sender::run(std::shared_ptr<Queue> queue) {
  while (!queue->gone && !scope_.stopping()) {
    // A notice that comes after a stop would bring the replica back. Stops also wait for the last one's
    // report, or the reports of a large drop would fill the event queue and displace requests.
    const bool may_stop = queue->orders.empty() && queue->notices == 0 && !queue->reporting;
    std::deque<Order>& next = may_stop ? queue->stops : queue->orders;
    if (next.empty()) {
      co_await queue->changed.wait(scope_.until_stopped());
      continue;
    }
    if (std::holds_alternative<NotifyLeaders>(next.front().send)) {
      co_await send_notice(queue);
      continue;
    }
    const Progress progress = co_await deliver(queue, next.front());
    if (progress == Progress::kDone) {
      next.front().delivery->finish();
      next.pop_front();
    }
    if (progress == Progress::kNone) co_await async::sleep_for(loop_, kRetryPause, &scope_.stop_source());
  }
  for (Order& order : queue->orders) order.delivery->finish();
  for (Order& order : queue->stops) order.delivery->finish();
}

// Before a server leads a bucket of a primary-key table it opens the state, which may take minutes. So long
// nobody would tell it what else it leads, or its clients who leads the rest. Epochs keep apart what arrives
// in another order.
async::Task<void> Sender::send_notice(std::shared_ptr<Queue> queue) {
  const auto notice = std::make_shared<Order>(std::move(queue->orders.front()));
  queue->orders.pop_front();
  const bool holds_queue = !is_diskless_notice(notice->send);
  if (holds_queue) ++queue->notices;
  scope_.spawn(insist(queue, notice));
  const async::Deadline patience = scope_.deadline_after(kNoticePatience);
  while (holds_queue && !notice->to_stalled && !notice->done && !queue->gone) {
    if (co_await queue->changed.wait(patience) != async::WaitResult::kReady) break;
  }
}

async::Task<void> Sender::insist(std::shared_ptr<Queue> queue, std::shared_ptr<Order> notice) {
  while (!queue->gone && !scope_.stopping()) {
    if (co_await deliver(queue, *notice) == Progress::kDone) break;
    co_await async::sleep_for(loop_, kRetryPause, &scope_.stop_source());
  }
  notice->delivery->finish();
  notice->done = true;
  if (!is_diskless_notice(notice->send)) --queue->notices;
  queue->changed.notify_all();
}

async::Task<Sender::Progress> Sender::deliver(std::shared_ptr<Queue> queue, Order& order) {
  const Receiver to = queue->to;
  if (auto* stop = std::get_if<StopReplicas>(&order.send))
    co_return co_await deliver_stop(std::move(queue), order.epoch, *stop);
  if (auto* snapshot = std::get_if<NotifySnapshot>(&order.send)) {
    co_await deliver_snapshot(to, *snapshot, order.epoch);
    co_return Progress::kDone;
  }
  Status answered;
  if (auto* notice = std::get_if<NotifyLeaders>(&order.send)) {
    answered = co_await deliver_notice(to, *notice, order.epoch);
  } else {
    answered = co_await control_.update_metadata(to, order.epoch, order.live_servers,
                                                 std::get<UpdateMetadata>(order.send).update,
                                                 scope_.deadline_after(kRequestTimeout));
  }
  if (answered.ok() || answered.code() == ErrorCode::kInvalidCoordinator) co_return Progress::kDone;
  log_warn("coordinator", "control request failed, retrying server={} reason={}", to.server,
           answered.error().message);
  co_return Progress::kNone;
}

async::Task<Status> Sender::deliver_notice(Receiver to, const NotifyLeaders& notice, CoordinatorEpoch epoch) {
  auto refused = STROM_CO_TRY(
      co_await control_.notify_leaders(to, epoch, notice.buckets, scope_.deadline_after(kRequestTimeout)));
  std::map<TableBucket, Error> errors(refused.begin(), refused.end());
  ReplicasFailed failed{notice.server, to.incarnation, {}};
  for (const BucketLeadership& told : notice.buckets) {
    const auto error = errors.find(told.bucket);
    // A newer bucket epoch in the same leader epoch: the replica has taken this role, and changed the ISR
    // since.
    if (error == errors.end() || error->second.code == ErrorCode::kInvalidUpdateVersion) {
      if (told.leadership.leader == notice.server) leads_(told);
      continue;
    }
    log_warn("coordinator", "NotifyLeaderAndIsr failed server={} bucket={} error={} reason={}", notice.server,
             told.bucket, error_name(error->second.code), error->second.message);
    if (!is_outdated(error->second.code)) failed.replicas[told.bucket] = told.leadership.leader_epoch;
    if (error->second.code == ErrorCode::kIneligibleReplica) failed.incomplete.insert(told.bucket);
  }
  if (!failed.replicas.empty()) report_(std::move(failed), nullptr);
  co_return Status();
}

// Not sent again: the next snapshot says more.
async::Task<void> Sender::deliver_snapshot(Receiver to, const NotifySnapshot& news, CoordinatorEpoch epoch) {
  const Status told = co_await control_.notify_snapshot(to, epoch, news.bucket, news.min_retained,
                                                        scope_.deadline_after(kRequestTimeout));
  if (told.ok()) co_return;
  log_warn("coordinator", "NotifyKvSnapshotOffset failed server={} bucket={} reason={}", news.server,
           news.bucket, told.error().message);
}

async::Task<Sender::Progress> Sender::deliver_stop(std::shared_ptr<Queue> queue, CoordinatorEpoch epoch,
                                                   StopReplicas& stop) {
  const Receiver to = queue->to;
  const size_t count = std::min(stop.replicas.size(), kStopsAtOnce);
  std::vector<ReplicaStop> some(stop.replicas.begin(), stop.replicas.begin() + static_cast<ptrdiff_t>(count));
  auto stopped =
      co_await control_.stop_replicas(to, epoch, std::move(some), scope_.deadline_after(kRequestTimeout));
  if (!stopped.ok()) {
    log_warn("coordinator", "StopReplica failed, retrying server={} reason={}", to.server,
             stopped.error().message);
    co_return stopped.code() == ErrorCode::kInvalidCoordinator ? Progress::kDone : Progress::kNone;
  }
  // Those that could not be stopped are asked for again, after the others.
  const auto asked = stop.replicas.begin() + static_cast<ptrdiff_t>(count);
  const auto first = std::rotate(stop.replicas.begin(), asked, stop.replicas.end());
  auto is_stopped = [&](const ReplicaStop& one) { return contains(*stopped, one.bucket); };
  // A late report of a replica that was only closed would end its later deletion.
  std::vector<TableBucket> deleted;
  for (const ReplicaStop& one : std::span(first, stop.replicas.end())) {
    if (one.delete_data && is_stopped(one)) deleted.push_back(one.bucket);
  }
  stop.replicas.erase(std::remove_if(first, stop.replicas.end(), is_stopped), stop.replicas.end());
  const Progress progress = stopped->empty() ? Progress::kNone : Progress::kSome;
  if (!deleted.empty()) {
    queue->reporting = true;
    report_(ReplicasStopped{to.server, std::move(deleted)}, [queue] {
      queue->reporting = false;
      queue->changed.notify_all();
    });
  }
  co_return stop.replicas.empty() ? Progress::kDone : progress;
}

async::Task<void> Sender::stop() {
  for (auto& [server, queue] : queues_) queue->gone = true;
  co_await scope_.stop();
}

}  // namespace strom::coordinator
