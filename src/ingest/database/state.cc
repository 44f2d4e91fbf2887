#include "ingest/database/state.h"

#include <nlohmann/json.hpp>

#include "base/bytes.h"
#include "model/json.h"

namespace strom::ingest::database {

namespace {

constexpr int32_t kStateVersion = 1;

model::Json table_json(const TableState& table) {
  model::Json json;
  json["schema"] = table.name.schema;
  json["table"] = table.name.table;
  json["target"] = table.target;
  json["resync"] = table.resync;
  if (table.replace) json["replace"] = true;
  json["phase"] = static_cast<int>(table.phase);
  if (!table.broken.empty()) json["broken"] = table.broken;
  if (!table.broken.empty()) json["other_reader"] = table.other_reader;
  if (!table.unverified.empty()) json["unverified"] = table.unverified;
  if (!table.columns.empty()) json["columns"] = table.columns;
  json["id"] = table.id;
  json["marker"] = table.marker;
  json["position"] = static_cast<int64_t>(table.position);
  json["count"] = table.count.value;
  for (const std::string& part : table.last_key) json["last_key"].push_back(to_hex(as_bytes(part)));
  json["copied"] = table.copied_rows;
  json["consistent"] = static_cast<int64_t>(table.consistent_at);
  if (table.buckets) json["buckets"] = table.buckets->to_text();
  return json;
}

Result<TableState> parse_table_state(const model::Json& json) {
  const model::JsonObject object(json, ErrorCode::kInvalidConfig, "table of a checkpoint");
  TableState table;
  table.name.schema = STROM_TRY(object.text("schema"));
  table.name.table = STROM_TRY(object.text("table"));
  table.target = STROM_TRY(object.text("target"));
  table.resync = STROM_TRY(object.int64("resync"));
  table.replace = STROM_TRY(object.boolean_or("replace", false));
  const int32_t phase = STROM_TRY(object.int32("phase"));
  table.count = model::SourcePosition(STROM_TRY(object.int64("count")));
  if (phase < 0 || phase > static_cast<int32_t>(Phase::kCopied) || table.count.value < 0)
    return make_error(ErrorCode::kInvalidConfig, "invalid phase or count of table {} in a checkpoint",
                      table.target);
  table.phase = static_cast<Phase>(phase);
  table.broken = STROM_TRY(object.optional_text("broken")).value_or("");
  // A checkpoint of an earlier release has only the message.
  table.other_reader =
      STROM_TRY(object.boolean_or("other_reader", table.broken.contains(" was advanced to ")));
  table.unverified = STROM_TRY(object.optional_text("unverified")).value_or("");
  table.columns = STROM_TRY(object.optional_text("columns")).value_or("");
  table.id = STROM_TRY(object.text("id"));
  table.marker = STROM_TRY(object.text("marker"));
  table.position = static_cast<LogPosition>(STROM_TRY(object.int64("position")));
  table.last_key = STROM_TRY(object.texts_or_none("last_key"));
  for (std::string& part : table.last_key) part = strom::to_string(from_hex(part));
  table.copied_rows = STROM_TRY(object.int64("copied"));
  table.consistent_at = static_cast<LogPosition>(STROM_TRY(object.int64("consistent")));
  if (const auto buckets = STROM_TRY(object.optional_text("buckets")))
    table.buckets = STROM_TRY(client::TablePositions::parse(*buckets));
  return table;
}

}  // namespace

std::string State::to_json() const {
  model::Json json;
  json["version"] = kStateVersion;
  json["source"] = source;
  json["tables"] = model::Json::array();
  for (const TableState& table : tables) json["tables"].push_back(table_json(table));
  return model::dump_json(json);
}

Result<State> State::parse_json(std::string_view text) {
  State state;
  if (text.empty()) return state;
  const model::Json json = STROM_TRY(model::parse_json_object(text, ErrorCode::kInvalidConfig));
  const model::JsonObject object(json, ErrorCode::kInvalidConfig, "checkpoint");
  if (const int32_t version = STROM_TRY(object.int32("version")); version != kStateVersion) {
    return make_error(ErrorCode::kInvalidConfig,
                      "the checkpoint has version {}, expected {}; upgrade strom-lake", version,
                      kStateVersion);
  }
  state.source = STROM_TRY(object.text("source"));
  const model::Json* tables = STROM_TRY(object.get("tables"));
  for (const model::Json& table : *tables) state.tables.push_back(STROM_TRY(parse_table_state(table)));
  return state;
}

}  // namespace strom::ingest::database
