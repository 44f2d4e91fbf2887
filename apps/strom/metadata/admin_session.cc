#include "strom/metadata/admin_session.h"

#include "cli/output/report.h"
#include "strom/metadata/member_list.h"

namespace strom::app {

using metastore::StoreMember;
using metastore::StoreStatus;

Result<StoreStatus> AdminSession::status() {
  std::string endpoints = options_.get(option::kEtcdEndpoints);
  if (endpoints.empty()) {
    if (options_.get(option::kEtcdMembers).empty())
      return make_error(ErrorCode::kInvalidConfig,
                        "strom.etcd.endpoints is not set; pass a server's configuration with --config");
    for (const ListedMember& member : STROM_TRY(parse_member_list(options_.get(option::kEtcdMembers))))
      endpoints += (endpoints.empty() ? "" : ",") + member.client.to_string();
  }
  return async::run_blocking(runtime_.loop(0), [&] {
    return with_admin<Result<StoreStatus>>(endpoints,
                                           [](metastore::EtcdAdmin& admin) { return admin.status(); });
  });
}

Result<std::string> AdminSession::healthy_voters(const StoreStatus& store, uint64_t except) {
  if (!has_quorum(store))
    return make_error(
        ErrorCode::kNetwork,
        "etcd has no quorum; start the members that `strom metadata member list` shows with an error");
  std::string endpoints;
  for (const StoreMember& member : store.members) {
    if (member.error.empty() && !member.learner && member.id != except && !member.client_url.empty())
      endpoints += (endpoints.empty() ? "" : ",") + member.client_url;
  }
  return endpoints;
}

bool has_quorum(const StoreStatus& store, uint64_t except) {
  int margin = 0;
  for (const StoreMember& member : store.members) {
    if (!member.learner && member.id != except) margin += member.error.empty() ? 1 : -1;
  }
  return margin > 0;
}

void print_members(const StoreStatus& store, Output output) {
  const auto text = [](const std::string& value) { return value.empty() ? Json() : Json(value); };
  const auto bytes = [](int64_t value) { return value == 0 ? Json() : Json(value); };
  Report report(output, stdout);
  report.fact("quorum", has_quorum(store));
  report.fact("alarms", store.alarms);
  report.begin_list("members",
                    {"name", "id", "role", "address", "version", "size_bytes", "quota_bytes", "error"});
  for (const StoreMember& member : store.members) {
    report.entry({text(member.name), fmt::format("{:x}", member.id),
                  member.learner  ? "learner"
                  : member.leader ? "leader"
                                  : "follower",
                  member.client_url.empty() ? member.peer_url : member.client_url, text(member.version),
                  bytes(member.size_bytes), bytes(member.quota_bytes), text(member.error)});
  }
  report.end_list();
  report.finish();
}

}  // namespace strom::app
