#include "registry/schema_check.h"

#include "auth/crypto.h"
#include "registry/json_schema.h"
#include "registry/references.h"
#include "registry/schema_forms.h"

namespace strom::registry {

namespace {

constexpr size_t kMaxReportedConflicts = 10;

template <class Schema>
Conflict parse_and_compare(Result<Schema> (*parse)(const SchemaText&), Reading<SchemaText> texts) {
  const Result<Schema> reader = parse(texts.reader);
  const Result<Schema> writer = parse(texts.writer);
  if (!reader.ok()) return "the reader's schema is invalid: " + reader.error().message;
  if (!writer.ok()) return "the writer's schema is invalid: " + writer.error().message;
  return find_conflict(Reading<Schema>{*reader, *writer});
}

std::string fingerprint_of(const Json& document, const SchemaForms& forms) {
  Json references = Json::object();
  for (const Json& reference : member(document, "references"))
    references[text_member(reference, "name")] = count_member(reference, "id");
  const Json identity = Json::array({text_member(document, "schemaType"), forms.normal, references});
  return auth::to_base64(auth::digest(auth::Hash::kSha256, json::print(identity)));
}

Result<std::vector<std::string>> list_conflicts(const SchemaText& schema, const Json& request) {
  const Json& documents = member(request, "schemas");
  const std::string level = text_member(request, "compatibility");
  const bool backward = level.starts_with("BACKWARD") || level.starts_with("FULL");
  const bool forward = level.starts_with("FORWARD") || level.starts_with("FULL");
  std::vector<std::string> conflicts;
  for (const Json& entry : member(request, "versions")) {
    const int32_t version = count_member(entry, "version");
    const Json& document = member(documents, std::to_string(count_member(entry, "id")));
    const SchemaText earlier = STROM_TRY(resolve_by_id(document, documents));
    if (const Conflict conflict =
            backward ? find_conflict(Reading<SchemaText>{schema, earlier}) : std::nullopt)
      conflicts.push_back(
          fmt::format("the new schema cannot read data of version {}: {}", version, *conflict));
    if (const Conflict conflict =
            forward ? find_conflict(Reading<SchemaText>{earlier, schema}) : std::nullopt)
      conflicts.push_back(
          fmt::format("version {} cannot read data of the new schema: {}", version, *conflict));
    if (conflicts.size() >= kMaxReportedConflicts) break;
  }
  return conflicts;
}

Result<Json> run_check(std::string_view text) {
  const Json request = STROM_TRY(json::parse(text));
  const Json& document = member(request, "candidate");
  const SchemaText schema = STROM_TRY(resolve_by_id(document, member(request, "schemas")));
  const SchemaForms forms = STROM_TRY(schema_forms(schema));
  const std::vector<std::string> conflicts = STROM_TRY(list_conflicts(schema, request));
  return Json{{"text", forms.text},
              {"serialized", forms.serialized},
              {"fingerprint", fingerprint_of(document, forms)},
              {"conflicts", conflicts}};
}

}  // namespace

Conflict find_conflict(Reading<SchemaText> schemas) {
  if (schemas.reader.type != schemas.writer.type) return "the schema types differ";
  if (schemas.reader.type == SchemaType::kAvro) return parse_and_compare(parse_avro_schema, schemas);
  if (schemas.reader.type == SchemaType::kProtobuf) return parse_and_compare(ProtobufSchema::parse, schemas);
  return parse_and_compare(JsonSchema::parse, schemas);
}

std::string check_schema(std::string_view request) {
  const Result<Json> response = run_check(request);
  return json::print(response.ok() ? *response : Json{{"error", response.error().message}});
}

}  // namespace strom::registry
