// Access rules of Strom's status requests about tables. They are applied by the server that the client talks
// to, because it forwards requests with its own, internal session.
#include "rpc/proto/lake.pb.h"
#include "rpc/proto/statements.pb.h"
#include "server/access/guard.h"
#include "server/convert/names.h"
#include "server/core/status_messages.h"

namespace strom::server {

using async::Task;
using auth::Resource;

namespace {

auto& status_entries(proto::GetTableStatusResponse& response) { return *response.mutable_tables(); }
auto& status_entries(proto::GetBucketStatusResponse& response) { return *response.mutable_buckets(); }

// Reads every page, so that offset, limit and total count only what the session may describe.
template <class Request, class Response>
Task<rpc::Response> guard_status_pages(GuardedCall call) {
  auto request = STROM_CO_TRY(rpc::parse_message<Request>(call.body));
  if (request.has_table()) STROM_CO_TRY(call.require(Resource::table(table_path(request.table()))));
  if (request.has_table() || call.allows_every_table()) co_return co_await call.pass();
  StatusPage wanted = STROM_CO_TRY(StatusPage::of(request));
  Response visible;
  std::set<int32_t> unreachable;
  request.set_limit(kMaxStatusPage);
  for (int32_t offset = 0, total = 1; offset < total; offset += kMaxStatusPage) {
    request.set_offset(offset);
    auto page = STROM_CO_TRY(co_await call.template ask<Response>(request));
    total = page.total();
    unreachable.insert(page.unreachable_servers().begin(), page.unreachable_servers().end());
    for (auto& entry : status_entries(page)) {
      const Resource table = Resource::table({entry.path().database_name(), entry.path().table_name()});
      if (call.allows(table) && wanted.takes_next()) *status_entries(visible).Add() = std::move(entry);
    }
  }
  visible.set_total(wanted.total());
  for (const int32_t server : unreachable) visible.add_unreachable_servers(server);
  co_return rpc::reply(visible);
}

Task<rpc::Response> guard_replica_status(GuardedCall call) {
  if (call.allows_every_table()) co_return co_await call.pass();
  auto request = STROM_CO_TRY(rpc::parse_message<proto::GetReplicaStatusRequest>(call.body));
  const auto hidden = [&call](const auto& entry) {
    const auto allowed = call.tables.allowed(call.context.connection, model::TableId(entry.table_id()));
    return !allowed || !auth::contains(*allowed, call.operation());
  };
  erase_entries(*request.mutable_buckets(), hidden);
  auto response = STROM_CO_TRY(co_await call.ask<proto::GetReplicaStatusResponse>(std::move(request)));
  erase_entries(*response.mutable_tables(), hidden);
  co_return rpc::reply(response);
}

Task<rpc::Response> guard_lake_status(GuardedCall call) {
  if (call.allows_every_table()) co_return co_await call.pass();
  auto request = STROM_CO_TRY(rpc::parse_message<proto::LakeStatusRequest>(call.body));
  if (request.has_table_path()) STROM_CO_TRY(call.require(Resource::table(table_path(request.table_path()))));
  auto response = STROM_CO_TRY(co_await call.ask<proto::LakeStatusResponse>(std::move(request)));
  erase_entries(*response.mutable_tables(), [&call](const auto& table) {
    return !call.allows(Resource::table(table_path(table.table_path())));
  });
  // It may name other tables.
  if (!response.worker_error().empty()) response.set_worker_error("details need DESCRIBE on the cluster");
  co_return rpc::reply(response);
}

// A statement's text may hold any table's values, so DESCRIBE is not enough to see those of other users.
template <class Request, class Response>
Task<rpc::Response> guard_own_statements(GuardedCall call) {
  if (call.allows(Resource::cluster())) co_return co_await call.pass();
  auto request = STROM_CO_TRY(rpc::parse_message<Request>(call.body));
  if (request.has_user() && request.user() != call.session().principal_name)
    STROM_CO_TRY(call.require(Resource::cluster()));
  request.set_user(call.session().principal_name);
  co_return rpc::reply(STROM_CO_TRY(co_await call.template ask<Response>(std::move(request))));
}

}  // namespace

void add_status_rules(AccessRules& rules) {
  using enum rpc::ApiKey;
  rules[kGetTableStatus] = guard_status_pages<proto::GetTableStatusRequest, proto::GetTableStatusResponse>;
  rules[kGetBucketStatus] = guard_status_pages<proto::GetBucketStatusRequest, proto::GetBucketStatusResponse>;
  rules[kGetReplicaStatus] = guard_replica_status;
  rules[kLakeStatus] = guard_lake_status;
  rules[kListStatements] = guard_own_statements<proto::ListStatementsRequest, proto::ListStatementsResponse>;
  rules[kCancelStatement] =
      guard_own_statements<proto::CancelStatementRequest, proto::CancelStatementResponse>;
}

}  // namespace strom::server
