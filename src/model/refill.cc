#include "model/refill.h"

#include <array>

#include <nlohmann/json.hpp>

#include "model/json.h"
#include "model/names.h"
#include "model/table_index.h"

namespace strom::model {
namespace {

constexpr ErrorCode kBadRefill = ErrorCode::kUnknownServerError;
constexpr auto kRefillSteps =
    std::to_array<std::string_view>({"done", "decided", "copying", "lost", "filled"});
constexpr auto kRefillLakeSteps = std::to_array<std::string_view>({"none", "changes", "rewrite", "restore"});

template <class Enum>
Result<Enum> refill_enumerator(std::span<const std::string_view> names, const std::string& name) {
  const auto found = std::ranges::find(names, name);
  if (found == names.end()) return make_error(kBadRefill, "refill: unknown step '{}'", name);
  return static_cast<Enum>(found - names.begin());
}

template <class Id>
Result<std::optional<Id>> optional_refill_number(const JsonObject& object, std::string_view name) {
  const std::optional<int64_t> number = STROM_TRY(object.optional_int64(name));
  return number ? std::optional(Id(*number)) : std::nullopt;
}

}  // namespace

bool RefillScope::covers(const std::vector<std::string>& partition_keys, std::string_view name) const {
  if (partitions.entries.empty()) return true;
  const auto resolved = ResolvedPartition::from_name(partition_keys, name);
  return resolved.ok() && resolved->matches(partitions);
}

std::string scope_json(const RefillScope& scope) {
  Properties values;
  for (const auto& [key, value] : scope.partitions.entries) values.set(key, value);
  return dump_json({{"partitions", json_of(values)}, {"swaps_partitions", scope.swaps_partitions}});
}

Result<RefillScope> parse_scope_json(std::string_view json) {
  const Json document = STROM_TRY(parse_json_object(json, kBadRefill));
  const JsonObject object(document, kBadRefill, "scope of a refill");
  RefillScope scope{.swaps_partitions = STROM_TRY(object.boolean_or("swaps_partitions", false))};
  for (const auto& [key, value] : STROM_TRY(object.properties("partitions")))
    scope.partitions.entries.emplace_back(key, value);
  return scope;
}

std::string_view to_string(Refill::Step step) { return kRefillSteps.at(static_cast<size_t>(step)); }

std::string_view to_string(Refill::LakeStep step) { return kRefillLakeSteps.at(static_cast<size_t>(step)); }

Result<Refill::LakeStep> parse_lake_step(const std::string& name) {
  return refill_enumerator<Refill::LakeStep>(kRefillLakeSteps, name);
}

bool Refill::is_filling() const {
  if (step == Step::kLost) return true;
  // Attached partitions have their rows. A KV store cannot have those that only the lake had.
  if (step == Step::kDone || (undoes && scope.swaps_partitions)) return false;
  return step != Step::kFilled || (is_exclusive && lake == LakeStep::kRestore);
}

std::string Refill::to_json() const {
  if (!is_used()) return "";
  Json json{{"count", count},
            {"step", to_string(step)},
            {"time", time.value},
            {"id", id.value},
            {"scope", parse_json_object(scope_json(scope), kBadRefill).value()},
            {"successor_records", successor_records},
            {"cancels", cancels},
            {"first_new_partition", first_new_partition.value},
            {"lake", to_string(lake)},
            {"exclusive", is_exclusive},
            {"abandoned", is_abandoned},
            {"swapped", swapped.value}};
  for (const auto& [from, to] : periods) json["periods"].push_back({from.value, to.value});
  if (successor) json["successor"] = successor->value;
  if (undoes) json["undoes"] = undoes->value;
  if (is_rebuilt) json["rebuilt"] = true;
  if (seal != 0) json["seal"] = seal;
  if (held_since) json["held_since"] = held_since->value;
  if (held_ttl) json["held_ttl"] = held_ttl->count();
  if (hides_expired) json["hides_expired"] = true;
  if (held_snapshot) json["held_snapshot"] = *held_snapshot;
  return dump_json(json);
}

Result<Refill> Refill::parse_json(std::string_view json) {
  Refill refill;
  if (json.empty()) return refill;
  const Json document = STROM_TRY(parse_json_object(json, kBadRefill));
  const JsonObject object(document, kBadRefill, "refill");
  refill.count = STROM_TRY(object.int64("count"));
  if (refill.count < 0 || refill.count > kMaxRefills)
    return make_error(kBadRefill, "refill: invalid count {}", refill.count);
  refill.step = STROM_TRY(refill_enumerator<Step>(kRefillSteps, STROM_TRY(object.text("step"))));
  refill.time = Timestamp(STROM_TRY(object.int64("time")));
  refill.id = ReplacementId(STROM_TRY(object.int64("id")));
  refill.scope = STROM_TRY(parse_scope_json(dump_json(*STROM_TRY(object.get("scope")))));
  refill.successor = STROM_TRY(optional_refill_number<TableId>(object, "successor"));
  refill.successor_records = STROM_TRY(object.int64("successor_records"));
  refill.undoes = STROM_TRY(optional_refill_number<ReplacementId>(object, "undoes"));
  refill.cancels = STROM_TRY(object.boolean_or("cancels", false));
  refill.first_new_partition = PartitionId(STROM_TRY(object.int64("first_new_partition")));
  refill.lake = STROM_TRY(parse_lake_step(STROM_TRY(object.text("lake"))));
  refill.is_exclusive = STROM_TRY(object.boolean_or("exclusive", false));
  refill.is_abandoned = STROM_TRY(object.boolean_or("abandoned", false));
  refill.swapped = Timestamp(STROM_TRY(object.int64("swapped")));
  refill.held_since = STROM_TRY(optional_refill_number<Timestamp>(object, "held_since"));
  refill.held_ttl = STROM_TRY(optional_refill_number<Millis>(object, "held_ttl"));
  refill.hides_expired = STROM_TRY(object.boolean_or("hides_expired", false));
  refill.held_snapshot = STROM_TRY(object.optional_int64("held_snapshot"));
  refill.is_rebuilt = STROM_TRY(object.boolean_or("rebuilt", false));
  refill.seal = STROM_TRY(object.optional_int64("seal")).value_or(0);
  const Json* periods = object.find("periods");
  for (const Json& period : periods != nullptr ? *periods : Json::array()) {
    if (!period.is_array() || period.size() != 2 || !std::ranges::all_of(period, &Json::is_number_integer))
      return make_error(kBadRefill, "refill: expected two integers for each period");
    refill.periods.emplace_back(period[0].get<int64_t>(), period[1].get<int64_t>());
  }
  return refill;
}

std::string RefillCut::to_json() const {
  Json list = Json::array();
  for (const auto& [name, bucket] : buckets) {
    list.push_back({name.partition.value_or(PartitionId(-1)).value, name.bucket.value, bucket.start.value,
                    bucket.end.value, bucket.tiered.value_or(Offset(-1)).value});
  }
  Json json{{"version", 1}, {"buckets", std::move(list)}};
  if (snapshot) json["snapshot"] = *snapshot;
  return dump_json(json);
}

Result<RefillCut> RefillCut::parse_json(TableId table, std::string_view json) {
  const Json document = STROM_TRY(parse_json_object(json, kBadRefill));
  const JsonObject object(document, kBadRefill, "cut of a refill");
  RefillCut cut{.snapshot = STROM_TRY(object.optional_int64("snapshot"))};
  const Json& list = *STROM_TRY(object.get("buckets"));
  if (!list.is_array()) return make_error(kBadRefill, "cut of a refill: expected an array 'buckets'");
  for (const Json& entry : list) {
    if (!entry.is_array() || entry.size() != 5 || !std::ranges::all_of(entry, &Json::is_number_integer))
      return make_error(kBadRefill, "cut of a refill: expected five integers for each bucket");
    const auto at = [&](size_t index) { return entry[index].get<int64_t>(); };
    const auto partition = at(0) >= 0 ? std::optional(PartitionId(at(0))) : std::nullopt;
    cut.buckets[{table, partition, BucketId(static_cast<int32_t>(at(1)))}] = {
        Offset(at(2)), Offset(at(3)), at(4) >= 0 ? std::optional(Offset(at(4))) : std::nullopt};
  }
  return cut;
}

Properties successor_properties(Properties table) {
  const std::string* lake = table.find(kLakeEnabledKey);
  const bool has_lake = lake != nullptr && equal_ignoring_case(*lake, "true");
  for (const auto& [key, value] : Properties(table)) {
    if (is_index_key(key)) table.erase(key);
  }
  for (const std::string_view key : {kLakeEnabledKey, kAutoPartitionEnabledKey, kStartOffsetsKey,
                                     kLogLocalTtlKey, kKvStandbyReplicaKey, kKvTtlHideExpiredKey})
    table.erase(key);
  if (has_lake) {
    table.erase(kKvTtlKey);
    table.erase(kKvTtlTimeColumnKey);
  }
  table.set(kLogTtlKey, "0ms");
  return table;
}

Error lost_refill_error(const TablePath& table) {
  return make_error(ErrorCode::kInvalidTable,
                    "table {0} has only a part of its rows, because the source of an unfinished overwrite or "
                    "undo is lost; `strom table purge {0}` accepts that, and the table can then be reloaded",
                    table);
}

}  // namespace strom::model
