#include "coordinator/settlement.h"

#include "base/contains.h"
#include "coordinator/leader_rack.h"
#include "coordinator/rebalance/moves.h"
#include "coordinator/wal/rules.h"

namespace strom::coordinator {

namespace {

void send_update(std::vector<ServerId> servers, MetadataUpdate update, Plan& plan) {
  if (!servers.empty()) plan.sends.push_back(UpdateMetadata{std::move(servers), std::move(update)});
}

MetadataUpdate all_tables(const State& state) {
  MetadataUpdate update{.is_complete = true};
  for (const auto& [path, table] : state.tables) {
    update.tables.push_back(table_info(table));
    for (const auto& [name, partition] : table.partitions)
      update.partitions.push_back({table.id(), name, partition.registration.partition_id});
  }
  return update;
}

}  // namespace

Settlement::Settlement(const State& state, size_t min_in_sync, Plan& plan)
    : state_(state),
      plan_(plan),
      min_in_sync_(min_in_sync),
      live_(state.servers),
      crashed_(state.crashed),
      stalls_(state.stalls) {}

void Settlement::leave(ServerId server) {
  other_servers_ = true;
  live_.erase(server);
}

void Settlement::crash(ServerId server) {
  other_servers_ = true;
  crashed_.insert(server);
}

void Settlement::reconnect(ServerId server) {
  other_servers_ = true;
  crashed_.erase(server);
  uninformed_.insert(server);
}

void Settlement::join(ServerId server, const model::TabletServerRegistration& registration) {
  other_servers_ = true;
  live_[server] = registration;
  joined_.insert(server);
  uninformed_.insert(server);
  crashed_.erase(server);
  stalls_.erase(server);
  const model::ServerLife& life = registration.life;
  const auto& known = state_.known_servers.incarnations;
  const auto before = known.find(server);
  // A server that does not say which start it is may be another one each time. INV-4.
  if (life.incarnation == model::kNoIncarnation || before == known.end() ||
      before->second != life.incarnation)
    restarted_.insert(server);
  if (before != known.end() && !life.has_data_of(before->second)) unclean_.insert(server);
}

bool Settlement::is_usable(const Replica& replica) const {
  const auto [server, bucket] = replica;
  if (!live_.contains(server) || stopping_.contains(server) || failed_.contains(replica)) return false;
  if (crashed_.contains(server)) return false;
  if (joined_.contains(server)) return true;
  return !state_.stopping.contains(server) && (retried_.contains(replica) || state_.serves(server, bucket));
}

Electorate Settlement::electorate(const BucketPlace& place, const TableBucket& bucket) const {
  Electorate replicas{.needs_store = place.table->schema.has_primary_key(),
                      .min_in_sync = min_in_sync_,
                      .epoch = state_.epoch};
  const std::string_view rack = leader_rack_of(*place.table);
  for (ServerId server : place.bucket->replicas) {
    const Replica replica{server, bucket};
    if (is_usable(replica)) {
      replicas.usable.push_back(server);
      if (!rack.empty() && live_.at(server).rack == rack) replicas.in_leader_rack.push_back(server);
    } else if (live_.contains(server)) {
      replicas.unfit.push_back(server);
    }
    if (restarted_.contains(server) || retried_.contains(replica)) replicas.restarted.push_back(server);
    if (crashed_.contains(server)) replicas.crashed.push_back(server);
    if (unclean_.contains(server)) replicas.unclean.push_back(server);
    if (incomplete_.contains(replica) || (!joined_.contains(server) && state_.is_incomplete(server, bucket)))
      replicas.incomplete.push_back(server);
  }
  exclude_stalled(place, replicas);
  return replicas;
}

ServerId Settlement::decide(const BucketPlace& place, const TableBucket& bucket) {
  const LeaderAndIsr& before = place.bucket->leadership;
  BucketLeadership now = is_diskless(*place.table)
                             ? settle_diskless(place, bucket)
                             : BucketLeadership{place.path(), bucket, place.bucket->replicas,
                                                settle(*place.bucket, electorate(place, bucket))};
  const bool changed = now.leadership != before;
  const bool new_epoch = now.leadership.leader_epoch != before.leader_epoch;
  if (changed) {
    now.leadership = with_standby(*place.table, now.replicas, std::move(now.leadership));
    put_leadership(place, bucket, now.leadership, plan_);
  }
  // Only the leader counts on who is in sync.
  for (ServerId server : now.replicas) {
    const bool begins_anew = uninformed_.contains(server) || retried_.contains({server, bucket});
    const bool standby_changed =
        is_usable({server, bucket}) &&
        contains(before.standby_replicas, server) != contains(now.leadership.standby_replicas, server);
    const bool concerned = new_epoch || standby_changed || (changed && server == now.leadership.leader);
    if (live_.contains(server) && !crashed_.contains(server) && (begins_anew || concerned))
      notices_[server].push_back(now);
  }
  if (!uninformed_.empty()) all_.push_back(now);
  // A follower with a full disk decides by the ISR in its metadata cache whether it fetches.
  const auto is_full = [this](ServerId server) {
    return stalls_.contains(server) && stalls_.at(server).reasons.contains(StallCause::kSpace);
  };
  if (new_epoch || (changed && std::ranges::any_of(now.replicas, is_full))) new_ones_.push_back(now);
  return now.leadership.leader;
}

void Settlement::tell_servers() {
  for (const auto& [key, changed] : reassigned_) write_assignment(state_, key, changed, plan_);
  for (auto& [server, buckets] : notices_) plan_.sends.push_back(NotifyLeaders{server, std::move(buckets)});
  std::vector<ServerId> others;
  for (const auto& [server, registration] : live_) {
    if (!uninformed_.contains(server) && !crashed_.contains(server)) others.push_back(server);
  }
  if (!uninformed_.empty()) {
    MetadataUpdate everything = all_tables(state_);
    everything.buckets = std::move(all_);
    send_update({uninformed_.begin(), uninformed_.end()}, std::move(everything), plan_);
  }
  if (!other_servers_ && new_ones_.empty()) return;
  MetadataUpdate news;
  news.buckets = std::move(new_ones_);
  send_update(std::move(others), std::move(news), plan_);
}

}  // namespace strom::coordinator
