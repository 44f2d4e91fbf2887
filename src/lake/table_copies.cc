#include "lake/table_copies.h"

#include "json/object.h"
#include "model/lake_lineage.h"
#include "model/lake_path.h"

namespace strom::lake {

std::optional<std::string> reassigned_property(std::string_view value, std::string_view from,
                                               std::string_view to) {
  json::Sorted property = json::parse_or_null(value);
  if (!property.is_object() || json::text_member(property, "table") != from) return std::nullopt;
  property["table"] = to;
  return json::print(property);
}

std::string relocated_offsets_path(const model::LakeRebase& request, const std::string& path) {
  const std::string relative = fmt::format(
      "/{}/metadata/{}", model::remote_paths::lake_table_dir(request.table.path, request.table.table_id),
      model::offsets_file_name(path));
  return request.remote_dir.empty() || !path.ends_with(relative) ? path : request.remote_dir + relative;
}

bool is_stale_name_property(std::string_view key, const model::TableInfo& table) {
  for (const std::string_view option : {model::kLakeDatabaseNameKey, model::kLakeTableNameKey}) {
    if (key == fmt::format("fluss.{}", option)) return !table.properties.contains(option);
  }
  return false;
}

Error name_taken_error(std::string_view location, std::string_view owner) {
  return make_error(ErrorCode::kLakeTableAlreadyExist,
                    "{} already holds another lake table{}; restore under another name or into another "
                    "warehouse, or purge the dropped table that it belongs to",
                    location, owner.empty() ? "" : fmt::format(" (owner {:.100})", owner));
}

}  // namespace strom::lake
