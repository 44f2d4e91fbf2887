#include "iceberg/schema.h"

#include <algorithm>
#include <array>
#include <charconv>

#include "format/row/decimal.h"

namespace strom::iceberg {
namespace {

// In the order of Kind.
constexpr auto kPrimitiveNames =
    std::to_array<std::string_view>({"boolean", "int", "long", "float", "double", "date", "time", "timestamp",
                                     "timestamptz", "string", "binary"});

Kind kind_of(model::TypeRoot root) {
  using enum model::TypeRoot;
  switch (root) {
    case kChar:
    case kString:
      return Kind::kString;
    case kBoolean:
      return Kind::kBoolean;
    case kBinary:
    case kBytes:
      return Kind::kBinary;
    case kDecimal:
      return Kind::kDecimal;
    case kTinyInt:
    case kSmallInt:
    case kInteger:
      return Kind::kInt;
    case kDate:
      return Kind::kDate;
    case kTime:
      return Kind::kTime;
    case kBigInt:
      return Kind::kLong;
    case kFloat:
      return Kind::kFloat;
    case kDouble:
      return Kind::kDouble;
    case kTimestamp:
      return Kind::kTimestamp;
    case kTimestampLtz:
      return Kind::kTimestampTz;
    case kArray:
      return Kind::kList;
    case kMap:
      return Kind::kMap;
    case kRow:
      return Kind::kStruct;
  }
  return Kind::kUnsupported;
}

Field field_of(std::string name, const model::DataType& type, std::optional<std::string> doc = {}) {
  Field field{
      .name = std::move(name), .required = !type.nullable, .kind = kind_of(type.root), .doc = std::move(doc)};
  if (field.kind == Kind::kDecimal) {
    field.precision = type.precision;
    field.scale = type.scale;
  } else if (field.kind == Kind::kList) {
    field.children.push_back(field_of("element", type.element()));
  } else if (field.kind == Kind::kMap) {
    field.children.push_back(field_of("key", type.key().not_null()));
    field.children.push_back(field_of("value", type.value()));
  }
  for (const auto& child : type.fields)
    field.children.push_back(field_of(child.name, child.type, child.description));
  return field;
}

// "decimal(9,2)", with any spaces.
bool parse_decimal_type(std::string text, Field& field) {
  constexpr std::string_view kStart = "decimal(";
  std::erase(text, ' ');
  if (!text.starts_with(kStart) || !text.ends_with(')')) return false;
  const char* end = &text.back();
  const auto precision = std::from_chars(text.data() + kStart.size(), end, field.precision);
  if (precision.ec != std::errc{} || *precision.ptr != ',') return false;
  const auto scale = std::from_chars(precision.ptr + 1, end, field.scale);
  return scale.ec == std::errc{} && scale.ptr == end && field.precision >= 1 &&
         field.precision <= format::kMaxDecimalPrecision && field.scale >= 0 &&
         field.scale <= field.precision;
}

std::vector<Field> fields_from_json(const Json& array);

Field field_from_json(int32_t id, std::string name, bool required, const Json& type) {
  Field field{.id = id, .name = std::move(name), .required = required};
  if (type.is_string()) {
    const auto text = type.get<std::string>();
    const auto* found = std::ranges::find(kPrimitiveNames, text);
    if (found != kPrimitiveNames.end()) {
      field.kind = static_cast<Kind>(found - kPrimitiveNames.begin());
    } else if (parse_decimal_type(text, field)) {
      field.kind = Kind::kDecimal;
    } else {
      field.unsupported_type = text;
    }
    return field;
  }
  const Object in(type);
  const std::string nested = in.text("type");
  if (nested == "struct") {
    field.kind = Kind::kStruct;
    field.children = fields_from_json(in.array("fields"));
  } else if (nested == "list") {
    field.kind = Kind::kList;
    field.children.push_back(field_from_json(in.int32("element-id"), "element",
                                             in.boolean("element-required"), in.get("element")));
  } else if (nested == "map") {
    field.kind = Kind::kMap;
    field.children.push_back(field_from_json(in.int32("key-id"), "key", true, in.get("key")));
    field.children.push_back(
        field_from_json(in.int32("value-id"), "value", in.boolean("value-required"), in.get("value")));
  } else {
    throw_malformed("type", "struct, list or map");
  }
  return field;
}

std::vector<Field> fields_from_json(const Json& array) {
  std::vector<Field> fields;
  for (const Json& json : array) {
    const Object in(json);
    fields.push_back(
        field_from_json(in.int32("id"), in.text("name"), in.boolean("required"), in.get("type")));
    fields.back().doc = in.optional_text("doc");
    for (const char* name : {"initial-default", "write-default"}) {
      if (const Json* value = in.find(name)) fields.back().defaults[name] = *value;
    }
  }
  return fields;
}

Json struct_to_json(const std::vector<Field>& fields);

Json type_to_json(const Field& field) {
  if (!field.is_nested()) return field.type_text();
  if (field.kind == Kind::kStruct) return struct_to_json(field.children);
  const Field& first = field.children.front();
  const Field& last = field.children.back();
  if (field.kind == Kind::kList) {
    return {{"type", "list"},
            {"element-id", first.id},
            {"element", type_to_json(first)},
            {"element-required", first.required}};
  }
  return {{"type", "map"},       {"key-id", first.id},          {"key", type_to_json(first)},
          {"value-id", last.id}, {"value", type_to_json(last)}, {"value-required", last.required}};
}

Json struct_to_json(const std::vector<Field>& fields) {
  Json array = Json::array();
  for (const Field& field : fields) {
    array.push_back({{"id", field.id},
                     {"name", field.name},
                     {"required", field.required},
                     {"type", type_to_json(field)}});
    if (field.doc) array.back()["doc"] = *field.doc;
    array.back().update(field.defaults);
  }
  return {{"type", "struct"}, {"fields", std::move(array)}};
}

lake::LakeField lake_field_of(const Field& field, bool with_ids) {
  lake::LakeField result{.id = with_ids ? field.id : lake::kUnknownField,
                         .name = field.name,
                         .type = field.kind == Kind::kStruct ? lake::kStructType
                                 : field.kind == Kind::kList ? lake::kListType
                                 : field.kind == Kind::kMap  ? lake::kMapType
                                                             : field.type_text(),
                         .required = field.required};
  if (field.doc || !field.defaults.empty()) {
    Json stored = field.defaults;
    if (field.doc) stored["doc"] = *field.doc;
    result.stored = json::print(stored);
  }
  for (const Field& child : field.children) result.children.push_back(lake_field_of(child, with_ids));
  return result;
}

}  // namespace

bool Field::is_supported() const {
  return kind != Kind::kUnsupported && std::ranges::all_of(children, &Field::is_supported);
}

std::string Field::type_text() const {
  if (kind == Kind::kUnsupported) return unsupported_type;
  if (kind == Kind::kDecimal) return fmt::format("decimal({}, {})", precision, scale);
  if (!is_nested()) return std::string(kPrimitiveNames[static_cast<size_t>(kind)]);
  std::string text;
  for (const Field& child : children) {
    if (!text.empty()) text += ", ";
    if (kind == Kind::kStruct) text += child.name + ": ";
    text += (child.required ? "required " : "optional ") + child.type_text();
  }
  if (kind == Kind::kStruct) return fmt::format("struct<{}>", text);
  return fmt::format("{}<{}>", kind == Kind::kList ? "list" : "map", text);
}

const Field* Schema::find(std::string_view name) const {
  const auto found = std::ranges::find(columns, name, &Field::name);
  return found == columns.end() ? nullptr : &*found;
}

const Field* Schema::find(int32_t field_id) const {
  const auto found = std::ranges::find(columns, field_id, &Field::id);
  return found == columns.end() ? nullptr : &*found;
}

Field to_field(const model::Column& column) { return field_of(column.name, column.type, column.comment); }

void assign_ids(std::vector<Field>& fields, int32_t& last_id) {
  for (Field& field : fields) field.id = ++last_id;
  for (Field& field : fields) assign_ids(field.children, last_id);
}

lake::LakeField to_lake_field(const model::Column& column) { return lake_field_of(to_field(column), false); }

lake::LakeField to_lake_field(const Field& field) { return lake_field_of(field, true); }

Field from_lake_field(const lake::LakeField& field) {
  Field result = field_from_json(field.id, field.name, field.required, field.type);
  if (field.type == lake::kStructType) result.kind = Kind::kStruct;
  if (field.type == lake::kListType && field.children.size() == 1) result.kind = Kind::kList;
  if (field.type == lake::kMapType && field.children.size() == 2) result.kind = Kind::kMap;
  if (auto stored = parse_json(field.stored); stored.ok()) {
    result.doc = Object(*stored).optional_text("doc");
    stored->erase("doc");
    result.defaults = *std::move(stored);
  }
  for (const lake::LakeField& child : field.children) result.children.push_back(from_lake_field(child));
  return result;
}

bool is_promotion(std::string_view from, std::string_view to) {
  Field narrow;
  Field wide;
  if (parse_decimal_type(std::string(from), narrow) && parse_decimal_type(std::string(to), wide))
    return narrow.scale == wide.scale && narrow.precision < wide.precision;
  return (from == "int" && to == "long") || (from == "float" && to == "double");
}

Schema schema_from_json(const Json& json) {
  const Object in(json);
  return {.id = in.int32("schema-id"),
          .columns = fields_from_json(in.array("fields")),
          .identifier_ids = in.int32s("identifier-field-ids")};
}

Json schema_to_json(const Schema& schema) {
  Json json = struct_to_json(schema.columns);
  json["schema-id"] = schema.id;
  if (!schema.identifier_ids.empty()) json["identifier-field-ids"] = schema.identifier_ids;
  return json;
}

}  // namespace strom::iceberg
