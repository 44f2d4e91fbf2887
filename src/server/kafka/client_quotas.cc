// DescribeClientQuotas shows the byte rates of strom.quota.* as quotas of users. AlterClientQuotas is
// refused.
#include "kafka/messages/client_quotas.h"

#include <map>
#include <set>

#include "base/display_text.h"
#include "server/kafka/kafka_shard.h"
#include "server/kafka/requests.h"
#include "server/kafka/topic_admin.h"
#include "server/metadata/dynamic_options.h"

namespace strom::server {

using async::Task;
using kafka::DescribeClientQuotasRequest;
using kafka::DescribeClientQuotasResponse;

namespace {

using QuotaComponent = DescribeClientQuotasRequest::Component;

constexpr std::string_view kUserEntity = "user";

Status validate_quota_filter(const DescribeClientQuotasRequest& request) {
  std::set<std::string_view> types;
  for (const QuotaComponent& component : request.components) {
    if (component.type != kUserEntity && component.type != "client-id" && component.type != "ip") {
      return kafka::error(
          component.type.empty() ? kafka::Code::kInvalidRequest : kafka::Code::kUnsupportedVersion,
          "invalid entity type '{}'; valid values: user, client-id, ip", excerpt(component.type));
    }
    if (!types.insert(component.type).second)
      return kafka::error(kafka::Code::kInvalidRequest, "duplicate entity type {} in the filter",
                          component.type);
    if (component.match < QuotaComponent::kExact || component.match > QuotaComponent::kAny ||
        component.name.has_value() != (component.match == QuotaComponent::kExact)) {
      return kafka::error(kafka::Code::kInvalidRequest,
                          "invalid match type {}; expected 0 with a name, or 1 or 2 without",
                          int{component.match});
    }
  }
  if (types.contains("ip") && types.size() > 1)
    return kafka::error(kafka::Code::kInvalidRequest,
                        "a filter for an IP address can have no other component");
  return {};
}

// `user` is absent for the default of all users.
bool quota_filter_matches(const DescribeClientQuotasRequest& request,
                          const std::optional<std::string>& user) {
  if (request.components.empty()) return !request.strict;
  const QuotaComponent& component = request.components.front();
  return request.components.size() == 1 && component.type == kUserEntity &&
         (component.match == QuotaComponent::kAny || component.name == user);
}

Result<auth::DynamicSecurity> current_security_options(Home& home) {
  return auth::DynamicSecurity::from(home.options->current());
}

Task<Result<DescribeClientQuotasResponse>> handle_describe_client_quotas(
    KafkaCall call, DescribeClientQuotasRequest request) {
  DescribeClientQuotasResponse response;
  Status valid = call.authorize_request();
  if (valid.ok()) valid = validate_quota_filter(request);
  set_admin_outcome(response, valid);
  if (!valid.ok()) co_return response;
  const auth::DynamicSecurity options =
      STROM_CO_TRY(co_await call.services().home([](Home& home) { return current_security_options(home); }));
  std::map<std::optional<std::string>, std::vector<DescribeClientQuotasResponse::Value>> by_user;
  const auto add = [&by_user](const char* key, const auth::QuotaRates& rates) {
    if (rates.others > 0) by_user[std::nullopt].push_back({key, static_cast<double>(rates.others)});
    // Kafka has no value for an exemption but the largest one.
    for (const auto& [name, rate] : rates.by_name)
      by_user[name].push_back({key, static_cast<double>(rate > 0 ? rate : INT64_MAX)});
  };
  add("producer_byte_rate", options.write_rates);
  add("consumer_byte_rate", options.read_rates);
  auto& entries = response.entries.emplace();
  for (auto& [user, values] : by_user) {
    if (!quota_filter_matches(request, user)) continue;
    entries.push_back(
        {.entity = {kafka::QuotaEntity{std::string(kUserEntity), user}}, .values = std::move(values)});
  }
  co_return response;
}

Task<Result<kafka::AlterClientQuotasResponse>> handle_alter_client_quotas(
    KafkaCall call, kafka::AlterClientQuotasRequest request) {
  STROM_CO_TRY(co_await begin_admin_request(call, request.entries.size()));
  Status outcome = call.authorize_request();
  if (outcome.ok()) {
    outcome =
        kafka::error(kafka::Code::kPolicyViolation,
                     "a quota also limits a user's access to tables, so Kafka clients cannot alter it; set "
                     "strom.quota.write-rate or strom.quota.read-rate with `strom cluster config`");
  }
  kafka::AlterClientQuotasResponse response;
  for (auto& entry : request.entries) {
    response.entries.push_back({.entity = std::move(entry.entity)});
    set_admin_outcome(response.entries.back(), outcome);
  }
  co_return response;
}

}  // namespace

void serve_kafka_client_quotas(KafkaShard& shard) {
  shard.dispatcher.on<DescribeClientQuotasRequest>(handle_describe_client_quotas);
  shard.dispatcher.on<kafka::AlterClientQuotasRequest>(handle_alter_client_quotas);
}

}  // namespace strom::server
