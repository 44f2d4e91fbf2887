#include "paimon/lake_fields.h"

#include "model/schema_mapping.h"
#include "paimon/types.h"

namespace strom::paimon {
namespace {

constexpr std::string_view kRequiredSuffix = " NOT NULL";

// Paimon stores milliseconds for a TIME of any precision.
std::string comparable_type(const std::string& name) { return name.starts_with("TIME(") ? "TIME(0)" : name; }

// `members` is a field of a row, or an object with the name and type of an element, key or value.
lake::LakeField lake_field_of_json(Json members, bool with_ids) {
  Status ignored;
  const json::Object in(members, ignored);
  const Json& type = in["type"];
  const json::Object nested(type, ignored);
  lake::LakeField field{.id = !in.has("id") ? 0
                              : with_ids    ? in.int32("id", kIndexes)
                                            : lake::kUnknownField,
                        .name = in.text("name")};
  std::string name = type.is_string() ? type.get<std::string>() : nested.text("type");
  field.required = name.ends_with(kRequiredSuffix);
  if (field.required) name.resize(name.size() - kRequiredSuffix.size());
  field.type = comparable_type(name);
  const auto add_child = [&](const char* child) {
    field.children.push_back(lake_field_of_json({{"name", child}, {"type", nested[child]}}, with_ids));
  };
  if (type.is_object() && name == "ROW") {
    field.type = lake::kStructType;
    for (const Json& child : nested.array("fields")) {
      if (child.is_object()) field.children.push_back(lake_field_of_json(child, with_ids));
    }
  } else if (type.is_object() && name == "ARRAY") {
    field.type = lake::kListType;
    add_child("element");
  } else if (type.is_object() && name == "MAP") {
    field.type = lake::kMapType;
    add_child("key");
    add_child("value");
    // A key is never null, whatever its type says.
    field.children[0].required = true;
  }
  if (!field.children.empty()) members.erase("type");
  field.stored = json::print(members);
  return field;
}

Json lake_field_to_json(const lake::LakeField& field) {
  Json members = json::parse(field.stored).value();
  const std::string suffix(field.required ? kRequiredSuffix : "");
  const bool unchanged = field.children.empty() && members.contains("type") && [&] {
    const lake::LakeField before = lake_field_of_json(members, true);
    return before.type == field.type && before.required == field.required;
  }();
  Json& type = members["type"];
  if (field.type == lake::kStructType) {
    type = {{"type", "ROW" + suffix}, {"fields", Json::array()}};
    for (const lake::LakeField& child : field.children) type["fields"].push_back(lake_field_to_json(child));
  } else if (!field.children.empty()) {
    type = {{"type", (field.type == lake::kListType ? "ARRAY" : "MAP") + suffix}};
    for (const lake::LakeField& child : field.children) type[child.name] = lake_field_to_json(child)["type"];
  } else if (!unchanged && type.is_object()) {
    type["type"] = field.type + suffix;
    type.erase("nullable");
  } else if (!unchanged) {
    type = field.type + suffix;
  }
  members["id"] = field.id;
  members["name"] = field.name;
  return members;
}

lake::LakeField describe_paimon_column(const model::Column& column) {
  TableSchema schema;
  schema.add_field(column.name, column.type, column.comment);
  return lake_field_of_json(schema.fields[0].stored, false);
}

bool paimon_type_widens(std::string_view from, std::string_view to) {
  const auto narrow = type_from_json(Json(from));
  const auto wide = type_from_json(Json(to));
  if (!narrow || !wide || to.starts_with("VAR")) return false;
  const bool timestamps = narrow->root == wide->root && from.starts_with("TIMESTAMP");
  return timestamps ? narrow->precision < wide->precision : model::is_widening(*narrow, *wide);
}

}  // namespace

lake::LakeField to_lake_field(const Field& field) { return lake_field_of_json(field.stored, true); }

Field from_lake_field(const lake::LakeField& field) {
  Field result{.id = field.id, .name = field.name, .stored = lake_field_to_json(field)};
  result.type = type_from_json(result.stored["type"]);
  return result;
}

lake::LakeColumns lake_columns(const TableSchema& schema) {
  lake::LakeColumns columns{.describe = describe_paimon_column, .widens = paimon_type_widens};
  for (const Field& field : schema.fields) columns.fields.push_back(to_lake_field(field));
  if (schema.options.contains(lake::kColumnMapProperty))
    columns.property = schema.option(lake::kColumnMapProperty);
  return columns;
}

}  // namespace strom::paimon
