// Leaders that want other in-sync replicas.
#include <algorithm>
#include <map>

#include "base/contains.h"
#include "coordinator/election.h"
#include "coordinator/plan.h"

namespace strom::coordinator {

using model::IsrChange;

namespace {

// Whether the leader knows the bucket as it is: only then it can say who is in sync. INV-4.
Status check_epochs(const State& state, ServerId leader, const IsrChange& change, const LeaderAndIsr& now) {
  if (change.leader_epoch > now.leader_epoch || change.bucket_epoch > now.bucket_epoch ||
      change.coordinator_epoch > state.epoch) {
    return make_error(ErrorCode::kInvalidCoordinator,
                      "bucket {}: stale coordinator: the request has leader epoch {}, bucket epoch {} and "
                      "coordinator epoch {}, this coordinator has {}, {} and {}",
                      change.bucket, change.leader_epoch, change.bucket_epoch, change.coordinator_epoch,
                      now.leader_epoch, now.bucket_epoch, state.epoch);
  }
  if (change.leader_epoch < now.leader_epoch) {
    return make_error(ErrorCode::kFencedLeaderEpoch,
                      "bucket {}: stale leader epoch {} in request; the current epoch is {}", change.bucket,
                      change.leader_epoch, now.leader_epoch);
  }
  if (change.bucket_epoch < now.bucket_epoch) {
    return make_error(ErrorCode::kInvalidUpdateVersion,
                      "bucket {}: stale bucket epoch {} in request; the current epoch is {}", change.bucket,
                      change.bucket_epoch, now.bucket_epoch);
  }
  if (leader == now.leader) return {};
  return make_error(ErrorCode::kFencedLeaderEpoch, "the leader of bucket {} is server {}, not {}",
                    change.bucket, now.leader, leader);
}

// What a leader says of a replica holds for one start of its server. The leader itself may be about to stop.
Status check_alive(const State& state, ServerId leader, const TableBucket& bucket,
                   const IsrChange::Member& member) {
  // A leader with a corrupt segment still needs followers in sync, so that one of them can take over.
  const bool able = member.server == leader
                        ? state.serves(leader, bucket) || state.is_incomplete(leader, bucket)
                        : state.is_usable(member.server, bucket);
  if (!able) {
    return make_error(ErrorCode::kIneligibleReplica,
                      "bucket {}: server {} is down or shutting down, or its replica is offline", bucket,
                      member.server);
  }
  const model::Incarnation known = state.servers.at(member.server).life.incarnation;
  if (member.incarnation == model::kNoIncarnation || member.incarnation == known) return {};
  return make_error(
      ErrorCode::kIneligibleReplica,
      "bucket {}: stale incarnation {} of server {} in request; it has restarted as incarnation {}", bucket,
      member.incarnation, member.server, known);
}

Result<std::vector<ServerId>> members(const State& state, ServerId leader, const IsrChange& change,
                                      const BucketState& bucket) {
  std::vector<ServerId> isr;
  for (const IsrChange::Member& member : change.isr) {
    STROM_TRY(check_alive(state, leader, change.bucket, member));
    if (!contains(bucket.replicas, member.server)) {
      return make_error(ErrorCode::kFencedLeaderEpoch, "bucket {}: server {} is not an assigned replica",
                        change.bucket, member.server);
    }
    if (!contains(isr, member.server)) isr.push_back(member.server);
  }
  if (contains(isr, leader)) return isr;
  return make_error(ErrorCode::kIneligibleReplica,
                    "bucket {}: the proposed ISR does not include the leader {}", change.bucket, leader);
}

// A leader proposes a follower that has just crashed for as long as that has all rows below the high
// watermark. Eligible replicas freeze the watermark, so a change that clears them is made without it.
IsrChange without_lost_joiners(const State& state, size_t minimum, ServerId leader, const IsrChange& change,
                               const LeaderAndIsr& now) {
  if (now.eligible.empty()) return change;
  IsrChange reduced = change;
  std::erase_if(reduced.isr, [&](const IsrChange::Member& member) {
    return !contains(now.isr, member.server) && !check_alive(state, leader, change.bucket, member).ok();
  });
  return reduced.isr.size() >= minimum ? reduced : change;
}

// A stalled server joins only an ISR that is too small without it. The rest of the change is still made,
// because the leader proposes that server for as long as it keeps up.
Result<std::vector<ServerId>> without_stalled_joiners(const State& state, size_t minimum,
                                                      const BucketPlace& place,
                                                      std::vector<ServerId> proposed) {
  const LeaderAndIsr& now = place.bucket->leadership;
  std::vector<ServerId> isr = proposed;
  std::erase_if(isr,
                [&](ServerId one) { return !contains(now.isr, one) && state.is_stalled(one, *place.table); });
  if (isr == proposed || isr.size() < min_in_sync_of(place, minimum)) return proposed;
  if (!now.eligible.empty() || !std::ranges::is_permutation(isr, now.isr)) return isr;
  return make_error(ErrorCode::kIneligibleReplica, "a stalled server cannot join an ISR of {}", place.path());
}

// Followers lag behind a stalled leader through no fault of theirs, and they are its only successors.
Status check_keeps_successors(const State& state, const TableBucket& bucket, const LeaderAndIsr& now,
                              const std::vector<ServerId>& isr) {
  for (const ServerId member : now.isr) {
    if (contains(isr, member) || !state.is_sound(member, bucket)) continue;
    return make_error(ErrorCode::kIneligibleReplica,
                      "bucket {}: server {} stays in the ISR while its leader {} may be stalled", bucket,
                      member, now.leader);
  }
  return {};
}

// The bucket as its leader wants it.
Result<LeaderAndIsr> adjust(const State& state, size_t minimum, const AdjustIsr& event,
                            const IsrChange& change, const BucketPlace& place) {
  const BucketState& bucket = *place.bucket;
  const ServerId leader = event.leader;
  LeaderAndIsr next = bucket.leadership;
  STROM_TRY(check_epochs(state, leader, change, next));
  const IsrChange possible = without_lost_joiners(state, minimum, leader, change, next);
  auto proposed = STROM_TRY(members(state, leader, possible, bucket));
  auto isr = STROM_TRY(without_stalled_joiners(state, minimum, place, std::move(proposed)));
  if (event.defer_shrinks) STROM_TRY(check_keeps_successors(state, change.bucket, next, isr));
  set_in_sync(next, std::move(isr), minimum);
  next.bucket_epoch = next.bucket_epoch.next();
  next.coordinator_epoch = state.epoch;
  return next;
}

}  // namespace

Plan plan_adjust_isr(const State& state, const Settings& settings, const AdjustIsr& event) {
  Plan plan{.in_parts = true};
  const size_t minimum = min_in_sync(state, settings);
  std::map<TableBucket, BucketState> buckets;  // as they are after the changes before
  AdjustIsr::Answer answers;
  UpdateMetadata caches{.servers = {}, .update = {}, .only_isr = true};
  for (const IsrChange& change : event.changes) {
    model::IsrAnswer& answer = answers.emplace_back(model::IsrAnswer{change.bucket});
    const auto place = state.find_bucket(change.bucket);
    if (!place) {
      answer.error = make_error(ErrorCode::kUnknownTableOrBucket, "bucket {} does not exist", change.bucket);
      continue;
    }
    BucketState& bucket = buckets.try_emplace(change.bucket, *place->bucket).first->second;
    auto next = adjust(state, minimum, event, change, {place->table, place->partition, &bucket});
    if (next.ok()) {
      const LeaderAndIsr before =
          std::exchange(bucket.leadership, with_standby(*place->table, bucket.replicas, std::move(*next)));
      tell_standbys(state, before, {place->path(), change.bucket, bucket.replicas, bucket.leadership}, plan);
      put_leadership(*place, change.bucket, bucket.leadership, plan);
      caches.update.buckets.push_back(
          {{place->table->path, place->partition_name()}, change.bucket, bucket.replicas, bucket.leadership});
    } else {
      answer.error = std::move(next).error();
    }
    answer.state = bucket.leadership;
  }
  plan.answer = std::move(answers);
  if (!caches.update.buckets.empty()) {
    for (const auto& [server, registration] : state.servers) caches.servers.push_back(server);
    plan.sends.emplace_back(std::move(caches));
  }
  return plan;
}

}  // namespace strom::coordinator
