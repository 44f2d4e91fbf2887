// Leaders that change because of what the replicas have reported. docs/decisions/0049-self-healing.md.
#include <cstdint>

#include "base/contains.h"
#include "coordinator/election.h"
#include "coordinator/plan.h"

namespace strom::coordinator {

namespace {

using MoveKind = MoveLeaders::Kind;

bool may_move(const State& state, const TableBucket& bucket, const BucketState& now,
              const MoveLeaders::Move& move) {
  if (!contains(now.replicas, move.server) || move.server == now.leadership.leader ||
      !state.is_usable(move.server, bucket) || state.is_incomplete(move.server, bucket))
    return false;
  if (move.kind != MoveKind::kComplete && !state.is_sound(move.server, bucket)) return false;
  const bool in_sync = contains(now.leadership.isr, move.server);
  if (move.kind == MoveKind::kPreferred)
    return in_sync && !state.is_rebalancing() && !state.server_tags.tags.contains(move.server);
  return move.kind == MoveKind::kComplete || in_sync || contains(now.leadership.eligible, move.server);
}

// Replicas that leave the ISR stay eligible until the new leader has shown that it serves (INV-13).
LeaderAndIsr after_move(BucketState bucket, const MoveLeaders::Move& move, CoordinatorEpoch epoch) {
  LeaderAndIsr& next = bucket.leadership;
  if (move.kind == MoveKind::kYield) {
    // Writes must not wait for the old leader, which may take a while to give up its download.
    std::vector<ServerId> others = next.isr;
    std::erase(others, next.leader);
    set_in_sync(next, std::move(others), SIZE_MAX);
  }
  if (!contains(next.isr, move.server)) set_in_sync(next, {move.server}, SIZE_MAX);
  return lead(bucket, move.server, SIZE_MAX, epoch);
}

}  // namespace

Plan plan_move_leaders(const State& state, const MoveLeaders& event) {
  Plan plan{.in_parts = true};
  std::vector<BucketLeadership> news;
  for (const auto& [bucket, move] : event.moves) {
    const auto place = state.find_bucket(bucket);
    if (!place || place->bucket->leadership.bucket_epoch != move.bucket_epoch) continue;
    if (move.kind == MoveKind::kPrepare) {
      add_standby(state, *place, bucket, move.server, plan);
    } else if (may_move(state, bucket, *place->bucket, move)) {
      const std::vector<ServerId>& replicas = place->bucket->replicas;
      LeaderAndIsr next =
          with_standby(*place->table, replicas, after_move(*place->bucket, move, state.epoch));
      STROM_CHECK(next.loss_epoch == place->bucket->leadership.loss_epoch,
                  "INV-2: moving the leader of bucket {} would lose rows", bucket);
      news.push_back({place->path(), bucket, replicas, next});
      put_leadership(*place, bucket, std::move(next), plan);
    }
  }
  if (!news.empty()) tell_leaders(state, std::move(news), {}, plan);
  return plan;
}

}  // namespace strom::coordinator
