#include "server/schemas/nodes.h"

#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "auth/crypto.h"
#include "base/bytes.h"
#include "model/json.h"
#include "model/node_paths.h"

namespace strom::server::schemas {

using model::Json;
using model::JsonObject;

namespace {

constexpr int32_t kNodeFormat = 1;
constexpr size_t kSubjectKeyLength = 32;

std::string sha256_hex(std::string_view text) {
  const std::string hash = auth::digest(auth::Hash::kSha256, text);
  return fmt::format("{:02x}", fmt::join(as_bytes(hash), ""));
}

JsonObject members_of(const Json& json) { return {json, ErrorCode::kCorruptRecord, "schema registry node"}; }

Result<Json> parse_registry_node(std::string_view text) {
  Json json = STROM_TRY(model::parse_json_object(text, ErrorCode::kCorruptRecord));
  const int32_t format = STROM_TRY(members_of(json).int32("version"));
  if (format == kNodeFormat) return json;
  return make_error(ErrorCode::kCorruptRecord,
                    "a schema registry node has format {}, expected {}; upgrade this server", format,
                    kNodeFormat);
}

// A member that an older release lacks is left out while it is empty, so that such nodes stay as they were.
std::string dump_with(Json node, std::initializer_list<std::pair<const char*, std::string_view>> members) {
  for (const auto& [name, value] : members) {
    if (!value.empty()) node[name] = value;
  }
  return model::dump_json(node);
}

}  // namespace

std::string schema_node(int32_t id) { return fmt::format("{}/{}", model::node_paths::kRegistrySchemas, id); }

std::string subject_key(std::string_view name) { return sha256_hex(name).substr(0, kSubjectKeyLength); }

std::string subject_node(std::string_view key) {
  return fmt::format("{}/{}", model::node_paths::kRegistrySubjects, key);
}

std::string digest_of(const Schema& schema) {
  std::string content;
  const auto add = [&content](std::string_view field) {
    content += fmt::format("{}:{}", field.size(), field);
  };
  add(schema.type());
  add(schema.text());
  add(schema.serialized());
  add(schema.fingerprint());
  for (const proto::PbSchemaReference& reference : schema.references()) {
    add(reference.name());
    add(reference.subject());
    add(std::to_string(reference.version()));
    add(std::to_string(reference.id()));
  }
  if (has_annotations(schema)) {
    add(schema.metadata());
    add(schema.rule_set());
  }
  return sha256_hex(content);
}

bool is_unused(const Subject& subject) {
  return subject.versions().empty() && subject.compatibility().empty() && subject.mode().empty() &&
         subject.config().empty();
}

std::string encode_node(const Head& head) {
  return model::dump_json(
      {{"version", kNodeFormat}, {"next_id", head.next_id}, {"changes", model::json_of(head.changes)}});
}

std::string encode_node(const Schema& schema) {
  Json references = Json::array();
  for (const proto::PbSchemaReference& one : schema.references())
    references.push_back(
        {{"name", one.name()}, {"subject", one.subject()}, {"version", one.version()}, {"id", one.id()}});
  return dump_with({{"version", kNodeFormat},
                    {"id", schema.id()},
                    {"type", schema.type()},
                    {"text", schema.text()},
                    {"serialized", schema.serialized()},
                    {"fingerprint", schema.fingerprint()},
                    {"references", std::move(references)}},
                   {{"metadata", schema.metadata()},
                    {"rule_set", schema.rule_set()},
                    {"guid", schema.guid()},
                    {"problem", schema.problem()}});
}

std::string encode_node(const Subject& subject) {
  Json versions = Json::array();
  for (const Version& one : subject.versions())
    versions.push_back({{"version", one.version()}, {"id", one.id()}, {"deleted", one.deleted()}});
  return dump_with({{"version", kNodeFormat},
                    {"name", subject.name()},
                    {"modified", subject.modified_ms()},
                    {"compatibility", subject.compatibility()},
                    {"mode", subject.mode()},
                    {"versions", std::move(versions)}},
                   {{"config", subject.config()}, {"mirror", subject.mirror()}});
}

Result<Head> parse_head(std::string_view text) {
  const Json json = STROM_TRY(parse_registry_node(text));
  Head head{.next_id = STROM_TRY(members_of(json).int64("next_id"))};
  head.changes = STROM_TRY(members_of(json).texts("changes"));
  const auto is_change = [](const std::string& change) {
    return change.find_first_of(":/") == kSubjectKeyLength && !change.contains('/');
  };
  if (head.next_id > 0 && std::ranges::all_of(head.changes, is_change)) return head;
  return make_error(ErrorCode::kCorruptRecord, "{} has an invalid ID or change",
                    model::node_paths::kRegistryHead);
}

Result<Schema> parse_schema(std::string_view text) {
  const Json json = STROM_TRY(parse_registry_node(text));
  const JsonObject node = members_of(json);
  Schema schema;
  schema.set_id(STROM_TRY(node.int32("id")));
  schema.set_type(STROM_TRY(node.text("type")));
  schema.set_text(STROM_TRY(node.text("text")));
  schema.set_serialized(STROM_TRY(node.text("serialized")));
  schema.set_fingerprint(STROM_TRY(node.text("fingerprint")));
  schema.set_metadata(STROM_TRY(node.optional_text("metadata")).value_or(""));
  schema.set_rule_set(STROM_TRY(node.optional_text("rule_set")).value_or(""));
  schema.set_guid(STROM_TRY(node.optional_text("guid")).value_or(""));
  schema.set_problem(STROM_TRY(node.optional_text("problem")).value_or(""));
  for (const Json& entry : *STROM_TRY(node.get("references"))) {
    proto::PbSchemaReference& reference = *schema.add_references();
    reference.set_name(STROM_TRY(members_of(entry).text("name")));
    reference.set_subject(STROM_TRY(members_of(entry).text("subject")));
    reference.set_version(STROM_TRY(members_of(entry).int32("version")));
    reference.set_id(STROM_TRY(members_of(entry).int32("id")));
  }
  return schema;
}

Result<Subject> parse_subject(std::string_view text) {
  const Json json = STROM_TRY(parse_registry_node(text));
  const JsonObject node = members_of(json);
  Subject subject;
  subject.set_name(STROM_TRY(node.text("name")));
  subject.set_modified_ms(STROM_TRY(node.int64("modified")));
  subject.set_compatibility(STROM_TRY(node.text("compatibility")));
  subject.set_mode(STROM_TRY(node.text("mode")));
  subject.set_config(STROM_TRY(node.optional_text("config")).value_or(""));
  subject.set_mirror(STROM_TRY(node.optional_text("mirror")).value_or(""));
  for (const Json& entry : *STROM_TRY(node.get("versions"))) {
    Version& version = *subject.add_versions();
    version.set_version(STROM_TRY(members_of(entry).int32("version")));
    version.set_id(STROM_TRY(members_of(entry).int32("id")));
    version.set_deleted(STROM_TRY(members_of(entry).boolean_or("deleted", false)));
  }
  return subject;
}

}  // namespace strom::server::schemas
