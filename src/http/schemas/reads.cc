// The routes that list and return subjects, versions and schemas.
#include "base/display_text.h"
#include "base/strings.h"
#include "http/schemas/annotations.h"
#include "http/schemas/call.h"

namespace strom::http::schemas {

namespace {

constexpr size_t kMaxListedSchemas = 2'000;
constexpr size_t kMaxListedBytes = 16 << 20;

// The prefix ":*:" asks for all contexts, and there is only the default one.
proto::PbVersionFilter prefix_filter(const Call& call) {
  const std::string_view prefix = call.request.parameter("subjectPrefix").value_or("");
  proto::PbVersionFilter filter;
  filter.set_subject_prefix(std::string(prefix.starts_with(":*:") ? prefix.substr(3) : prefix));
  return filter;
}

Json names_of(const Call& call, const proto::ReadRegistryResponse& found) {
  Json names = Json::array();
  for (const proto::PbSubject& subject : found.matches()) {
    if (call.shows(std::ranges::all_of(subject.versions(), &proto::PbSubjectVersion::deleted)))
      names.push_back(subject.name());
  }
  return names;
}

async::Task<Result<proto::PbSubjectVersion>> read_version(Call& call) {
  const int32_t number = STROM_CO_TRY(call.version());
  const auto found = STROM_CO_TRY(co_await call.read_subject(call.subject()));
  co_return find_version(found.subject(), number, call.flag("deleted"));
}

async::Task<Result<proto::ReadRegistryResponse>> read_uses(Call& call) {
  proto::PbVersionFilter filter;
  filter.set_id(STROM_CO_TRY(call.id()));
  STROM_CO_TRY(co_await call.read_schemas({filter.id()}));
  co_return co_await call.read_matches(std::move(filter));
}

}  // namespace

Reply list_subjects(Call& call) {
  const auto found = STROM_CO_TRY(co_await call.read_matches(prefix_filter(call)));
  co_return call.page(names_of(call, found));
}

Reply list_versions(Call& call) {
  const auto found = STROM_CO_TRY(co_await call.read_subject(call.subject()));
  STROM_CO_TRY(find_version(found.subject(), model::kLatestVersion, call.shows(true)));
  Json numbers = Json::array();
  for (const proto::PbSubjectVersion& version : found.subject().versions()) {
    if (call.shows(version.deleted())) numbers.push_back(version.version());
  }
  co_return call.page(std::move(numbers));
}

Reply get_version(Call& call) {
  auto version = STROM_CO_TRY(co_await read_version(call));
  co_return co_await call.describe(std::move(version));
}

Reply list_referrers(Call& call) {
  const auto target = STROM_CO_TRY(co_await read_version(call));
  proto::PbVersionFilter filter;
  filter.mutable_refers_to()->set_subject(call.subject());
  filter.mutable_refers_to()->set_version(target.version());
  const auto found = STROM_CO_TRY(co_await call.read_matches(std::move(filter)));
  std::set<int32_t> ids;
  for (const proto::PbSubject& subject : found.matches()) {
    for (const proto::PbSubjectVersion& version : subject.versions()) {
      if (call.shows(version.deleted())) ids.insert(version.id());
    }
  }
  co_return call.page(ids);
}

Reply list_all_schemas(Call& call) {
  const auto found = STROM_CO_TRY(co_await call.read_matches(prefix_filter(call)));
  Json entries = Json::array();
  for (const proto::PbSubject& subject : found.matches()) {
    const size_t first = entries.size();
    for (const proto::PbSubjectVersion& version : subject.versions()) {
      if (!call.shows(version.deleted())) continue;
      entries[call.flag("latestOnly") ? first : entries.size()] = {
          {"subject", subject.name()}, {"version", version.version()}, {"id", version.id()}};
    }
  }
  Json page = STROM_CO_TRY(call.page(std::move(entries)));
  const Error too_long = registry_error(RegistryCode::kSchemaTooLarge,
                                        "the list exceeds {} schemas or {} bytes; use 'offset' and 'limit'",
                                        kMaxListedSchemas, kMaxListedBytes);
  if (page.size() > kMaxListedSchemas) co_return too_long;
  std::vector<int32_t> ids;
  for (Json& entry : page) ids.push_back(entry["id"]);
  const Schemas schemas = STROM_CO_TRY(co_await call.read_schemas(ids));
  size_t bytes = 0;
  for (size_t i = 0; i < ids.size(); ++i) {
    bytes += schemas.at(ids[i]).ByteSizeLong();
    if (bytes > kMaxListedBytes) co_return too_long;
    page[i].update(call.describe(schemas.at(ids[i])));
  }
  co_return page;
}

Reply get_schema(Call& call) {
  const int32_t id = STROM_CO_TRY(call.id());
  co_return co_await call.describe_id(id);
}

Reply get_schema_by_guid(Call& call) {
  const std::string guid = to_lower(call.request.path_parameters.at("guid"));
  proto::PbVersionFilter filter;
  filter.set_guid(guid);
  const auto found = STROM_CO_TRY(co_await call.read_matches(std::move(filter)));
  // An older server ignores the filter.
  if (!found.matches().empty() && !guid.empty()) {
    Json json = STROM_CO_TRY(co_await call.describe_id(found.matches(0).versions(0).id()));
    if (json::text_member(json, "guid") == guid) co_return json;
  }
  co_return registry_error(RegistryCode::kSchemaNotFound,
                           "schema with GUID '{}' not found; only imported schemas have one", excerpt(guid));
}

Reply get_latest_with_metadata(Call& call) {
  std::vector<std::string> keys;
  std::vector<std::string> values;
  for (const auto& [name, value] : call.request.query) {
    if (name == "key" || name == "value") (name == "key" ? keys : values).push_back(value);
  }
  if (keys.size() != values.size())
    co_return registry_error(RegistryCode::kBadRequest, "expected one 'value' parameter for each 'key'");
  const auto state = STROM_CO_TRY(co_await call.read_subject(call.subject()));
  STROM_CO_TRY(find_version(state.subject(), model::kLatestVersion, call.flag("deleted")));
  Versions all(state.subject().versions().rbegin(), state.subject().versions().rend());
  std::erase_if(all, [&](const auto& version) { return !call.shows(version.deleted()); });
  for (size_t first = 0; first < all.size(); first += kSchemasPerRead) {
    const Versions versions = some_versions(all, first);
    const Schemas stored = STROM_CO_TRY(co_await call.read_schemas(ids_of(versions)));
    for (const proto::PbSubjectVersion& version : versions) {
      bool matches = !stored.at(version.id()).metadata().empty();
      for (size_t i = 0; i < keys.size(); ++i)
        matches = matches && metadata_property(stored.at(version.id()), keys[i]) == values[i];
      if (matches) co_return co_await call.describe(version);
    }
  }
  co_return registry_error(RegistryCode::kSchemaNotFound, "subject '{}' has no version with this metadata",
                           call.subject());
}

Reply list_subjects_of_schema(Call& call) {
  const auto found = STROM_CO_TRY(co_await read_uses(call));
  co_return call.page(names_of(call, found));
}

Reply list_versions_of_schema(Call& call) {
  const auto found = STROM_CO_TRY(co_await read_uses(call));
  Json uses = Json::array();
  for (const proto::PbSubject& subject : found.matches()) {
    for (const proto::PbSubjectVersion& version : subject.versions()) {
      if (call.shows(version.deleted()))
        uses.push_back({{"subject", subject.name()}, {"version", version.version()}});
    }
  }
  co_return call.page(std::move(uses));
}

}  // namespace strom::http::schemas
