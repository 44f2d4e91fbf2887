#include "server/coordinator/dropped_apis.h"

#include "rpc/typed.h"
#include "server/convert/names.h"

namespace strom::server {

using async::Task;

namespace {

template <class Request>
std::optional<model::TableId> dropped_id_in(const Request& request) {
  return request.has_table_id() ? std::optional(model::TableId(request.table_id())) : std::nullopt;
}

Task<Result<DroppedTables::Entries>> list_dropped_at_home(Home& home, std::optional<std::string> database) {
  const auto dropped = home.dropped;
  if (dropped == nullptr) co_return why_no_coordinator(home.metastore);
  STROM_CO_TRY(co_await home.coordinator->until_leads());
  co_return dropped->list(database);
}

Task<Result<proto::ListDroppedTablesResponse>> list_dropped_tables(Services& services,
                                                                   proto::ListDroppedTablesRequest request) {
  const auto database = request.has_database_name() ? std::optional(request.database_name()) : std::nullopt;
  const auto entries = STROM_CO_TRY(
      co_await services.home([database](Home& home) { return list_dropped_at_home(home, database); }));
  proto::ListDroppedTablesResponse response;
  write_dropped_tables(entries, response);
  co_return response;
}

Task<Result<proto::UndropTableResponse>> undrop_table(Services& services, std::string client,
                                                      proto::UndropTableRequest request) {
  const model::TablePath path = table_path(request.table_path());
  STROM_CO_TRY(path.validate());
  const UndropOutcome outcome = STROM_CO_TRY(co_await on_dropped_tables(
      services, [path, id = dropped_id_in(request), accept_loss = request.accept_loss(),
                 client](DroppedTables& dropped) { return dropped.undrop(path, id, accept_loss, client); }));
  proto::UndropTableResponse response;
  write(outcome.entry, *response.mutable_table());
  response.mutable_table()->clear_deadline_ms();
  response.set_leaderless_buckets(outcome.leaderless_buckets);
  response.set_created_database(outcome.created_database);
  response.set_may_lack_rows(outcome.may_lack_rows);
  co_return response;
}

Task<Result<DroppedTables::Entries>> purge_or_protect(DroppedTables& dropped,
                                                      proto::PurgeTableRequest request, std::string client) {
  if (!request.on_full_disk().empty()) {
    std::vector<model::TableId> tables;
    for (const int64_t id : request.on_full_disk()) tables.emplace_back(id);
    co_return co_await dropped.expire_early(std::move(tables));
  }
  const model::TablePath path = table_path(request.table_path());
  STROM_CO_TRY(path.validate());
  const auto id = dropped_id_in(request);
  if (!request.has_protect_ms()) co_return co_await dropped.purge(path, id, std::move(client));
  if (!id) co_return make_error(ErrorCode::kInvalidConfig, "the protection of table {} needs its ID", path);
  STROM_CO_TRY(co_await dropped.protect(path, *id, Millis(request.protect_ms())));
  co_return DroppedTables::Entries();
}

Task<Result<proto::PurgeTableResponse>> purge_table(Services& services, std::string client,
                                                    proto::PurgeTableRequest request) {
  const auto entries =
      STROM_CO_TRY(co_await on_dropped_tables(services, [request, client](DroppedTables& dropped) {
        return purge_or_protect(dropped, request, client);
      }));
  proto::PurgeTableResponse response;
  write_dropped_tables(entries, response);
  co_return response;
}

}  // namespace

void write(const model::DroppedTable& entry, proto::PbDroppedTable& message) {
  write(entry.path, *message.mutable_table_path());
  message.set_table_id(entry.id.value);
  message.set_dropped_ms(entry.dropped.value);
  message.set_has_lake(entry.has_lake);
  if (entry.expired) return;
  message.set_deadline_ms(entry.deadline().value);
  message.set_incomplete(entry.incomplete);
  if (entry.local_bytes >= 0) message.set_local_bytes(entry.local_bytes);
  if (entry.remote_bytes >= 0) message.set_remote_bytes(entry.remote_bytes);
}

void serve_dropped_tables(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with<rpc::ApiKey::kListDroppedTables>(dispatcher, services, list_dropped_tables);
  serve_with_client<rpc::ApiKey::kUndropTable>(dispatcher, services, undrop_table);
  serve_with_client<rpc::ApiKey::kPurgeTable>(dispatcher, services, purge_table);
}

}  // namespace strom::server
