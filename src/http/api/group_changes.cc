// The routes that reset and delete consumer groups.
#include "admin/log_positions.h"
#include "base/display_text.h"
#include "http/api/json_body.h"
#include "http/api/routes.h"

namespace strom::http {

namespace {

Error no_such_group(const std::string& id) {
  return make_error(ErrorCode::kInvalidConfig, "group {} not found", excerpt(id));
}

// Appends each bucket's old and new offset to `report`.
async::Task<Result<client::OffsetCommit>> plan_group_reset(ApiCall& call, std::string group,
                                                           model::TablePath path, client::Position to,
                                                           Json& report) {
  const model::TableInfo table = STROM_CO_TRY(co_await call.table(path));
  client::Connection& connection = *STROM_CO_TRY(co_await call.session.connection(call.deadline));
  client::Admin cluster = STROM_CO_TRY(co_await call.admin());
  const auto old =
      STROM_CO_TRY(co_await client::committed_offsets(connection, group, table.table_id, call.deadline));
  std::vector<std::optional<std::string>> partitions;
  if (table.is_partitioned()) {
    const auto listed = STROM_CO_TRY(co_await call.partitions(path));
    for (const client::PartitionInfo& info : listed) partitions.emplace_back(info.partition.name());
  } else {
    partitions.emplace_back();
  }
  client::OffsetCommit commit{std::move(group), {}, old};
  for (const std::optional<std::string>& partition : partitions) {
    const admin::ResetTarget target{table.table_id, {path, partition}, to};
    const auto offsets = co_await admin::reset_offsets(cluster, target, call.deadline);
    if (offsets.code() == ErrorCode::kLogOffsetOutOfRange)
      co_return Error{ErrorCode::kInvalidConfig, offsets.error().message};
    if (!offsets.ok()) co_return offsets.error();
    for (const auto& [bucket, offset] : *offsets) {
      commit.offsets[bucket] = offset;
      report.push_back({{"database", path.database},
                        {"table", path.table},
                        {"partition", or_null(partition)},
                        {"bucket", bucket.bucket.value},
                        {"old_offset", old.contains(bucket) ? int64_or_null(old.at(bucket).value) : Json()},
                        {"new_offset", std::to_string(offset.value)}});
    }
  }
  co_return commit;
}

}  // namespace

ApiTask reset_group(ApiCall& call) {
  const JsonBody body(call.request.body, {"id", "to", "table", "dry_run"});
  const std::string id = body.text("id");
  const std::string position = body.text("to");
  const std::optional<std::string> only = body.optional_text("table");
  const bool dry_run = body.optional_boolean("dry_run").value_or(false);
  STROM_CO_TRY(body.status());
  const client::Position to = STROM_CO_TRY(admin::parse_position("to", position));
  client::Connection& connection = *STROM_CO_TRY(co_await call.session.connection(call.deadline));
  const auto group = STROM_CO_TRY(co_await client::describe_group(connection, id, call.deadline));
  if (!group) co_return no_such_group(id);
  Json report = Json::array();
  std::vector<client::OffsetCommit> commits;
  for (const client::GroupTable& table : group->tables) {
    if (only && *only != table.path.to_string()) continue;
    auto commit = STROM_CO_TRY(co_await plan_group_reset(call, id, table.path, to, report));
    if (!commit.offsets.empty()) commits.push_back(std::move(commit));
  }
  if (commits.empty()) {
    co_return make_error(ErrorCode::kInvalidConfig, "group {} has no committed offsets{}", excerpt(id),
                         only ? fmt::format(" in {}", excerpt(*only)) : "");
  }
  for (size_t i = 0; i < commits.size() && !dry_run; ++i) {
    const Status committed = co_await client::commit_offsets(connection, commits[i], call.deadline);
    if (committed.ok()) continue;
    co_return in_context(committed.error(), "failed to reset the offsets{}",
                         i > 0 ? fmt::format(", after those in {} other tables were reset", i) : "");
  }
  co_return Json{{"offsets", std::move(report)}};
}

ApiTask delete_group(ApiCall& call) {
  const std::string id = STROM_CO_TRY(group_id_parameter(call));
  client::Connection& connection = *STROM_CO_TRY(co_await call.session.connection(call.deadline));
  const bool found = STROM_CO_TRY(co_await client::delete_group(connection, id, std::nullopt, call.deadline));
  if (!found) co_return no_such_group(id);
  co_return Json{{"warnings", Json::array()}};
}

}  // namespace strom::http
