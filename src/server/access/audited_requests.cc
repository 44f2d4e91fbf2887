// Which requests the audit log records, and what it says of them. Values of properties and options are left
// out, because they may be secrets.
#include "rpc/proto/cluster.pb.h"
#include "rpc/proto/database.pb.h"
#include "rpc/proto/dropped.pb.h"
#include "rpc/proto/groups.pb.h"
#include "rpc/proto/lake.pb.h"
#include "rpc/proto/statements.pb.h"
#include "rpc/proto/table.pb.h"
#include "rpc/proto/transaction_admin.pb.h"
#include "rpc/proto/truncate_log.pb.h"
#include "rpc/proto/view.pb.h"
#include "server/access/guard.h"
#include "server/convert/names.h"

namespace strom::server {
namespace {

template <class Entries, class Text>
void add_audit_list(auth::AuditFields& fields, const char* name, const Entries& entries, Text text_of) {
  std::string list;
  for (const auto& entry : entries) list += (list.empty() ? "" : ",") + text_of(entry);
  if (!entries.empty()) fields.emplace_back(name, std::move(list));
}

template <class Request>
void add_audit_drop_options(auth::AuditFields& fields, const Request& request) {
  if constexpr (requires { request.options().purge(); }) {
    if (request.options().purge()) fields.emplace_back("purge", "true");
  }
  if constexpr (std::is_same_v<Request, proto::UndropTableRequest>) {
    if (request.has_table_id()) fields.emplace_back("table_id", std::to_string(request.table_id()));
    if (request.accept_loss()) fields.emplace_back("accept_loss", "true");
  }
  if constexpr (requires { request.strom_purge(); }) {
    if (request.strom_purge()) fields.emplace_back("purge", "true");
  }
  if constexpr (std::is_same_v<Request, proto::UndoReplacementRequest>) {
    fields.emplace_back("replacement", std::to_string(request.id()));
    if (request.accept_loss()) fields.emplace_back("accept_loss", "true");
  }
  if constexpr (std::is_same_v<Request, proto::RefillRequest>) {
    fields.emplace_back("statement", request.with_rows() ? "overwrite" : "truncate");
    if (request.has_id()) fields.emplace_back("replacement", std::to_string(request.id()));
    add_audit_list(fields, "partition", request.scope(),
                   [](const auto& entry) { return entry.key() + "=" + entry.value(); });
  }
  if constexpr (std::is_same_v<Request, proto::PurgeTableRequest>) {
    if (request.has_table_id()) fields.emplace_back("table_id", std::to_string(request.table_id()));
    if (request.has_protect_ms()) fields.emplace_back("protect_ms", std::to_string(request.protect_ms()));
    add_audit_list(fields, "on_full_disk", request.on_full_disk(),
                   [](int64_t id) { return std::to_string(id); });
  }
}

template <class Request>
void add_audit_subject(auth::AuditFields& fields, const Slice& body) {
  const auto request = rpc::parse_message<Request>(body);
  if (!request.ok()) return;
  const auto config_key = [](const auto& change) { return change.config_key(); };
  const auto column_name = [](const auto& column) { return column.column_name(); };
  if constexpr (requires { request->database_name(); })
    fields.emplace_back("database", request->database_name());
  if constexpr (requires { request->table_path(); })
    fields.emplace_back("table", table_path(request->table_path()).to_string());
  if constexpr (requires { request->group_id(); }) fields.emplace_back("group", request->group_id());
  if constexpr (requires { request->transactional_id(); })
    fields.emplace_back("transactional_id", request->transactional_id());
  if constexpr (std::is_same_v<Request, proto::CancelStatementRequest>)
    fields.emplace_back("statement", std::to_string(request->id()));
  if constexpr (requires { request->cascade(); })
    fields.emplace_back("cascade", request->cascade() ? "true" : "false");
  if constexpr (requires { request->partition_spec(); }) {
    add_audit_list(fields, "partition", request->partition_spec().partition_key_values(),
                   [](const auto& entry) { return entry.key() + "=" + entry.value(); });
  }
  if constexpr (requires { request->config_changes(); })
    add_audit_list(fields, "keys", request->config_changes(), config_key);
  if constexpr (requires { request->alter_configs(); })
    add_audit_list(fields, "keys", request->alter_configs(), config_key);
  if constexpr (std::is_same_v<Request, proto::AlterTableRequest>) {
    add_audit_list(fields, "add_columns", request->add_columns(), column_name);
    add_audit_list(fields, "drop_columns", request->drop_columns(), column_name);
    add_audit_list(fields, "modify_columns", request->modify_columns(), column_name);
    add_audit_list(fields, "rename_columns", request->rename_columns(), [](const auto& column) {
      return column.old_column_name() + "=" + column.new_column_name();
    });
    if (request->has_modify_bucket_count())
      fields.emplace_back("bucket_count", std::to_string(request->modify_bucket_count().new_bucket_count()));
  }
  if constexpr (std::is_same_v<Request, proto::TruncateLogRequest>) {
    if (request->buckets().empty() && request->partition_ids().empty())
      fields.emplace_back("dry_run", "true");
  }
  if constexpr (std::is_same_v<Request, proto::CreateViewRequest>) {
    if (request->replace()) fields.emplace_back("replace", "true");
  }
  add_audit_drop_options(fields, *request);
  if constexpr (requires { request->server_ids(); })
    add_audit_list(fields, "servers", request->server_ids(), [](int32_t id) { return std::to_string(id); });
  if constexpr (requires { request->racks(); })
    add_audit_list(fields, "racks", request->racks(), [](const std::string& rack) { return rack; });
}

}  // namespace

// The handlers of ACL, user and pipeline changes, whose operation is ALL, write their own events.
bool is_audited(const rpc::ApiRow& row, const Slice& body) {
  using enum rpc::Operation;
  if (row.key == rpc::ApiKey::kRefill) {
    const auto request = rpc::parse_message<proto::RefillRequest>(body);
    return request.ok() && request->action() == proto::RefillRequest::DECIDE;
  }
  const auto [operation, resource] = row.permission;
  if (row.kind != rpc::ApiKind::kAdmin || row.key == rpc::ApiKey::kListStatements) return false;
  return operation == kCreate || operation == kDrop || operation == kAlter ||
         (operation == kWrite && resource == rpc::Resource::kCluster) ||
         row.key == rpc::ApiKey::kCreatePartition || row.key == rpc::ApiKey::kDropPartition ||
         row.key == rpc::ApiKey::kPurgeRows || row.key == rpc::ApiKey::kLakeSync ||
         row.key == rpc::ApiKey::kAbortTransaction || row.key == rpc::ApiKey::kUndoReplacement;
}

auth::AuditFields audit_fields(rpc::ApiKey api, const Slice& body) {
  using enum rpc::ApiKey;
  static const std::map<rpc::ApiKey, void (*)(auth::AuditFields&, const Slice&)> kSubjects = {
      {kCreateDatabase, add_audit_subject<proto::CreateDatabaseRequest>},
      {kAlterDatabase, add_audit_subject<proto::AlterDatabaseRequest>},
      {kDropDatabase, add_audit_subject<proto::DropDatabaseRequest>},
      {kCreateTable, add_audit_subject<proto::CreateTableRequest>},
      {kAlterTable, add_audit_subject<proto::AlterTableRequest>},
      {kDropTable, add_audit_subject<proto::DropTableRequest>},
      {kUndropTable, add_audit_subject<proto::UndropTableRequest>},
      {kPurgeTable, add_audit_subject<proto::PurgeTableRequest>},
      {kUndoReplacement, add_audit_subject<proto::UndoReplacementRequest>},
      {kPurgeReplacements, add_audit_subject<proto::PurgeReplacementsRequest>},
      {kRefill, add_audit_subject<proto::RefillRequest>},
      {kCreateView, add_audit_subject<proto::CreateViewRequest>},
      {kDropView, add_audit_subject<proto::DropViewRequest>},
      {kCreatePartition, add_audit_subject<proto::CreatePartitionRequest>},
      {kDropPartition, add_audit_subject<proto::DropPartitionRequest>},
      {kLakeSync, add_audit_subject<proto::LakeSyncRequest>},
      {kPurgeRows, add_audit_subject<proto::PurgeRowsRequest>},
      {kTruncateLog, add_audit_subject<proto::TruncateLogRequest>},
      {kDeleteGroup, add_audit_subject<proto::DeleteGroupRequest>},
      {kAbortTransaction, add_audit_subject<proto::AbortTransactionRequest>},
      {kCancelStatement, add_audit_subject<proto::CancelStatementRequest>},
      {kAlterClusterConfigs, add_audit_subject<proto::AlterClusterConfigsRequest>},
      {kAddServerTag, add_audit_subject<proto::AddServerTagRequest>},
      {kRemoveServerTag, add_audit_subject<proto::RemoveServerTagRequest>},
      {kAddServerTagByRack, add_audit_subject<proto::AddServerTagByRackRequest>},
      {kRemoveServerTagByRack, add_audit_subject<proto::RemoveServerTagByRackRequest>}};
  auth::AuditFields fields{{"request", std::string(rpc::api_name(api))}};
  if (const auto found = kSubjects.find(api); found != kSubjects.end()) found->second(fields, body);
  return fields;
}

}  // namespace strom::server
