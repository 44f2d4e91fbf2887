#include "tests/fuzz/registry_inputs.h"

#include "auth/crypto.h"
#include "base/strings.h"
#include "http/schemas/bodies.h"
#include "ingest/topic/record_codec.h"
#include "json/object.h"
#include "registry/import_plan.h"
#include "registry/schema_check.h"
#include "registry/schema_forms.h"
#include "server/schemas/nodes.h"

namespace strom::fuzz {

using registry::SchemaText;
using registry::SchemaType;

namespace {

constexpr size_t kDescriptorInput = 3;  // follows the values of SchemaType

template <class Document>
void reread_registry_node(Result<Document> (*parse)(std::string_view), std::string_view text) {
  const auto document = parse(text);
  if (!document.ok()) return;
  const std::string written = server::schemas::encode_node(*document);
  STROM_CHECK(server::schemas::encode_node(parse(written).value()) == written,
              "a node changes when it is read");
}

// The text is the response to every request of a mirror.
void read_as_other_registry(std::string_view text) {
  const auto http = [text](const webclient::HttpRequest&) -> Result<webclient::HttpResponse> {
    return webclient::HttpResponse{200, std::string(text)};
  };
  registry::RegistryReader reader(registry::RestClient::open({.url = "http://localhost"}, http).value());
  (void)reader.settings("a");
  (void)reader.contexts();
  const auto listing = reader.list();
  if (!listing.ok()) return;
  std::vector<registry::VersionKey> keys;
  for (const auto& [key, version] : *listing) keys.push_back(key);
  const registry::ImportPlan plan = registry::plan_versions(*listing, keys);
  STROM_CHECK(plan.entries.size() + plan.skipped.size() == keys.size(), "a version is missing from a plan");
}

}  // namespace

// The input has two schemas with a '|' between them. The second one is also a reference of the first.
void registry_schemas(ByteView input) {
  Choices choices(input);
  const size_t kind = choices.below(kDescriptorInput + 1);
  const auto schema_of = [kind](std::string_view text) {
    if (kind == kDescriptorInput) return SchemaText{SchemaType::kProtobuf, auth::to_base64(text)};
    return SchemaText{static_cast<SchemaType>(kind), std::string(text)};
  };
  const std::string_view text = as_text(choices.rest());
  const SchemaText other = schema_of(text.substr(text.find('|') + 1));
  SchemaText schema = schema_of(text.substr(0, text.find('|')));
  schema.references = {{"other", other.text}};
  (void)registry::find_conflict(registry::Reading<SchemaText>{schema, other});
  const auto forms = registry::schema_forms(schema);
  if (!forms.ok()) return;
  (void)registry::normalized_forms(schema);
  const SchemaText stored{schema.type, forms->serialized.empty() ? forms->text : forms->serialized,
                          schema.references};
  const registry::Conflict conflict = registry::find_conflict(registry::Reading<SchemaText>{stored, schema});
  STROM_CHECK(!conflict || conflict == registry::kTooComplex, "a schema cannot read its own data: {}",
              conflict.value_or(""));
}

std::vector<Buffer> registry_schema_seeds() {
  const std::string avro = R"({"type":"record","name":"a.R","aliases":["Q"],"fields":[
    {"name":"d","type":{"type":"fixed","name":"F","size":4,"logicalType":"decimal","precision":9,"scale":2}},
    {"name":"e","type":{"type":"map","values":{"type":"enum","name":"E","symbols":["A"],"default":"A"}}},
    {"name":"n","type":["null","R",{"type":"int","connect.parameters":{"a":"b"}}],"default":null}]})";
  const std::string proto = R"(syntax = "proto3"; package a; import "google/type/date.proto";
    message M { map<string, M> m = 1; message N { optional sint32 n = 1; } enum E { A = 0; }
      oneof o { google.type.Date d = 2; E e = 3 [(confluent.field_meta) = {doc: "x"}]; } })";
  const std::string json = R"({"$id":"a","type":["object","array"],"required":["a"],"items":[{"$ref":"#"}],
    "properties":{"a":{"oneOf":[{"enum":[1,"x"]},{"$ref":"#/$defs/b"}]}},"additionalProperties":false,
    "patternProperties":{"x":{"not":{"maxLength":1}}},
    "$defs":{"b":{"allOf":[{"minimum":1,"multipleOf":2}]}}})";
  const std::string descriptor =
      *auth::from_base64(registry::schema_forms({SchemaType::kProtobuf, proto})->serialized);
  return {seed({0}, avro + "|" + avro),
          seed({1}, proto + "|" + proto),
          seed({1}, R"(import "other"; message T { required a.M m = 1; }|)" + proto),
          seed({2}, json + "|" + json),
          seed({2}, R"({"$ref":"other#/$defs/b"}|)" + json),
          seed({kDescriptorInput}, descriptor + "|" + descriptor)};
}

void registry_documents(ByteView input) {
  const std::string_view text = as_text(input);
  (void)http::schemas::parse_schema_body(text);
  (void)http::schemas::parse_mode_body(text);
  (void)http::schemas::parse_config_body(text);
  (void)registry::check_schema(text);
  read_as_other_registry(text);
  reread_registry_node(server::schemas::parse_head, text);
  reread_registry_node(server::schemas::parse_schema, text);
  reread_registry_node(server::schemas::parse_subject, text);
}

std::vector<Buffer> registry_document_seeds() {
  namespace schemas = server::schemas;
  const std::string body = R"({"schema":"{}","schemaType":"JSON","id":1,"version":2,"ruleSet":{},
    "references":[{"name":"a","subject":"b","version":1,"id":1}]})";
  schemas::Subject subject;
  subject.add_versions()->set_id(1);
  return {
      seed({}, body),
      seed({}, R"([{"subject":"b","version":1,"id":2,"schema":"{}"},{"subject":"a",)" + body.substr(1) + "]"),
      seed({}, R"({"mode":"import","alias":null})"),
      seed({}, R"({"compatibility":"FULL","versions":[{"version":1,"id":1}],"candidate":)" + body +
                   R"(,"schemas":{"1":)" + body + "}}"),
      seed({}, schemas::encode_node(http::schemas::parse_schema_body(body)->schema())),
      seed({}, schemas::encode_node(subject)),
      seed({}, schemas::encode_node(schemas::Head{.changes = {schemas::subject_key("a") + ":1"}}))};
}

// The input is a schema, a '|' and a value. What can be encoded is decoded again, and filtered with the text
// after another '|'.
void readable_records(ByteView input) {
  Choices choices(input);
  const char* type = std::array{"AVRO", "PROTOBUF", "JSON"}[choices.below(3)];
  const std::vector<std::string_view> parts = split(as_text(choices.rest()), '|', "");
  if (parts.size() != 3) return;
  json::Sorted request{{"latest_id", 1}, {"subject", "s"}, {"text", parts[1]}};
  request["schemas"]["1"] = {{"schemaType", type}, {"schema", parts[0]}};
  const json::Sorted encoded = json::parse_or_null(ingest::topic::convert_records(json::print(request)));
  request.erase("subject");
  request.update({{"where", parts[2]}, {"limit", 1}, {"max_bytes", 1}, {"max_text_bytes", 100}});
  request["records"].push_back(
      {{"key", to_hex(as_bytes(parts[1]))}, {"value", json::member(encoded, "bytes")}});
  STROM_CHECK(json::parse(ingest::topic::convert_records(json::print(request))).ok(),
              "the response is not JSON");
}

std::vector<Buffer> readable_record_seeds() {
  const std::string rest =
      R"(|{"a":[1],"b":"1.50"}|value->'a'->>0 IN (1) AND NOT (key LIKE '%x_' OR headers IS NULL))";
  return {
      seed({0}, R"({"type":"record","name":"R","fields":[{"name":"a","type":{"type":"array","items":"int"}},
            {"name":"b","type":["null",{"type":"bytes","logicalType":"decimal","precision":4,"scale":2}]}]})" +
                    rest),
      seed({1}, "message M { repeated int32 a = 1 [(x) = 1]; optional string b = 2; }" + rest),
      seed({2}, R"({"patternProperties":{"^a":{"contains":{"minimum":1}}},"anyOf":[{"required":["b"]}],
            "unevaluatedProperties":{"maxLength":4}})" +
                    rest)};
}

}  // namespace strom::fuzz
