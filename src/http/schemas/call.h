// Call: one request to the schema registry, and its handlers. Errors that clients tell apart are a
// model::registry_error(). Lives on: the registry's loop.
#pragma once

#include "http/api/call.h"
#include "http/schemas/checker.h"
#include "model/schema_registry.h"
#include "rpc/proto/registry.pb.h"

namespace strom::http::schemas {

using model::registry_error;
using model::RegistryCode;
using Schemas = std::map<int32_t, proto::PbRegistrySchema>;
using Versions = std::vector<proto::PbSubjectVersion>;
using Reply = async::Task<Result<Json>>;

struct Call {
  const Request& request;
  std::string body;
  Session& session;
  Checker& checker;
  Slots& registrations;  // one per subject
  async::Deadline deadline;
  std::optional<std::string> alias = std::nullopt;                      // replaces the path's subject
  std::optional<proto::ReadRegistryResponse> just_read = std::nullopt;  // for the next read_subject()

  // Makes the request apply to the subject that the setting `alias` of the path's subject names.
  async::Task<Status> follow_alias();

  // These return parts of the path. The subject is empty for the global settings.
  std::string subject() const;
  Result<int32_t> version() const;
  Result<int32_t> id() const;
  // Whether a query parameter is "true", in any case.
  bool flag(std::string_view name) const;
  // Applies the parameters `deleted` and `deletedOnly`.
  bool shows(bool deleted) const;
  // Applies the parameters `offset` and `limit` to an array.
  Result<Json> page(Json all) const;

  async::Task<Result<proto::ReadRegistryResponse>> read_subject(std::string name);
  async::Task<Result<proto::ReadRegistryResponse>> read_matches(proto::PbVersionFilter filter);
  // The result includes all references. Fails with kSchemaNotFound.
  async::Task<Result<Schemas>> read_schemas(std::vector<int32_t> ids);
  // Sends a change of the path's subject to the coordinator.
  async::Task<Result<proto::AlterRegistryResponse>> alter(proto::AlterRegistryRequest change);

  // Returns "schemaType", "references", "schema" and what else the schema has, with format=serialized
  // applied.
  Json describe(const proto::PbRegistrySchema& schema) const;
  // Returns the same for a stored schema, in any format.
  Reply describe_id(int32_t id);
  // Returns those with "subject", "version" and "id", for a version of the path's subject.
  Reply describe(proto::PbSubjectVersion version);
};

// `number` may be model::kLatestVersion. Fails with kSubjectNotFound or kVersionNotFound.
Result<proto::PbSubjectVersion> find_version(const proto::PbSubject& subject, int32_t number,
                                             bool with_deleted);

// So many of the largest schemas fit into one response of the server.
inline constexpr size_t kSchemasPerRead = 25;
// Returns up to kSchemasPerRead versions from the position `first` on.
Versions some_versions(const Versions& versions, size_t first);
std::vector<int32_t> ids_of(const Versions& versions);

// In reads.cc.
Reply list_subjects(Call& call);
Reply list_versions(Call& call);
Reply get_version(Call& call);
Reply list_referrers(Call& call);
Reply list_all_schemas(Call& call);
Reply get_schema(Call& call);
Reply get_schema_by_guid(Call& call);
Reply get_latest_with_metadata(Call& call);
Reply list_subjects_of_schema(Call& call);
Reply list_versions_of_schema(Call& call);
// In versions.cc.
Reply register_schema(Call& call);
Reply look_up_schema(Call& call);
Reply test_compatibility(Call& call);
Reply delete_versions(Call& call);
// In settings.cc.
Reply put_config(Call& call);
Reply put_mode(Call& call);
// These serve both /config and /mode.
Reply get_setting(Call& call);
Reply delete_setting(Call& call);

}  // namespace strom::http::schemas
