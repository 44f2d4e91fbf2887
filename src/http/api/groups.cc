// GET /api/v1/groups and /api/v1/group
#include "client/groups.h"

#include "base/options_value.h"
#include "http/api/routes.h"

namespace strom::http {

namespace {

Json log_offset_or_null(std::optional<model::Offset> offset) {
  return offset ? int64_or_null(offset->value) : Json();
}

Json group_summary_json(const client::GroupInfo& group) {
  Json tables = Json::array();
  for (const client::GroupTable& table : group.tables) {
    tables.push_back({{"database", table.path.database},
                      {"table", table.path.table},
                      {"topic", table.topic},
                      {"lag", int64_or_null(table.lag)},
                      {"out_of_range", or_null(table.out_of_range)}});
  }
  return {{"id", group.id},
          {"state", group.state},
          {"type", group.protocol_type},
          {"group_protocol", group.group_protocol},
          {"open_transactions", group.open_transactions},
          {"coordinator", group.coordinator.value},
          {"member_count", group.member_count},
          {"last_commit", json_if(group.last_commit != model::kNoTimestamp, group.last_commit.value)},
          {"lag", int64_or_null(group.lag())},
          {"tables", std::move(tables)}};
}

Json group_members_json(const client::GroupInfo& group) {
  Json members = Json::array();
  for (const client::GroupMemberInfo& member : group.members) {
    Json assignment = Json::array();
    for (const auto& [topic, partitions] : member.assignment)
      assignment.push_back({{"topic", topic}, {"partitions", number_array(partitions)}});
    members.push_back({{"id", member.id},
                       {"instance_id", or_null(member.instance_id)},
                       {"client_id", member.client_id},
                       {"host", member.host},
                       {"assignment", std::move(assignment)}});
  }
  return members;
}

Json group_offset_json(const model::TablePath& table, const client::GroupOffset& offset) {
  return {{"database", table.database},
          {"table", table.table},
          {"partition", or_null(offset.partition)},
          {"bucket", offset.bucket.bucket.value},
          {"offset", std::to_string(offset.offset.value)},
          {"log_start", log_offset_or_null(offset.log_start)},
          {"log_end", log_offset_or_null(offset.log_end)},
          {"lag", int64_or_null(offset.lag)},
          {"committed", offset.committed.value},
          {"member", or_null(offset.member)}};
}

void note_unknown_lag(ApiCall& call, const client::GroupInfo& group) {
  if (!group.lag() && call.missing.empty())
    call.missing.emplace_back("No lag for some tables: the leader of a bucket is unavailable.");
}

}  // namespace

Result<std::string> group_id_parameter(const ApiCall& call) {
  if (const auto id = call.request.parameter("id")) return std::string(*id);
  return make_error(ErrorCode::kInvalidConfig, "missing parameter id; expected the ID of a group");
}

ApiTask list_groups(ApiCall& call) {
  const Page page = STROM_CO_TRY(call.page());
  const std::string search = to_lower(call.text("search").value_or(""));
  client::Connection& connection = *STROM_CO_TRY(co_await call.session.connection(call.deadline));
  auto groups = STROM_CO_TRY(co_await client::list_groups(connection, call.deadline));
  std::erase_if(groups, [&](const client::GroupInfo& group) { return !to_lower(group.id).contains(search); });
  Json body = page.describe(groups.size());
  Json& list = body["groups"] = Json::array();
  for (const client::GroupInfo& group : page.of(groups)) {
    list.push_back(group_summary_json(group));
    note_unknown_lag(call, group);
  }
  body["missing"] = call.missing;
  co_return body;
}

// The ID is a parameter, because a path cannot carry IDs such as "..".
ApiTask get_group(ApiCall& call) {
  const Page page = STROM_CO_TRY(call.page());
  const std::string id = STROM_CO_TRY(group_id_parameter(call));
  client::Connection& connection = *STROM_CO_TRY(co_await call.session.connection(call.deadline));
  const auto found = STROM_CO_TRY(co_await client::describe_group(connection, id, call.deadline));
  const client::GroupInfo group = found.value_or(client::GroupInfo());
  note_unknown_lag(call, group);
  std::vector<std::pair<const model::TablePath*, const client::GroupOffset*>> offsets;
  for (const client::GroupTable& table : group.tables) {
    for (const client::GroupOffset& offset : table.offsets) offsets.emplace_back(&table.path, &offset);
  }
  Json body = page.describe(offsets.size());
  body["group"] = found ? group_summary_json(group) : Json();
  const auto resource = auth::Resource::group(id);
  body["can"] = {{"reset", call.allows(auth::Operation::kRead, resource)},
                 {"delete", call.allows(auth::Operation::kDrop, resource)}};
  body["protocol"] = group.protocol;
  body["generation"] = group.generation;
  body["members"] = group_members_json(group);
  Json& list = body["offsets"] = Json::array();
  for (const auto& [table, offset] : page.of(offsets)) list.push_back(group_offset_json(*table, *offset));
  body["missing"] = call.missing;
  co_return body;
}

}  // namespace strom::http
