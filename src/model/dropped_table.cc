#include "model/dropped_table.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "model/json.h"

namespace strom::model {

std::string DroppedTable::to_json() const {
  Json servers = Json::array();
  for (const auto& [server, incarnation] : incarnations)
    servers.push_back(Json{{"id", server.value}, {"incarnation", incarnation.value}});
  Json document{{"version", 1},
                {"table_id", id.value},
                {"database", path.database},
                {"table", path.table},
                {"dropped_time", dropped.value},
                {"expiration_time", expires.value},
                {"protected_until", protected_until.value},
                {"expired", expired},
                {"incomplete", incomplete},
                {"has_lake", has_lake},
                {"shares_lake", shares_lake},
                {"local_bytes", local_bytes},
                {"remote_bytes", remote_bytes},
                {"coordinator_epoch", coordinator_epoch.value},
                {"servers", std::move(servers)}};
  if (is_next) document["next"] = true;
  if (replaced) {
    document["replaced"] = {
        {"id", replaced->id.value}, {"successor", replaced->successor.value}, {"rows", replaced->rows}};
    if (replaced->undoes) document["replaced"]["undoes"] = replaced->undoes->value;
  }
  return dump_json(document);
}

Result<DroppedTable> DroppedTable::parse_json(std::string_view json) {
  constexpr ErrorCode kBadEntry = ErrorCode::kUnknownServerError;
  const Json document = STROM_TRY(parse_json_object(json, kBadEntry));
  const JsonObject object(document, kBadEntry, "dropped table");
  DroppedTable entry;
  entry.id = TableId(STROM_TRY(object.int64("table_id")));
  entry.path.database = STROM_TRY(object.text("database"));
  entry.path.table = STROM_TRY(object.text("table"));
  entry.dropped = Timestamp(STROM_TRY(object.int64("dropped_time")));
  entry.expires = Timestamp(STROM_TRY(object.int64("expiration_time")));
  entry.protected_until = Timestamp(STROM_TRY(object.int64("protected_until")));
  entry.expired = STROM_TRY(object.boolean_or("expired", false));
  entry.incomplete = STROM_TRY(object.boolean_or("incomplete", false));
  entry.has_lake = STROM_TRY(object.boolean_or("has_lake", false));
  entry.shares_lake = STROM_TRY(object.boolean_or("shares_lake", false));
  entry.local_bytes = STROM_TRY(object.int64("local_bytes"));
  entry.remote_bytes = STROM_TRY(object.int64("remote_bytes"));
  entry.coordinator_epoch = CoordinatorEpoch(STROM_TRY(object.int32("coordinator_epoch")));
  entry.is_next = STROM_TRY(object.boolean_or("next", false));
  if (const Json* member = object.find("replaced")) {
    const JsonObject replaced(*member, kBadEntry, "switch of a dropped table");
    entry.replaced = {ReplacementId(STROM_TRY(replaced.int64("id"))),
                      TableId(STROM_TRY(replaced.int64("successor")))};
    entry.replaced->rows = STROM_TRY(replaced.int64("rows"));
    if (const auto undoes = STROM_TRY(replaced.optional_int64("undoes")))
      entry.replaced->undoes = ReplacementId(*undoes);
  }
  const Json& servers = *STROM_TRY(object.get("servers"));
  if (!servers.is_array()) return make_error(kBadEntry, "dropped table: expected an array 'servers'");
  for (const Json& element : servers) {
    const JsonObject server(element, kBadEntry, "server of a dropped table");
    const ServerId id(STROM_TRY(server.int32("id")));
    entry.incarnations[id] = Incarnation(STROM_TRY(server.int64("incarnation")));
  }
  return entry;
}

std::string KeepingEpochs::to_json() const {
  return dump_json(Json{{"version", 1}, {"first_epoch", first.value}, {"last_epoch", last.value}});
}

Result<KeepingEpochs> KeepingEpochs::parse_json(std::string_view json) {
  const Json document = STROM_TRY(parse_json_object(json, ErrorCode::kUnknownServerError));
  const JsonObject object(document, ErrorCode::kUnknownServerError, "epochs of dropped tables");
  const CoordinatorEpoch first(STROM_TRY(object.int32("first_epoch")));
  return KeepingEpochs{first, CoordinatorEpoch(STROM_TRY(object.int32("last_epoch")))};
}

namespace node_paths {
std::string dropped_entry(TableId id) { return fmt::format("{}/{}", kDroppedTables, id); }
std::string dropped_database(TableId id) { return dropped_entry(id) + "/database"; }
std::string dropped_table(TableId id) { return dropped_entry(id) + "/table"; }
}  // namespace node_paths

}  // namespace strom::model
