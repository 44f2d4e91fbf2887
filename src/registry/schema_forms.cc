#include "registry/schema_forms.h"

#include <algorithm>

#include <fmt/ranges.h>

#include "avro/names.h"
#include "base/display_text.h"
#include "registry/avro_schema.h"
#include "registry/avro_text.h"
#include "registry/json_schema.h"
#include "registry/protobuf_file.h"
#include "registry/protobuf_schema.h"

namespace strom::registry {

namespace {

// Takes valid JSON, and keeps the order of its members and the digits of its numbers.
std::string compact_json(std::string_view text) {
  if (text.starts_with("\xEF\xBB\xBF")) text.remove_prefix(3);
  std::string compact;
  bool quoted = false;
  bool escaped = false;
  for (const char c : text) {
    if (quoted || c > ' ') compact += c;
    if (c == '"' && !escaped) quoted = !quoted;
    escaped = c == '\\' && !escaped;
  }
  return compact;
}

// Letters outside ASCII are accepted, as by Avro's Java library.
Status check_avro_name(std::string_view name) {
  const auto is_valid = [](unsigned char c) { return c >= 0x80 || c == '_' || std::isalnum(c) != 0; };
  if (!name.empty() && (name[0] < '0' || name[0] > '9') && std::ranges::all_of(name, is_valid)) return {};
  return invalid_schema("invalid name '{}'; expected letters, digits and '_', and no digit first",
                        excerpt(name));
}

// Takes a valid type. Makes its names full, and {"type": "int"} into "int".
void normalize_avro(Json& type, const std::string& space) {
  if (type.is_object() && type.size() == 1) type = text_member(type, "type");
  const std::string kind = text_member(type, "type");
  if (type.is_string()) {
    if (!avro::avro_primitive(type.get<std::string>()))
      type = avro::avro_full_name(type.get<std::string>(), space);
  } else if (type.is_array()) {
    for (Json& branch : type) normalize_avro(branch, space);
  } else if (kind == "array" || kind == "map") {
    normalize_avro(type[kind == "array" ? "items" : "values"], space);
  } else if (kind == "record" || kind == "error" || kind == "enum" || kind == "fixed") {
    const std::string name = avro::avro_declared_name(type, space);
    type["name"] = name;
    type.erase("namespace");
    if (kind == "enum" || kind == "fixed") return;
    for (Json& field : type["fields"]) {
      if (member(field, "order") == "ascending") field.erase("order");
      normalize_avro(field["type"], avro::avro_namespace(name));
    }
  }
}

Status check_avro_names(const SchemaText& schema) {
  const AvroSchema parsed = STROM_TRY(parse_avro_schema(schema));
  for (const AvroType& type : parsed.types) {
    if (!type.name.empty()) STROM_TRY(check_avro_name(avro::avro_simple_name(type.name)));
    for (const AvroField& field : type.fields) STROM_TRY(check_avro_name(field.name));
    for (const std::string& symbol : type.symbols) STROM_TRY(check_avro_name(symbol));
  }
  return {};
}

Result<SchemaForms> avro_forms(const SchemaText& schema) {
  STROM_TRY(parse_avro_schema(schema));
  Json json = STROM_TRY(json::parse(schema.text));
  normalize_avro(json, "");
  return SchemaForms{.text = compact_json(schema.text), .normal = json::print(json)};
}

// The ignored options and imports count, since a change of them makes a new version.
std::string normal_proto(const ProtobufSchema& schema) {
  return fmt::format("{}{}", schema.to_text(), fmt::join(schema.ignored(), "\n"));
}

Result<SchemaForms> protobuf_forms(const SchemaText& schema) {
  const ProtobufSchema parsed = STROM_TRY(ProtobufSchema::parse(schema));
  const std::string serialized = parsed.to_base64();
  const std::string text = is_serialized_proto(schema.text) ? parsed.to_text() : schema.text;
  // Clients get either form, and not every descriptor has a valid text.
  const ProtobufSchema from_text = STROM_TRY(ProtobufSchema::parse({schema.type, text, schema.references}));
  STROM_TRY(ProtobufSchema::parse({schema.type, serialized, schema.references}));
  return SchemaForms{.text = text, .serialized = serialized, .normal = normal_proto(from_text)};
}

}  // namespace

Result<SchemaForms> parsed_forms(const SchemaText& schema) {
  if (schema.text.contains('\0')) return invalid_schema("the schema contains a NUL character");
  if (schema.type == SchemaType::kAvro) return avro_forms(schema);
  if (schema.type == SchemaType::kProtobuf) return protobuf_forms(schema);
  const JsonSchema parsed = STROM_TRY(JsonSchema::parse(schema));
  return SchemaForms{.text = compact_json(schema.text), .normal = json::print(parsed.root())};
}

Result<SchemaForms> schema_forms(const SchemaText& schema) {
  SchemaForms forms = STROM_TRY(parsed_forms(schema));
  if (schema.type == SchemaType::kAvro) STROM_TRY(check_avro_names(schema));
  return forms;
}

SchemaForms opaque_forms(std::string_view text) {
  const auto json = json::parse(text);
  return {.text = std::string(text), .normal = json.ok() ? json::print(*json) : std::string(text)};
}

Result<SchemaForms> normalized_forms(const SchemaText& schema) {
  SchemaForms forms = STROM_TRY(parsed_forms(schema));
  if (schema.type == SchemaType::kJson) forms.text = forms.normal;
  if (schema.type == SchemaType::kAvro) forms.text = STROM_TRY(avro_text(schema, AvroReferences::kKept));
  if (schema.type != SchemaType::kProtobuf) return forms;
  const ProtobufSchema sorted =
      STROM_TRY(ProtobufSchema::parse({schema.type, forms.text, schema.references})).sorted();
  if (sorted.ignored().empty()) return protobuf_forms({schema.type, sorted.to_text(), schema.references});
  forms.normal = normal_proto(sorted);  // Only the given text has all options.
  return forms;
}

}  // namespace strom::registry
