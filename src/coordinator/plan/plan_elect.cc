// Leaders that are named, not elected: by the operator, or because they have the longest log.
#include "base/contains.h"
#include "coordinator/election.h"
#include "coordinator/lake/rules.h"
#include "coordinator/plan.h"
#include "model/node_paths.h"

namespace strom::coordinator {

namespace {

// The first of `from`, in the order of preference, that can; kNoServer.
ServerId first_usable(const State& state, const TableBucket& name, const BucketState& bucket,
                      const std::vector<ServerId>& from) {
  for (ServerId replica : bucket.replicas) {
    if (contains(from, replica) && state.is_usable(replica, name) && !state.is_incomplete(replica, name))
      return replica;
  }
  return model::kNoServer;
}

// Who shall lead. No rows may be lost while somebody who is alive has them all.
Result<ServerId> choose(const State& state, const TableBucket& name, const BucketState& bucket,
                        ServerId named, bool accept_loss) {
  const LeaderAndIsr& now = bucket.leadership;
  const bool any_in_sync = first_usable(state, name, bucket, now.isr) != model::kNoServer;
  const std::vector<ServerId>& whole = any_in_sync ? now.isr : now.eligible;
  const ServerId best = first_usable(state, name, bucket, whole);
  if (named == model::kNoServer) {
    if (best != model::kNoServer)
      return contains(whole, now.leader) && !state.is_incomplete(now.leader, name) ? now.leader : best;
    if (accept_loss) {
      return make_error(ErrorCode::kIneligibleReplica,
                        "bucket {}: no replica is online; start a server that holds one. If it runs, "
                        "search its log for `bucket is offline`, and retry. Drop the table or partition "
                        "only if no replica can return",
                        name);
    }
    return make_error(
        ErrorCode::kIneligibleReplica,
        "bucket {}: no live replica has all acknowledged rows; restart one that does, or accept data loss "
        "with --accept-loss",
        name);
  }
  const bool incomplete = state.is_incomplete(named, name);
  if (!contains(bucket.replicas, named) || !(incomplete || state.is_usable(named, name))) {
    return make_error(ErrorCode::kIneligibleReplica, "bucket {}: server {} has no online replica", name,
                      named);
  }
  if (contains(whole, named) && !incomplete) return named;
  if (best != model::kNoServer) {
    return make_error(ErrorCode::kIneligibleReplica,
                      "bucket {}: server {} lags behind server {}; wait until it joins the ISR", name, named,
                      best);
  }
  if (accept_loss) return named;
  return make_error(
      ErrorCode::kIneligibleReplica,
      "bucket {}: electing server {} may lose acknowledged rows, and the request does not accept data loss",
      name, named);
}

// The bucket without the claim that any replica has all rows. The failures of incomplete replicas are
// forgotten: the new epoch asks them again.
BucketState after_loss(const State& state, const TableBucket& name, BucketState bucket, Plan& plan) {
  bucket.leadership.isr.clear();
  bucket.leadership.eligible.clear();
  for (ServerId replica : bucket.replicas) {
    if (state.is_incomplete(replica, name)) plan.changes.push_back(EraseFailure{{replica, name}});
  }
  return bucket;
}

void record_lake_loss(const TableState& table, Plan& plan) {
  model::LakeTableNode node = lake_node_after_loss(table);
  // First, because the writes may be committed in parts.
  plan.writes.insert(plan.writes.begin(), metastore::Operation::put(model::node_paths::lake_table(table.id()),
                                                                    to_buffer(node.to_json())));
  plan.changes.push_back(PutLakeTable{table.path, std::move(node)});
}

}  // namespace

Plan plan_elect_leaders(const State& state, const Settings& settings, const ElectLeaders& event) {
  Plan plan;
  std::vector<BucketLeadership> news;
  std::set<TableId> lake_tables;
  for (const auto& [bucket, named] : event.leaders) {
    const auto place = state.find_bucket(bucket);
    auto leader = place ? choose(state, bucket, *place->bucket, named, event.accept_loss)
                        : Result<ServerId>(make_error(ErrorCode::kUnknownTableOrBucket,
                                                      "bucket {} does not exist", bucket));
    if (!leader.ok()) {
      Plan refused;
      refused.reply = std::move(leader).error();
      return refused;
    }
    const LeaderAndIsr& before = place->bucket->leadership;
    const bool loses = state.is_incomplete(*leader, bucket) ||
                       !(contains(before.isr, *leader) || contains(before.eligible, *leader));
    // The loss may be one that the coordinator cannot see: in the remote log, or against the lake. So the
    // operator's acceptance always starts a loss epoch, in which the leader checks both.
    const bool accepted = event.accept_loss && !event.automatic;
    if (*leader == before.leader && !loses && !accepted) continue;
    // After a power loss, a complete log still has what the lake may cover: PREPARE has fsynced it.
    const bool may_lack_lake_rows =
        accepted || (loses && (!event.automatic || state.is_incomplete(*leader, bucket)));
    if (may_lack_lake_rows && (place->table->lake || is_lake_table(*place->table)))
      lake_tables.insert(bucket.table);
    const BucketState from =
        loses || accepted ? after_loss(state, bucket, *place->bucket, plan) : *place->bucket;
    LeaderAndIsr next = with_standby(*place->table, place->bucket->replicas,
                                     lead(from, *leader, min_in_sync(state, settings), state.epoch));
    news.push_back({place->path(), bucket, place->bucket->replicas, next});
    // An in-sync follower must not distrust the rows above its high watermark.
    news.back().accept_loss = accepted && (loses || *leader == before.leader);
    put_leadership(*place, bucket, std::move(next), plan);
  }
  for (const TableId table : lake_tables) record_lake_loss(*state.find_table(table), plan);
  plan.in_parts = true;
  if (!news.empty()) tell_leaders(state, std::move(news), {}, plan);
  return plan;
}

}  // namespace strom::coordinator
