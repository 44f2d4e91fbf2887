#include "server/status/cluster_view.h"

#include <fmt/ranges.h>

#include "base/contains.h"
#include "coordinator/leader_rack.h"
#include "coordinator/topic_names.h"
#include "coordinator/wal/rules.h"
#include "replica/elect_command.h"
#include "server/convert/names.h"
#include "server/status/health.h"

namespace strom::server {

namespace {

using coordinator::BucketPlace;
using coordinator::Coordinator;

constexpr size_t kNamedBucketsPerIssue = 5;

enum class BucketHealth : uint8_t { kOnline, kUnderReplicated, kActivating, kLeaderless, kLost };

std::string bucket_health_name(BucketHealth health) {
  constexpr std::array kNames = {"online", "under_replicated", "activating", "leaderless", "lost"};
  return kNames[static_cast<size_t>(health)];
}

BucketHealth bucket_health(const Coordinator& coordinator, const BucketPlace& place,
                           const model::TableBucket& id) {
  const model::LeaderAndIsr& leadership = place.bucket->leadership;
  if (!coordinator.state().serves(leadership.leader, id) ||
      !coordinator.state().is_reachable(leadership.leader))
    return leadership.isr.empty() && leadership.eligible.empty() ? BucketHealth::kLost
                                                                 : BucketHealth::kLeaderless;
  if (coordinator.is_activating(id)) return BucketHealth::kActivating;
  return leadership.isr.size() < place.bucket->replicas.size() ? BucketHealth::kUnderReplicated
                                                               : BucketHealth::kOnline;
}

void count_bucket(const BucketPlace& place, BucketHealth health, proto::PbBucketCounts& counts) {
  counts.set_buckets(counts.buckets() + 1);
  counts.set_active_leaders(counts.active_leaders() + (health <= BucketHealth::kUnderReplicated ? 1 : 0));
  counts.set_under_replicated(counts.under_replicated() + (health == BucketHealth::kUnderReplicated ? 1 : 0));
  counts.set_replicas(counts.replicas() + static_cast<int32_t>(place.bucket->replicas.size()));
  counts.set_in_sync_replicas(counts.in_sync_replicas() +
                              static_cast<int32_t>(place.bucket->leadership.isr.size()));
}

proto::PbBucketCounts zero_bucket_counts() {
  proto::PbBucketCounts counts;
  counts.set_buckets(0);
  counts.set_active_leaders(0);
  counts.set_under_replicated(0);
  counts.set_replicas(0);
  counts.set_in_sync_replicas(0);
  return counts;
}

template <class Visit>
void each_bucket_of(const coordinator::TableState& table, Visit visit) {
  for (const auto& [id, bucket] : table.buckets)
    visit(BucketPlace{&table, nullptr, &bucket}, model::TableBucket{table.id(), std::nullopt, id});
  for (const auto& [name, partition] : table.partitions) {
    for (const auto& [id, bucket] : partition.buckets) {
      visit(BucketPlace{&table, &partition, &bucket},
            model::TableBucket{table.id(), partition.registration.partition_id, id});
    }
  }
}

// The buckets that one issue is about.
class AffectedBuckets {
 public:
  void add(const BucketPlace& place, const model::TableBucket& id) {
    if (++count_ == 1) table_ = place.table;
    if (table_ != place.table) table_ = nullptr;
    if (names_.size() < kNamedBucketsPerIssue)
      names_.push_back(fmt::format("{} bucket {}", place.path(), id.bucket));
  }

  void report(Severity severity, std::string code, std::string_view what,
              proto::GetClusterStatusResponse& response, std::string_view remedy = "") const {
    if (count_ == 0) return;
    const size_t more = count_ - names_.size();
    proto::PbHealthIssue& issue = add_issue(
        response, severity, std::move(code),
        fmt::format("{} {} {}: {}{}{}", count_, count_ == 1 ? "bucket has" : "buckets have", what,
                    fmt::join(names_, ", "), more > 0 ? fmt::format(" and {} more", more) : "", remedy));
    issue.set_count(static_cast<int64_t>(count_));
    if (table_ != nullptr) write(table_->path, *issue.mutable_table());
  }

 private:
  size_t count_ = 0;
  const coordinator::TableState* table_ = nullptr;  // if all are of one table
  std::vector<std::string> names_;
};

struct ServerLoad {
  int32_t replicas = 0;
  int32_t leaders = 0;
};

void write_cluster_server(const Coordinator& coordinator, model::ServerId id, ServerLoad load,
                          proto::PbClusterServer& server) {
  const coordinator::State& state = coordinator.state();
  const bool live = state.servers.contains(id);
  server.set_id(id.value);
  server.set_state(!live ? "missing" : state.stopping.contains(id) ? "stopping" : "live");
  if (state.is_cut_off(id)) {
    server.set_state("unreachable");
    server.set_error(state.crashed.contains(id) ? "it refuses connections" : "its polls time out");
  }
  server.set_replicas(load.replicas);
  server.set_leaders(load.leaders);
  if (const auto tag = state.server_tags.tags.find(id); tag != state.server_tags.tags.end())
    server.set_tag(std::string(model::to_string(tag->second)));
  const auto& registrations = live ? state.servers : coordinator.departed();
  const auto found = registrations.find(id);
  if (found == registrations.end()) return;
  server.set_listeners(model::to_string(found->second.endpoints));
  if (found->second.rack) server.set_rack(*found->second.rack);
  if (live && found->second.registered != model::kNoTimestamp)
    server.set_registered_ms(found->second.registered.value);
}

void add_stall_issue(const coordinator::State& state, model::ServerId server, const coordinator::Stall& stall,
                     proto::GetClusterStatusResponse& response) {
  std::vector<std::string> reasons;
  reasons.reserve(stall.reasons.size());
  for (const auto& [cause, reason] : stall.reasons) reasons.push_back(reason);
  int64_t kept = 0;
  state.each_bucket([&](const BucketPlace& place, const model::TableBucket&) {
    if (place.bucket->leadership.leader == server && state.is_stalled(server, *place.table)) ++kept;
  });
  std::string outcome =
      fmt::format("other servers lead its {}buckets", stall.covers_replicated_tables() ? "" : "diskless ");
  if (kept > 0)
    outcome = fmt::format("it still leads {} {} for lack of healthy replicas", kept,
                          kept == 1 ? "bucket" : "buckets");
  if (stall.recovering) outcome = "it has recovered, and returns to service after 1 to 30 healthy minutes";
  proto::PbHealthIssue& issue =
      add_issue(response, Severity::kYellow, "server_stalled",
                fmt::format("tablet server {} {} stalled: {}; {}", server, stall.recovering ? "was" : "is",
                            fmt::join(reasons, ", and "), outcome));
  issue.set_server_id(server.value);
  if (kept > 0) issue.set_count(kept);
}

template <class Request>
Result<std::vector<const coordinator::TableState*>> requested_tables(const coordinator::State& state,
                                                                     const Request& request) {
  std::vector<const coordinator::TableState*> tables;
  if (!request.has_table()) {
    tables.reserve(state.tables.size());
    for (const auto& [path, table] : state.tables) {
      if (!model::successor_number(path.table)) tables.push_back(&table);
    }
    return tables;
  }
  const model::TablePath path = table_path(request.table());
  tables.push_back(state.find_table(path));
  if (tables.front() == nullptr)
    return make_error(ErrorCode::kTableNotExist, "table {} does not exist", path);
  return tables;
}

void write_table_status(const Coordinator& coordinator, const coordinator::TableState& table,
                        proto::PbTableStatus& status) {
  const model::TableRegistration& registration = table.registration;
  write(table.path, *status.mutable_path());
  status.set_table_id(table.id().value);
  status.set_has_primary_key(table.schema.has_primary_key());
  status.set_has_bucket_key(!registration.bucket_keys.empty());
  status.set_partitioned(table.is_partitioned());
  status.set_partitions(static_cast<int32_t>(table.partitions.size()));
  status.set_bucket_count(registration.bucket_count);
  if (registration.comment) status.set_comment(*registration.comment);
  if (registration.created != model::kNoTimestamp) status.set_created_ms(registration.created.value);
  if (const auto options = model::TableOptions::parse(registration.properties); options.ok()) {
    status.set_replication_factor(options->replication_factor.value_or(1));
    status.set_lake_enabled(options->lake_enabled);
    status.set_log_format(std::string(model::to_string(options->log_format)));
  }
  *status.mutable_counts() = zero_bucket_counts();
  each_bucket_of(table, [&](const BucketPlace& place, const model::TableBucket& id) {
    count_bucket(place, bucket_health(coordinator, place, id), *status.mutable_counts());
  });
}

void write_bucket_status(const coordinator::State& state, const BucketPlace& place,
                         const model::TableBucket& id, proto::PbBucketStatus& status) {
  const model::LeaderAndIsr& leadership = place.bucket->leadership;
  write(place.path(), *status.mutable_path());
  write(id, *status.mutable_bucket());
  const auto is_online = [&](model::ServerId server) {
    return state.serves(server, id) && state.is_reachable(server);
  };
  if (is_online(leadership.leader)) status.set_leader(leadership.leader.value);
  status.set_leader_epoch(leadership.leader_epoch.value);
  for (const model::ServerId server : leadership.isr) status.add_isr(server.value);
  for (const model::ServerId server : leadership.standby_replicas) status.add_standby_replicas(server.value);
  for (const model::ServerId server : place.bucket->replicas) {
    status.add_replicas(server.value);
    if (!is_online(server)) status.add_offline_replicas(server.value);
  }
}

// These are notices, since a cluster that has such a name today must not fail its health checks.
void add_hidden_table_issues(const Coordinator& coordinator, proto::GetClusterStatusResponse& response) {
  constexpr int kNamedHiddenTables = 20;
  const coordinator::State& state = coordinator.state();
  const std::string& database = coordinator.settings().options.get(option::kKafkaDatabase);
  int named = 0;
  for (const auto& [path, topic] : state.tables) {
    if (path.database != database) continue;
    const coordinator::TableState* table =
        coordinator::table_behind_topic(state, topic.registration.properties);
    std::string clash =
        table != nullptr ? coordinator::describe_hiding_topic(state, database, table->path) : "";
    if (table == nullptr || clash.empty()) continue;
    proto::PbHealthIssue& issue = add_issue(response, Severity::kYellow, "table_hidden", std::move(clash));
    issue.set_severity("green");
    write(table->path, *issue.mutable_table());
    if (++named == kNamedHiddenTables) return;
  }
}

void add_refill_issues(const coordinator::State& state, proto::GetClusterStatusResponse& response) {
  constexpr int kNamedRefills = 20;
  int named = 0;
  for (const auto& [path, table] : state.tables) {
    const model::Refill& refill = table.registration.refill;
    const bool is_lost = refill.step == model::Refill::Step::kLost;
    if (!is_lost && !(refill.is_abandoned && refill.step != model::Refill::Step::kDone)) continue;
    proto::PbHealthIssue& issue =
        is_lost
            ? add_issue(response, Severity::kRed, "refill_lost", model::lost_refill_error(path).message)
            : add_issue(response, Severity::kYellow, "refill_abandoned",
                        fmt::format(
                            "the servers are finishing replacement {1} of table {0} without its client, and "
                            "writers may have to wait; `strom table undo {0} --id {1}` cancels it",
                            path, refill.id));
    write(path, *issue.mutable_table());
    if (++named == kNamedRefills) return;
  }
}

}  // namespace

proto::GetClusterStatusResponse view_cluster(const Coordinator& coordinator) {
  const coordinator::State& state = coordinator.state();
  proto::GetClusterStatusResponse response;
  *response.mutable_counts() = zero_bucket_counts();
  std::map<model::ServerId, ServerLoad> loads;
  for (const auto& [id, registration] : state.servers) loads[id] = {};
  AffectedBuckets leaderless;
  AffectedBuckets below_min_isr;
  AffectedBuckets under_replicated;
  AffectedBuckets without_rack;
  const size_t min_isr = coordinator::min_in_sync(state, coordinator.settings());
  state.each_bucket([&](const BucketPlace& place, const model::TableBucket& id) {
    const BucketHealth health = bucket_health(coordinator, place, id);
    count_bucket(place, health, *response.mutable_counts());
    for (const model::ServerId server : place.bucket->replicas) ++loads[server].replicas;
    if (health <= BucketHealth::kActivating) ++loads[place.bucket->leadership.leader].leaders;
    if (health >= BucketHealth::kActivating) leaderless.add(place, id);
    if (health < BucketHealth::kActivating && place.bucket->leadership.isr.size() < min_isr &&
        !coordinator::is_diskless(*place.table))
      below_min_isr.add(place, id);
    if (health == BucketHealth::kUnderReplicated) under_replicated.add(place, id);
    const std::string_view rack = coordinator::leader_rack_of(*place.table);
    if (!rack.empty() && !coordinator::is_registered_rack(state, rack)) without_rack.add(place, id);
  });
  leaderless.report(Severity::kRed, "leaderless_buckets", "no active leader", response);
  below_min_isr.report(
      Severity::kRed, "under_min_isr_buckets",
      fmt::format("fewer in-sync replicas than the minimum ISR of {}, so writes with acks=-1 fail", min_isr),
      response);
  under_replicated.report(Severity::kYellow, "under_replicated_buckets", "replicas outside the ISR",
                          response);
  without_rack.report(Severity::kYellow, "leader_rack_unavailable",
                      "a table.leader.rack without a live server", response);
  add_hidden_table_issues(coordinator, response);
  add_refill_issues(state, response);
  for (const auto& [id, stall] : state.stalls) add_stall_issue(state, id, stall, response);
  for (const auto& [id, load] : loads) write_cluster_server(coordinator, id, load, *response.add_servers());
  size_t partitions = 0;
  int32_t tables = 0;
  for (const auto& [path, table] : state.tables) {
    if (model::successor_number(path.table)) continue;
    ++tables;
    partitions += table.partitions.size();
  }
  response.set_coordinator_epoch(state.epoch.value);
  response.set_databases(static_cast<int32_t>(state.databases.size()));
  response.set_tables(tables);
  response.set_partitions(static_cast<int32_t>(partitions));
  response.set_rebalancing(state.is_rebalancing());
  return response;
}

void add_election_issues(const coordinator::State& state, const coordinator::Salvage::Waits& waits,
                         proto::GetClusterStatusResponse& response) {
  AffectedBuckets waiting;
  AffectedBuckets incomplete;
  std::set<model::ServerId> servers;
  std::string command;
  for (const auto& [id, awaited] : waits) {
    const auto place = state.find_bucket(id);
    if (!place || !place->bucket->leadership.isr.empty()) continue;
    (awaited.empty() ? incomplete : waiting).add(*place, id);
    servers.insert(awaited.begin(), awaited.end());
    if (awaited.empty() && command.empty())
      command = replica::elect_command(place->path(), id.bucket, coordinator::table_info(*place->table));
  }
  waiting.report(Severity::kRed, "election_waiting",
                 fmt::format("no leader while waiting for tablet server{} {}, whose logs may have more rows",
                             servers.size() == 1 ? "" : "s", fmt::join(servers, ", ")),
                 response,
                 fmt::format("; start each with its disks and remote storage, or give up those rows with "
                             "`strom cluster elect --without {} --accept-loss`",
                             fmt::join(servers, ",")));
  incomplete.report(
      Severity::kRed, "election_waiting", "no leader, because an incomplete log may have the most rows",
      response, fmt::format("; restore its files, or accept the loss of each, starting with `{}`", command));
}

Result<proto::GetTableStatusResponse> view_tables(const Coordinator& coordinator,
                                                  const proto::GetTableStatusRequest& request) {
  StatusPage page = STROM_TRY(StatusPage::of(request));
  const std::string search = to_lower(request.search());
  const auto tables = STROM_TRY(requested_tables(coordinator.state(), request));
  proto::GetTableStatusResponse response;
  for (const coordinator::TableState* table : tables) {
    if (!search.empty() && !to_lower(table->path.to_string()).contains(search)) continue;
    if (page.takes_next()) write_table_status(coordinator, *table, *response.add_tables());
  }
  response.set_total(page.total());
  return response;
}

Result<proto::GetBucketStatusResponse> view_buckets(const Coordinator& coordinator,
                                                    const proto::GetBucketStatusRequest& request) {
  StatusPage page = STROM_TRY(StatusPage::of(request));
  const auto tables = STROM_TRY(requested_tables(coordinator.state(), request));
  if (request.has_partition() && !request.has_table())
    return make_error(ErrorCode::kInvalidConfig, "partition '{}' is given without a table",
                      request.partition());
  if (request.has_partition() && !tables.front()->partitions.contains(request.partition())) {
    return make_error(ErrorCode::kPartitionNotExists, "partition '{}' of table {} does not exist",
                      request.partition(), tables.front()->path);
  }
  proto::GetBucketStatusResponse response;
  const auto visit = [&](const BucketPlace& place, const model::TableBucket& id) {
    if (request.has_partition() && place.partition_name() != request.partition()) return;
    if (request.has_server_id() && !contains(place.bucket->replicas, model::ServerId(request.server_id())))
      return;
    const BucketHealth health = bucket_health(coordinator, place, id);
    if ((request.unhealthy_only() && health == BucketHealth::kOnline) || !page.takes_next()) return;
    proto::PbBucketStatus& status = *response.add_buckets();
    status.set_state(bucket_health_name(health));
    write_bucket_status(coordinator.state(), place, id, status);
  };
  for (const coordinator::TableState* table : tables) each_bucket_of(*table, visit);
  response.set_total(page.total());
  return response;
}

}  // namespace strom::server
