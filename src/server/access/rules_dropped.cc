// Access rules of the requests about dropped tables. ACLs are by name, so those of the table still apply.
#include "rpc/proto/dropped.pb.h"
#include "server/access/guard.h"
#include "server/convert/names.h"

namespace strom::server {

using async::Task;
using auth::Resource;

namespace {

Task<rpc::Response> guard_list_dropped(GuardedCall call) {
  auto request = STROM_CO_TRY(rpc::parse_message<proto::ListDroppedTablesRequest>(call.body));
  auto response = STROM_CO_TRY(co_await call.ask<proto::ListDroppedTablesResponse>(std::move(request)));
  erase_entries(*response.mutable_tables(), [&call](const proto::PbDroppedTable& table) {
    return !call.allows(Resource::table(table_path(table.table_path())));
  });
  co_return rpc::reply(response);
}

// Returns whether an undrop would create the table's database.
Task<Result<bool>> undrop_creates_database(Home& home, model::TablePath path) {
  const auto active = home.coordinator;
  if (active == nullptr) co_return no_coordinator();
  STROM_CO_TRY(co_await active->until_leads());
  co_return !active->state().databases.contains(path.database) &&
      std::ranges::any_of(active->state().dropped,
                          [&](const auto& one) { return one.second.entry.path == path; });
}

Task<rpc::Response> guard_undrop(GuardedCall call) {
  const auto request = STROM_CO_TRY(rpc::parse_message<proto::UndropTableRequest>(call.body));
  const model::TablePath path = table_path(request.table_path());
  STROM_CO_TRY(call.require(Resource::table(path)));
  STROM_CO_TRY(call.require(Resource::database(path.database), auth::Operation::kCreate));
  if (STROM_CO_TRY(
          co_await call.services.home([path](Home& home) { return undrop_creates_database(home, path); })))
    STROM_CO_TRY(call.require(Resource::cluster(), auth::Operation::kCreate));
  co_return co_await call.pass();
}

Task<rpc::Response> guard_purge(GuardedCall call) {
  const auto request = STROM_CO_TRY(rpc::parse_message<proto::PurgeTableRequest>(call.body));
  const bool names_others = !request.on_full_disk().empty();
  STROM_CO_TRY(
      call.require(names_others ? Resource::cluster() : Resource::table(table_path(request.table_path()))));
  co_return co_await call.pass();
}

}  // namespace

void add_dropped_rules(AccessRules& rules) {
  using enum rpc::ApiKey;
  rules[kListDroppedTables] = guard_list_dropped;
  rules[kUndropTable] = guard_undrop;
  rules[kPurgeTable] = guard_purge;
}

}  // namespace strom::server
