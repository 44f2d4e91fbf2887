// Access rules of the requests about dropped tables and partitions. ACLs are by name, so those of the table
// still apply.
#include "coordinator/dropped/plan.h"
#include "coordinator/replace/plan.h"
#include "rpc/proto/dropped.pb.h"
#include "server/access/guard.h"
#include "server/convert/names.h"
#include "server/metadata/dynamic_options.h"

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

Task<rpc::Response> guard_list_replacements(GuardedCall call) {
  auto request = STROM_CO_TRY(rpc::parse_message<proto::ListReplacementsRequest>(call.body));
  if (request.has_table_path()) STROM_CO_TRY(call.require(Resource::table(table_path(request.table_path()))));
  auto response = STROM_CO_TRY(co_await call.ask<proto::ListReplacementsResponse>(std::move(request)));
  erase_entries(*response.mutable_replacements(), [&call](const proto::PbReplacement& replacement) {
    return !call.allows(Resource::table(table_path(replacement.table_path())));
  });
  co_return rpc::reply(response);
}

// Emptying a log table is like dropping it, and the deletes of a whole primary-key table reveal its keys.
std::vector<auth::Operation> rights_for_removal(const Home& home, bool has_primary_key, bool is_whole_table) {
  using enum auth::Operation;
  if (is_whole_table) return has_primary_key ? std::vector{kWrite, kRead} : std::vector{kDrop};
  return home.options->current().get(option::kRemovalNeedsDrop) ? std::vector{kWrite, kDrop}
                                                                : std::vector{kWrite};
}

std::vector<auth::Operation> rights_for_switch() {
  return {auth::Operation::kDrop, auth::Operation::kCreate};
}

// CREATE is a right on the table's database.
Status require_all(const GuardedCall& call, const model::TablePath& path,
                   const std::vector<auth::Operation>& rights) {
  for (const auth::Operation needed : rights)
    STROM_TRY(call.require(
        needed == auth::Operation::kCreate ? Resource::database(path.database) : Resource::table(path),
        needed));
  return {};
}

// Returns the rights of the statement that made the record. An undo's record has the kind of the undone one,
// which a repeated request no longer finds.
Task<Result<std::vector<auth::Operation>>> rights_for_undo(Home& home, model::TablePath path,
                                                           model::ReplacementId id) {
  using enum auth::Operation;
  const auto active = home.coordinator;
  if (active == nullptr) co_return no_coordinator();
  STROM_CO_TRY(co_await active->until_leads());
  for (const auto& [number, replacement] : active->state().replacements) {
    const model::Replacement& record = replacement.record;
    if (record.path != path || (record.id != id && record.undoes != id)) continue;
    if (record.kind == model::Replacement::Kind::kAlter) co_return std::vector{kAlter};
    auto rights = rights_for_removal(home, record.has_primary_key,
                                     record.is_refill() && record.scope.partitions.entries.empty());
    if (record.kind == model::Replacement::Kind::kOverwrite) rights.push_back(kWrite);
    co_return rights;
  }
  for (const coordinator::DroppedState* dropped : coordinator::dropped_named(active->state(), path)) {
    const auto& replaced = dropped->entry.replaced;
    if (replaced && (replaced->id == id || replaced->undoes == id)) co_return rights_for_switch();
  }
  // The request must not go on, because the record may be made meanwhile.
  co_return coordinator::no_replacement(path, id);
}

Task<rpc::Response> guard_undo(GuardedCall call) {
  const auto request = STROM_CO_TRY(rpc::parse_message<proto::UndoReplacementRequest>(call.body));
  const model::TablePath path = table_path(request.table_path());
  STROM_CO_TRY(call.require(Resource::table(path)));
  const auto find = [path, id = model::ReplacementId(request.id())](Home& home) {
    return rights_for_undo(home, path, id);
  };
  STROM_CO_TRY(require_all(call, path, STROM_CO_TRY(co_await call.services.home(find))));
  co_return co_await call.pass();
}

Task<Result<std::vector<auth::Operation>>> rights_for_refill(Home& home, proto::RefillRequest request) {
  if (request.is_switch()) co_return rights_for_switch();
  const auto active = home.coordinator;
  if (active == nullptr) co_return no_coordinator();
  STROM_CO_TRY(co_await active->until_leads());
  // No table ever takes the ID of another, and the handler refuses one that is not the path's.
  const coordinator::TableState* table = active->state().find_table(model::TableId(request.table_id()));
  const bool is_named = table != nullptr && table->path == table_path(request.table_path());
  auto rights =
      rights_for_removal(home, is_named && table->schema.has_primary_key(), request.scope().empty());
  if (request.with_rows()) rights.push_back(auth::Operation::kWrite);
  co_return rights;
}

Task<rpc::Response> guard_refill(GuardedCall call) {
  const auto request = STROM_CO_TRY(rpc::parse_message<proto::RefillRequest>(call.body));
  const model::TablePath path = table_path(request.table_path());
  STROM_CO_TRY(call.require(Resource::table(path), auth::Operation::kDescribe));
  if (request.is_rebuild()) STROM_CO_TRY(call.require(Resource::cluster(), auth::Operation::kAll));
  const auto find = [request](Home& home) { return rights_for_refill(home, request); };
  STROM_CO_TRY(require_all(call, path, STROM_CO_TRY(co_await call.services.home(find))));
  co_return co_await call.pass();
}

Task<rpc::Response> guard_purge_replacements(GuardedCall call) {
  const auto request = STROM_CO_TRY(rpc::parse_message<proto::PurgeReplacementsRequest>(call.body));
  STROM_CO_TRY(call.require(Resource::table(table_path(request.table_path()))));
  co_return co_await call.pass();
}

}  // namespace

void add_dropped_rules(AccessRules& rules) {
  using enum rpc::ApiKey;
  rules[kListDroppedTables] = guard_list_dropped;
  rules[kUndropTable] = guard_undrop;
  rules[kPurgeTable] = guard_purge;
  rules[kListReplacements] = guard_list_replacements;
  rules[kRefill] = guard_refill;
  rules[kUndoReplacement] = guard_undo;
  rules[kPurgeReplacements] = guard_purge_replacements;
}

}  // namespace strom::server
