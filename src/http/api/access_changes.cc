// The routes that change users and ACLs. A user's name is a parameter, because a path cannot carry "..".
#include "admin/acl_checks.h"
#include "http/api/json_body.h"
#include "http/api/routes.h"

namespace strom::http {

namespace {

Json access_changed() { return {{"warnings", Json::array()}}; }

// Returns one rule for each operation.
Result<std::vector<auth::Acl>> acls_in_body(const ApiCall& call) {
  const JsonBody body(call.request.body,
                      {"principal", "operations", "resource_type", "resource_name", "host"});
  const std::string principal = body.nonempty_text("principal");
  const std::vector<std::string> operations = body.texts("operations");
  if (operations.empty()) body.reject("operations", "expected at least one");
  const std::string type = body.text("resource_type");
  const std::optional<std::string> name = body.optional_text("resource_name");
  auth::Acl acl;
  acl.host = body.optional_text("host").value_or(acl.host);
  STROM_TRY(body.status());
  acl.principal = STROM_TRY(auth::Principal::parse(principal));
  acl.resource.type = STROM_TRY(auth::parse_resource_type(type));
  if (name) {
    acl.resource.name = *name;
  } else if (acl.resource.type == auth::ResourceType::kKafkaCluster) {
    acl.resource = auth::Resource::kafka_cluster();
  } else if (acl.resource.type != auth::ResourceType::kCluster) {
    return make_error(ErrorCode::kInvalidConfig, "the field resource_name is required");
  }
  std::vector<auth::Acl> acls;
  for (const std::string& operation : operations) {
    acl.operation = STROM_TRY(auth::parse_operation(operation));
    acls.push_back(acl);
  }
  return acls;
}

}  // namespace

ApiTask create_user(ApiCall& call) {
  const JsonBody body(call.request.body, {"name", "password"});
  std::string name = body.text("name");
  std::string password = body.text("password");
  STROM_CO_TRY(body.status());
  auto cluster = STROM_CO_TRY(co_await call.admin());
  STROM_CO_TRY(co_await cluster.create_user(std::move(name), std::move(password), client::IfExists::kFail,
                                            call.deadline));
  co_return access_changed();
}

ApiTask set_password(ApiCall& call) {
  const JsonBody body(call.request.body, {"password"});
  std::string password = body.text("password");
  STROM_CO_TRY(body.status());
  auto cluster = STROM_CO_TRY(co_await call.admin());
  STROM_CO_TRY(
      co_await cluster.set_password(call.text("id").value_or(""), std::move(password), call.deadline));
  co_return access_changed();
}

ApiTask drop_user(ApiCall& call) {
  auto cluster = STROM_CO_TRY(co_await call.admin());
  STROM_CO_TRY(
      co_await cluster.drop_user(call.text("id").value_or(""), client::IfMissing::kFail, call.deadline));
  co_return access_changed();
}

ApiTask grant_acls(ApiCall& call) {
  std::vector<auth::Acl> acls = STROM_CO_TRY(acls_in_body(call));
  for (const auth::Acl& acl : acls) {
    if (acl.host != auth::kWildcard && !auth::canonical_ip(acl.host))
      co_return make_error(ErrorCode::kInvalidConfig, "invalid host; expected an IP address or *");
    STROM_CO_TRY(acl.validate());
    STROM_CO_TRY(admin::check_rule_can_match(acl));
  }
  auto cluster = STROM_CO_TRY(co_await call.admin());
  STROM_CO_TRY(co_await cluster.create_acls(std::move(acls), call.deadline));
  co_return access_changed();
}

ApiTask revoke_acls(ApiCall& call) {
  const std::vector<auth::Acl> acls = STROM_CO_TRY(acls_in_body(call));
  std::vector<auth::AclFilter> filters;
  filters.reserve(acls.size());
  for (const auth::Acl& acl : acls)
    filters.push_back({acl.resource.type, acl.resource.name, acl.principal, acl.host, acl.operation});
  auto cluster = STROM_CO_TRY(co_await call.admin());
  const auto dropped = STROM_CO_TRY(co_await cluster.drop_acls(std::move(filters), call.deadline));
  if (dropped.empty())
    co_return make_error(ErrorCode::kInvalidConfig, "no ACL matches, so nothing was revoked");
  co_return access_changed();
}

}  // namespace strom::http
