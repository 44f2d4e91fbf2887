// Authorization in a cluster with 10,000 ACLs.
#include <memory>

#include "auth/access_control.h"
#include "auth/permission_cache.h"
#include "rpc/messages/produce_log.h"
#include "rpc/messages/target_table.h"
#include "tests/micro/cases.h"

namespace strom::micro {
namespace {

constexpr int kPrincipals = 100;
constexpr int kTablesEach = 100;

struct SecuredServer {
  SecuredServer() {
    std::vector<auth::Acl> acls;
    acls.reserve(size_t{kPrincipals} * kTablesEach);
    for (int i = 0; i < kPrincipals * kTablesEach; ++i) {
      acls.push_back({.resource = auth::Resource::table({"sales", fmt::format("orders_{}", i)}),
                      .principal = {.name = fmt::format("user_{}", i / kTablesEach)},
                      .operation = auth::Operation::kWrite});
    }
    access.set_acls(std::make_shared<const auth::AclIndex>(std::move(acls), false));
    cache.put(session, table, access.generation(), access.allowed(*session, auth::Resource::table(path)));
    rpc::ProduceLogRequest append{.acks = -1, .table = table, .timeout = Millis(30'000), .buckets = {}};
    append.buckets.emplace_back().records = Slice::own(Buffer(1000));
    request = append.encode().flatten();
  }

  ManualClock clock;
  MetricRegistry metrics;
  auth::AccessControl access{{.authorizer = true}, clock, metrics.scope("micro")};
  std::shared_ptr<const auth::Session> session =
      std::make_shared<const auth::Session>(auth::Session{.principal_name = "user_42", .host = "10.0.0.1"});
  model::TablePath path{"sales", "orders_4217"};
  model::TableId table{4217};
  auth::PermissionCache cache;
  Slice request;
};

}  // namespace

std::vector<Case> access_cases() {
  const auto server = std::make_shared<const SecuredServer>();
  // An admin request, or a connection's first request for a table.
  const auto by_name = [server] {
    const bool allowed =
        server->access.allows(*server->session, auth::Operation::kWrite, auth::Resource::table(server->path));
    STROM_CHECK(allowed, "the rule was not found");
  };
  // Each further append.
  const auto append = [server] {
    const auto target = rpc::target_table(rpc::ApiKey::kProduceLog, server->request.view());
    const auto allowed =
        server->cache.find(server->session.get(), target->table, server->access.generation());
    STROM_CHECK(allowed && auth::contains(*allowed, auth::Operation::kWrite), "the rule was not found");
  };
  return {{"access/check_by_name", 1, by_name}, {"access/check_append", 1, append}};
}

}  // namespace strom::micro
