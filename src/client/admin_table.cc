#include "client/admin.h"
#include "client/call.h"
#include "model/lake_ready.h"
#include "rpc/column_position.h"
#include "rpc/proto/table.pb.h"

namespace strom::client {

using async::Deadline;
using async::Task;
using rpc::ApiKey;

namespace {

template <class Message>
void set_column_position(Message& message, const std::optional<model::ColumnPosition>& position) {
  if (!position) return message.set_column_position_type(rpc::kColumnLast);
  message.set_column_position_type(position->after ? rpc::kColumnAfter : rpc::kColumnFirst);
  if (position->after) message.set_after_column(*position->after);
}

void write_added_column(const model::AddColumn& change, proto::PbAddColumn& message) {
  const model::Column& column = change.column;
  message.set_column_name(column.name);
  message.set_data_type_json(column.type.to_json());
  if (column.comment) message.set_comment(*column.comment);
  set_column_position(message, change.position);
  if (!column.agg_function) return;
  message.set_agg_function_type(column.agg_function->type);
  for (const auto& [key, value] : column.agg_function->parameters) {
    auto* parameter = message.add_agg_function_params();
    parameter->set_key(key);
    parameter->set_value(value);
  }
}

void write_modified_column(const model::ModifyColumn& change, proto::PbModifyColumn& message) {
  message.set_column_name(change.name);
  if (change.type) message.set_data_type_json(change.type->to_json());
  if (change.comment) message.set_comment(*change.comment);
  set_column_position(message, change.position);
}

Result<model::TableInfo> info_of(const model::TablePath& path, const proto::GetTableInfoResponse& response) {
  auto descriptor = STROM_TRY(model::TableDescriptor::parse_json(response.table_json()));
  auto options = STROM_TRY(model::TableOptions::parse(descriptor.properties));
  model::TableInfo info;
  info.path = path;
  info.table_id = model::TableId(response.table_id());
  info.schema_id = model::SchemaId(response.schema_id());
  info.comment = descriptor.comment;
  info.partition_keys = descriptor.partition_keys;
  info.bucket_keys = descriptor.bucket_keys();
  info.bucket_count = descriptor.bucket_count().value_or(1);
  info.schema = std::move(descriptor.schema);
  info.properties = std::move(descriptor.properties);
  info.options = std::move(options);
  info.custom_properties = std::move(descriptor.custom_properties);
  if (response.has_remote_data_dir()) info.remote_data_dir = response.remote_data_dir();
  info.created = model::Timestamp(response.created_time());
  info.modified = model::Timestamp(response.modified_time());
  info.bucket_count_epoch = response.bucket_count_epoch();
  info.enforces_ttl = response.enforces_ttl();
  info.purged = model::Timestamp(response.purged());
  info.refill = STROM_TRY(model::Refill::parse_json(response.refill()));
  return info;
}

proto::CreateTableRequest create_table_request(const model::TablePath& path,
                                               const model::TableDescriptor& descriptor, IfExists if_exists) {
  proto::CreateTableRequest request;
  set_path(request.mutable_table_path(), path);
  request.set_table_json(descriptor.to_json());
  request.set_ignore_if_exists(if_exists == IfExists::kIgnore);
  return request;
}

Task<Result<std::string>> send_create_table(Connection& connection, proto::CreateTableRequest request,
                                            Deadline deadline) {
  const Repeat repeat = request.ignore_if_exists() ? Repeat::kAlways : Repeat::kUnlessSent;
  const auto response = STROM_CO_TRY(
      co_await ask_coordinator<ApiKey::kCreateTable>(connection, std::move(request), repeat, deadline));
  co_return response.notice();
}

}  // namespace

Task<Result<std::vector<std::string>>> Admin::list_tables(std::string database, Deadline deadline) {
  proto::ListTablesRequest request;
  request.set_database_name(database);
  auto response =
      STROM_CO_TRY(co_await ask_any<ApiKey::kListTables>(connection_, std::move(request), deadline));
  co_return std::vector<std::string>(response.table_name().begin(), response.table_name().end());
}

Task<Result<model::TableInfo>> Admin::table(model::TablePath path, Deadline deadline) {
  proto::GetTableInfoRequest request;
  set_path(request.mutable_table_path(), path);
  auto response =
      STROM_CO_TRY(co_await ask_any<ApiKey::kGetTableInfo>(connection_, std::move(request), deadline));
  co_return info_of(path, response);
}

Task<Result<model::SchemaInfo>> Admin::schema(model::TablePath path, std::optional<model::SchemaId> id,
                                              Deadline deadline) {
  proto::GetTableSchemaRequest request;
  set_path(request.mutable_table_path(), path);
  if (id) request.set_schema_id(id->value);
  auto response =
      STROM_CO_TRY(co_await ask_any<ApiKey::kGetTableSchema>(connection_, std::move(request), deadline));
  auto schema = STROM_CO_TRY(model::Schema::parse_json(response.schema_json()));
  co_return model::SchemaInfo{model::SchemaId(response.schema_id()), std::move(schema)};
}

Task<Status> Admin::create_table(model::TablePath path, model::TableDescriptor descriptor, IfExists if_exists,
                                 Deadline deadline) {
  STROM_CO_TRY(
      co_await create_table_with_notice(std::move(path), std::move(descriptor), if_exists, deadline));
  co_return Status();
}

Task<Result<std::string>> Admin::create_table_with_notice(model::TablePath path,
                                                          model::TableDescriptor descriptor,
                                                          IfExists if_exists, Deadline deadline) {
  proto::CreateTableRequest request = create_table_request(path, descriptor, if_exists);
  if (!worker_.empty()) request.set_strom_worker(worker_);
  co_return co_await send_create_table(connection_, std::move(request), deadline);
}

Task<Result<std::string>> Admin::create_table_with_defaults(model::TablePath path,
                                                            model::TableDescriptor descriptor,
                                                            IfExists if_exists, Deadline deadline) {
  if (model::is_bucketed_by_primary_key(descriptor) && !model::chooses_key_layout(descriptor)) {
    // Release 0.4, which added views, knows only this property. Fluss and older releases would store it.
    const auto server = co_await connection_.metadata().coordinator(connection_.attempt(deadline));
    if (server.ok() && (*server)->highest_version(ApiKey::kCreateView).ok())
      descriptor.custom_properties.set(model::kLakeReadyKey, "true");
  }
  proto::CreateTableRequest request = create_table_request(path, descriptor, if_exists);
  request.set_with_defaults(true);
  if (!worker_.empty()) request.set_strom_worker(worker_);
  co_return co_await send_create_table(connection_, std::move(request), deadline);
}

Task<Status> Admin::alter_table(model::TablePath path, std::vector<PropertyChange> changes,
                                Deadline deadline) {
  proto::AlterTableRequest request;
  set_path(request.mutable_table_path(), path);
  request.set_ignore_if_not_exists(false);
  if (mirror_ != 0) request.set_strom_mirror(mirror_);
  if (!worker_.empty()) request.set_strom_worker(worker_);
  add_changes(request, changes);
  co_return co_await order<ApiKey::kAlterTable>(connection_, std::move(request), Repeat::kAlways, deadline);
}

Task<Status> Admin::add_columns(model::TablePath path, std::vector<model::Column> columns,
                                Deadline deadline) {
  model::ColumnChanges changes;
  for (model::Column& column : columns) changes.add.push_back({std::move(column)});
  return alter_columns(std::move(path), std::move(changes), deadline);
}

Task<Status> Admin::alter_columns(model::TablePath path, model::ColumnChanges changes, Deadline deadline) {
  proto::AlterTableRequest request;
  set_path(request.mutable_table_path(), path);
  request.set_ignore_if_not_exists(false);
  if (mirror_ != 0) request.set_strom_mirror(mirror_);
  if (!worker_.empty()) request.set_strom_worker(worker_);
  for (const model::RenameColumn& change : changes.rename) {
    auto* renamed = request.add_rename_columns();
    renamed->set_old_column_name(change.from);
    renamed->set_new_column_name(change.to);
  }
  for (const std::string& name : changes.drop) request.add_drop_columns()->set_column_name(name);
  for (const auto& change : changes.modify) write_modified_column(change, *request.add_modify_columns());
  for (const auto& change : changes.add) write_added_column(change, *request.add_add_columns());
  co_return co_await order<ApiKey::kAlterTable>(connection_, std::move(request), Repeat::kUnlessSent,
                                                deadline);
}

Task<Status> Admin::set_bucket_count(model::TablePath path, int32_t bucket_count, Deadline deadline) {
  proto::AlterTableRequest request;
  set_path(request.mutable_table_path(), path);
  request.set_ignore_if_not_exists(false);
  if (mirror_ != 0) request.set_strom_mirror(mirror_);
  request.mutable_modify_bucket_count()->set_new_bucket_count(bucket_count);
  STROM_CO_TRY(
      co_await order<ApiKey::kAlterTable>(connection_, std::move(request), Repeat::kAlways, deadline));
  // Servers that predate the field skip it.
  const int32_t found = STROM_CO_TRY(co_await table(path, deadline)).bucket_count;
  if (found == bucket_count) co_return Status();
  co_return make_error(ErrorCode::kUnsupportedVersion,
                       "table {} has the bucket count {}, expected {}: it was altered concurrently, or the "
                       "server does not support rescaling",
                       path, found, bucket_count);
}

Task<Status> Admin::drop_table(model::TablePath path, IfMissing if_missing, Deadline deadline) {
  const bool ignore = if_missing == IfMissing::kIgnore;
  proto::DropTableRequest request;
  set_path(request.mutable_table_path(), path);
  request.set_ignore_if_not_exists(ignore);
  co_return co_await order<ApiKey::kDropTable>(connection_, std::move(request),
                                               ignore ? Repeat::kAlways : Repeat::kUnlessSent, deadline);
}

}  // namespace strom::client
