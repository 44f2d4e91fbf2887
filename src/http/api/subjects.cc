// GET /api/v1/subjects and /api/v1/subject: the built-in schema registry, also without its own listener.
#include "base/strings.h"
#include "http/api/routes.h"
#include "model/schema_registry.h"
#include "rpc/proto/registry.pb.h"

namespace strom::http {

namespace {

async::Task<Result<proto::ReadRegistryResponse>> read_registry(ApiCall& call,
                                                               proto::ReadRegistryRequest request) {
  return call.session.call<rpc::ApiKey::kReadRegistry>(std::move(request), call.deadline);
}

Json subject_version_json(const proto::PbSubjectVersion& version) {
  return {{"version", version.version()}, {"id", version.id()}, {"deleted", version.deleted()}};
}

// Returns the newest version that is not deleted, or else the newest one. Null if there is none.
const proto::PbSubjectVersion* current_version(const proto::PbSubject& subject) {
  const proto::PbSubjectVersion* current = nullptr;
  for (const proto::PbSubjectVersion& version : subject.versions()) {
    if (current == nullptr || current->deleted() || !version.deleted()) current = &version;
  }
  return current;
}

ApiTask registered_schema_json(ApiCall& call, proto::PbSubjectVersion version) {
  proto::ReadRegistryRequest request;
  request.add_ids(version.id());
  const auto found = STROM_CO_TRY(co_await read_registry(call, std::move(request)));
  for (const proto::PbRegistrySchema& schema : found.schemas()) {
    if (schema.id() != version.id()) continue;
    Json body = subject_version_json(version);
    body["type"] = schema.type();
    body["text"] = schema.text();
    body["warning"] = schema.problem().empty() ? Json() : Json(schema.problem());
    Json& references = body["references"] = Json::array();
    for (const proto::PbSchemaReference& one : schema.references())
      references.push_back({{"name", one.name()}, {"subject", one.subject()}, {"version", one.version()}});
    co_return body;
  }
  co_return Json();
}

}  // namespace

ApiTask list_subjects(ApiCall& call) {
  const Page page = STROM_CO_TRY(call.page());
  const std::string search = to_lower(call.text("search").value_or(""));
  proto::ReadRegistryRequest request;
  request.mutable_filter()->set_subject_prefix("");
  const auto found = STROM_CO_TRY(co_await read_registry(call, std::move(request)));
  std::vector<const proto::PbSubject*> subjects;
  for (const proto::PbSubject& subject : found.matches()) {
    if (subject.versions_size() > 0 && to_lower(subject.name()).contains(search))
      subjects.push_back(&subject);
  }
  Json body = page.describe(subjects.size());
  Json& list = body["subjects"] = Json::array();
  for (const proto::PbSubject* subject : page.of(subjects)) {
    list.push_back({{"name", subject->name()},
                    {"version_count", subject->versions_size()},
                    {"current", subject_version_json(*current_version(*subject))}});
  }
  co_return body;
}

ApiTask get_subject(ApiCall& call) {
  const std::optional<std::string> name = call.text("name");
  if (!name) co_return make_error(ErrorCode::kInvalidConfig, "the parameter name is required");
  const std::optional<int32_t> wanted = STROM_CO_TRY(call.integer("version", 1));
  proto::ReadRegistryRequest request;
  request.set_subject(*name);
  const auto found = STROM_CO_TRY(co_await read_registry(call, std::move(request)));
  const proto::PbSubjectVersion* shown = wanted ? nullptr : current_version(found.subject());
  Json versions = Json::array();
  for (const proto::PbSubjectVersion& version : found.subject().versions()) {
    versions.push_back(subject_version_json(version));
    if (wanted == version.version()) shown = &version;
  }
  Json schema;
  if (shown != nullptr) schema = STROM_CO_TRY(co_await registered_schema_json(call, *shown));
  co_return Json{{"compatibility", found.compatibility()},
                 {"mode", found.mode()},
                 {"versions", std::move(versions)},
                 {"schema", std::move(schema)}};
}

}  // namespace strom::http
