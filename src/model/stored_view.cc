#include "model/stored_view.h"

#include <nlohmann/json.hpp>

#include "model/json.h"
#include "model/node_paths.h"

namespace strom::model {

namespace {

constexpr ErrorCode kInvalidView = ErrorCode::kInvalidTable;

Result<std::vector<StoredView::Column>> view_columns_of(const JsonObject& view) {
  const Json* list = STROM_TRY(view.get("columns"));
  if (!list->is_array() || list->empty())
    return make_error(kInvalidView, "invalid view: expected an array of at least one column in 'columns'");
  std::vector<StoredView::Column> columns;
  for (const Json& element : *list) {
    const JsonObject column(element, kInvalidView, "column of a view");
    columns.push_back({STROM_TRY(column.text("name")), STROM_TRY(column.text("type"))});
  }
  return columns;
}

}  // namespace

std::vector<StoredView::Column> StoredView::visible_columns() const {
  std::vector<Column> visible = columns;
  for (size_t i = 0; i < aliases.size() && i < visible.size(); ++i) visible[i].name = aliases[i];
  return visible;
}

std::string StoredView::to_json() const {
  Json json = {{"version", 1}};
  json["query"] = query;
  if (!aliases.empty()) json["aliases"] = json_of(aliases);
  json["columns"] = Json::array();
  for (const Column& column : columns)
    json["columns"].push_back(Json{{"name", column.name}, {"type", column.type}});
  json["reads"] = Json::array();
  for (const TablePath& path : reads) json["reads"].push_back(path.to_string());
  return dump_json(json);
}

Result<StoredView> StoredView::parse_json(std::string_view json) {
  if (json.size() > kMaxViewBytes) {
    return make_error(kInvalidView, "the view has {} bytes, the limit is {}; split it into several views",
                      json.size(), kMaxViewBytes);
  }
  const Json document = STROM_TRY(parse_json_object(json, kInvalidView));
  const JsonObject object(document, kInvalidView, "view");
  if (const int32_t version = STROM_TRY(object.int32("version")); version != 1)
    return make_error(kInvalidView, "view version {} is not supported; expected 1", version);
  StoredView view{STROM_TRY(object.text("query"))};
  view.aliases = STROM_TRY(object.texts_or_none("aliases"));
  view.columns = STROM_TRY(view_columns_of(object));
  for (const std::string& name : STROM_TRY(object.texts_or_none("reads")))
    view.reads.push_back(STROM_TRY(TablePath::parse(name)));
  if (view.query.empty()) return make_error(kInvalidView, "invalid view: its query is empty");
  if (view.aliases.size() > view.columns.size()) {
    return make_error(kInvalidView, "the view names {} columns, but its query has only {}",
                      view.aliases.size(), view.columns.size());
  }
  return view;
}

std::string node_paths::views(std::string_view database) { return node_paths::database(database) + "/views"; }

std::string node_paths::view(const TablePath& path) { return views(path.database) + "/" + path.table; }

std::optional<TablePath> node_paths::parse_view(std::string_view path) {
  constexpr std::string_view kMiddle = "/views/";
  const size_t middle = path.rfind(kMiddle);
  if (middle == std::string_view::npos) return std::nullopt;
  std::optional<std::string> owner = parse_database(path.substr(0, middle));
  if (!owner) return std::nullopt;
  TablePath named{*std::move(owner), std::string(path.substr(middle + kMiddle.size()))};
  return named.validate().ok() ? std::optional(std::move(named)) : std::nullopt;
}

}  // namespace strom::model
