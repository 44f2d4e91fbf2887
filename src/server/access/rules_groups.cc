// Access rules of Strom's requests about consumer groups. They are applied by the server that the client
// talks to, because it forwards requests with its own, internal session.
#include "rpc/proto/groups.pb.h"
#include "server/access/guard.h"
#include "server/convert/names.h"

namespace strom::server {

using async::Task;
using auth::Resource;

namespace {

// An assignment names topics as its group's leader wrote them. As in Kafka, it is not filtered.
void hide_group_tables(const GuardedCall& call, proto::PbGroup& group) {
  erase_entries(*group.mutable_tables(), [&call](const proto::PbGroupTable& table) {
    return table.has_path() && !call.allows(Resource::table(table_path(table.path())));
  });
}

Task<rpc::Response> guard_list_groups(GuardedCall call) {
  auto request = STROM_CO_TRY(rpc::parse_message<proto::ListGroupsRequest>(call.body));
  auto response = STROM_CO_TRY(co_await call.ask<proto::ListGroupsResponse>(std::move(request)));
  erase_entries(*response.mutable_groups(), [&call](const proto::PbGroup& group) {
    return !call.allows(Resource::group(group.group_id()));
  });
  for (proto::PbGroup& group : *response.mutable_groups()) hide_group_tables(call, group);
  co_return rpc::reply(response);
}

Task<rpc::Response> guard_describe_group(GuardedCall call) {
  auto request = STROM_CO_TRY(rpc::parse_message<proto::DescribeGroupRequest>(call.body));
  STROM_CO_TRY(call.require(Resource::group(request.group_id())));
  if (request.has_table_id()) STROM_CO_TRY(call.require(model::TableId(request.table_id())));
  auto response = STROM_CO_TRY(co_await call.ask<proto::DescribeGroupResponse>(std::move(request)));
  if (response.has_group()) hide_group_tables(call, *response.mutable_group());
  co_return rpc::reply(response);
}

// Changing a group's offsets in a table needs READ on that table.
template <class Request>
Task<rpc::Response> guard_group_change(GuardedCall call) {
  const auto request = STROM_CO_TRY(rpc::parse_message<Request>(call.body));
  STROM_CO_TRY(call.require(Resource::group(request.group_id())));
  if (request.has_table_id())
    STROM_CO_TRY(call.require(model::TableId(request.table_id()), auth::Operation::kRead));
  co_return co_await call.pass();
}

}  // namespace

void add_group_rules(AccessRules& rules) {
  using enum rpc::ApiKey;
  rules[kListGroups] = guard_list_groups;
  rules[kDescribeGroup] = guard_describe_group;
  rules[kCommitOffsets] = guard_group_change<proto::CommitOffsetsRequest>;
  rules[kDeleteGroup] = guard_group_change<proto::DeleteGroupRequest>;
}

}  // namespace strom::server
