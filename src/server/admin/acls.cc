// CREATE_ACLS, LIST_ACLS, DROP_ACLS. Changing a rule needs ALL on its database, or on the cluster for a rule
// outside any database. ALTER on Kafka's cluster is enough for rules on Kafka's resources. Upstream
// counterpart: DefaultAuthorizer.
#include <algorithm>

#include "base/display_text.h"
#include "base/logging.h"
#include "rpc/acl_messages.h"
#include "server/access/access_changes.h"
#include "server/access/at_home.h"
#include "server/core/handlers.h"

namespace strom::server {

using async::Task;

namespace {

using AclsByResource = std::map<auth::Resource, std::set<auth::Acl>>;

constexpr int32_t kPermissionAny = 1;
constexpr size_t kMaxAcls = 100'000;
constexpr size_t kMaxAclNodeBytes = 512 * 1024;
constexpr int kMaxAclsPerRequest = 10'000;
constexpr int kMaxAclFilters = 1000;
// A filter that names no resource is compared with every rule.
constexpr int kMaxBroadAclFilters = 16;

Status check_acl_request_size(int entries, int limit) {
  if (entries <= limit) return {};
  return make_error(ErrorCode::kInvalidConfig, "the request has {} entries, the limit is {}; split it",
                    entries, limit);
}

Status authorize_acl_change(const auth::AccessControl& access, const rpc::RequestContext& context,
                            const auth::Resource& resource) {
  if (!is_fluss_type(resource.type) &&
      access.allows(context.connection->session, auth::Operation::kAlter, auth::Resource::kafka_cluster())) {
    return {};
  }
  auth::Resource owner = is_fluss_type(resource.type) ? resource : auth::Resource::cluster();
  if (resource.type == auth::ResourceType::kTable)
    owner = auth::Resource::database(resource.name.substr(0, resource.name.find('.')));
  return access.authorize(context.connection->session, auth::Operation::kAll, owner,
                          rpc::api_name(context.api));
}

bool may_see_acl(const auth::AccessControl& access, const auth::Session& session, const auth::Acl& acl) {
  return access.allows(session, auth::Operation::kDescribe, acl.resource) ||
         (!is_fluss_type(acl.resource.type) &&
          access.allows(session, auth::Operation::kDescribe, auth::Resource::kafka_cluster()));
}

std::set<auth::Acl> acls_on(const auth::AclIndex& index, const auth::Resource& resource) {
  const auto range = std::ranges::equal_range(index.acls(), resource, {}, &auth::Acl::resource);
  return {range.begin(), range.end()};
}

void audit_acls(const auth::AccessControl& access, const rpc::RequestContext& context, std::string_view event,
                const std::vector<auth::Acl>& acls, const Status& outcome) {
  for (const auth::Acl& acl : acls) audit_acl_change(access, context, event, acl, outcome);
}

// `added` gets the rules that are new.
Result<AccessStore::Edits> plan_new_acls(const auth::AclIndex& index, const AclsByResource& wanted,
                                         std::vector<auth::Acl>& added) {
  AccessStore::Edits edits;
  std::vector<auth::Acl> new_acls;
  for (const auto& [resource, acls] : wanted) {
    std::set<auth::Acl> all = acls_on(index, resource);
    const size_t before = new_acls.size();
    std::ranges::copy_if(acls, std::back_inserter(new_acls),
                         [&all](const auto& acl) { return all.insert(acl).second; });
    if (new_acls.size() == before) continue;
    std::string json = auth::acls_to_json(all);
    if (json.size() > kMaxAclNodeBytes) {
      return make_error(ErrorCode::kInvalidConfig,
                        "the ACLs on {} would take {} bytes, the limit is {}; drop some",
                        resource.to_string(), json.size(), kMaxAclNodeBytes);
    }
    edits[auth::acl_path(resource)] = std::move(json);
  }
  if (!new_acls.empty() && index.acls().size() + new_acls.size() > kMaxAcls) {
    return make_error(
        ErrorCode::kInvalidConfig,
        "the cluster would have {} ACLs, the limit is {}; replace rules on tables with rules on databases",
        index.acls().size() + new_acls.size(), kMaxAcls);
  }
  added = std::move(new_acls);
  return edits;
}

Task<Result<proto::CreateAclsResponse>> create_acls(Services& services, rpc::RequestContext context,
                                                    proto::CreateAclsRequest request) {
  const auth::AccessControl& access = *services.facts().access;
  STROM_CO_TRY(check_authorizer_enabled(access));
  STROM_CO_TRY(check_acl_request_size(request.acl_size(), kMaxAclsPerRequest));
  proto::CreateAclsResponse response;
  AclsByResource wanted;
  bool is_gated = false;
  for (const proto::PbAclInfo& message : request.acl()) {
    auto& result = *response.add_aclres();
    *result.mutable_acl() = message;
    if (message.permission_type() == kPermissionAny) continue;  // Fluss accepts it, and it allows nothing
    const Result<auth::Acl> acl = rpc::read_acl(message);
    const Status valid = acl.ok() ? acl->validate() : Status(acl.error());
    if (valid.ok()) {
      wanted[acl->resource].insert(*acl);
      is_gated = is_gated || acl->needs_kafka_acls();
    } else {
      result.set_error_code(static_cast<int32_t>(valid.code()));
      result.set_error_message(valid.error().message);
    }
  }
  for (const auto& [resource, acls] : wanted) STROM_CO_TRY(authorize_acl_change(access, context, resource));
  if (wanted.empty()) co_return response;
  if (is_gated) STROM_CO_TRY(co_await require_kafka_acls(services));
  std::vector<auth::Acl> added;
  const Status outcome =
      co_await change_access(services, [&] { return plan_new_acls(*access.acls(), wanted, added); });
  audit_acls(access, context, "acl created", added, outcome);
  if (!outcome.ok()) co_return outcome.error();
  for (const auth::Acl& acl : added) {
    if (acl.host == auth::kWildcard || auth::canonical_ip(acl.host)) continue;
    log_warn("auth", "ACL matches no client, expected an IP address or * as its host principal={} host={}",
             printable(acl.principal.to_string()), printable(acl.host));
  }
  co_return response;
}

// The matching rules, each under the index of the first filter that matches it.
Result<std::map<auth::Acl, int>> find_acls_to_drop(const auth::AccessControl& access,
                                                   const rpc::RequestContext& context,
                                                   const std::vector<auth::AclFilter>& filters) {
  const auto index = access.acls();
  std::map<auth::Acl, int> matches;
  for (int i = 0; i < std::ssize(filters); ++i) {
    const auth::AclFilter& filter = filters[static_cast<size_t>(i)];
    std::span<const auth::Acl> candidates = index->acls();
    if (filter.resource_type && filter.resource_name) {
      // Checked even without a match, so that the outcome does not tell which rules exist.
      const auth::Resource resource{*filter.resource_type, *filter.resource_name};
      STROM_TRY(authorize_acl_change(access, context, resource));
      candidates = std::ranges::equal_range(candidates, resource, {}, &auth::Acl::resource);
    }
    for (const auth::Acl& acl : candidates) {
      if (!filter.matches(acl, access.config().ignore_case)) continue;
      // The error must not name a resource that the session may not see.
      const bool visible = may_see_acl(access, context.connection->session, acl);
      STROM_TRY(authorize_acl_change(access, context, visible ? acl.resource : auth::Resource::cluster()));
      matches.emplace(acl, i);
    }
  }
  return matches;
}

AccessStore::Edits plan_acl_removal(const auth::AclIndex& index, const std::map<auth::Acl, int>& matches) {
  AclsByResource remaining;
  for (const auto& [acl, filter] : matches) {
    if (!remaining.contains(acl.resource)) remaining[acl.resource] = acls_on(index, acl.resource);
    remaining[acl.resource].erase(acl);
  }
  AccessStore::Edits edits;
  for (const auto& [resource, acls] : remaining) {
    edits[auth::acl_path(resource)] = acls.empty() ? std::nullopt : std::optional(auth::acls_to_json(acls));
  }
  return edits;
}

Task<Result<proto::DropAclsResponse>> drop_acls(Services& services, rpc::RequestContext context,
                                                proto::DropAclsRequest request) {
  const auth::AccessControl& access = *services.facts().access;
  STROM_CO_TRY(check_authorizer_enabled(access));
  STROM_CO_TRY(check_acl_request_size(request.acl_filter_size(), kMaxAclFilters));
  proto::DropAclsResponse response;
  std::vector<auth::AclFilter> filters;
  for (const proto::PbAclFilter& message : request.acl_filter()) {
    filters.push_back(STROM_CO_TRY(rpc::read_acl_filter(message)));
    response.add_filter_results();
  }
  if (const auto broad = std::ranges::count_if(filters, [](const auto& one) { return !one.resource_name; });
      broad > kMaxBroadAclFilters) {
    co_return make_error(ErrorCode::kInvalidConfig,
                         "the request has {} filters without a resource name, the limit is {}; split it",
                         broad, kMaxBroadAclFilters);
  }
  std::map<auth::Acl, int> matches;
  const Status outcome = co_await change_access(services, [&]() -> Result<AccessStore::Edits> {
    matches = STROM_TRY(find_acls_to_drop(access, context, filters));
    return plan_acl_removal(*access.acls(), matches);
  });
  std::vector<auth::Acl> dropped;
  for (const auto& [acl, filter] : matches) {
    dropped.push_back(acl);
    rpc::write_acl(acl, *response.mutable_filter_results(filter)->add_matching_acls()->mutable_acl());
  }
  audit_acls(access, context, "acl dropped", dropped, outcome);
  if (!outcome.ok()) co_return outcome.error();
  co_return response;
}

Task<Result<proto::ListAclsResponse>> list_acls(Services& services, rpc::RequestContext context,
                                                proto::ListAclsRequest request) {
  const auth::AccessControl& access = *services.facts().access;
  STROM_CO_TRY(check_authorizer_enabled(access));
  const auth::AclFilter filter = STROM_CO_TRY(rpc::read_acl_filter(request.acl_filter()));
  STROM_CO_TRY(co_await refresh_access(services));
  const auto index = access.acls();
  proto::ListAclsResponse response;
  for (const auth::Acl& acl : index->acls()) {
    if (filter.matches(acl, access.config().ignore_case) &&
        may_see_acl(access, context.connection->session, acl)) {
      rpc::write_acl(acl, *response.add_acl());
    }
  }
  co_return response;
}

}  // namespace

void serve_list_acls(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with<rpc::ApiKey::kListAcls>(dispatcher, services, list_acls);
}

void serve_alter_acls(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with<rpc::ApiKey::kCreateAcls>(dispatcher, services, create_acls);
  serve_with<rpc::ApiKey::kDropAcls>(dispatcher, services, drop_acls);
}

}  // namespace strom::server
