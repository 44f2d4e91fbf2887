// The routes that change databases, tables and partitions, and that start a lake sync.
#include "admin/lake_worker.h"
#include "admin/new_table.h"
#include "admin/property_hints.h"
#include "admin/replacement_notices.h"
#include "base/display_text.h"
#include "client/truncation.h"
#include "http/api/json_body.h"
#include "http/api/routes.h"
#include "http/api/table_bodies.h"

namespace strom::http {

namespace {

// A purge waits for a tiering round.
constexpr async::Duration kPartitionPurgeTimeout = std::chrono::minutes(10);

client::IfExists if_exists_of(bool if_not_exists) {
  return if_not_exists ? client::IfExists::kIgnore : client::IfExists::kFail;
}

Json changed_table_json(const model::TablePath& path, const std::vector<std::string>& warnings) {
  return {{"database", path.database}, {"table", path.table}, {"warnings", warnings}};
}

async::Task<Result<model::TableInfo>> partitioned_table(ApiCall& call) {
  auto table = STROM_CO_TRY(co_await call.table());
  if (table.is_partitioned()) co_return table;
  co_return make_error(ErrorCode::kTableNotPartitioned, "table {} is not partitioned", table.path);
}

}  // namespace

ApiTask create_database(ApiCall& call) {
  const JsonBody body(call.request.body, {"database", "comment", "if_not_exists"});
  const std::string name = body.nonempty_text("database");
  const model::DatabaseDescriptor descriptor{.comment = body.optional_text("comment")};
  const auto if_exists = if_exists_of(body.optional_boolean("if_not_exists").value_or(false));
  STROM_CO_TRY(body.status());
  auto cluster = STROM_CO_TRY(co_await call.admin());
  STROM_CO_TRY(co_await cluster.create_database(name, descriptor, if_exists, call.deadline));
  co_return Json::object({{"database", name}});
}

ApiTask create_table(ApiCall& call) {
  const NewTable table = STROM_CO_TRY(parse_new_table(call.request.body));
  auto cluster = STROM_CO_TRY(co_await call.admin());
  const std::string clash = STROM_CO_TRY(co_await cluster.create_table_with_defaults(
      table.path, table.descriptor, if_exists_of(table.if_not_exists), call.deadline));
  const auto created = co_await call.table(table.path);  // The server has chosen the lake format.
  std::vector<std::string> warnings;
  if (created.ok()) warnings = admin::new_table_warnings(created->descriptor(), table.descriptor);
  if (!clash.empty()) warnings.push_back(clash);
  Json response = changed_table_json(table.path, warnings);
  if (auto notice = created.ok() ? admin::expiry_notice(*created) : std::nullopt)
    response["expiry"] = *notice;
  co_return response;
}

ApiTask alter_table(ApiCall& call) {
  const model::TablePath path = STROM_CO_TRY(call.table_path());
  admin::TableChange change = STROM_CO_TRY(parse_table_change(call.request.body));
  client::Connection* connection = STROM_CO_TRY(co_await call.session.connection(call.deadline));
  std::vector<std::string> warnings;
  STROM_CO_TRY(co_await admin::alter_table(*connection, path, std::move(change), warnings, call.deadline));
  co_return changed_table_json(path, warnings);
}

ApiTask create_partition(ApiCall& call) {
  const JsonBody body(call.request.body, {"values", "if_not_exists"});
  model::PartitionSpec spec;
  for (const auto& [key, value] : body.settings("values")) {
    if (!value) body.reject("values", fmt::format("'{}' is null", excerpt(key)));
    spec.entries.emplace_back(key, value.value_or(""));
  }
  const auto if_exists = if_exists_of(body.optional_boolean("if_not_exists").value_or(false));
  STROM_CO_TRY(body.status());
  const auto table = STROM_CO_TRY(co_await partitioned_table(call));
  const auto partition = STROM_CO_TRY(
      model::resolve_partition(table.path, table.partition_keys, spec, model::PartitionUse::kNew));
  auto cluster = STROM_CO_TRY(co_await call.admin());
  STROM_CO_TRY(co_await cluster.create_partition(table.path, spec, if_exists, call.deadline));
  co_return Json::object({{"partition", partition.name()}});
}

ApiTask drop_partition(ApiCall& call) {
  const std::string& name = call.request.path_parameters.at("partition");
  const auto table = STROM_CO_TRY(co_await partitioned_table(call));
  const auto partition = STROM_CO_TRY(model::ResolvedPartition::from_name(table.partition_keys, name));
  const bool purge = STROM_CO_TRY(call.choice("purge", {"false", "true"})) == "true";
  client::Connection& connection = *STROM_CO_TRY(co_await call.session.connection(call.deadline));
  Json response = Json::object({{"partition", name}});
  std::vector<std::string> warnings;
  if (purge && table.options.lake_enabled) {
    const auto until =
        async::Deadline::after(call.session.loop(), kPartitionPurgeTimeout, call.deadline.stop);
    const auto purged =
        STROM_CO_TRY(co_await client::purge_partition(connection, table, partition.spec(), until));
    if (!purged.dropped && purged.lake_rows == 0)
      warnings.emplace_back("neither the servers nor the lake have the partition");
  } else {
    client::PartitionDrop drop = STROM_CO_TRY(co_await client::drop_partition(
        connection, table.path, partition.spec(), {.purge = purge}, call.deadline));
    if (!drop.warning.empty()) warnings.push_back(std::move(drop.warning));
    if (drop.removed) response["undo"] = admin::replacement_notice(*drop.removed);
    auto warning = co_await client::kept_rows_warning(connection, table, "repeat the request with purge=true",
                                                      call.deadline);
    if (warning) warnings.push_back(*std::move(warning));
  }
  response["warnings"] = warnings;
  co_return response;
}

ApiTask start_sync(ApiCall& call) {
  const model::TablePath path = STROM_CO_TRY(call.table_path());
  STROM_CO_TRY(JsonBody(call.request.body, {}).status());
  client::LakeClient lake(*STROM_CO_TRY(co_await call.session.connection(call.deadline)));
  const model::Timestamp requested = STROM_CO_TRY(co_await lake.request_sync(path, call.deadline));
  std::vector<std::string> warnings;
  const auto status = co_await lake.status(path, call.deadline);
  if (status.ok() && !status->tables.empty()) {
    std::string reason = admin::missing_lake_worker(*status, status->tables.front());
    if (!reason.empty()) warnings.push_back(std::move(reason));
  }
  co_return Json{{"requested", requested.value}, {"warnings", warnings}};
}

}  // namespace strom::http
