#include "server/access/access_changes.h"

#include "coordinator/feature_gate.h"
#include "server/access/guard.h"

namespace strom::server {

namespace {

async::Task<Status> require_kafka_acls_at_home(Home& home) {
  const auto active = home.coordinator;
  if (active == nullptr) co_return no_coordinator();
  co_return co_await coordinator::require_feature(*active, model::feature::kKafkaAcls);
}

void audit_access_change(const auth::AccessControl& access, const rpc::RequestContext& context,
                         std::string_view event, auth::AuditFields fields, const Status& outcome) {
  if (context.connection->peer == kKafkaClientPeer) return;
  fields.emplace_back("result", outcome.ok() ? "OK" : error_name(outcome.code()));
  access.audit(event, context.connection->session, std::move(fields));
}

}  // namespace

Status check_authorizer_enabled(const auth::AccessControl& access) {
  if (access.authorizes()) return {};
  return make_error(
      ErrorCode::kSecurityDisabled,
      "authorization is disabled: all operations are allowed, and there are no ACLs to list or alter; "
      "set authorizer.enabled and restart");
}

async::Task<Status> require_kafka_acls(const Services& services) {
  return services.home([](Home& home) { return require_kafka_acls_at_home(home); });
}

void audit_acl_change(const auth::AccessControl& access, const rpc::RequestContext& context,
                      std::string_view event, const auth::Acl& acl, const Status& outcome) {
  audit_access_change(access, context, event,
                      {{"grantee", acl.principal.to_string()},
                       {"host", acl.host},
                       {"operation", std::string(name_of(acl.operation))},
                       {"resource", fmt::format("{}:{}", name_of(acl.resource.type), acl.resource.name)}},
                      outcome);
}

void audit_user_change(const auth::AccessControl& access, const rpc::RequestContext& context,
                       std::string_view event, const std::string& user, const Status& outcome) {
  audit_access_change(access, context, event, {{"user", user}}, outcome);
}

}  // namespace strom::server
