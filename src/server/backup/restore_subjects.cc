#include "server/backup/restore_subjects.h"

#include <algorithm>
#include <set>

#include "model/node_paths.h"
#include "server/schemas/nodes.h"

namespace strom::server::backup {

namespace {

constexpr std::string_view kImportMode = "IMPORT";

struct ImportedVersion {
  std::string subject;  // as restored
  schemas::Version version;
  schemas::Schema schema;
};

class SubjectSelection {
 public:
  explicit SubjectSelection(const SubjectImport& job) : job_(job) {}

  Status select() {
    for (const auto& [path, data] : subtree(job_.nodes, model::node_paths::kRegistrySubjects)) {
      if (data.empty()) continue;
      const schemas::Subject subject = STROM_TRY(schemas::parse_subject(data));
      const size_t dash = subject.name().rfind('-');
      if (dash == std::string::npos || subject.name().substr(0, dash) != job_.old_topic) continue;
      const std::string name = job_.new_topic + subject.name().substr(dash);
      own[name] = subject;
      for (const schemas::Version& version : subject.versions()) STROM_TRY(add(name, version));
    }
    return {};
  }

  std::map<std::string, schemas::Subject> own;  // by new name
  std::vector<ImportedVersion> versions;        // each after those that it refers to

 private:
  // References are part of a schema's identity, so their subjects keep their names.
  Status add(const std::string& subject, const schemas::Version& version) {
    if (!seen_.emplace(subject, version.version()).second) return {};
    const auto schema =
        STROM_TRY(schemas::parse_schema(data_of(job_.nodes, schemas::schema_node(version.id()))));
    for (const proto::PbSchemaReference& reference : schema.references()) {
      schemas::Version referred;
      referred.set_version(reference.version());
      referred.set_id(reference.id());
      STROM_TRY(add(reference.subject(), referred));
    }
    versions.push_back({subject, version, schema});
    return {};
  }

  const SubjectImport& job_;
  std::set<std::pair<std::string, int32_t>> seen_;
};

Result<proto::ReadRegistryResponse> read_subject(const SubjectImport& job, const std::string& subject,
                                                 std::optional<int32_t> id = std::nullopt) {
  proto::ReadRegistryRequest request;
  request.set_subject(subject);
  if (id) request.add_ids(*id);
  return rpc::decode_body<proto::ReadRegistryResponse>(
      STROM_TRY(job.ask(rpc::ApiKey::kReadRegistry, rpc::encode_body(request))));
}

Status alter_subject(const SubjectImport& job, const std::string& subject,
                     proto::AlterRegistryRequest request) {
  request.set_subject(subject);
  const auto altered = job.ask(rpc::ApiKey::kAlterRegistry, rpc::encode_body(request));
  return altered.ok() ? Status() : in_context(altered.error(), "failed to restore subject '{}'", subject);
}

Status set_subject_mode(const SubjectImport& job, const std::string& subject, std::string_view mode) {
  proto::AlterRegistryRequest request;
  request.set_mode(std::string(mode));
  request.set_force(true);
  return alter_subject(job, subject, std::move(request));
}

// Returns whether the registry has the version already.
Result<bool> has_imported(const SubjectImport& job, const ImportedVersion& wanted) {
  constexpr std::string_view kRemedy =
      "Nothing was changed. Add --skip-schemas to restore only the records, or restore into a new cluster";
  const int32_t id = wanted.version.id();
  const auto found = STROM_TRY(read_subject(job, wanted.subject, id));
  for (const schemas::Schema& schema : found.schemas()) {
    if (schema.id() != id || schemas::digest_of(schema) == schemas::digest_of(wanted.schema)) continue;
    return make_error(
        ErrorCode::kInvalidConfig,
        "the topic's records need schema ID {}, which belongs to another schema in this cluster. {}", id,
        kRemedy);
  }
  for (const schemas::Version& version : found.subject().versions()) {
    if (version.version() != wanted.version.version()) continue;
    if (version.id() == id) return true;
    return make_error(ErrorCode::kInvalidConfig,
                      "version {} of subject '{}' has schema ID {} in this cluster, but {} in the copy. {}",
                      version.version(), wanted.subject, version.id(), id, kRemedy);
  }
  return false;
}

Status import_version(const SubjectImport& job, const ImportedVersion& wanted) {
  STROM_TRY(set_subject_mode(job, wanted.subject, kImportMode));
  proto::AlterRegistryRequest request;
  *request.mutable_add()->mutable_schema() = wanted.schema;
  request.mutable_add()->set_version(wanted.version.version());
  request.mutable_add()->set_revision(STROM_TRY(read_subject(job, wanted.subject)).revision());
  STROM_TRY(alter_subject(job, wanted.subject, std::move(request)));
  if (!wanted.version.deleted()) return {};
  proto::AlterRegistryRequest removal;
  removal.mutable_remove()->set_version(wanted.version.version());
  return alter_subject(job, wanted.subject, std::move(removal));
}

}  // namespace

Result<std::vector<std::string>> SubjectImport::check() const {
  SubjectSelection selection(*this);
  STROM_TRY(selection.select());
  for (const ImportedVersion& wanted : selection.versions) STROM_TRY(has_imported(*this, wanted));
  std::vector<std::string> names;
  names.reserve(selection.own.size());
  for (const auto& [name, subject] : selection.own) names.push_back(name);
  return names;
}

// A subject keeps the settings that it has in the cluster. One in the mode IMPORT is from an interrupted run.
Status SubjectImport::run() const {
  SubjectSelection selection(*this);
  STROM_TRY(selection.select());
  std::map<std::string, schemas::Subject> before;
  for (const ImportedVersion& wanted : selection.versions) {
    if (!before.contains(wanted.subject))
      before[wanted.subject] = STROM_TRY(read_subject(*this, wanted.subject)).subject();
    if (!STROM_TRY(has_imported(*this, wanted))) STROM_TRY(import_version(*this, wanted));
  }
  for (const auto& [name, subject] : before) {
    if (STROM_TRY(read_subject(*this, name)).subject().mode() != kImportMode) continue;
    const bool is_new = subject.versions().empty() || subject.mode() == kImportMode;
    const schemas::Subject& settings = is_new ? selection.own[name] : subject;
    if (subject.compatibility().empty() && !settings.compatibility().empty()) {
      proto::AlterRegistryRequest request;
      request.set_compatibility(settings.compatibility());
      STROM_TRY(alter_subject(*this, name, std::move(request)));
    }
    STROM_TRY(set_subject_mode(*this, name, settings.mode()));
  }
  return {};
}

}  // namespace strom::server::backup
