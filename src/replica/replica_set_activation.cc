// How a ReplicaSet makes sure that an attempt to lead ends once the coordinator elects another replica.
// docs/decisions/0049-self-healing.md.
#include <algorithm>

#include "replica/replica_set.h"

namespace strom::replica {

using async::Task;
using model::TableBucket;

Error ReplicaSet::deposed(const TableBucket& bucket) const {
  return make_error(ErrorCode::kFencedLeaderEpoch,
                    "bucket {} got another leader while server {} was opening it", bucket, server_);
}

// A leader waits for remote storage without a time limit, so a later order must not queue up after it.
Task<Status> ReplicaSet::lead_or_follow_one(Leadership order) {
  const TableBucket bucket = order.bucket;
  Activation& activation = activations_[bucket];
  ++activation.orders;
  activation.diskless = order.diskless;
  if (order.state.leader != server_ && order.state.leader != model::kNoServer) {
    activation.deposed_in = std::max(activation.deposed_in, order.state.leader_epoch);
    if (activation.stop != nullptr && activation.running < activation.deposed_in)
      activation.stop->request_stop();
  }
  co_await begin(bucket);
  Status done = co_await activate(std::move(order), activation);
  if (--activation.orders == 0) activations_.erase(bucket);
  end(bucket);
  co_return done;
}

Task<Status> ReplicaSet::activate(Leadership order, Activation& activation) {
  if (closed_) co_return stopping();
  if (order.state.leader != server_) co_return co_await carry_out(std::move(order), stop_);
  if (order.state.leader_epoch < activation.deposed_in) co_return deposed(order.bucket);
  async::StopSource stop;
  async::StopCallback with_server;
  with_server.arm(&stop_, [](void* own) { static_cast<async::StopSource*>(own)->request_stop(); }, &stop);
  if (stop_.stop_requested()) stop.request_stop();
  activation.running = order.state.leader_epoch;
  activation.stop = &stop;
  Status done = co_await carry_out(std::move(order), stop);
  activation.stop = nullptr;
  co_return done;
}

void ReplicaSet::step_down(const TableBucket& bucket, model::LeaderEpoch successor) {
  const auto found = replicas_.find(bucket);
  if (found == replicas_.end() || found->second->leader_epoch() >= successor) return;
  if (found->second->is_diskless()) {
    end_term(bucket, {ErrorCode::kFencedLeaderEpoch, "another server was elected"});
  } else {
    found->second->step_down(successor);
  }
}

bool ReplicaSet::opens_diskless() const {
  return std::ranges::any_of(
      activations_, [](const auto& entry) { return entry.second.diskless && entry.second.stop != nullptr; });
}

// The coordinator may elect a replica outside the ISR on the strength of a refusal. A repeated order of the
// same epoch must then fail too, even if the log's files are back by then (INV-2).
Task<Status> ReplicaSet::open_unless_refused(const Leadership& order, async::StopSource& stop) {
  const bool leads = order.state.leader == server_;
  if (leads && refused_epoch(order.bucket) >= order.state.leader_epoch)
    co_return refusals_.at(order.bucket).reason;
  const auto opened = co_await open(order, stop);
  if (opened.ok()) {
    refusals_.erase(order.bucket);
    co_return Status();
  }
  if (leads && order.replicas.size() > 1 && sealed_end(order.bucket))
    refusals_.insert_or_assign(order.bucket, Refusal{order.state.leader_epoch, opened.error()});
  co_return opened.error();
}

std::optional<model::Offset> ReplicaSet::sealed_end(const TableBucket& bucket) const {
  const std::optional<LogRecord> record = config_.inventory->find(bucket);
  return record && record->sealed ? std::optional(record->committed) : std::nullopt;
}

std::optional<model::LeaderEpoch> ReplicaSet::refused_epoch(const TableBucket& bucket) const {
  return refusals_.contains(bucket) ? std::optional(refusals_.at(bucket).epoch) : std::nullopt;
}

}  // namespace strom::replica
