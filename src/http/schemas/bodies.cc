#include "http/schemas/bodies.h"

#include <set>

#include "base/contains.h"
#include "base/display_text.h"
#include "base/strings.h"
#include "json/object.h"
#include "model/schema_annotations.h"
#include "model/schema_registry.h"

namespace strom::http::schemas {

using model::canonical_metadata;
using model::canonical_rule_set;
using model::is_unset;
using model::registry_error;
using model::RegistryCode;
using model::unsupported_member;

namespace {

using Body = json::Sorted;

Result<Body> parse_body(std::string_view text) {
  Body body = json::parse_or_null(text);
  if (!body.is_object())
    return registry_error(RegistryCode::kBadRequest, "invalid request body; expected a JSON object");
  return body;
}

Result<std::string> body_text(const Body& object, const char* name, RegistryCode code) {
  if (std::string text = json::text_member(object, name); !text.empty()) return text;
  return registry_error(code, "expected '{}' to be a string that is not empty", name);
}

// Returns 0 if the member is absent.
Result<int32_t> body_number(const Body& object, const char* name) {
  Status status;
  const auto number = json::Object(object, status).optional_int32(name, {.min = -1});
  if (status.ok()) return number.value_or(0);
  return registry_error(RegistryCode::kInvalidSchema, "expected '{}' to be a positive 32-bit integer", name);
}

Status read_references(const Body& list, proto::PbRegistrySchema& schema) {
  if (list.is_null()) return {};
  if (!list.is_array() || list.size() > model::kMaxSchemaReferences) {
    return registry_error(RegistryCode::kInvalidSchema,
                          "expected 'references' to be an array of at most {} entries",
                          model::kMaxSchemaReferences);
  }
  std::set<std::string> names;
  for (const Body& entry : list) {
    proto::PbSchemaReference& reference = *schema.add_references();
    reference.set_name(STROM_TRY(body_text(entry, "name", RegistryCode::kInvalidSchema)));
    reference.set_subject(STROM_TRY(body_text(entry, "subject", RegistryCode::kInvalidSchema)));
    reference.set_version(STROM_TRY(body_number(entry, "version")));
    if (!names.insert(reference.name()).second)
      return registry_error(RegistryCode::kInvalidSchema, "duplicate reference '{}'",
                            excerpt(reference.name()));
  }
  return {};
}

Status read_import_members(const Body& body, proto::PbAddVersion& add) {
  constexpr size_t kMaxGuidBytes = 64;
  const std::string guid = json::text_member(body, "guid");
  if (guid.size() > kMaxGuidBytes)
    return registry_error(RegistryCode::kInvalidSchema, "invalid 'guid' '{}'; expected a UUID",
                          excerpt(guid));
  if (add.schema().id() != 0) add.mutable_schema()->set_guid(to_lower(guid));
  add.set_deleted(json::member(body, "deleted") == true);
  return {};
}

}  // namespace

Result<proto::PbAddVersion> parse_schema_body(std::string_view text) {
  Body body = STROM_TRY(parse_body(text));
  for (const char* name : {"schemaTagsToAdd", "schemaTagsToRemove"}) {
    if (!is_unset(body[name])) return unsupported_member(name);
  }
  if (body["schemaType"].is_null()) body["schemaType"] = model::kSchemaTypes.front();
  proto::PbAddVersion add;
  proto::PbRegistrySchema& schema = *add.mutable_schema();
  schema.set_type(STROM_TRY(body_text(body, "schemaType", RegistryCode::kInvalidSchema)));
  if (!contains(model::kSchemaTypes, schema.type())) {
    return registry_error(RegistryCode::kInvalidSchema,
                          "invalid schemaType '{}'; valid values: AVRO, JSON, PROTOBUF",
                          excerpt(schema.type()));
  }
  if (!body["metadata"].is_null()) schema.set_metadata(STROM_TRY(canonical_metadata(body["metadata"])));
  if (!body["ruleSet"].is_null()) schema.set_rule_set(STROM_TRY(canonical_rule_set(body["ruleSet"])));
  const bool only_annotates =
      (schema.has_metadata() || schema.has_rule_set()) && (body["schema"].is_null() || body["schema"] == "");
  if (!only_annotates) schema.set_text(STROM_TRY(body_text(body, "schema", RegistryCode::kInvalidSchema)));
  if (schema.text().size() > model::kMaxRegistrySchemaBytes) {
    return registry_error(RegistryCode::kSchemaTooLarge,
                          "the schema has {} bytes, the limit is {}; split it with references",
                          schema.text().size(), model::kMaxRegistrySchemaBytes);
  }
  STROM_TRY(read_references(body["references"], schema));
  schema.set_id(std::max(0, STROM_TRY(body_number(body, "id"))));
  add.set_version(std::max(0, STROM_TRY(body_number(body, "version"))));
  STROM_TRY(read_import_members(body, add));
  return add;
}

Result<proto::PbConfigChange> parse_config_body(std::string_view text) {
  const Body body = STROM_TRY(parse_body(text));
  proto::PbConfigChange change;
  Body settings = Body::object();
  for (const auto& [name, value] : body.items()) {
    if (name != "compatibility" && name != "compatibilityLevel") {
      settings[name] = STROM_TRY(model::canonical_setting(name, value));
    } else if (!value.is_null()) {
      change.set_compatibility(
          to_upper(STROM_TRY(body_text(body, name.c_str(), RegistryCode::kInvalidCompatibility))));
    }
  }
  if (settings.empty() && !change.has_compatibility())
    return registry_error(RegistryCode::kInvalidCompatibility, "expected 'compatibility' or another setting");
  change.set_settings(json::print(settings));
  return change;
}

Result<std::string> parse_mode_body(std::string_view text) {
  const Body body = STROM_TRY(parse_body(text));
  for (const auto& [name, value] : body.items()) {
    if (name != "mode" && name != "normalize" && !is_unset(value)) return unsupported_member(name);
  }
  return to_upper(STROM_TRY(body_text(body, "mode", RegistryCode::kInvalidMode)));
}

}  // namespace strom::http::schemas
