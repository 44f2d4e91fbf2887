#include "http/schemas/checks.h"

#include "base/display_text.h"
#include "json/object.h"
#include "model/json.h"

namespace strom::http::schemas {

using async::Task;

namespace {

// A soft-deleted version can be referred to, so that the schemas which already do can be looked up and
// imported.
Task<Status> resolve_reference(Call& call, proto::PbSchemaReference& reference) {
  const auto state = STROM_CO_TRY(co_await call.read_subject(reference.subject()));
  const auto version = find_version(state.subject(), reference.version(), reference.version() > 0);
  if (!version.ok()) {
    co_return registry_error(RegistryCode::kInvalidSchema, "invalid reference '{}': {}",
                             excerpt(reference.name()), model::registry_failure(version.error()).message);
  }
  reference.set_version(version->version());
  reference.set_id(version->id());
  co_return Status();
}

// Only the text of a Protobuf schema has all its options.
Json check_document(const proto::PbRegistrySchema& schema, bool as_text = false) {
  Json json{{"schemaType", schema.type()},
            {"schema", as_text || schema.serialized().empty() ? schema.text() : schema.serialized()}};
  for (const proto::PbSchemaReference& one : schema.references())
    json["references"].push_back({{"name", one.name()}, {"id", one.id()}});
  return json;
}

void add_versions(Json& input, const char* name, const Versions& versions) {
  for (const proto::PbSubjectVersion& version : versions)
    input[name].push_back({{"version", version.version()}, {"id", version.id()}});
}

Task<Result<Json>> run_check(Call& call, Json input, Schemas stored) {
  const bool as_text = input.contains("search");
  for (const auto& [id, other] : stored)
    input["schemas"][std::to_string(id)] = check_document(other, as_text);
  const std::string output = STROM_CO_TRY(co_await call.checker.run(model::dump_json(input), call.deadline));
  co_return model::parse_json_object(output, ErrorCode::kUnknownServerError);
}

Result<Checked> read_check_output(const Json& json, proto::PbRegistrySchema schema) {
  const model::JsonObject result(json, ErrorCode::kUnknownServerError, "output of strom-lake check-schema");
  Checked checked{std::move(schema)};
  checked.invalid = STROM_TRY(result.optional_text("error"));
  if (checked.invalid && !json.contains("fingerprint")) return checked.refusal();
  checked.opaque = json.contains("opaque");
  checked.schema.set_text(STROM_TRY(result.text("text")));
  checked.schema.set_serialized(STROM_TRY(result.text("serialized")));
  checked.schema.set_fingerprint(STROM_TRY(result.text("fingerprint")));
  if (!checked.opaque) checked.conflicts = STROM_TRY(result.texts("conflicts"));
  return checked;
}

}  // namespace

Error Checked::refusal() const {
  return registry_error(RegistryCode::kInvalidSchema, "invalid {} schema: {}", schema.type(),
                        invalid.value_or(""));
}

Task<Result<Checked>> check(Call& call, proto::PbRegistrySchema schema, CheckRequest request) {
  std::vector<int32_t> ids;
  for (proto::PbSchemaReference& reference : *schema.mutable_references()) {
    STROM_CO_TRY(co_await resolve_reference(call, reference));
    ids.push_back(reference.id());
  }
  Json input{{"candidate", check_document(schema)},
             {"compatibility", request.versions.empty() ? "NONE" : request.level}};
  if (request.normalize) input["normalize"] = true;
  if (request.lenient) input["lenient"] = true;
  for (const std::string& name : request.reserved) input["reserved"].push_back(name);
  add_versions(input, "versions", request.versions);
  for (const proto::PbSubjectVersion& version : request.versions) ids.push_back(version.id());
  Schemas stored = STROM_CO_TRY(co_await call.read_schemas(std::move(ids)));
  const Json output = STROM_CO_TRY(co_await run_check(call, std::move(input), std::move(stored)));
  co_return read_check_output(output, std::move(schema));
}

Task<Result<std::set<int32_t>>> find_equivalent(Call& call, proto::PbRegistrySchema schema, Versions versions,
                                                Schemas stored) {
  std::vector<int32_t> ids;
  for (const proto::PbSchemaReference& reference : schema.references()) ids.push_back(reference.id());
  Schemas referenced = STROM_CO_TRY(co_await call.read_schemas(std::move(ids)));
  stored.merge(referenced);
  Json input;
  input["candidate"] = check_document(schema, /*as_text=*/true);
  input["search"] = Json::array();
  add_versions(input, "search", versions);
  const Json output = STROM_CO_TRY(co_await run_check(call, std::move(input), std::move(stored)));
  std::set<int32_t> equal;
  for (const Json& number : json::member(output, "equal")) {
    if (number.is_number_integer()) equal.insert(number.get<int32_t>());
  }
  co_return equal;
}

Task<Result<std::string>> resolved_text(Call& call, int32_t id, Schemas stored) {
  Json input{{"candidate", check_document(stored.at(id))}, {"resolve", true}};
  const Json output = STROM_CO_TRY(co_await run_check(call, std::move(input), std::move(stored)));
  if (!output.contains("error")) co_return json::text_member(output, "text");
  co_return registry_error(RegistryCode::kInvalidSchema, "failed to resolve the references of schema {}: {}",
                           id, json::text_member(output, "error"));
}

}  // namespace strom::http::schemas
