#include "registry/import_plan.h"

#include <set>

#include "base/display_text.h"
#include "base/strings.h"
#include "model/schema_annotations.h"
#include "registry/references.h"
#include "registry/schema_check.h"

namespace strom::registry {

namespace {

constexpr size_t kMaxImportedGuidBytes = 64;
constexpr size_t kMaxImportedEntryBytes = 1 << 20;

Json check_document_of(const proto::PbRegistrySchema& schema) {
  Json document{{"schemaType", schema.type()},
                {"schema", schema.serialized().empty() ? schema.text() : schema.serialized()}};
  for (const proto::PbSchemaReference& one : schema.references())
    document["references"].push_back({{"name", one.name()}, {"id", static_cast<uint32_t>(one.id())}});
  return document;
}

// Leaves out the references.
Result<proto::PbRegistrySchema> schema_of_document(const Json& document) {
  proto::PbRegistrySchema schema;
  schema.set_type(document.contains("schemaType") ? text_member(document, "schemaType") : "AVRO");
  if (!parse_schema_type(schema.type()))
    return invalid_schema("its type '{}' is not supported", excerpt(schema.type()));
  schema.set_text(text_member(document, "schema"));
  if (schema.text().empty() || schema.text().size() > model::kMaxRegistrySchemaBytes)
    return invalid_schema("it has {} bytes, expected 1 to {}", schema.text().size(),
                          model::kMaxRegistrySchemaBytes);
  if (document.contains("metadata"))
    schema.set_metadata(STROM_TRY(model::canonical_metadata(member(document, "metadata"))));
  if (document.contains("ruleSet"))
    schema.set_rule_set(STROM_TRY(model::canonical_rule_set(member(document, "ruleSet"))));
  if (const std::string guid = text_member(document, "guid"); guid.size() <= kMaxImportedGuidBytes)
    schema.set_guid(to_lower(guid));
  return schema;
}

class VersionPlanner {
 public:
  explicit VersionPlanner(const Listing& listing) : listing_(listing) {}

  // Returns whether the version has an entry.
  bool visit(const VersionKey& key) {
    if (planned_.contains(key)) return true;
    if (plan.skipped.contains(key) || path_.contains(key) || path_.size() > kMaxReferencedSchemas)
      return false;
    path_.insert(key);
    Result<proto::PbImportEntry> entry = entry_of(key, listing_.at(key));
    path_.erase(key);
    if (!entry.ok()) {
      plan.skipped[key] = model::registry_failure(entry.error()).message;
      return false;
    }
    planned_[key] = plan.entries.size();
    plan.entries.push_back(*std::move(entry));
    return true;
  }

  ImportPlan plan;

 private:
  Result<proto::PbImportEntry> entry_of(const VersionKey& key, const ListedVersion& version) {
    const Json document = json::parse_or_null(version.document);
    proto::PbImportEntry entry;
    entry.set_subject(key.subject);
    entry.mutable_version()->set_version(key.version);
    entry.mutable_version()->set_id(version.id);
    entry.mutable_version()->set_deleted(version.deleted);
    proto::PbRegistrySchema& schema = *entry.mutable_schema() = STROM_TRY(schema_of_document(document));
    schema.set_id(version.id);
    const Json& references = member(document, "references");
    if (references.size() > model::kMaxSchemaReferences)
      return invalid_schema("it has {} references, the limit is {}", references.size(),
                            model::kMaxSchemaReferences);
    for (const Json& reference : references) *schema.add_references() = STROM_TRY(follow(reference));
    const Json checked = check_imported(check_document_of(schema), documents_);
    schema.set_text(text_member(checked, "text"));
    schema.set_serialized(text_member(checked, "serialized"));
    schema.set_fingerprint(text_member(checked, "fingerprint"));
    if (checked.contains("opaque")) {
      schema.set_problem(model::undecodable_problem(text_member(checked, "error")));
    } else if (model::has_decoding_rules(schema.rule_set())) {
      schema.set_problem(model::undecodable_problem(model::kDecodingRulesProblem));
    }
    if (entry.ByteSizeLong() > kMaxImportedEntryBytes)
      return invalid_schema("it has more than {} bytes with its metadata and rules", kMaxImportedEntryBytes);
    return entry;
  }

  // A reference without a positive version means the latest one.
  Result<proto::PbSchemaReference> follow(const Json& given) {
    VersionKey target{text_member(given, "subject"), count_member(given, "version")};
    if (target.subject.starts_with(":.:")) target.subject.erase(0, 3);
    if (target.version <= 0) {
      for (auto it = listing_.lower_bound(target);
           it != listing_.end() && it->first.subject == target.subject; ++it) {
        if (!it->second.deleted) target.version = it->first.version;
      }
    }
    if (!listing_.contains(target) || !visit(target)) {
      return invalid_schema(
          "it refers to version {} of subject '{}', which {}", target.version, excerpt(target.subject),
          listing_.contains(target) ? "cannot be imported" : "is not in the default context");
    }
    const proto::PbRegistrySchema& schema = plan.entries[planned_.at(target)].schema();
    if (const std::string id = std::to_string(schema.id()); !documents_.contains(id))
      documents_[id] = check_document_of(schema);
    proto::PbSchemaReference reference;
    reference.set_name(text_member(given, "name"));
    reference.set_subject(target.subject);
    reference.set_version(target.version);
    reference.set_id(schema.id());
    return reference;
  }

  const Listing& listing_;
  std::map<VersionKey, size_t> planned_;  // positions in the entries
  std::set<VersionKey> path_;             // the versions whose references are being followed
  Json documents_ = Json::object();       // of the schemas that are referred to, by ID
};

}  // namespace

ImportPlan plan_versions(const Listing& listing, const std::vector<VersionKey>& wanted) {
  VersionPlanner planner(listing);
  for (const VersionKey& key : wanted) planner.visit(key);
  return std::move(planner.plan);
}

}  // namespace strom::registry
