#include "iceberg/name_mapping.h"

#include <algorithm>

namespace strom::iceberg {
namespace {

lake::NameMapping name_mapping_from_json(const Json& array) {
  if (!array.is_array()) throw_malformed("fields", "an array");
  lake::NameMapping mapping;
  for (const Json& json : array) {
    const Object in(json);
    mapping.push_back({.id = in.optional_int32("field-id").value_or(-1),
                       .names = in.texts("names"),
                       .children = name_mapping_from_json(in.array("fields"))});
  }
  return mapping;
}

Json name_mapping_to_json(const lake::NameMapping& mapping) {
  Json array = Json::array();
  for (const lake::MappedName& entry : mapping) {
    array.push_back({{"names", entry.names}});
    if (entry.id >= 0) array.back()["field-id"] = entry.id;
    if (!entry.children.empty()) array.back()["fields"] = name_mapping_to_json(entry.children);
  }
  return array;
}

void add_current_names(lake::NameMapping& mapping, const std::vector<Field>& fields) {
  for (const Field& field : fields) {
    auto entry = std::ranges::find(mapping, field.id, &lake::MappedName::id);
    // Only another engine leaves a field without names: it dropped the field and reused the name.
    if (entry != mapping.end() && entry->names.empty()) {
      for (lake::MappedName& other : mapping) std::erase(other.names, field.name);
    }
    const bool taken = lake::find_mapped_name(mapping, field.name) != nullptr;
    if (entry == mapping.end() && taken) continue;
    if (entry == mapping.end()) entry = mapping.insert(entry, {.id = field.id});
    if (!taken) entry->names.push_back(field.name);
    add_current_names(entry->children, field.children);
  }
}

}  // namespace

Result<lake::NameMapping> parse_name_mapping(std::string_view text) {
  const Json json = STROM_TRY(json::parse(text));
  return guarded(kNameMappingProperty, [&] { return name_mapping_from_json(json); });
}

std::optional<std::string> updated_name_mapping(const StringMap& properties, const Schema& schema) {
  const auto property = properties.find(kNameMappingProperty);
  if (property == properties.end()) return std::nullopt;
  const auto before = parse_name_mapping(property->second);
  if (!before.ok()) return std::nullopt;
  lake::NameMapping after = *before;
  add_current_names(after, schema.columns);
  if (after == *before) return std::nullopt;
  return json::print(name_mapping_to_json(after));
}

}  // namespace strom::iceberg
