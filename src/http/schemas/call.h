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
using Reply = async::Task<Result<Json>>;

struct Call {
  const Request& request;
  std::string body;
  Session& session;
  Checker& checker;
  Slots& registrations;  // one per subject
  async::Deadline deadline;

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

  // Returns "schemaType", "references" and "schema", in the form that the parameter `format` asks for.
  Json describe(const proto::PbRegistrySchema& schema) const;
  // Returns those with "subject", "version" and "id", for a version of the path's subject.
  Reply describe(proto::PbSubjectVersion version);
};

// `number` may be model::kLatestVersion. Fails with kSubjectNotFound or kVersionNotFound.
Result<proto::PbSubjectVersion> find_version(const proto::PbSubject& subject, int32_t number,
                                             bool with_deleted);

// In reads.cc.
Reply list_subjects(Call& call);
Reply list_versions(Call& call);
Reply get_version(Call& call);
Reply list_referrers(Call& call);
Reply list_all_schemas(Call& call);
Reply get_schema(Call& call);
Reply list_subjects_of_schema(Call& call);
Reply list_versions_of_schema(Call& call);
// In versions.cc.
Reply register_schema(Call& call);
Reply look_up_schema(Call& call);
Reply test_compatibility(Call& call);
Reply delete_versions(Call& call);
// In settings.cc. Each serves both /config and /mode.
Reply get_setting(Call& call);
Reply put_setting(Call& call);
Reply delete_setting(Call& call);

}  // namespace strom::http::schemas
