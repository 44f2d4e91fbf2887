// Access rules of the admin requests that name tables by ID: snapshots, leases, producer offsets and lake
// commits. A request that names several tables needs the permission on each.
#include "base/strings.h"
#include "coordinator/lake/rules.h"
#include "model/lake_path.h"
#include "model/store_settings.h"
#include "rpc/proto/lake.pb.h"
#include "rpc/proto/producer.pb.h"
#include "rpc/proto/remote_log.pb.h"
#include "rpc/proto/snapshot.pb.h"
#include "server/access/guard.h"
#include "server/convert/names.h"

namespace strom::server {

using async::Task;
using auth::Resource;
using model::TableId;

namespace {

using TableIds = std::set<TableId>;
using TablePaths = std::map<TableId, model::TablePath>;

template <class Read>
Task<Result<std::invoke_result_t<Read, const coordinator::State&>>> read_state_at_home(Home& home,
                                                                                       Read read) {
  const auto coordinator = home.coordinator;
  if (coordinator == nullptr) co_return no_coordinator();
  STROM_CO_TRY(co_await coordinator->until_leads());
  co_return read(coordinator->state());
}

// `read(const State&)` owns what it uses.
template <class Read>
auto read_coordinator_state(const Services& services, Read read) {
  return services.home([read = std::move(read)](Home& home) { return read_state_at_home(home, read); });
}

// Of the tables that exist.
Task<Result<TablePaths>> paths_of_tables(const Services& services, TableIds tables) {
  return read_coordinator_state(services, [tables = std::move(tables)](const coordinator::State& state) {
    TablePaths paths;
    for (const TableId table : tables) {
      if (const auto found = state.paths.find(table); found != state.paths.end()) paths.insert(*found);
    }
    return paths;
  });
}

// What is left of a dropped table has no owner, so anyone may clean it up.
enum class IfDropped : uint8_t { kFail, kAllow };

Task<Status> require_tables(const GuardedCall& call, TableIds tables, IfDropped if_dropped) {
  if (tables.empty() || call.allows_every_table()) co_return Status();
  const TablePaths paths = STROM_CO_TRY(co_await paths_of_tables(call.services, tables));
  for (const TableId table : tables) {
    if (const auto found = paths.find(table); found != paths.end()) {
      STROM_CO_TRY(call.require(Resource::table(found->second)));
    } else if (if_dropped == IfDropped::kFail) {
      co_return make_error(ErrorCode::kTableNotExist, "table ID {} does not exist", table);
    }
  }
  co_return Status();
}

template <class Entries>
TableIds table_ids_in(const Entries& entries) {
  TableIds tables;
  for (const auto& entry : entries) tables.emplace(entry.table_id());
  return tables;
}

// The tables for which a lease or a producer has entries already.
Task<Status> require_stored_tables(const GuardedCall& call, model::NumbersKind kind, std::string id) {
  auto read = [kind, id = std::move(id)](const coordinator::State& state) {
    const model::NumbersNode* node = nullptr;
    if (kind == model::NumbersKind::kLease && state.leases.contains(id)) node = &state.leases.at(id).node;
    if (kind == model::NumbersKind::kProducer && state.producers.contains(id)) node = &state.producers.at(id);
    TableIds tables;
    if (node == nullptr) return tables;
    for (const auto& [table, file] : node->files) tables.insert(table);
    return tables;
  };
  TableIds tables = STROM_CO_TRY(co_await read_coordinator_state(call.services, std::move(read)));
  co_return co_await require_tables(call, std::move(tables), IfDropped::kAllow);
}

template <class Request>
Task<rpc::Response> guard_coordinator_table(GuardedCall call) {
  const auto request = STROM_CO_TRY(rpc::parse_message<Request>(call.body));
  TableIds tables{TableId(request.table_id())};
  STROM_CO_TRY(co_await require_tables(call, std::move(tables), IfDropped::kFail));
  co_return co_await call.pass();
}

// The handler finds a partition's snapshots by the partition ID alone, so that must belong to the table.
Task<rpc::Response> guard_snapshot_metadata(GuardedCall call) {
  if (call.allows_every_table()) co_return co_await call.pass();
  const model::TableBucket bucket =
      table_bucket(STROM_CO_TRY(rpc::parse_message<proto::GetKvSnapshotMetadataRequest>(call.body)));
  bool exists = false;
  if (call.services.tablet_shards() > 0) {
    STROM_CO_TRY(call.require(bucket.table));
    exists = call.services.metadata().knows(bucket);
  } else {
    TableIds tables{bucket.table};
    STROM_CO_TRY(co_await require_tables(call, std::move(tables), IfDropped::kFail));
    auto find = [bucket](const coordinator::State& state) { return state.find_bucket(bucket).has_value(); };
    exists = STROM_CO_TRY(co_await read_coordinator_state(call.services, find));
  }
  if (exists) co_return co_await call.pass();
  co_return make_error(ErrorCode::kKvSnapshotNotExist, "bucket {} does not exist", bucket);
}

Task<rpc::Response> guard_acquire_lease(GuardedCall call) {
  const auto request = STROM_CO_TRY(rpc::parse_message<proto::AcquireKvSnapshotLeaseRequest>(call.body));
  STROM_CO_TRY(co_await require_tables(call, table_ids_in(request.snapshots_to_lease()), IfDropped::kFail));
  // The request also sets the expiry of all that the lease holds.
  STROM_CO_TRY(co_await require_stored_tables(call, model::NumbersKind::kLease, request.lease_id()));
  co_return co_await call.pass();
}

Task<rpc::Response> guard_release_lease(GuardedCall call) {
  const auto request = STROM_CO_TRY(rpc::parse_message<proto::ReleaseKvSnapshotLeaseRequest>(call.body));
  STROM_CO_TRY(co_await require_tables(call, table_ids_in(request.buckets_to_release()), IfDropped::kAllow));
  co_return co_await call.pass();
}

Task<rpc::Response> guard_drop_lease(GuardedCall call) {
  const auto request = STROM_CO_TRY(rpc::parse_message<proto::DropKvSnapshotLeaseRequest>(call.body));
  STROM_CO_TRY(co_await require_stored_tables(call, model::NumbersKind::kLease, request.lease_id()));
  co_return co_await call.pass();
}

Task<rpc::Response> guard_register_producer(GuardedCall call) {
  const auto request = STROM_CO_TRY(rpc::parse_message<proto::RegisterProducerOffsetsRequest>(call.body));
  if (request.table_offsets().empty()) STROM_CO_TRY(call.require_any_table());
  STROM_CO_TRY(co_await require_tables(call, table_ids_in(request.table_offsets()), IfDropped::kFail));
  co_return co_await call.pass();
}

Task<rpc::Response> guard_get_producer(GuardedCall call) {
  if (call.allows_every_table()) co_return co_await call.pass();
  auto request = STROM_CO_TRY(rpc::parse_message<proto::GetProducerOffsetsRequest>(call.body));
  auto response = STROM_CO_TRY(co_await call.ask<proto::GetProducerOffsetsResponse>(std::move(request)));
  const TablePaths paths =
      STROM_CO_TRY(co_await paths_of_tables(call.services, table_ids_in(response.table_offsets())));
  erase_entries(*response.mutable_table_offsets(), [&](const auto& table) {
    const auto found = paths.find(TableId(table.table_id()));
    return found == paths.end() || !call.allows(Resource::table(found->second));
  });
  co_return rpc::reply(response);
}

Task<rpc::Response> guard_delete_producer(GuardedCall call) {
  const auto request = STROM_CO_TRY(rpc::parse_message<proto::DeleteProducerOffsetsRequest>(call.body));
  STROM_CO_TRY(co_await require_stored_tables(call, model::NumbersKind::kProducer, request.producer_id()));
  co_return co_await call.pass();
}

// A snapshot gives a table's readers the lake table of its name, whose rows may be those of any other table.
// Those of a dropped table of the same name need only the rights of an undrop.
auto rights_to_adopt(const coordinator::State& state, const TableIds& tables) {
  const auto lake_name = [](const coordinator::TableState& table) {
    const model::Properties& properties = table.registration.properties;
    return std::pair(model::lake_path(table.path, properties),
                     to_lower(model::setting_or(properties, model::kLakeFormatKey)));
  };
  std::vector<std::pair<Resource, auth::Operation>> rights;
  for (const TableId id : tables) {
    const coordinator::TableState* table = state.find_table(id);
    if (table == nullptr || !table->registration.properties.contains(model::kLakeFormatKey) ||
        coordinator::owns_lake(table->registration.properties, table->lake))
      continue;
    const auto precedes = [&](const auto& one) {
      const coordinator::DroppedState& dropped = one.second;
      return dropped.entry.has_lake && !dropped.entry.shares_lake && dropped.entry.path == table->path &&
             lake_name(dropped.table) == lake_name(*table) &&
             !(dropped.table.lake && dropped.table.lake->is_foreign);
    };
    if ((table->lake && table->lake->is_foreign) || std::ranges::none_of(state.dropped, precedes)) {
      rights.emplace_back(Resource::cluster(), auth::Operation::kRead);
    } else {
      rights.emplace_back(Resource::table(table->path), auth::Operation::kDrop);
      rights.emplace_back(Resource::database(table->path.database), auth::Operation::kCreate);
    }
  }
  return rights;
}

Task<Status> require_lake_writer(const GuardedCall& call, TableIds tables) {
  STROM_CO_TRY(co_await require_tables(call, tables, IfDropped::kFail));
  if (call.access().grants(call.session(), auth::Operation::kRead).all) co_return Status();
  auto read = [tables = std::move(tables)](const coordinator::State& state) {
    return rights_to_adopt(state, tables);
  };
  const auto rights = STROM_CO_TRY(co_await read_coordinator_state(call.services, std::move(read)));
  for (const auto& [resource, operation] : rights) STROM_CO_TRY(call.require(resource, operation));
  co_return Status();
}

Task<rpc::Response> guard_prepare_lake_snapshot(GuardedCall call) {
  const auto request = STROM_CO_TRY(rpc::parse_message<proto::PrepareLakeTableSnapshotRequest>(call.body));
  STROM_CO_TRY(co_await require_lake_writer(call, table_ids_in(request.bucket_offsets())));
  co_return co_await call.pass();
}

Task<rpc::Response> guard_commit_lake_snapshot(GuardedCall call) {
  const auto request = STROM_CO_TRY(rpc::parse_message<proto::CommitLakeTableSnapshotRequest>(call.body));
  TableIds tables = table_ids_in(request.lake_table_snapshot_metadata());
  for (const auto& table : request.tables_req()) {
    if (table.has_table_id()) tables.emplace(table.table_id());
  }
  STROM_CO_TRY(co_await require_lake_writer(call, std::move(tables)));
  co_return co_await call.pass();
}

}  // namespace

void add_table_id_rules(AccessRules& rules) {
  using enum rpc::ApiKey;
  rules[kListKvSnapshots] = guard_coordinator_table<proto::ListKvSnapshotsRequest>;
  rules[kListRemoteLogManifests] = guard_coordinator_table<proto::ListRemoteLogManifestsRequest>;
  rules[kGetKvSnapshotMetadata] = guard_snapshot_metadata;
  rules[kAcquireKvSnapshotLease] = guard_acquire_lease;
  rules[kReleaseKvSnapshotLease] = guard_release_lease;
  rules[kDropKvSnapshotLease] = guard_drop_lease;
  rules[kRegisterProducerOffsets] = guard_register_producer;
  rules[kGetProducerOffsets] = guard_get_producer;
  rules[kDeleteProducerOffsets] = guard_delete_producer;
  rules[kPrepareLakeTableSnapshot] = guard_prepare_lake_snapshot;
  rules[kCommitLakeTableSnapshot] = guard_commit_lake_snapshot;
}

}  // namespace strom::server
