#include "client/dropped_tables.h"

#include "client/call.h"
#include "rpc/proto/database.pb.h"
#include "rpc/proto/dropped.pb.h"
#include "rpc/proto/table.pb.h"

namespace strom::client {

using async::Deadline;
using async::Task;
using rpc::ApiKey;

namespace {

DroppedTable read_dropped_table(const proto::PbDroppedTable& from) {
  DroppedTable table{.path = {from.table_path().database_name(), from.table_path().table_name()},
                     .id = model::TableId(from.table_id()),
                     .dropped = model::Timestamp(from.dropped_ms()),
                     .incomplete = from.incomplete(),
                     .has_lake = from.has_lake()};
  if (from.has_deadline_ms()) table.deadline = model::Timestamp(from.deadline_ms());
  if (from.has_local_bytes()) table.local_bytes = from.local_bytes();
  if (from.has_remote_bytes()) table.remote_bytes = from.remote_bytes();
  return table;
}

template <class Message>
std::vector<DroppedTable> read_dropped_tables(const Message& from) {
  std::vector<DroppedTable> tables;
  tables.reserve(static_cast<size_t>(from.tables_size()));
  for (const proto::PbDroppedTable& table : from.tables()) tables.push_back(read_dropped_table(table));
  return tables;
}

template <ApiKey kKey>
Task<Result<DropOutcome>> send_drop(Connection& connection, RequestOf<kKey> request, DropOptions options,
                                    Deadline deadline) {
  const bool ignore = options.if_missing == IfMissing::kIgnore;
  request.set_ignore_if_not_exists(ignore);
  proto::PbDropOptions& message = *request.mutable_options();
  message.set_purge(options.purge);
  if (options.id) message.set_table_id(options.id->value);
  if (options.protect) message.set_protect_ms(options.protect->count());
  const auto response = STROM_CO_TRY(co_await ask_coordinator<kKey>(
      connection, std::move(request), ignore ? Repeat::kAlways : Repeat::kUnlessSent, deadline));
  co_return DropOutcome{response.has_outcome(), read_dropped_tables(response.outcome())};
}

}  // namespace

Task<Result<DropOutcome>> drop_table(Connection& connection, model::TablePath path, DropOptions options,
                                     Deadline deadline) {
  if (options.protect) {  // A server without undrop would ignore the option, and delete the table.
    const auto listed = co_await list_dropped_tables(connection, path.database, deadline);
    if (listed.code() == ErrorCode::kUnsupportedVersion) {
      co_return make_error(ErrorCode::kUnsupportedVersion,
                           "this server cannot undrop table {}; upgrade it, or drop the table first", path);
    }
    if (!listed.ok()) co_return listed.error();
  }
  proto::DropTableRequest request;
  set_path(request.mutable_table_path(), path);
  co_return co_await send_drop<ApiKey::kDropTable>(connection, std::move(request), options, deadline);
}

Task<Result<DropOutcome>> drop_database(Connection& connection, std::string name, bool with_tables,
                                        DropOptions options, Deadline deadline) {
  proto::DropDatabaseRequest request;
  request.set_database_name(std::move(name));
  request.set_cascade(with_tables);
  co_return co_await send_drop<ApiKey::kDropDatabase>(connection, std::move(request), options, deadline);
}

Task<Result<std::vector<DroppedTable>>> list_dropped_tables(Connection& connection,
                                                            std::optional<std::string> database,
                                                            Deadline deadline) {
  proto::ListDroppedTablesRequest request;
  if (database) request.set_database_name(*database);
  co_return read_dropped_tables(STROM_CO_TRY(co_await ask_coordinator<ApiKey::kListDroppedTables>(
      connection, std::move(request), Repeat::kAlways, deadline)));
}

Task<Result<Undropped>> undrop_table(Connection& connection, model::TablePath path, UndropOptions options,
                                     Deadline deadline) {
  proto::UndropTableRequest request;
  set_path(request.mutable_table_path(), path);
  if (options.id) request.set_table_id(options.id->value);
  request.set_accept_loss(options.accept_loss);
  const auto response = STROM_CO_TRY(co_await ask_coordinator<ApiKey::kUndropTable>(
      connection, std::move(request), options.id ? Repeat::kAlways : Repeat::kUnlessSent, deadline));
  co_return Undropped{read_dropped_table(response.table()), response.leaderless_buckets(),
                      response.created_database(), response.may_lack_rows()};
}

Task<Result<std::vector<DroppedTable>>> purge_table(Connection& connection, model::TablePath path,
                                                    std::optional<model::TableId> id, Deadline deadline) {
  proto::PurgeTableRequest request;
  set_path(request.mutable_table_path(), path);
  if (id) request.set_table_id(id->value);
  co_return read_dropped_tables(STROM_CO_TRY(co_await ask_coordinator<ApiKey::kPurgeTable>(
      connection, std::move(request), Repeat::kUnlessSent, deadline)));
}

Task<Status> protect_dropped_table(Connection& connection, model::TablePath path, model::TableId id,
                                   Millis duration, Deadline deadline) {
  proto::PurgeTableRequest request;
  set_path(request.mutable_table_path(), path);
  request.set_table_id(id.value);
  request.set_protect_ms(duration.count());
  co_return co_await order<ApiKey::kPurgeTable>(connection, std::move(request), Repeat::kAlways, deadline);
}

}  // namespace strom::client
