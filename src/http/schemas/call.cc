#include "http/schemas/call.h"

#include "base/display_text.h"
#include "base/parse_integer.h"
#include "http/schemas/checks.h"
#include "json/object.h"

namespace strom::http::schemas {

using async::Task;

Task<Status> Call::follow_alias() {
  just_read = STROM_CO_TRY(co_await read_subject(subject()));
  std::string target = json::text_member(json::parse_or_null(just_read->subject().config()), "alias");
  if (!target.empty()) alias = std::move(target);
  co_return Status();
}

std::string Call::subject() const {
  if (alias) return *alias;
  const auto found = request.path_parameters.find("subject");
  return found == request.path_parameters.end() ? std::string() : found->second;
}

Result<int32_t> Call::version() const {
  const std::string& text = request.path_parameters.at("version");
  const int32_t number = text == "latest" ? model::kLatestVersion : parse_integer<int32_t>(text).value_or(0);
  if (number > 0 || number == model::kLatestVersion) return number;
  return registry_error(RegistryCode::kInvalidVersion,
                        "invalid version '{}'; expected a positive integer or 'latest'", excerpt(text));
}

Result<int32_t> Call::id() const {
  const std::string& text = request.path_parameters.at("id");
  if (const auto number = parse_integer<int32_t>(text)) return *number;
  return registry_error(RegistryCode::kSchemaNotFound, "invalid schema ID '{}'; expected an integer",
                        excerpt(text));
}

bool Call::flag(std::string_view name) const {
  return to_lower(request.parameter(name).value_or("")) == "true";
}

// Confluent's Python client spells the parameter with an underscore.
bool Call::shows(bool deleted) const {
  return flag("deletedOnly") || flag("deleted_only") ? deleted : !deleted || flag("deleted");
}

Result<Json> Call::page(Json all) const {
  const int32_t offset = parse_integer<int32_t>(request.parameter("offset").value_or("0")).value_or(-1);
  const auto limit = parse_integer<int32_t>(request.parameter("limit").value_or("-1"));
  if (offset < 0 || !limit)
    return registry_error(RegistryCode::kBadRequest,
                          "expected integers for 'offset' and 'limit', and no negative offset");
  all.erase(all.begin(), all.begin() + std::min<ptrdiff_t>(offset, std::ssize(all)));
  if (*limit >= 0 && *limit < std::ssize(all)) all.erase(all.begin() + *limit, all.end());
  return all;
}

Task<Result<proto::ReadRegistryResponse>> Call::read_subject(std::string name) {
  if (auto known = std::exchange(just_read, std::nullopt); known && known->subject().name() == name)
    return async::ready<Result<proto::ReadRegistryResponse>>(*std::move(known));
  proto::ReadRegistryRequest read;
  read.set_subject(std::move(name));
  return session.call<rpc::ApiKey::kReadRegistry>(std::move(read), deadline);
}

Task<Result<proto::ReadRegistryResponse>> Call::read_matches(proto::PbVersionFilter filter) {
  proto::ReadRegistryRequest read;
  *read.mutable_filter() = std::move(filter);
  return session.call<rpc::ApiKey::kReadRegistry>(std::move(read), deadline);
}

Task<Result<Schemas>> Call::read_schemas(std::vector<int32_t> ids) {
  Schemas found;
  if (ids.empty()) co_return found;
  proto::ReadRegistryRequest read;
  read.mutable_ids()->Add(ids.begin(), ids.end());
  auto response = STROM_CO_TRY(co_await session.call<rpc::ApiKey::kReadRegistry>(std::move(read), deadline));
  for (proto::PbRegistrySchema& schema : *response.mutable_schemas()) found[schema.id()].Swap(&schema);
  for (const int32_t wanted : ids) {
    if (!found.contains(wanted))
      co_return registry_error(RegistryCode::kSchemaNotFound, "schema {} not found", wanted);
  }
  co_return found;
}

// A repeated registration fails its revision check, but a repeated delete could take another version.
Task<Result<proto::AlterRegistryResponse>> Call::alter(proto::AlterRegistryRequest change) {
  change.set_subject(subject());
  const auto repeat = change.has_remove() ? client::Repeat::kUnlessSent : client::Repeat::kAlways;
  client::Connection* connection = STROM_CO_TRY(co_await session.connection(deadline));
  co_return co_await client::ask_coordinator<rpc::ApiKey::kAlterRegistry>(*connection, std::move(change),
                                                                          repeat, deadline);
}

Json Call::describe(const proto::PbRegistrySchema& schema) const {
  Json json;
  if (schema.type() != model::kSchemaTypes.front()) json["schemaType"] = schema.type();
  for (const proto::PbSchemaReference& one : schema.references())
    json["references"].push_back(
        {{"name", one.name()}, {"subject", one.subject()}, {"version", one.version()}});
  const bool serialized = request.parameter("format") == "serialized" && !schema.serialized().empty();
  json["schema"] = serialized ? schema.serialized() : schema.text();
  if (!schema.guid().empty()) json["guid"] = schema.guid();
  if (!schema.metadata().empty()) json["metadata"] = json::parse_or_null<Json>(schema.metadata());
  if (!schema.rule_set().empty()) json["ruleSet"] = json::parse_or_null<Json>(schema.rule_set());
  if (!schema.problem().empty()) json["warning"] = schema.problem();
  return json;
}

Reply Call::describe_id(int32_t id) {
  Schemas found = STROM_CO_TRY(co_await read_schemas({id}));
  const proto::PbRegistrySchema& schema = found.at(id);
  Json json = describe(schema);
  if (request.parameter("format") == "resolved" && schema.type() == "AVRO" && !schema.references().empty()) {
    const std::string text = STROM_CO_TRY(co_await resolved_text(*this, id, std::move(found)));
    json["schema"] = text;
  }
  co_return json;
}

Reply Call::describe(proto::PbSubjectVersion version) {
  const Json schema = STROM_CO_TRY(co_await describe_id(version.id()));
  Json json{{"subject", subject()}, {"version", version.version()}, {"id", version.id()}};
  json.update(schema);
  if (version.deleted()) json["deleted"] = true;
  co_return json;
}

Versions some_versions(const Versions& versions, size_t first) {
  const auto some = std::span(versions).subspan(first, std::min(kSchemasPerRead, versions.size() - first));
  return {some.begin(), some.end()};
}

std::vector<int32_t> ids_of(const Versions& versions) {
  std::vector<int32_t> ids;
  ids.reserve(versions.size());
  for (const proto::PbSubjectVersion& version : versions) ids.push_back(version.id());
  return ids;
}

Result<proto::PbSubjectVersion> find_version(const proto::PbSubject& subject, int32_t number,
                                             bool with_deleted) {
  bool exists = false;
  for (auto version = subject.versions().rbegin(); version != subject.versions().rend(); ++version) {
    if (version->deleted() && !with_deleted) continue;
    if (number == model::kLatestVersion || number == version->version()) return *version;
    exists = true;
  }
  if (!exists)
    return registry_error(RegistryCode::kSubjectNotFound, "subject '{}' not found", subject.name());
  return registry_error(RegistryCode::kVersionNotFound, "version {} of subject '{}' not found", number,
                        subject.name());
}

}  // namespace strom::http::schemas
