#include "model/assignment.h"

#include <fmt/ranges.h>

#include "base/parse_integer.h"
#include "json/object.h"
#include "model/json.h"

namespace strom::model {
namespace {

constexpr ErrorCode kCode = ErrorCode::kUnknownServerError;

// Written and read without the ordered object of the other documents: a table may have 100,000 buckets.
std::string print(const BucketAssignments& buckets) {
  std::string text;
  for (const auto& [bucket, replicas] : buckets) {
    fmt::format_to(std::back_inserter(text), "{}\"{}\":[{}]", text.empty() ? "" : ",", bucket,
                   fmt::join(replicas, ","));
  }
  return "{" + text + "}";
}

Result<PartitionAssignment> assignment_from(std::string_view text, bool has_table_id) {
  const json::Sorted document = json::parse_or_null(text);
  if (!document.is_object()) return make_error(kCode, "assignment node: not a JSON object");
  Status status;
  const json::Object in(document, status);
  const json::Object lists(in.get("buckets"), status);
  PartitionAssignment assignment{TableId(has_table_id ? in.int64("table_id") : 0), {}};
  for (const auto& [name, replicas] : in.entries("buckets")) {
    const auto bucket = parse_integer<int32_t>(name, 0);
    if (!bucket) return make_error(kCode, "assignment node: invalid bucket ID '{}'", name);
    std::vector<ServerId>& servers = assignment.buckets[BucketId(*bucket)];
    if (!replicas.is_array())
      return make_error(kCode, "assignment node: bucket {} has no replica list", name);
    for (const int64_t id : lists.int64s(name)) servers.emplace_back(static_cast<int32_t>(id));
  }
  if (!status.ok()) return make_error(kCode, "assignment node: {}", status.error().message);
  return assignment;
}

// What Fluss does not know of a bucket; nothing while there is nothing to say.
Json own_json(const LeaderAndIsr& state) {
  Json own = Json::object();
  if (!state.eligible.empty()) own["eligible"] = json_of(state.eligible);
  if (!state.unclean.empty()) own["unclean"] = json_of(state.unclean);
  if (!state.strays.empty()) own["strays"] = json_of(state.strays);
  if (state.loss_epoch != LeaderAndIsr().loss_epoch) own["loss_epoch"] = state.loss_epoch.value;
  if (state.wal != WalTail()) own["wal"] = json::parse<Json>(state.wal.to_json()).value();
  return own;
}

Status read_own(const Json& json, LeaderAndIsr& state) {
  JsonObject own(json, kCode, "leader node");
  STROM_TRY(own.check());
  state.eligible = STROM_TRY(own.servers_or_none("eligible"));
  state.unclean = STROM_TRY(own.servers_or_none("unclean"));
  state.strays = STROM_TRY(own.servers_or_none("strays"));
  if (auto epoch = STROM_TRY(own.optional_int32("loss_epoch"))) state.loss_epoch = LeaderEpoch(*epoch);
  if (const Json* wal = own.find("wal")) state.wal = STROM_TRY(WalTail::parse_json(dump_json(*wal)));
  return {};
}

}  // namespace

std::string TableAssignment::to_json() const {
  return fmt::format(R"({{"version":1,"buckets":{}}})", print(buckets));
}

Result<TableAssignment> TableAssignment::parse_json(std::string_view json) {
  return TableAssignment{STROM_TRY(assignment_from(json, /*has_table_id=*/false)).buckets};
}

std::string PartitionAssignment::to_json() const {
  return fmt::format(R"({{"version":1,"table_id":{},"buckets":{}}})", table_id, print(buckets));
}

Result<PartitionAssignment> PartitionAssignment::parse_json(std::string_view json) {
  return assignment_from(json, /*has_table_id=*/true);
}

// A failover writes this for every bucket, so it builds no document.
std::string LeaderAndIsr::to_json() const {
  std::string json = fmt::format(
      R"({{"version":2,"leader":{},"leader_epoch":{},"isr":[{}],"coordinator_epoch":{},"bucket_epoch":{},)"
      R"("standby_replicas":[{}])",
      leader.value, leader_epoch.value, fmt::join(isr, ","), coordinator_epoch.value, bucket_epoch.value,
      fmt::join(standby_replicas, ","));
  if (const Json own = own_json(*this); !own.empty())
    json += fmt::format(R"(,"{}":{})", kOwnMember, dump_json(own));
  return json + "}";
}

Result<LeaderAndIsr> LeaderAndIsr::parse_json(std::string_view json) {
  Json document = STROM_TRY(parse_json_object(json, kCode));
  JsonObject object(document, kCode, "leader node");
  LeaderAndIsr state;
  state.leader = ServerId(STROM_TRY(object.int32("leader")));
  state.leader_epoch = LeaderEpoch(STROM_TRY(object.int32("leader_epoch")));
  state.isr = STROM_TRY(object.servers("isr"));
  state.coordinator_epoch = CoordinatorEpoch(STROM_TRY(object.int32("coordinator_epoch")));
  state.bucket_epoch = BucketEpoch(STROM_TRY(object.int32("bucket_epoch")));
  state.standby_replicas = STROM_TRY(object.servers_or_none("standby_replicas"));
  if (const Json* own = object.find(kOwnMember)) STROM_TRY(read_own(*own, state));
  return state;
}

}  // namespace strom::model
