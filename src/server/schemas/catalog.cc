#include "server/schemas/catalog.h"

#include <algorithm>

#include "base/display_text.h"
#include "model/schema_registry.h"

namespace strom::server::schemas {

Subject Catalog::subject(const std::string& name) const {
  if (const auto found = subjects.find(subject_key(name)); found != subjects.end()) return found->second;
  Subject unused;
  unused.set_name(name);
  return unused;
}

std::string Catalog::compatibility(const Subject& of) const {
  if (!of.compatibility().empty()) return of.compatibility();
  return of.name().empty() ? std::string(model::kCompatibilityLevels.front()) : compatibility(subject(""));
}

std::string Catalog::mode(const Subject& of) const {
  const Subject global = subject("");
  if (!of.mode().empty() && global.mode() != "READONLY_OVERRIDE") return of.mode();
  return global.mode().empty() ? std::string(model::kRegistryModes.front()) : global.mode();
}

std::vector<Subject> Catalog::matches(const proto::PbVersionFilter& filter) const {
  const auto is_target = [&target = filter.refers_to()](const proto::PbSchemaReference& reference) {
    return reference.subject() == target.subject() && reference.version() == target.version();
  };
  const auto is_match = [&](const Version& version) {
    if (filter.has_id() && version.id() != filter.id()) return false;
    if (!filter.has_refers_to() && !filter.has_guid()) return true;
    const auto entry = schemas.find(version.id());
    if (entry == schemas.end()) return false;
    const Schema& schema = entry->second.schema;
    return (!filter.has_guid() || schema.guid() == filter.guid()) &&
           (!filter.has_refers_to() || std::ranges::any_of(schema.references(), is_target));
  };
  std::vector<Subject> found;
  for (const auto& [key, stored] : subjects) {
    if (!stored.name().starts_with(filter.subject_prefix())) continue;
    for (const Version& version : stored.versions()) {
      if (!is_match(version)) continue;
      if (found.empty() || found.back().name() != stored.name()) found.emplace_back().set_name(stored.name());
      *found.back().add_versions() = version;
    }
  }
  std::ranges::sort(found, {}, &Subject::name);
  return found;
}

Status validate_subject_name(std::string_view name) {
  if (name.starts_with(":.") || name.starts_with(":*:")) {
    return model::registry_error(model::RegistryCode::kInvalidSubject,
                                 "subject '{}' names a context; contexts are not supported", excerpt(name));
  }
  const auto is_control = [](unsigned char c) { return c < ' ' || c == 0x7f; };
  if (name.size() <= model::kMaxSubjectBytes && is_utf8(name) && std::ranges::none_of(name, is_control))
    return {};
  return model::registry_error(
      model::RegistryCode::kInvalidSubject,
      "invalid subject '{}'; expected at most {} bytes of UTF-8 without control characters", excerpt(name),
      model::kMaxSubjectBytes);
}

}  // namespace strom::server::schemas
