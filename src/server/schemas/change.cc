#include "server/schemas/change.h"

#include <algorithm>
#include <set>

#include <fmt/ranges.h>

#include "base/contains.h"
#include "base/display_text.h"
#include "json/json.h"
#include "model/schema_registry.h"

namespace strom::server::schemas {

using model::registry_error;
using model::RegistryCode;

namespace {

// ZooKeeper takes a megabyte per transaction, and an import adds other nodes to it.
constexpr size_t kMaxSchemaNodeBytes = 512 << 10;
constexpr size_t kMaxFingerprintBytes = 64;
constexpr size_t kMaxConfigBytes = 64 << 10;

const Version* find_version(const Subject& subject, int32_t number) {
  const auto found = std::ranges::find(subject.versions(), number, &Version::version);
  return found == subject.versions().end() ? nullptr : &*found;
}

bool has_live_version(const Subject& subject) {
  return !std::ranges::all_of(subject.versions(), &Version::deleted);
}

Status check_limit(size_t needed, size_t limit, std::string_view unit) {
  if (needed <= limit) return {};
  return registry_error(RegistryCode::kNotPermitted,
                        "the limit of {} {} is reached; delete unused ones permanently", limit, unit);
}

Error outdated_check(const std::string& subject) {
  return make_error(ErrorCode::kInvalidUpdateVersion, "subject '{}' has changed during the check; retry",
                    excerpt(subject));
}

Status validate_schema(const Catalog& catalog, const Schema& schema) {
  bool valid = contains(model::kSchemaTypes, schema.type()) && !schema.text().empty() &&
               is_utf8(schema.text()) && is_utf8(schema.serialized()) && is_utf8(schema.fingerprint()) &&
               schema.fingerprint().size() <= kMaxFingerprintBytes && schema.id() >= 0 &&
               is_utf8(schema.guid()) && is_utf8(schema.problem());
  for (const std::string* annotation : {&schema.metadata(), &schema.rule_set()})
    valid = valid && (annotation->empty() || json::parse_or_null(*annotation).is_object());
  for (const proto::PbSchemaReference& reference : schema.references()) {
    valid = valid && is_utf8(reference.name());
    const Subject subject = catalog.subject(reference.subject());
    const Version* version = find_version(subject, reference.version());
    if (version == nullptr || version->id() != reference.id()) return outdated_check(subject.name());
  }
  if (valid) return {};
  return registry_error(RegistryCode::kInvalidSchema,
                        "invalid schema; expected a known type, UTF-8 text and no negative ID");
}

// Returns the ID that an equal schema has, or else sets `change.added`.
Result<int32_t> place_schema(const Catalog& catalog, const Schema& schema, Change& change) {
  const std::string digest = digest_of(schema);
  size_t total = encode_node(schema).size();
  if (total > kMaxSchemaNodeBytes) {
    return registry_error(RegistryCode::kSchemaTooLarge,
                          "the stored schema would have {} bytes, the limit is {}; split it with references",
                          total, kMaxSchemaNodeBytes);
  }
  for (const auto& [id, entry] : catalog.schemas) {
    if (entry.digest == digest && (schema.id() == kUnclaimedId || schema.id() == id)) return int32_t{id};
    if (schema.id() == id)
      return registry_error(RegistryCode::kNotPermitted, "ID {} belongs to another schema", id);
    total += entry.node_bytes;
  }
  STROM_TRY(check_limit(total, kMaxCatalogBytes, "bytes of schemas"));
  change.added = schema;
  return schema.id();
}

Status insert_version(const Catalog& catalog, Subject& subject, const Version& added) {
  if (const Version* known = find_version(subject, added.version())) {
    if (known->id() == added.id()) return {};  // An import may be repeated.
    return registry_error(RegistryCode::kNotPermitted, "version {} of subject '{}' already exists with ID {}",
                          added.version(), subject.name(), known->id());
  }
  size_t total = 1;
  for (const auto& [key, other] : catalog.subjects) total += static_cast<size_t>(other.versions_size());
  STROM_TRY(check_limit(total, kMaxVersions, "versions"));
  *subject.add_versions() = added;
  auto& versions = *subject.mutable_versions();
  std::sort(versions.pointer_begin(), versions.pointer_end(),
            [](const Version* a, const Version* b) { return a->version() < b->version(); });
  return check_limit(static_cast<size_t>(versions.size()), model::kMaxVersionsOfSubject,
                     "versions per subject");
}

Status plan_add(const Catalog& catalog, const proto::PbAddVersion& add, Change& change) {
  Subject& subject = change.subject;
  if (subject.name().empty()) return registry_error(RegistryCode::kInvalidSubject, "the subject is missing");
  if (add.revision() != catalog.revision(subject)) return outdated_check(subject.name());
  const bool imports = catalog.mode(subject) == "IMPORT";
  if (imports != (add.schema().id() != kUnclaimedId)) {
    return registry_error(
        RegistryCode::kNotPermitted, "subject '{}' is in mode {}; {}", subject.name(), catalog.mode(subject),
        imports ? "give an 'id', or set the mode READWRITE" : "an 'id' needs the mode IMPORT");
  }
  if (!imports && (add.deleted() || !add.schema().guid().empty()))
    return registry_error(RegistryCode::kNotPermitted, "'deleted' and 'guid' need the mode IMPORT");
  STROM_TRY(validate_schema(catalog, add.schema()));
  const int64_t next = subject.versions().empty() ? 1 : int64_t{subject.versions().rbegin()->version()} + 1;
  const int64_t number = add.version() > 0 ? add.version() : next;
  if (number > INT32_MAX)
    return registry_error(RegistryCode::kInvalidVersion, "subject '{}' has no version number left",
                          subject.name());
  if (!imports && number != next)
    return registry_error(RegistryCode::kInvalidSchema, "invalid version {}; the next one is {}", number,
                          next);
  Version version;
  version.set_version(static_cast<int32_t>(number));
  version.set_deleted(add.deleted());
  version.set_id(STROM_TRY(place_schema(catalog, add.schema(), change)));
  change.response.set_id(version.id());
  change.response.add_versions(version.version());
  return insert_version(catalog, subject, version);
}

// A permanent delete takes only what was soft-deleted before.
Result<std::set<int32_t>> select_versions(const Subject& subject, const proto::PbDeleteVersions& remove) {
  using enum RegistryCode;
  const std::string& name = subject.name();
  const bool permanent = remove.permanent();
  const std::string_view problem = permanent ? "is not soft-deleted; delete it without permanent=true first"
                                             : "is already soft-deleted; add permanent=true to remove it";
  if (subject.versions().empty()) return registry_error(kSubjectNotFound, "subject '{}' not found", name);
  std::set<int32_t> eligible;
  for (const Version& version : subject.versions()) {
    if (version.deleted() == permanent) eligible.insert(version.version());
  }
  if (!remove.has_version()) {
    if (has_live_version(subject) != permanent) return eligible;
    return registry_error(permanent ? kSubjectNotSoftDeleted : kSubjectSoftDeleted, "subject '{}' {}", name,
                          problem);
  }
  int32_t number = remove.version();
  if (number == model::kLatestVersion)
    number = permanent || eligible.empty() ? subject.versions().rbegin()->version() : *eligible.rbegin();
  if (eligible.contains(number)) return std::set{number};
  if (find_version(subject, number) == nullptr)
    return registry_error(kVersionNotFound, "version {} of subject '{}' not found", number, name);
  return registry_error(permanent ? kVersionNotSoftDeleted : kVersionSoftDeleted,
                        "version {} of subject '{}' {}", number, name, problem);
}

// Returns the IDs of the other versions. Soft-deleted ones still decode records, so they count for a
// permanent delete.
std::set<int32_t> remaining_ids(const Catalog& catalog, const std::string& name,
                                const std::set<int32_t>& selected, bool permanent) {
  std::set<int32_t> ids;
  for (const auto& [key, subject] : catalog.subjects) {
    for (const Version& version : subject.versions()) {
      const bool is_selected = selected.contains(version.version()) && subject.name() == name;
      if (!is_selected && (permanent || !version.deleted())) ids.insert(version.id());
    }
  }
  return ids;
}

Status plan_remove(const Catalog& catalog, const proto::PbDeleteVersions& remove, Change& change) {
  const Subject before = change.subject;
  const std::set<int32_t> selected = STROM_TRY(select_versions(before, remove));
  const std::set<int32_t> remaining = remaining_ids(catalog, before.name(), selected, remove.permanent());
  for (const auto& [id, entry] : catalog.schemas) {
    for (const proto::PbSchemaReference& reference : entry.schema.references()) {
      if (reference.subject() != before.name() || !selected.contains(reference.version()) ||
          !remaining.contains(id))
        continue;
      return registry_error(RegistryCode::kReferenced,
                            "schema {} refers to version {} of subject '{}'; delete that schema first", id,
                            reference.version(), before.name());
    }
  }
  change.subject.clear_versions();
  for (Version version : before.versions()) {
    const bool is_selected = selected.contains(version.version());
    version.set_deleted(version.deleted() || is_selected);
    if (!is_selected || !remove.permanent()) {
      *change.subject.add_versions() = std::move(version);
    } else if (!remaining.contains(version.id()) && catalog.schemas.contains(version.id())) {
      change.freed[version.id()] = catalog.schemas.at(version.id()).digest;
    }
  }
  if (!remove.has_version() || change.subject.versions().empty()) {
    change.subject.clear_compatibility();
    change.subject.clear_config();
    change.subject.clear_mode();
  }
  change.response.mutable_versions()->Add(selected.begin(), selected.end());
  return {};
}

Status plan_mode(const Catalog& catalog, const proto::AlterRegistryRequest& request, Subject& subject) {
  const std::string& mode = request.mode();
  if (!mode.empty() && !contains(model::kRegistryModes, mode)) {
    return registry_error(RegistryCode::kInvalidMode, "invalid mode '{}'; valid values: {}", excerpt(mode),
                          fmt::format("{}", fmt::join(model::kRegistryModes, ", ")));
  }
  const auto is_in_the_way = [&](const auto& entry) {
    return (subject.name().empty() || entry.second.name() == subject.name()) &&
           has_live_version(entry.second);
  };
  if (mode == "IMPORT" && !request.force() && catalog.mode(subject) != mode &&
      std::ranges::any_of(catalog.subjects, is_in_the_way))
    return registry_error(RegistryCode::kNotPermitted,
                          "schemas already exist; add force=true to import beside them");
  subject.set_mode(mode);
  return {};
}

Status plan_compatibility(const std::string& level, Subject& subject) {
  subject.set_compatibility(level);
  if (level.empty() || contains(model::kCompatibilityLevels, level)) return {};
  return registry_error(RegistryCode::kInvalidCompatibility,
                        "invalid compatibility level '{}'; valid values: {}", excerpt(level),
                        fmt::format("{}", fmt::join(model::kCompatibilityLevels, ", ")));
}

Status plan_request(const Catalog& catalog, const proto::AlterRegistryRequest& request, Change& change) {
  if (request.has_mode()) return plan_mode(catalog, request, change.subject);
  if (const std::string mode = catalog.mode(change.subject); mode.starts_with("READONLY"))
    return registry_error(RegistryCode::kNotPermitted, "the mode is {}; set it to READWRITE first", mode);
  if (request.has_add() || request.has_add_annotated())
    return plan_add(catalog, addition_of(request), change);
  if (request.has_config()) return plan_config(catalog, request.config(), change.subject);
  if (request.has_remove()) return plan_remove(catalog, request.remove(), change);
  if (!request.has_compatibility())
    return registry_error(RegistryCode::kBadRequest, "the request has no change");
  if (request.compatibility().empty()) change.subject.clear_config();
  return plan_compatibility(request.compatibility(), change.subject);
}

}  // namespace

void Change::set_claimed_id(int32_t id) {
  STROM_CHECK(added && id > 0, "only a new schema claims an ID");
  added->set_id(id);
  response.set_id(id);
  for (Version& version : *subject.mutable_versions()) {
    if (version.id() == kUnclaimedId) version.set_id(id);
  }
}

Status plan_config(const Catalog& catalog, const proto::PbConfigChange& change, Subject& subject) {
  if (change.has_compatibility()) STROM_TRY(plan_compatibility(change.compatibility(), subject));
  const json::Sorted changed = json::parse_or_null(change.settings());
  if (!changed.is_object())
    return registry_error(RegistryCode::kBadRequest, "expected the settings as a JSON object");
  json::Sorted config = json::parse_or_null(subject.config());
  if (!config.is_object()) config = json::Sorted::object();
  for (const auto& [name, value] : changed.items()) {
    config[name] = value;
    if (value.is_null()) config.erase(name);
  }
  const size_t before = subject.config().size();
  subject.set_config(config.empty() ? "" : json::print(config));
  if (subject.config().size() <= before) return {};
  if (subject.config().size() > kMaxConfigBytes) {
    return registry_error(RegistryCode::kNotPermitted, "the settings would have {} bytes, the limit is {}",
                          subject.config().size(), kMaxConfigBytes);
  }
  size_t total = subject.config().size() - before;
  for (const auto& [key, other] : catalog.subjects) total += other.config().size();
  return check_limit(total, kMaxCatalogBytes, "bytes of settings");
}

Status plan_version(const Catalog& catalog, const Schema& schema, Version version, Change& change) {
  if (is_unused(change.subject))
    STROM_TRY(check_limit(catalog.subjects.size() + 1, kMaxSubjects, "subjects"));
  STROM_TRY(validate_schema(catalog, schema));
  version.set_id(STROM_TRY(place_schema(catalog, schema, change)));
  return insert_version(catalog, change.subject, version);
}

Result<Change> plan_change(const Catalog& catalog, const proto::AlterRegistryRequest& request) {
  Change change{.subject = catalog.subject(request.subject())};
  const bool is_new = is_unused(change.subject) && !request.subject().empty();
  STROM_TRY(plan_request(catalog, request, change));
  if (request.subject().empty() && !request.has_mode()) change.subject.clear_mirror();
  if (is_new) STROM_TRY(check_limit(catalog.subjects.size() + 1, kMaxSubjects, "subjects"));
  return change;
}

}  // namespace strom::server::schemas
