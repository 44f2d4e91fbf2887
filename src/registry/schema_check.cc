#include "registry/schema_check.h"

#include <google/protobuf/descriptor.h>

#include "auth/crypto.h"
#include "base/display_text.h"
#include "registry/avro_text.h"
#include "registry/json_schema.h"
#include "registry/references.h"
#include "registry/schema_forms.h"

namespace strom::registry {

namespace {

constexpr size_t kMaxReportedConflicts = 10;

template <class Schema, class... Options>
Conflict parse_and_compare(Result<Schema> (*parse)(const SchemaText&), Reading<SchemaText> texts,
                           Options... options) {
  const Result<Schema> reader = parse(texts.reader);
  const Result<Schema> writer = parse(texts.writer);
  if (!reader.ok()) return "the reader's schema is invalid: " + reader.error().message;
  if (!writer.ok()) return "the writer's schema is invalid: " + writer.error().message;
  return find_conflict(Reading<Schema>{*reader, *writer}, options...);
}

std::string fingerprint_of(const Json& document, const SchemaForms& forms) {
  Json references = Json::object();
  for (const Json& reference : member(document, "references"))
    references[text_member(reference, "name")] = count_member(reference, "id");
  const Json identity = Json::array({text_member(document, "schemaType"), forms.normal, references});
  return auth::to_base64(auth::digest(auth::Hash::kSha256, json::print(identity)));
}

const Json& document_of(const Json& request, const Json& entry) {
  return member(member(request, "schemas"), std::to_string(count_member(entry, "id")));
}

Result<bool> has_top_level_field(const SchemaText& schema, const std::string& name) {
  if (schema.type == SchemaType::kAvro) {
    const AvroSchema parsed = STROM_TRY(parse_avro_schema(schema));
    return std::ranges::count(parsed.root().fields, name, &AvroField::name) > 0;
  }
  if (schema.type == SchemaType::kJson) {
    const JsonSchema parsed = STROM_TRY(JsonSchema::parse(schema));
    return member(parsed.root(), "properties").contains(name);
  }
  const ProtobufSchema parsed = STROM_TRY(ProtobufSchema::parse(schema));
  for (int i = 0; i < parsed.file().message_type_count(); ++i) {
    if (parsed.file().message_type(i)->FindFieldByName(name) != nullptr) return true;
  }
  return false;
}

Result<std::vector<std::string>> list_conflicts(const SchemaText& schema, const Json& request) {
  const std::string level = text_member(request, "compatibility");
  const bool backward = level.starts_with("BACKWARD") || level.starts_with("FULL");
  const bool forward = level.starts_with("FORWARD") || level.starts_with("FULL");
  const JsonPolicy policy = member(request, "lenient") == true ? JsonPolicy::kLenient : JsonPolicy::kStrict;
  std::vector<std::string> conflicts;
  for (const Json& name : member(request, "reserved")) {
    if (STROM_TRY(has_top_level_field(schema, json::unquoted(name))))
      conflicts.push_back(fmt::format("field {} is reserved", excerpt(json::unquoted(name))));
  }
  for (const Json& entry : member(request, "versions")) {
    if (conflicts.size() >= kMaxReportedConflicts) break;
    const int32_t version = count_member(entry, "version");
    const auto earlier = resolve_by_id(document_of(request, entry), member(request, "schemas"));
    const auto compare = [&](bool reads) -> Conflict {
      if (!earlier.ok()) return earlier.error().message;
      return find_conflict(
          reads ? Reading<SchemaText>{schema, *earlier} : Reading<SchemaText>{*earlier, schema}, policy);
    };
    if (const Conflict conflict = backward ? compare(true) : std::nullopt)
      conflicts.push_back(
          fmt::format("the new schema cannot read data of version {}: {}", version, *conflict));
    if (const Conflict conflict = forward ? compare(false) : std::nullopt)
      conflicts.push_back(
          fmt::format("version {} cannot read data of the new schema: {}", version, *conflict));
  }
  return conflicts;
}

// Returns what is equal for the schemas that a search takes for the same. An Avro schema without references
// may be a stored one with its references inlined.
Result<std::string> search_key(const Json& document, const Json& request) {
  const SchemaText schema = STROM_TRY(resolve_by_id(document, member(request, "schemas")));
  if (schema.type != SchemaType::kAvro) return fingerprint_of(document, STROM_TRY(normalized_forms(schema)));
  const SchemaText inlined{schema.type, STROM_TRY(avro_text(schema, AvroReferences::kInlined))};
  return STROM_TRY(parsed_forms(inlined)).normal;
}

Result<Json> search_versions(const Json& request) {
  const std::string wanted = STROM_TRY(search_key(member(request, "candidate"), request));
  Json response;
  response["equal"] = Json::array();
  for (const Json& entry : member(request, "search")) {
    const auto key = search_key(document_of(request, entry), request);
    if (key.ok() && *key == wanted) response["equal"].push_back(count_member(entry, "version"));
  }
  return response;
}

Json forms_json(const Json& document, const SchemaForms& forms) {
  return {{"text", forms.text},
          {"serialized", forms.serialized},
          {"fingerprint", fingerprint_of(document, forms)}};
}

Json opaque_json(const Json& document, const Error& error) {
  Json response = forms_json(document, opaque_forms(text_member(document, "schema")));
  response["error"] = error.message;
  response["opaque"] = true;
  return response;
}

Result<Json> check_candidate(const Json& request) {
  const Json& document = member(request, "candidate");
  const SchemaText schema = STROM_TRY(resolve_by_id(document, member(request, "schemas")));
  const bool normalizes = member(request, "normalize") == true;
  Json response =
      forms_json(document, STROM_TRY(normalizes ? normalized_forms(schema) : parsed_forms(schema)));
  response["conflicts"] = STROM_TRY(list_conflicts(schema, request));
  if (schema.type == SchemaType::kAvro) {
    if (const auto strict = schema_forms(schema); !strict.ok()) response["error"] = strict.error().message;
  }
  return response;
}

Result<Json> run_check(std::string_view text) {
  const Json request = STROM_TRY(json::parse(text));
  const Json& document = member(request, "candidate");
  if (request.contains("search")) return search_versions(request);
  Json response;
  if (member(request, "resolve") == true) {
    const SchemaText schema = STROM_TRY(resolve_by_id(document, member(request, "schemas")));
    response["text"] = STROM_TRY(avro_text(schema, AvroReferences::kInlined));
    return response;
  }
  Result<Json> checked = check_candidate(request);
  if (checked.ok()) return checked;
  return opaque_json(document, checked.error());
}

}  // namespace

Conflict find_conflict(Reading<SchemaText> schemas, JsonPolicy policy) {
  if (schemas.reader.type != schemas.writer.type) return "the schema types differ";
  if (schemas.reader.type == SchemaType::kAvro) return parse_and_compare(parse_avro_schema, schemas);
  if (schemas.reader.type == SchemaType::kProtobuf) return parse_and_compare(ProtobufSchema::parse, schemas);
  return parse_and_compare(JsonSchema::parse, schemas, policy);
}

Json check_imported(const Json& document, const Json& documents) {
  const Result<SchemaText> schema = resolve_by_id(document, documents);
  if (!schema.ok()) return opaque_json(document, schema.error());
  const Result<SchemaForms> forms = parsed_forms(*schema);
  return forms.ok() ? forms_json(document, *forms) : opaque_json(document, forms.error());
}

std::string check_schema(std::string_view request) {
  const Result<Json> response = run_check(request);
  return json::print(response.ok() ? *response : Json{{"error", response.error().message}});
}

}  // namespace strom::registry
