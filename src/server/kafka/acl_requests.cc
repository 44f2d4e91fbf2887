// DescribeAcls, CreateAcls and DeleteAcls. This server authorizes the client and translates; the coordinator
// stores the rules. Format: docs/formats/access-control.md.
#include <map>
#include <set>

#include "auth/kafka_acls.h"
#include "kafka/messages/acls.h"
#include "model/topic.h"
#include "rpc/acl_messages.h"
#include "rpc/typed.h"
#include "rpc/yield.h"
#include "server/access/access_changes.h"
#include "server/access/at_home.h"
#include "server/kafka/kafka_shard.h"
#include "server/kafka/requests.h"
#include "server/kafka/topic_admin.h"

namespace strom::server {

using async::Task;
using auth::KafkaBinding;

namespace {

constexpr size_t kMaxKafkaAclFilters = 1000;
// This is the limit of DROP_ACLS.
constexpr int kAclsPerDrop = 1000;

struct ShownAcl {
  KafkaBinding binding;
  auth::Acl acl;
};

template <class Entry>
void set_acl_outcome(Entry& entry, const Status& outcome) {
  set_admin_outcome(entry, outcome);
  if (outcome.code() == ErrorCode::kInvalidConfig) entry.error = kafka::Code::kInvalidRequest;
  if (outcome.code() == ErrorCode::kSecurityDisabled) entry.error = kafka::Code::kSecurityDisabled;
}

template <class To, class From>
To convert_acl_fields(const From& from) {
  return {from.resource_type, from.name,      from.pattern,   from.principal,
          from.host,          from.operation, from.permission};
}

Task<Status> begin_acl_request(const KafkaCall& call) {
  STROM_CO_TRY(check_authorizer_enabled(call.access()));
  STROM_CO_TRY(call.authorize_request());
  co_return co_await refresh_access(call.services());
}

std::vector<ShownAcl> shown_acls(const KafkaCall& call) {
  const MetadataCache& metadata = call.services().metadata();
  const auto topic_of = [&metadata](const model::TablePath& path) -> std::optional<std::string> {
    if (const MetadataCache::Table* table = metadata.find(path))
      return table->info->is_topic() ? std::optional(table->info->options.topic.name) : std::nullopt;
    const bool fits =
        model::validate_topic_name(path.table).ok() && model::topic_table_name(path.table) == path.table;
    return fits ? std::optional(path.table) : std::nullopt;
  };
  const auth::TopicTables tables{call.shard.topics.database(), topic_of};
  const auto index = call.access().acls();
  std::vector<ShownAcl> shown;
  for (const auth::Acl& acl : index->acls()) {
    for (KafkaBinding& binding : auth::bindings_of(acl, tables)) shown.push_back({std::move(binding), acl});
  }
  return shown;
}

Task<Result<kafka::DescribeAclsResponse>> handle_describe_acls(KafkaCall call,
                                                               kafka::DescribeAclsRequest request) {
  STROM_CO_TRY(co_await begin_admin_request(call, 0));
  const auto filter = convert_acl_fields<auth::KafkaBindingFilter>(request.filter);
  Status outcome = co_await begin_acl_request(call);
  if (outcome.ok()) outcome = filter.validate();
  kafka::DescribeAclsResponse response;
  set_acl_outcome(response, outcome);
  if (!outcome.ok()) co_return response;
  std::set<KafkaBinding> bindings;
  for (ShownAcl& shown : shown_acls(call)) {
    if (filter.matches(shown.binding)) bindings.insert(std::move(shown.binding));
  }
  auto& resources = response.resources;
  for (const KafkaBinding& one : bindings) {
    if (resources.empty() || resources.back().type != one.resource_type ||
        resources.back().name != one.name || resources.back().pattern != one.pattern) {
      resources.push_back({one.resource_type, one.name, one.pattern});
    }
    resources.back().entries.push_back({one.principal, one.host, one.operation, one.permission});
  }
  co_return response;
}

// Replaces each rule that was not stored with the reason.
Task<void> store_kafka_acls(const KafkaCall& call, std::vector<Result<auth::Acl>>& acls) {
  proto::CreateAclsRequest request;
  for (const Result<auth::Acl>& acl : acls) {
    if (acl.ok()) rpc::write_acl(*acl, *request.add_acl());
  }
  if (request.acl().empty()) co_return;
  const auto before = call.access().acls();
  const auto stored = co_await rpc::call<rpc::ApiKey::kCreateAcls>(call.shard.coordinator(),
                                                                   std::move(request), call.context.deadline);
  int position = 0;
  for (Result<auth::Acl>& acl : acls) {
    if (!acl.ok()) continue;
    Status outcome = stored.ok() ? Status() : Status(stored.error());
    if (stored.ok() && position < stored->aclres_size() && stored->aclres(position).error_code() != 0)
      outcome =
          Error{ErrorCode(stored->aclres(position).error_code()), stored->aclres(position).error_message()};
    ++position;
    if (!std::ranges::binary_search(before->acls(), *acl))
      audit_acl_change(call.access(), call.context, "acl created", *acl, outcome);
    if (!outcome.ok()) acl = outcome.error();
  }
  // After a failure, the watch brings the change.
  (void)co_await refresh_access(call.services());
}

Task<Result<kafka::CreateAclsResponse>> handle_create_acls(KafkaCall call, kafka::CreateAclsRequest request) {
  STROM_CO_TRY(co_await begin_admin_request(call, request.bindings.size()));
  kafka::CreateAclsResponse response;
  response.outcomes.resize(request.bindings.size());
  if (const Status allowed = co_await begin_acl_request(call); !allowed.ok()) {
    for (auto& outcome : response.outcomes) set_acl_outcome(outcome, allowed);
    co_return response;
  }
  std::vector<KafkaBinding> bindings;
  bindings.reserve(request.bindings.size());
  for (const kafka::AclBinding& one : request.bindings)
    bindings.push_back(convert_acl_fields<KafkaBinding>(one));
  auto translate = [bindings = std::move(bindings)] { return auth::acls_of(bindings); };
  auto acls =
      co_await async::run_on(call.services().runtime().pool(), call.services().loop(), std::move(translate));
  co_await store_kafka_acls(call, acls);
  for (size_t i = 0; i < acls.size(); ++i) {
    if (!acls[i].ok()) set_acl_outcome(response.outcomes[i], acls[i].error());
  }
  co_return response;
}

// `room` is the number of matches that the request may still have.
Result<std::vector<const ShownAcl*>> match_kafka_acls(const std::vector<ShownAcl>& all,
                                                      const auth::KafkaBindingFilter& filter, size_t& room) {
  STROM_TRY(filter.validate());
  std::vector<const ShownAcl*> matches;
  for (const ShownAcl& shown : all) {
    if (filter.matches(shown.binding)) matches.push_back(&shown);
  }
  if (matches.size() > room) {
    return make_error(ErrorCode::kInvalidConfig,
                      "the request matches more than {} ACLs; use narrower filters", kMaxKafkaAdminResources);
  }
  room -= matches.size();
  return matches;
}

// Sets the outcome of each rule.
Task<void> drop_kafka_acls(const KafkaCall& call, std::map<auth::Acl, Status>& outcomes) {
  for (auto next = outcomes.begin(); next != outcomes.end();) {
    auto first = next;
    proto::DropAclsRequest request;
    for (; next != outcomes.end() && request.acl_filter_size() < kAclsPerDrop; ++next) {
      const auth::Acl& acl = next->first;
      rpc::write_acl_filter({acl.resource.type, acl.resource.name, acl.principal, acl.host, acl.operation},
                            *request.add_acl_filter());
    }
    const auto dropped = co_await rpc::call<rpc::ApiKey::kDropAcls>(
        call.shard.coordinator(), std::move(request), call.context.deadline);
    for (; first != next; ++first) {
      if (!dropped.ok()) first->second = dropped.error();
      audit_acl_change(call.access(), call.context, "acl dropped", first->first, first->second);
    }
  }
  if (!outcomes.empty()) (void)co_await refresh_access(call.services());
}

// One entry for each binding, which fails if any of the rules behind it remains.
std::vector<kafka::DeleteAclsResponse::Match> deleted_bindings(const std::vector<const ShownAcl*>& matches,
                                                               const std::map<auth::Acl, Status>& outcomes) {
  std::map<KafkaBinding, kafka::DeleteAclsResponse::Match> by_binding;
  for (const ShownAcl* shown : matches) {
    auto& match = by_binding[shown->binding];
    match.binding = convert_acl_fields<kafka::AclBinding>(shown->binding);
    if (const auto outcome = outcomes.find(shown->acl); outcome != outcomes.end()) {
      set_acl_outcome(match, outcome->second);
      continue;
    }
    set_acl_outcome(match, kafka::error(kafka::Code::kPolicyViolation,
                                        "this is part of a rule on {}, which covers more than Kafka's "
                                        "resources; revoke it with `strom acl revoke`",
                                        shown->acl.resource.to_string()));
  }
  std::vector<kafka::DeleteAclsResponse::Match> entries;
  entries.reserve(by_binding.size());
  for (auto& [binding, match] : by_binding) entries.push_back(std::move(match));
  return entries;
}

Task<Result<kafka::DeleteAclsResponse>> handle_delete_acls(KafkaCall call, kafka::DeleteAclsRequest request) {
  STROM_CO_TRY(co_await begin_admin_request(call, request.filters.size()));
  kafka::DeleteAclsResponse response;
  response.filters.resize(request.filters.size());
  Status allowed = co_await begin_acl_request(call);
  if (allowed.ok() && request.filters.size() > kMaxKafkaAclFilters) {
    allowed = make_error(ErrorCode::kInvalidConfig, "the request has {} filters, the limit is {}; split it",
                         request.filters.size(), kMaxKafkaAclFilters);
  }
  if (!allowed.ok()) {
    for (auto& filter : response.filters) set_acl_outcome(filter, allowed);
    co_return response;
  }
  const std::vector<ShownAcl> all = shown_acls(call);
  std::vector<std::vector<const ShownAcl*>> matches(request.filters.size());
  std::map<auth::Acl, Status> outcomes;
  size_t room = kMaxKafkaAdminResources;
  for (size_t i = 0; i < matches.size(); ++i) {
    auto found =
        match_kafka_acls(all, convert_acl_fields<auth::KafkaBindingFilter>(request.filters[i]), room);
    if (found.ok()) {
      matches[i] = *std::move(found);
    } else {
      set_acl_outcome(response.filters[i], found.error());
    }
    for (const ShownAcl* shown : matches[i]) {
      if (!auth::reaches_beyond_kafka(shown->acl)) outcomes.emplace(shown->acl, Status());
    }
    co_await rpc::Yield{call.services().loop()};
  }
  co_await drop_kafka_acls(call, outcomes);
  for (size_t i = 0; i < matches.size(); ++i)
    response.filters[i].matches = deleted_bindings(matches[i], outcomes);
  co_return response;
}

}  // namespace

void serve_kafka_acls(KafkaShard& shard) {
  shard.dispatcher.on<kafka::DescribeAclsRequest>(handle_describe_acls);
  shard.dispatcher.on<kafka::CreateAclsRequest>(handle_create_acls);
  shard.dispatcher.on<kafka::DeleteAclsRequest>(handle_delete_acls);
}

}  // namespace strom::server
