// /api/v1/rebalance: shows, starts and cancels a rebalance.
#include "admin/rebalance.h"

#include <array>
#include <set>

#include "base/display_text.h"
#include "http/api/json_body.h"
#include "http/api/routes.h"
#include "rpc/proto/status.pb.h"

namespace strom::http {

using model::RebalanceStatus;

namespace {

std::string_view rebalance_word(RebalanceStatus status) {
  switch (status) {
    case RebalanceStatus::kNotStarted:
      return "not_started";
    case RebalanceStatus::kRunning:
      return "running";
    case RebalanceStatus::kCompleted:
      return "completed";
    case RebalanceStatus::kCancelled:
      return "cancelled";
    case RebalanceStatus::kTimedOut:
      return "timed_out";
    case RebalanceStatus::kFailed:
      break;
  }
  return "failed";
}

// Running, waiting, unsuccessful, completed.
size_t move_rank(RebalanceStatus status) {
  if (status == RebalanceStatus::kRunning) return 0;
  if (status == RebalanceStatus::kNotStarted) return 1;
  return status == RebalanceStatus::kCompleted ? 3 : 2;
}

// A table or partition that was dropped since the rebalance has no name.
struct BucketNames {
  std::map<model::TableId, model::TablePath> tables;
  std::map<model::PartitionId, std::string> partitions;
};

async::Task<BucketNames> read_names(ApiCall& call, std::span<const model::TableBucket> buckets) {
  BucketNames names;
  proto::GetTableStatusRequest request;
  request.set_limit(10'000);
  while (!buckets.empty()) {
    const auto found = co_await call.session.call<rpc::ApiKey::kGetTableStatus>(request, call.deadline);
    if (!found.ok() || found->tables().empty()) break;
    for (const proto::PbTableStatus& table : found->tables())
      names.tables[model::TableId(table.table_id())] = {table.path().database_name(),
                                                        table.path().table_name()};
    request.set_offset(request.offset() + found->tables_size());
    if (request.offset() >= found->total()) break;
  }
  std::set<model::TableId> listed;
  for (const model::TableBucket& bucket : buckets) {
    const auto table = names.tables.find(bucket.table);
    if (!bucket.partition || table == names.tables.end() || !listed.insert(bucket.table).second) continue;
    const auto partitions = co_await call.partitions(table->second);
    if (!partitions.ok()) continue;
    for (const client::PartitionInfo& info : *partitions) names.partitions[info.id] = info.partition.name();
  }
  co_return names;
}

Json move_json(const model::TableBucket& bucket, const client::RebalanceProgress& progress,
               const BucketNames& names) {
  const model::BucketMove& move = progress.rebalance.moves.at(bucket);
  const auto table = names.tables.find(bucket.table);
  const auto partition = bucket.partition ? names.partitions.find(*bucket.partition) : names.partitions.end();
  return {{"table_id", std::to_string(bucket.table.value)},
          {"database", table != names.tables.end() ? Json(table->second.database) : Json()},
          {"table", table != names.tables.end() ? Json(table->second.table) : Json()},
          {"partition", partition != names.partitions.end() ? Json(partition->second) : Json()},
          {"bucket", bucket.bucket.value},
          {"status", rebalance_word(progress.moves.at(bucket))},
          {"old_leader", json_if(move.old_leader != model::kNoServer, move.old_leader.value)},
          {"new_leader", json_if(move.new_leader != model::kNoServer, move.new_leader.value)},
          {"old_replicas", number_array(move.old_replicas)},
          {"new_replicas", number_array(move.new_replicas)}};
}

Result<std::vector<client::RebalanceGoal>> parse_goals(std::string_view json) {
  using enum client::RebalanceGoal;
  const std::map<std::string, client::RebalanceGoal> known{
      {"replicas", kReplicas}, {"leaders", kLeaders}, {"racks", kRacks}};
  const JsonBody body(json, {"goals"});
  std::vector<client::RebalanceGoal> goals;
  for (const std::string& name : body.texts("goals")) {
    if (known.contains(name))
      goals.push_back(known.at(name));
    else
      body.reject("goals", fmt::format("found '{}'; valid values: replicas, leaders, racks", excerpt(name)));
  }
  STROM_TRY(body.status());
  return goals;
}

}  // namespace

ApiTask get_rebalance(ApiCall& call) {
  const Page page = STROM_CO_TRY(call.page());
  client::Admin admin(*STROM_CO_TRY(co_await call.session.connection(call.deadline)));
  const auto found = STROM_CO_TRY(co_await admin.rebalance(call.within(std::chrono::seconds(2))));
  const client::RebalanceProgress progress = found.value_or(client::RebalanceProgress());

  std::array<std::vector<model::TableBucket>, 4> by_rank;
  for (const auto& [bucket, status] : progress.moves) by_rank.at(move_rank(status)).push_back(bucket);
  std::vector<model::TableBucket> buckets;
  for (const auto& some : by_rank) buckets.insert(buckets.end(), some.begin(), some.end());
  const BucketNames names = co_await read_names(call, page.of(buckets));

  Json body = page.describe(buckets.size());
  body["id"] = json_if(found.has_value(), progress.rebalance.id);
  body["status"] = json_if(found.has_value(), rebalance_word(progress.rebalance.status));
  body["finished"] = by_rank.at(move_rank(RebalanceStatus::kCompleted)).size();
  body["failed"] = by_rank.at(move_rank(RebalanceStatus::kFailed)).size();
  Json& moves = body["moves"] = Json::array();
  for (const model::TableBucket& bucket : page.of(buckets))
    moves.push_back(move_json(bucket, progress, names));
  co_return body;
}

ApiTask start_rebalance(ApiCall& call) {
  auto goals = STROM_CO_TRY(parse_goals(call.request.body));
  auto cluster = STROM_CO_TRY(co_await call.admin());
  const std::string id =
      STROM_CO_TRY(co_await admin::start_rebalance(cluster, std::move(goals), call.deadline));
  co_return Json::object({{"id", id}});
}

ApiTask cancel_rebalance(ApiCall& call) {
  auto cluster = STROM_CO_TRY(co_await call.admin());
  const std::string id =
      STROM_CO_TRY(co_await admin::cancel_rebalance(cluster, call.text("id"), call.deadline));
  co_return Json::object({{"id", id}});
}

}  // namespace strom::http
