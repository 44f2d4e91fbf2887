#include "model/replacement.h"

#include <array>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/parse_integer.h"
#include "model/json.h"
#include "model/node_paths.h"

namespace strom::model {

namespace {

constexpr auto kReplacementKinds =
    std::to_array<std::string_view>({"drop-partition", "alter", "overwrite", "truncate"});

Status parse_refill_members(const JsonObject& object, Replacement& record) {
  record.count = STROM_TRY(object.int64("count"));
  record.scope = STROM_TRY(parse_scope_json(dump_json(*STROM_TRY(object.get("scope")))));
  record.lake = STROM_TRY(parse_lake_step(STROM_TRY(object.text("lake"))));
  record.losses = STROM_TRY(object.int64("losses"));
  record.filled = Timestamp(STROM_TRY(object.int64("filled_time")));
  if (const auto since = STROM_TRY(object.optional_int64("held_since")))
    record.held_since = Timestamp(*since);
  for (const std::string& id : STROM_TRY(object.texts_or_none("expired"))) {
    const auto number = parse_integer<int64_t>(id);
    if (!number)
      return make_error(ErrorCode::kUnknownServerError, "a replacement has an invalid partition ID");
    record.expired.emplace_back(*number);
  }
  return {};
}

}  // namespace

std::string_view to_string(Replacement::Kind kind) { return kReplacementKinds.at(static_cast<size_t>(kind)); }

Properties Replacement::restored(Properties current) const {
  for (const auto& [key, value] : old_options) current.set(key, value);
  for (const std::string& key : new_options) current.erase(key);
  return current;
}

std::string Replacement::to_json() const {
  Json servers = Json::array();
  for (const auto& [server, incarnation] : incarnations)
    servers.push_back(Json{{"id", server.value}, {"incarnation", incarnation.value}});
  Json json{{"version", 1},
            {"id", id.value},
            {"kind", to_string(kind)},
            {"table_id", table.value},
            {"database", path.database},
            {"table", path.table},
            {"has_primary_key", has_primary_key},
            {"time", time.value},
            {"expiration_time", expires.value},
            {"added_partitions", json_of(added)},
            {"old_options", json_of(old_options)},
            {"new_options", json_of(new_options)},
            {"rows", rows},
            {"local_bytes", local_bytes},
            {"incomplete", incomplete},
            {"lake_conflict", lake_conflict},
            {"coordinator_epoch", coordinator_epoch.value},
            {"servers", std::move(servers)}};
  if (undoes) json["undoes"] = undoes->value;
  if (!obstacle.empty()) json["obstacle"] = obstacle;
  if (is_undone) json["undone"] = true;
  if (held_ttl) json["held_ttl"] = held_ttl->count();
  if (!is_refill()) return dump_json(json);
  json["count"] = count;
  json["scope"] = parse_json_object(scope_json(scope), ErrorCode::kUnknownServerError).value();
  json["lake"] = to_string(lake);
  json["losses"] = losses;
  json["filled_time"] = filled.value;
  if (held_since) json["held_since"] = held_since->value;
  for (const PartitionId partition : expired) json["expired"].push_back(std::to_string(partition.value));
  return dump_json(json);
}

Result<Replacement> Replacement::parse_json(std::string_view json) {
  constexpr ErrorCode kBadRecord = ErrorCode::kUnknownServerError;
  const Json document = STROM_TRY(parse_json_object(json, kBadRecord));
  const JsonObject object(document, kBadRecord, "replacement");
  Replacement record;
  record.id = ReplacementId(STROM_TRY(object.int64("id")));
  const std::string kind = STROM_TRY(object.text("kind"));
  const auto* known = std::ranges::find(kReplacementKinds, kind);
  if (known == kReplacementKinds.end()) return make_error(kBadRecord, "replacement: unknown kind '{}'", kind);
  record.kind = static_cast<Kind>(known - kReplacementKinds.begin());
  if (record.is_refill()) STROM_TRY(parse_refill_members(object, record));
  record.obstacle = STROM_TRY(object.optional_text("obstacle")).value_or("");
  record.is_undone = STROM_TRY(object.boolean_or("undone", false));
  record.table = TableId(STROM_TRY(object.int64("table_id")));
  record.path.database = STROM_TRY(object.text("database"));
  record.path.table = STROM_TRY(object.text("table"));
  record.has_primary_key = STROM_TRY(object.boolean_or("has_primary_key", false));
  if (const auto undone = STROM_TRY(object.optional_int64("undoes"))) record.undoes = ReplacementId(*undone);
  record.time = Timestamp(STROM_TRY(object.int64("time")));
  record.expires = Timestamp(STROM_TRY(object.int64("expiration_time")));
  record.added = STROM_TRY(object.texts("added_partitions"));
  record.old_options = STROM_TRY(object.properties("old_options"));
  record.new_options = STROM_TRY(object.texts("new_options"));
  if (const auto ttl = STROM_TRY(object.optional_int64("held_ttl"))) record.held_ttl = Millis(*ttl);
  record.rows = STROM_TRY(object.int64("rows"));
  record.local_bytes = STROM_TRY(object.int64("local_bytes"));
  record.incomplete = STROM_TRY(object.boolean_or("incomplete", false));
  record.lake_conflict = STROM_TRY(object.text("lake_conflict"));
  record.coordinator_epoch = CoordinatorEpoch(STROM_TRY(object.int32("coordinator_epoch")));
  const Json& servers = *STROM_TRY(object.get("servers"));
  if (!servers.is_array()) return make_error(kBadRecord, "replacement: expected an array 'servers'");
  for (const Json& element : servers) {
    const JsonObject server(element, kBadRecord, "server of a replacement");
    const ServerId id(STROM_TRY(server.int32("id")));
    record.incarnations[id] = Incarnation(STROM_TRY(server.int64("incarnation")));
  }
  return record;
}

namespace node_paths {
std::string replacement(ReplacementId id) { return fmt::format("{}/{}", kReplacements, id); }
std::string replacement_cut(ReplacementId id) { return replacement(id) + "/cut"; }
std::string kept_partition(ReplacementId id, std::string_view name) {
  return fmt::format("{}/partitions/{}", replacement(id), name);
}
}  // namespace node_paths

}  // namespace strom::model
