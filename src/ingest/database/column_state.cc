#include "ingest/database/column_state.h"

#include <nlohmann/json.hpp>

#include "base/bytes.h"
#include "base/endian.h"

namespace strom::ingest::database {

namespace {

constexpr int32_t kMaxLinks = 4096;  // the most columns that a table can have in either database

Error invalid_column_state() {
  return {ErrorCode::kInvalidConfig, "invalid columns of a table in a checkpoint"};
}

// Returns the link that continues a run.
ColumnLink next_in_run(const ColumnLink& link) {
  return {.column = link.column + 1, .source_id = link.source_id == 0 ? 0 : link.source_id + 1};
}

model::Json links_json(const ColumnLinks& links) {
  model::Json json = model::Json::array({links.target_id, links.table_id});
  for (size_t i = 0; i < links.links.size();) {
    const ColumnLink& first = links.links[i];
    int32_t length = 1;
    for (++i; i < links.links.size() && links.links[i] == next_in_run(links.links[i - 1]); ++i) ++length;
    if (first.name.empty() && first.former.empty() && !first.pinned) {
      json.push_back({first.column, first.source_id, length});
    } else {
      json.push_back({first.column, first.source_id, length, first.name, first.former, first.pinned});
    }
  }
  return json;
}

Result<ColumnLinks> parse_links(const model::Json& json) {
  if (!json.is_array() || json.size() < 2 || !json[0].is_number_integer() || !json[1].is_string())
    return invalid_column_state();
  ColumnLinks links{.target_id = json[0].get<int64_t>(), .table_id = json[1].get<std::string>()};
  const auto in_range = [](const model::Json& number) {
    return number.is_number_integer() && number.get<int64_t>() >= -1 && number.get<int64_t>() < INT32_MAX / 2;
  };
  for (size_t i = 2; i < json.size(); ++i) {
    const model::Json& run = json[i];
    if (!run.is_array() || run.size() < 3 || !std::all_of(run.begin(), run.begin() + 3, in_range) ||
        std::ssize(links.links) + run[2].get<int32_t>() > kMaxLinks)
      return invalid_column_state();
    ColumnLink link{.column = run[0].get<int32_t>(), .source_id = run[1].get<int32_t>()};
    if (run.size() > 3) {
      if (run.size() < 6 || !run[3].is_string() || !run[4].is_string() || !run[5].is_boolean())
        return invalid_column_state();
      link.name = run[3].get<std::string>();
      link.former = run[4].get<std::string>();
      link.pinned = run[5].get<bool>();
    }
    for (auto left = run[2].get<int32_t>(); left > 0; --left, link = next_in_run(link))
      links.links.push_back(link);
  }
  return links;
}

model::Json hidden_json(const HiddenColumn& column, const SourceName& table) {
  model::Json json;
  json["name"] = column.name;
  if (column.origin != column.name) json["origin"] = column.origin;
  if (column.origin_table.schema != table.schema) json["schema"] = column.origin_table.schema;
  if (column.origin_table.table != table.table) json["table"] = column.origin_table.table;
  if (column.id != 0) json["id"] = column.id;
  if (column.last_index != 0) json["index"] = column.last_index;
  if (!column.certain) json["certain"] = false;
  if (column.typed) json["typed"] = true;
  return json;
}

Result<HiddenColumn> parse_hidden(const model::Json& json, const SourceName& table) {
  const model::JsonObject object(json, ErrorCode::kInvalidConfig, "hidden column of a checkpoint");
  HiddenColumn column;
  column.name = STROM_TRY(object.text("name"));
  column.origin = STROM_TRY(object.optional_text("origin")).value_or(column.name);
  column.origin_table.schema = STROM_TRY(object.optional_text("schema")).value_or(table.schema);
  column.origin_table.table = STROM_TRY(object.optional_text("table")).value_or(table.table);
  column.id = STROM_TRY(object.optional_int32("id")).value_or(0);
  column.last_index = STROM_TRY(object.optional_int32("index")).value_or(0);
  column.certain = STROM_TRY(object.boolean_or("certain", true));
  column.typed = STROM_TRY(object.boolean_or("typed", false));
  return column;
}

}  // namespace

void ColumnState::settle(const SourceTable& catalog) {
  for (ColumnLink& link : links.links) link.former.clear();
  exclusions.settle(catalog);
}

void ColumnState::write(model::Json& json, const SourceName& table) const {
  if (links.target_id >= 0) json["links"] = links_json(links);
  if (!exclusions.unmatched.empty()) json["unmatched"] = exclusions.unmatched;
  for (const SourceName& name : exclusions.former_names) {
    for (const std::string& part : {name.schema, name.table}) json["former"].push_back(part);
  }
  if (exclusions.hidden.empty()) return;
  for (const HiddenColumn& column : exclusions.hidden) json["hidden"].push_back(hidden_json(column, table));
  json["hidden_in"] = exclusions.table_id;
  json["layout"] = fmt::format("{:08x}", fmt::join(exclusions.layout, ""));
}

Result<ColumnState> ColumnState::parse(const model::JsonObject& object, const SourceName& table) {
  ColumnState state;
  if (const model::Json* stored = object.find("links")) state.links = STROM_TRY(parse_links(*stored));
  Exclusions& result = state.exclusions;
  result.unmatched = STROM_TRY(object.optional_text("unmatched")).value_or("");
  const std::vector<std::string> former = STROM_TRY(object.texts_or_none("former"));
  for (size_t i = 0; i + 1 < former.size(); i += 2) result.former_names.insert({former[i], former[i + 1]});
  const model::Json* hidden = object.find("hidden");
  if (hidden == nullptr) return state;
  for (const model::Json& column : *hidden) result.hidden.push_back(STROM_TRY(parse_hidden(column, table)));
  result.table_id = STROM_TRY(object.text("hidden_in"));
  const std::string digits = STROM_TRY(object.text("layout"));
  const Buffer layout = from_hex(digits);
  if (result.hidden.empty() || layout.size() * 2 != digits.size() || layout.size() % sizeof(uint32_t) != 0)
    return invalid_column_state();
  for (size_t at = 0; at < layout.size(); at += sizeof(uint32_t))
    result.layout.push_back(load_be<uint32_t>(layout.data() + at));
  return state;
}

}  // namespace strom::ingest::database
