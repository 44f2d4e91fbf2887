// GET /api/v1/users and /api/v1/acls.
#include "auth/access_control.h"
#include "http/api/routes.h"

namespace strom::http {

ApiTask list_users(ApiCall& call) {
  const Page page = STROM_CO_TRY(call.page());
  auto cluster = STROM_CO_TRY(co_await call.admin());
  const auto users = STROM_CO_TRY(co_await cluster.list_users(call.deadline));
  Json body = page.describe(users.size());
  Json& list = body["users"] = Json::array();
  for (const client::UserInfo& user : page.of(users)) {
    list.push_back({{"name", user.name},
                    {"source", user.configured ? "configuration" : "stored"},
                    {"super_user", user.super_user},
                    {"created", json_if(!user.configured, user.created.value)},
                    {"modified", json_if(!user.configured, user.modified.value)}});
  }
  co_return body;
}

ApiTask list_acls(ApiCall& call) {
  const Page page = STROM_CO_TRY(call.page());
  const bool enabled = call.host.access.authorizes();
  std::vector<auth::Acl> acls;
  if (enabled) {
    auto cluster = STROM_CO_TRY(co_await call.admin());
    acls = STROM_CO_TRY(co_await cluster.list_acls({}, call.deadline));
  }
  Json body = page.describe(acls.size());
  body["enabled"] = enabled;
  Json& list = body["acls"] = Json::array();
  for (const auth::Acl& acl : page.of(acls)) {
    list.push_back({{"principal", acl.principal.to_string()},
                    {"operation", auth::name_of(acl.operation)},
                    {"resource_type", auth::name_of(acl.resource.type)},
                    {"resource_name", acl.resource.name},
                    {"host", acl.host}});
  }
  co_return body;
}

}  // namespace strom::http
