#include "coordinator/plan.h"

#include <array>
#include <map>

#include "coordinator/dropped/plan.h"
#include "coordinator/mirror_guard.h"
#include "coordinator/rebalance/moves.h"
#include "coordinator/replace/plan.h"
#include "coordinator/replace/rebuild.h"
#include "coordinator/replace/refill.h"
#include "coordinator/replace/switch.h"
#include "coordinator/views.h"
#include "coordinator/wal/rules.h"
#include "model/node_paths.h"

namespace strom::coordinator {

namespace {

Plan or_refusal(Result<Plan> made) {
  return made.ok() ? *std::move(made) : Plan{.reply = std::move(made).error()};
}

struct Planner {
  const State& state;
  const Settings& settings;
  const Input& input;

  Plan operator()(const CreateDatabase& event) const { return plan_create_database(state, event, input.now); }
  Plan operator()(const AlterDatabase& event) const { return plan_alter_database(state, event, input.now); }
  Plan operator()(const DropDatabase& event) const { return plan_drop_database(state, settings, event); }
  Plan operator()(const CreateView& event) const { return plan_create_view(state, event); }
  Plan operator()(const DropView& event) const { return plan_drop_view(state, event); }
  Plan operator()(const CreateTable& event) const { return plan_create_table(state, settings, event, input); }
  Plan operator()(const AlterTable& event) const {
    return plan_alter_table(state, settings, event, input.now);
  }
  Plan operator()(const DropTable& event) const { return plan_drop_table(state, settings, event, input.now); }
  Plan operator()(const UndropTable& event) const { return plan_undrop_table(state, settings, event, input); }
  Plan operator()(const ChangeDropped& event) const {
    return plan_change_dropped(state, settings, event, input.now);
  }
  Plan operator()(const ReleaseReplacements& event) const {
    return plan_release_replacements(state, settings, event);
  }
  Plan operator()(const BeginRefill& event) const {
    return or_refusal(plan_begin_refill(state, settings, event, input));
  }
  Plan operator()(const DecideRefill& event) const {
    return or_refusal(plan_decide_refill(state, settings, event, input.now));
  }
  Plan operator()(const AdvanceRefill& event) const {
    return or_refusal(plan_advance_refill(state, event, input.now));
  }
  Plan operator()(const SwitchTable& event) const {
    return or_refusal(plan_switch_table(state, event, input.now));
  }
  Plan operator()(const SealTable& event) const { return or_refusal(plan_seal_table(state, event)); }
  Plan operator()(const ReserveTable& event) const {
    return plan_reserve_table(state, settings, event, input.now);
  }
  Plan operator()(const AttachTable& event) const { return plan_attach_table(state, settings, event, input); }
  Plan operator()(const CreatePartition& event) const {
    return plan_create_partition(state, settings, event, input);
  }
  Plan operator()(const DropPartition& event) const {
    return plan_drop_partition(state, settings, event, input.now);
  }
  Plan operator()(const AlterClusterConfigs& event) const {
    return plan_alter_cluster_configs(state, settings, event);
  }
  Plan operator()(const AdjustIsr& event) const { return plan_adjust_isr(state, settings, event); }
  Plan operator()(const ElectLeaders& event) const { return plan_elect_leaders(state, settings, event); }
  Plan operator()(const MoveLeaders& event) const { return plan_move_leaders(state, event); }
  Plan operator()(const CommitKvSnapshot& event) const {
    return plan_commit_kv_snapshot(state, settings, event);
  }
  Plan operator()(const CommitRemoteLog& event) const { return plan_commit_remote_log(state, event); }
  Plan operator()(const DeleteRecords& event) const { return plan_delete_records(state, event, input.now); }
  Plan operator()(const CommitLakeSnapshot& event) const { return plan_commit_lake_snapshot(state, event); }
  Plan operator()(const EndKvSnapshots& event) const { return plan_end_kv_snapshots(state, settings, event); }
  Plan operator()(const SaveLease& event) const { return plan_save_lease(state, event); }
  Plan operator()(const DropLease& event) const { return plan_drop_lease(state, event, input.now); }
  Plan operator()(const RegisterProducer& event) const {
    return plan_register_producer(state, event, input.now);
  }
  Plan operator()(const DropProducer& event) const { return plan_drop_producer(state, event, input.now); }
  Plan operator()(const GarbageDeleted& event) const { return plan_garbage_deleted(state, event); }
  Plan operator()(const ServersChanged& event) const { return plan_servers_changed(state, settings, event); }
  Plan operator()(const StartRebalance& event) const { return plan_start_rebalance(state, event, input); }
  Plan operator()(const CancelRebalance& event) const {
    return plan_cancel_rebalance(state, settings, event);
  }
  Plan operator()(const ContinueRebalance& event) const {
    return plan_continue_rebalance(state, settings, event, input.now);
  }
  Plan operator()(const TagServers& event) const { return plan_tag_servers(state, event); }
  Plan operator()(const StopServer& event) const { return plan_stop_server(state, settings, event); }
  Plan operator()(const CrashVerdict& event) const { return plan_crash_verdict(state, settings, event); }
  Plan operator()(const StallVerdicts& event) const { return plan_stall_verdicts(state, settings, event); }
  Plan operator()(const ReplicasFailed& event) const {
    return plan_replicas_failed(state, settings, event, input.now);
  }
  Plan operator()(const RetryReplicas&) const { return plan_retry_replicas(state, settings, input.now); }
  Plan operator()(const ReplicasStopped& event) const { return plan_replicas_stopped(state, event); }
  Plan operator()(const AttachSpans& event) const { return plan_attach_spans(state, event); }
  Plan operator()(const ReturnBuckets& event) const { return plan_return_buckets(state, event); }
};

struct Name {
  std::string_view operator()(const CreateDatabase&) const { return "create database"; }
  std::string_view operator()(const AlterDatabase&) const { return "alter database"; }
  std::string_view operator()(const DropDatabase&) const { return "drop database"; }
  std::string_view operator()(const CreateView&) const { return "create view"; }
  std::string_view operator()(const DropView&) const { return "drop view"; }
  std::string_view operator()(const CreateTable&) const { return "create table"; }
  std::string_view operator()(const AlterTable& event) const { return event.undo ? "undo" : "alter table"; }
  std::string_view operator()(const DropTable&) const { return "drop table"; }
  std::string_view operator()(const UndropTable&) const { return "undrop table"; }
  std::string_view operator()(const ChangeDropped& event) const {
    if (event.kind == ChangeDropped::Kind::kProtect) return "protect dropped table";
    return event.kind == ChangeDropped::Kind::kForget ? "forget dropped table" : "delete dropped table";
  }
  std::string_view operator()(const ReleaseReplacements&) const { return "delete kept rows"; }
  std::string_view operator()(const SwitchTable&) const { return "switch table"; }
  std::string_view operator()(const SealTable& event) const {
    return event.seal != 0 ? "hold writes" : "take writes";
  }
  std::string_view operator()(const BeginRefill&) const { return "begin refill"; }
  std::string_view operator()(const DecideRefill& event) const {
    return event.undoes ? "undo" : "decide refill";
  }
  std::string_view operator()(const AdvanceRefill& event) const {
    constexpr std::array kNames = {"cut refill",           "fill table",    "finish refill",
                                   "abandon refill",       "attend refill", "give up refill",
                                   "accept partial refill"};
    return kNames.at(static_cast<size_t>(event.kind));
  }
  std::string_view operator()(const ReserveTable&) const { return "reserve table"; }
  std::string_view operator()(const AttachTable&) const { return "attach table"; }
  std::string_view operator()(const CreatePartition&) const { return "create partition"; }
  std::string_view operator()(const DropPartition&) const { return "drop partition"; }
  std::string_view operator()(const AlterClusterConfigs&) const { return "alter cluster configs"; }
  std::string_view operator()(const AdjustIsr&) const { return "adjust in-sync replicas"; }
  std::string_view operator()(const ElectLeaders&) const { return "elect leaders"; }
  std::string_view operator()(const MoveLeaders&) const { return "move leaders"; }
  std::string_view operator()(const CommitKvSnapshot&) const { return "commit snapshot"; }
  std::string_view operator()(const CommitRemoteLog&) const { return "commit remote log manifest"; }
  std::string_view operator()(const DeleteRecords&) const { return "delete records"; }
  std::string_view operator()(const CommitLakeSnapshot&) const { return "commit lake snapshot"; }
  std::string_view operator()(const EndKvSnapshots&) const { return "expire snapshots"; }
  std::string_view operator()(const SaveLease&) const { return "save lease"; }
  std::string_view operator()(const DropLease&) const { return "drop lease"; }
  std::string_view operator()(const RegisterProducer&) const { return "register producer"; }
  std::string_view operator()(const DropProducer&) const { return "drop producer"; }
  std::string_view operator()(const GarbageDeleted&) const { return "garbage deleted"; }
  std::string_view operator()(const ServersChanged&) const { return "tablet servers changed"; }
  std::string_view operator()(const StartRebalance&) const { return "start rebalance"; }
  std::string_view operator()(const CancelRebalance&) const { return "cancel rebalance"; }
  std::string_view operator()(const ContinueRebalance&) const { return "continue rebalance"; }
  std::string_view operator()(const TagServers&) const { return "tag servers"; }
  std::string_view operator()(const StopServer&) const { return "stop server"; }
  std::string_view operator()(const CrashVerdict&) const { return "crash verdict"; }
  std::string_view operator()(const StallVerdicts&) const { return "stall verdicts"; }
  std::string_view operator()(const ReplicasFailed&) const { return "replicas failed"; }
  std::string_view operator()(const RetryReplicas&) const { return "retry replicas"; }
  std::string_view operator()(const ReplicasStopped&) const { return "replicas stopped"; }
  std::string_view operator()(const AttachSpans&) const { return "attach write-ahead spans"; }
  std::string_view operator()(const ReturnBuckets&) const { return "return diskless buckets"; }
};

}  // namespace

Plan plan(const State& state, const Settings& settings, const Input& input) {
  if (Status allowed = check_mirror_guard(state, input.event); !allowed.ok())
    return Plan{.reply = std::move(allowed)};
  if (Status allowed = check_refill_guard(state, input.event); !allowed.ok())
    return Plan{.reply = std::move(allowed)};
  Plan made = std::visit(Planner{state, settings, input}, input.event);
  STROM_CHECK(made.reply.ok() || (made.writes.empty() && made.changes.empty() && made.sends.empty()),
              "a refused request changes nothing");
  return made;
}

std::string_view event_name(const Event& event) { return std::visit(Name{}, event); }

Buffer to_buffer(std::string_view text) { return {text.begin(), text.end()}; }

void put_leadership(const BucketPlace& place, const TableBucket& bucket, LeaderAndIsr leadership,
                    Plan& plan) {
  plan.writes.push_back(
      metastore::Operation::put(model::node_paths::leader_and_isr(bucket), to_buffer(leadership.to_json())));
  plan.changes.push_back(
      PutLeadership{place.table->path, place.partition_name(), bucket.bucket, std::move(leadership)});
}

model::TableInfo table_info(const TableState& table) {
  return model::make_table_info(table.path, table.registration, {table.schema_id, table.schema}).value();
}

void tell_leaders(const State& state, std::vector<BucketLeadership> buckets, MetadataUpdate update,
                  Plan& plan) {
  std::map<ServerId, NotifyLeaders> notices;
  for (const BucketLeadership& bucket : buckets) {
    for (ServerId replica : bucket.replicas) {
      if (!state.servers.contains(replica)) continue;
      NotifyLeaders& notice = notices[replica];
      notice.server = replica;
      notice.buckets.push_back(bucket);
    }
  }
  for (auto& [server, notice] : notices) plan.sends.push_back(std::move(notice));
  UpdateMetadata news;
  for (const auto& [server, registration] : state.servers) news.servers.push_back(server);
  news.update = std::move(update);
  for (BucketLeadership& bucket : buckets) news.update.buckets.push_back(std::move(bucket));
  if (!news.servers.empty()) plan.sends.push_back(std::move(news));
}

void begin_deletion(const State& state, TableId table, std::optional<PartitionId> partition,
                    const Buckets& buckets, Plan& plan) {
  Deletion deletion{table, partition, {}};
  std::map<ServerId, StopReplicas> stops;
  for (const auto& [id, bucket] : buckets) {
    const TableBucket name{table, partition, id};
    std::vector<ServerId> replicas = bucket.replicas;
    replicas.insert(replicas.end(), bucket.leadership.strays.begin(), bucket.leadership.strays.end());
    for (ServerId replica : replicas) {
      deletion.remaining.insert({name, replica});
      if (!state.servers.contains(replica)) continue;
      StopReplicas& stop = stops[replica];
      stop.server = replica;
      stop.replicas.push_back({name, true, bucket.leadership.leader_epoch, true});
    }
  }
  plan.changes.push_back(PutDeletion{std::move(deletion)});
  for (auto& [server, stop] : stops) plan.sends.push_back(std::move(stop));
}

}  // namespace strom::coordinator
