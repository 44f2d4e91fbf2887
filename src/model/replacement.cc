#include "model/replacement.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "model/json.h"
#include "model/node_paths.h"

namespace strom::model {

std::string_view to_string(Replacement::Kind kind) {
  return kind == Replacement::Kind::kAlter ? "alter" : "drop-partition";
}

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
  return dump_json(json);
}

Result<Replacement> Replacement::parse_json(std::string_view json) {
  constexpr ErrorCode kBadRecord = ErrorCode::kUnknownServerError;
  const Json document = STROM_TRY(parse_json_object(json, kBadRecord));
  const JsonObject object(document, kBadRecord, "replacement");
  Replacement record;
  record.id = ReplacementId(STROM_TRY(object.int64("id")));
  const std::string kind = STROM_TRY(object.text("kind"));
  record.kind = kind == to_string(Kind::kAlter) ? Kind::kAlter : Kind::kDropPartition;
  if (kind != to_string(record.kind)) return make_error(kBadRecord, "replacement: unknown kind '{}'", kind);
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
std::string kept_partition(ReplacementId id, std::string_view name) {
  return fmt::format("{}/partitions/{}", replacement(id), name);
}
}  // namespace node_paths

}  // namespace strom::model
