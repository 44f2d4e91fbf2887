#include "model/rebalance.h"

#include <nlohmann/json.hpp>

#include "model/json.h"

namespace strom::model {
namespace {

constexpr ErrorCode kCode = ErrorCode::kUnknownServerError;
constexpr std::string_view kRebalanceNode = "rebalance node";

Json json_of(const TableBucket& bucket, const BucketMove& move) {
  return {{"bucket_id", bucket.bucket.value},
          {"original_leader", move.old_leader.value},
          {"new_leader", move.new_leader.value},
          {"origin_replicas", json_of(move.old_replicas)},
          {"new_replicas", json_of(move.new_replicas)}};
}

Status read_moves(const JsonObject& table, std::map<TableBucket, BucketMove>& moves) {
  TableBucket bucket{TableId(STROM_TRY(table.int64("table_id"))), std::nullopt, {}};
  if (auto partition = STROM_TRY(table.optional_int64("partition_id")))
    bucket.partition = PartitionId(*partition);
  const Json& buckets = *STROM_TRY(table.get("buckets"));
  if (!buckets.is_array()) return make_error(kCode, "{}: expected 'buckets' to be an array", kRebalanceNode);
  for (const Json& entry : buckets) {
    const JsonObject move(entry, kCode, kRebalanceNode);
    bucket.bucket = BucketId(STROM_TRY(move.int32("bucket_id")));
    moves[bucket] = {ServerId(STROM_TRY(move.int32("original_leader"))),
                     ServerId(STROM_TRY(move.int32("new_leader"))),
                     STROM_TRY(move.servers("origin_replicas")), STROM_TRY(move.servers("new_replicas"))};
  }
  return {};
}

}  // namespace

std::string_view to_string(RebalanceStatus status) {
  switch (status) {
    case RebalanceStatus::kNotStarted:
      return "not started";
    case RebalanceStatus::kRunning:
      return "running";
    case RebalanceStatus::kFailed:
      return "failed";
    case RebalanceStatus::kCompleted:
      return "completed";
    case RebalanceStatus::kCancelled:
      return "cancelled";
    case RebalanceStatus::kTimedOut:
      return "timed out";
  }
  return "unknown";
}

std::string Rebalance::to_json() const {
  Json plan = Json::array();
  const TableBucket* before = nullptr;
  for (const auto& [bucket, move] : moves) {
    if (before == nullptr || before->table != bucket.table || before->partition != bucket.partition) {
      Json table = {{"table_id", bucket.table.value}};
      if (bucket.partition) table["partition_id"] = bucket.partition->value;
      table["buckets"] = Json::array();
      plan.push_back(std::move(table));
    }
    plan.back()["buckets"].push_back(json_of(bucket, move));
    before = &bucket;
  }
  return dump_json(Json{{"version", 1},
                        {"rebalance_id", id},
                        {"rebalance_status", static_cast<int32_t>(status)},
                        {"rebalance_plan", std::move(plan)}});
}

Result<Rebalance> Rebalance::parse_json(std::string_view json) {
  const Json document = STROM_TRY(parse_json_object(json, kCode));
  const JsonObject object(document, kCode, kRebalanceNode);
  Rebalance rebalance{.id = STROM_TRY(object.text("rebalance_id"))};
  const int32_t status = STROM_TRY(object.int32("rebalance_status"));
  if (status < 0 || status > static_cast<int32_t>(RebalanceStatus::kTimedOut))
    return make_error(kCode, "{}: unknown status {}", kRebalanceNode, status);
  rebalance.status = static_cast<RebalanceStatus>(status);
  const Json& plan = *STROM_TRY(object.get("rebalance_plan"));
  if (!plan.is_array())
    return make_error(kCode, "{}: expected 'rebalance_plan' to be an array", kRebalanceNode);
  for (const Json& table : plan)
    STROM_TRY(read_moves(JsonObject(table, kCode, kRebalanceNode), rebalance.moves));
  return rebalance;
}

}  // namespace strom::model
