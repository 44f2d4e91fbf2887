#include "server/schemas/mirrors.h"

#include <algorithm>

#include "base/display_text.h"
#include "model/schema_registry.h"

namespace strom::server::schemas {

namespace {

using ImportResult = proto::PbImportResult;

// The topic is what precedes "-key", "-value" or "-RECORD_NAME".
std::string topic_of_subject(const Subject& subject) {
  const size_t dash = subject.name().rfind('-');
  return dash == std::string::npos ? std::string() : subject.name().substr(0, dash);
}

Import import_outcome(ImportResult::Outcome outcome, std::string reason = {}) {
  Import step;
  step.result.set_outcome(outcome);
  step.result.set_reason(std::move(reason));
  return step;
}

Import refused_import(const Error& error) {
  return import_outcome(ImportResult::REFUSED, model::registry_failure(error).message);
}

// The spelling and the metadata do not affect how a record is decoded.
bool decodes_alike(const Schema& a, const Schema& b) {
  const auto id = &proto::PbSchemaReference::id;
  const bool same_text =
      a.text() == b.text() && std::ranges::equal(a.references(), b.references(), {}, id, id);
  return a.type() == b.type() && a.rule_set() == b.rule_set() &&
         (a.fingerprint() == b.fingerprint() || same_text);
}

const Version* numbered_version(const Subject& subject, int32_t number) {
  const auto found = std::ranges::find(subject.versions(), number, &Version::version);
  return found == subject.versions().end() ? nullptr : &*found;
}

// Returns this cluster's copy of a source's version. It has another number only if its own was taken.
const Version* copy_of_version(const Subject& subject, const Version& source) {
  const Version* same = numbered_version(subject, source.version());
  if (same == nullptr || same->id() == source.id()) return same;
  const auto found = std::ranges::find(subject.versions(), source.id(), &Version::id);
  return found == subject.versions().end() ? nullptr : &*found;
}

Status renumber_references(const Catalog& catalog, Schema& schema) {
  for (proto::PbSchemaReference& reference : *schema.mutable_references()) {
    Version source;
    source.set_version(reference.version());
    source.set_id(reference.id());
    const Subject subject = catalog.subject(reference.subject());
    const Version* copy = copy_of_version(subject, source);
    if (copy == nullptr) {
      return model::registry_error(model::RegistryCode::kInvalidSchema,
                                   "it refers to version {} of subject '{}', which was not imported",
                                   reference.version(), excerpt(reference.subject()));
    }
    reference.set_version(copy->version());
  }
  return {};
}

class ImportPlan {
 public:
  ImportPlan(const Catalog& catalog, const Mirrors& mirrors, const proto::ImportSchemasRequest& request,
             const proto::PbImportEntry& entry)
      : catalog_(catalog),
        mirrors_(mirrors),
        request_(request),
        entry_(entry),
        before_(catalog.subject(entry.subject())),
        topic_(topic_of_subject(before_)),
        change_{.subject = before_} {}

  Import version() {
    const Version& source = entry_.version();
    if (before_.name().empty() || source.version() <= 0 || source.id() <= 0 ||
        source.id() != entry_.schema().id())
      return import_outcome(ImportResult::REFUSED,
                            "expected a subject, a positive version and a positive ID");
    const auto stored = catalog_.schemas.find(source.id());
    const bool has_schema = stored != catalog_.schemas.end();
    if (has_schema && !decodes_alike(stored->second.schema, entry_.schema()))
      return id_conflict(entry_, owner_of_id());
    const Version* copy = copy_of_version(before_, source);
    // A subject that has the source's history, as after an import by hand, is a copy too.
    if (before_.versions().empty() || (copy != nullptr && !copy->deleted())) mark();
    if (copy != nullptr) return follow_deletion(*copy);
    Schema schema = has_schema ? stored->second.schema : entry_.schema();
    if (const Status found = renumber_references(catalog_, schema); !found.ok()) {
      if (!request_.dry_run()) return refused_import(found.error());
      if (has_schema) return numbered(ImportResult::IMPORTED, source.version());
      schema.clear_references();
    }
    return add(schema);
  }

  Import settings() {
    if (before_.name().empty()) return global_settings();
    if (before_.compatibility() == entry_.compatibility() && before_.config() == entry_.config())
      return import_outcome(ImportResult::UNCHANGED);
    const bool has_own = !before_.compatibility().empty() || !before_.config().empty();
    const bool is_fresh_copy = !before_.mirror().empty() && !has_own && !mirrors_.promoted.contains(topic_);
    if (before_.versions().empty() || (!is_read_only() && !is_fresh_copy))
      return import_outcome(ImportResult::KEPT);
    return replace_settings();
  }

 private:
  bool is_read_only() const { return !mirrors_.check_writable(change_.subject).ok(); }

  // A subject stays with its first pipeline, unless it is that of this pipeline's topic.
  void mark() {
    const auto owner = mirrors_.mirrored.find(topic_);
    if (before_.mirror().empty() ||
        (owner != mirrors_.mirrored.end() && owner->second == request_.pipeline_id()))
      change_.subject.set_mirror(request_.pipeline_id());
  }

  std::string owner_of_id() const {
    proto::PbVersionFilter filter;
    filter.set_id(entry_.version().id());
    const std::vector<Subject> uses = catalog_.matches(filter);
    if (uses.empty()) return "another schema";
    return fmt::format("another schema, version {} of subject '{}',", uses.front().versions(0).version(),
                       excerpt(uses.front().name()));
  }

  static Import numbered(ImportResult::Outcome outcome, int32_t version) {
    Import step = import_outcome(outcome);
    step.result.set_version(version);
    return step;
  }

  Import follow_deletion(const Version& copy) {
    const bool flips = is_read_only() && copy.deleted() != entry_.version().deleted();
    for (Version& version : *change_.subject.mutable_versions()) {
      if (flips && version.version() == copy.version()) version.set_deleted(!copy.deleted());
    }
    Import step = numbered(ImportResult::UNCHANGED, copy.version());
    if (flips || change_.subject.mirror() != before_.mirror()) step.change = std::move(change_);
    return step;
  }

  // A subject that belongs to this cluster's producers gets the version as a soft-deleted one, so that the ID
  // decodes and the latest version stays.
  Import add(const Schema& schema) {
    const bool is_local =
        !before_.versions().empty() && before_.mirror().empty() && !mirrors_.mirrored.contains(topic_);
    Version version = entry_.version();
    version.clear_fingerprint();
    if (is_local || mirrors_.promoted.contains(topic_)) version.set_deleted(true);
    if (numbered_version(before_, version.version()) != nullptr) {
      const int32_t last = before_.versions().rbegin()->version();
      if (last == INT32_MAX)
        return import_outcome(ImportResult::REFUSED, "the subject has no version number left");
      version.set_version(last + 1);
    }
    if (const Status added = plan_version(catalog_, schema, version, change_); !added.ok())
      return refused_import(added.error());
    Import step = numbered(ImportResult::IMPORTED, version.version());
    step.result.set_local_subject(is_local);
    step.result.set_new_subject(is_unused(before_));
    if (change_.added) step.result.set_new_bytes(std::ssize(encode_node(*change_.added)));
    // The digest of a schema without its references would match no claim.
    if (schema.references_size() == entry_.schema().references_size()) step.change = std::move(change_);
    return step;
  }

  // They would also apply to this cluster's own subjects.
  Import global_settings() {
    const std::string level = entry_.compatibility().empty()
                                  ? std::string(model::kCompatibilityLevels.front())
                                  : entry_.compatibility();
    if (catalog_.compatibility(before_) == level && before_.config() == entry_.config())
      return import_outcome(ImportResult::UNCHANGED);
    const auto is_local = [](const auto& stored) {
      const Subject& subject = stored.second;
      return subject.mirror().empty() &&
             (!subject.versions().empty() || !subject.compatibility().empty() || !subject.config().empty());
    };
    if (!mirrors_.promoted.empty() || std::ranges::any_of(catalog_.subjects, is_local))
      return import_outcome(ImportResult::KEPT);
    change_.subject.set_mirror(request_.pipeline_id());
    return replace_settings();
  }

  Import replace_settings() {
    proto::PbConfigChange settings;
    settings.set_compatibility(entry_.compatibility());
    settings.set_settings(entry_.config().empty() ? "{}" : entry_.config());
    change_.subject.clear_config();
    if (const Status set = plan_config(catalog_, settings, change_.subject); !set.ok())
      return refused_import(set.error());
    Import step = import_outcome(ImportResult::IMPORTED);
    step.change = std::move(change_);
    return step;
  }

  const Catalog& catalog_;
  const Mirrors& mirrors_;
  const proto::ImportSchemasRequest& request_;
  const proto::PbImportEntry& entry_;
  const Subject before_;
  const std::string topic_;
  Change change_;
};

}  // namespace

// A subject that is named after a record or an import serves any topic, so the first promotion releases it.
Status Mirrors::check_writable(const Subject& subject) const {
  const std::string topic = topic_of_subject(subject);
  if (const auto owner = mirrored.find(topic); owner != mirrored.end()) {
    return model::registry_error(
        model::RegistryCode::kNotPermitted,
        "subject '{0}' is read-only, because pipeline {1} mirrors it; change it in the source's registry, or "
        "first run `strom ingest promote {1} {2}`",
        subject.name(), pipelines.at(owner->second), topic);
  }
  const auto owner = pipelines.find(subject.mirror());
  if (subject.name().empty() || owner == pipelines.end() || !promoted.empty()) return {};
  return model::registry_error(
      model::RegistryCode::kNotPermitted,
      "subject '{0}' is read-only, because pipeline {1} mirrors it; change it in the "
      "source's registry, or first promote a topic with `strom ingest promote {1} TOPIC`",
      subject.name(), owner->second);
}

Import plan_import(const Catalog& catalog, const Mirrors& mirrors, const proto::ImportSchemasRequest& request,
                   const proto::PbImportEntry& entry) {
  if (const Status valid = validate_subject_name(entry.subject()); !valid.ok())
    return refused_import(valid.error());
  ImportPlan plan(catalog, mirrors, request, entry);
  return entry.has_schema() ? plan.version() : plan.settings();
}

Import id_conflict(const proto::PbImportEntry& entry, std::string_view owner) {
  return import_outcome(
      ImportResult::CONFLICT,
      fmt::format("schema ID {} is version {} of subject '{}' in the source, but {} in this cluster",
                  entry.version().id(), entry.version().version(), excerpt(entry.subject()), owner));
}

proto::ImportSchemasResponse room_in(const Catalog& catalog) {
  int64_t versions = 0;
  size_t bytes = 0;
  for (const auto& [key, subject] : catalog.subjects) versions += subject.versions_size();
  for (const auto& [id, entry] : catalog.schemas) bytes += entry.node_bytes;
  proto::ImportSchemasResponse response;
  response.set_free_subjects(int64_t{kMaxSubjects} - std::ssize(catalog.subjects));
  response.set_free_versions(int64_t{kMaxVersions} - versions);
  response.set_free_bytes(int64_t{kMaxCatalogBytes} - static_cast<int64_t>(bytes));
  return response;
}

}  // namespace strom::server::schemas
