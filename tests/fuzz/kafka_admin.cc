#include "tests/fuzz/kafka_admin.h"

#include "auth/kafka_acls.h"
#include "kafka/config/topic_config.h"
#include "kafka/messages/acls.h"
#include "kafka/messages/client_quotas.h"
#include "kafka/messages/create_partitions.h"
#include "kafka/messages/create_topics.h"
#include "kafka/messages/delete_records.h"
#include "kafka/messages/delete_topics.h"
#include "kafka/messages/describe_cluster.h"
#include "kafka/messages/describe_log_dirs.h"
#include "kafka/messages/describe_topic_partitions.h"
#include "kafka/messages/list_config_resources.h"
#include "kafka/messages/offset_for_leader_epoch.h"
#include "kafka/messages/replica_placement.h"
#include "kafka/messages/sasl.h"
#include "kafka/messages/scram_credentials.h"
#include "model/topic.h"
#include "server/kafka/sasl_login.h"

namespace strom::fuzz {

namespace {

template <class... Request>
void decode_admin_request(const kafka::RequestHeader& header, const Slice& message) {
  ((void)(header.key == Request::kKey && kafka::decode<Request>(header.key, header.version, message).ok()),
   ...);
}

// Describing aborts unless the accepted changes have left properties that can be read.
void apply_config_changes(const kafka::IncrementalAlterConfigsRequest& request) {
  model::TableDescriptor table = model::topic_descriptor("t");
  for (const auto& resource : request.resources) {
    std::vector<kafka::ConfigChange> changes;
    changes.reserve(resource.changes.size());
    for (const auto& change : resource.changes)
      changes.push_back({change.name, change.value, kafka::ConfigChange::Operation{change.operation}});
    const auto defaults = kafka::parse_topic_defaults(resource.name);
    const kafka::BrokerSettings broker{.topic_defaults = defaults.ok() ? *defaults : kafka::TopicDefaults()};
    const auto translated = kafka::translate_changes(table, changes, broker);
    if (!translated.ok()) continue;
    translated->apply_to(table);
    const auto is_described = [&](const kafka::Setting& setting) {
      if (setting.kind == kafka::Setting::Kind::kRemoved)
        return table.custom_properties.contains(setting.property());
      return setting.kind != kafka::Setting::Kind::kTableOption || table.properties.contains(setting.name);
    };
    STROM_CHECK(std::ssize(kafka::describe_settings(table, {})) ==
                std::ranges::count_if(kafka::topic_settings(), is_described));
  }
}

// A binding that is accepted must come back as it was written.
void translate_bindings(const kafka::CreateAclsRequest& request) {
  std::vector<auth::KafkaBinding> bindings;
  bindings.reserve(request.bindings.size());
  for (const kafka::AclBinding& one : request.bindings)
    bindings.push_back(
        {one.resource_type, one.name, one.pattern, one.principal, one.host, one.operation, one.permission});
  const auto acls = auth::acls_of(bindings);
  for (size_t i = 0; i < acls.size(); ++i) {
    STROM_CHECK(!acls[i].ok() || auth::bindings_of(*acls[i], {}) == std::vector{bindings[i]});
  }
}

template <class Request>
Buffer admin_frame(int16_t version, Request request) {
  return seed({},
              kafka::encode_request({Request::kKey, version, 1, "c"}, std::move(request)).view().subspan(4));
}

// Nobody knows the password of its only user.
auth::AccessControl& kafka_access() {
  static ManualClock clock;
  static MetricRegistry metrics;
  static auth::AccessControl access({.protocols = {{"KAFKA", auth::Protocol::kSasl}},
                                     .mechanisms = {auth::Mechanism::kPlain, auth::Mechanism::kScramSha256}},
                                    clock, metrics.scope("fuzz"));
  if (access.generation() == 1) {
    const auto accounts =
        auth::ConfiguredAccounts::derive({.general = {{"alice", auth::random_hex(16)}}}, "key");
    access.set_users(std::make_shared<auth::Users>(std::make_shared<auth::ConfiguredAccounts>(accounts),
                                                   auth::Accounts()));
  }
  clock.advance(std::chrono::seconds(1));
  return access;
}

}  // namespace

void kafka_admin_requests(ByteView input) {
  kafka::RequestHeader header;
  const auto message = kafka::read_request_header(header, Slice::copy(input));
  if (!message.ok()) return;
  decode_admin_request<kafka::CreateTopicsRequest, kafka::DeleteTopicsRequest, kafka::CreatePartitionsRequest,
                       kafka::DeleteRecordsRequest, kafka::DescribeConfigsRequest, kafka::AlterConfigsRequest,
                       kafka::DescribeLogDirsRequest, kafka::DescribeTopicPartitionsRequest,
                       kafka::OffsetForLeaderEpochRequest>(header, *message);
  decode_admin_request<kafka::DescribeClusterRequest, kafka::DescribeAclsRequest, kafka::DeleteAclsRequest,
                       kafka::DescribeUserScramCredentialsRequest, kafka::AlterUserScramCredentialsRequest,
                       kafka::DescribeClientQuotasRequest, kafka::AlterClientQuotasRequest,
                       kafka::ListPartitionReassignmentsRequest, kafka::AlterPartitionReassignmentsRequest,
                       kafka::ElectLeadersRequest, kafka::ListConfigResourcesRequest>(header, *message);
  if (header.key == kafka::ApiKey::kCreateAcls) {
    const auto acls = kafka::decode<kafka::CreateAclsRequest>(header.key, header.version, *message);
    if (acls.ok()) translate_bindings(*acls);
  }
  if (header.key != kafka::ApiKey::kIncrementalAlterConfigs) return;
  const auto request =
      kafka::decode<kafka::IncrementalAlterConfigsRequest>(header.key, header.version, *message);
  if (request.ok()) apply_config_changes(*request);
}

std::vector<Buffer> kafka_admin_request_seeds() {
  std::vector<Buffer> seeds = {
      admin_frame(5,
                  kafka::CreateTopicsRequest{
                      .topics = {{.name = "t", .assignments = {{0, {1}}}, .configs = {{"a", "b"}}}}}),
      admin_frame(1, kafka::DeleteTopicsRequest{.topics = {"t"}}),
      admin_frame(6, kafka::DeleteTopicsRequest{.targets = {{"t"}}}),
      admin_frame(0, kafka::DescribeTopicPartitionsRequest{.cursor = kafka::PartitionCursor{"t", 1}}),
      admin_frame(4, kafka::OffsetForLeaderEpochRequest{.topics = {{"t", {{.index = 1}}}}}),
      admin_frame(2, kafka::CreatePartitionsRequest{.topics = {{"t", 2}}}),
      admin_frame(2, kafka::DeleteRecordsRequest{.topics = {{"t", {{0, 1}}}}}),
      admin_frame(4, kafka::DescribeConfigsRequest{.resources = {{kafka::kTopicResource, "t"}}}),
      admin_frame(0,
                  kafka::AlterConfigsRequest{.resources = {{kafka::kTopicResource, "t", {{"a", 0, "b"}}}}}),
      admin_frame(2, kafka::DescribeClusterRequest()),
      admin_frame(0, kafka::DescribeAclsRequest()),
      admin_frame(3, kafka::CreateAclsRequest{.bindings = {{2, "t", 4, "User:a", "*", 3, 3},
                                                           {2, "tt", 3, "User:*", "*", 4, 2}}}),
      admin_frame(1, kafka::DeleteAclsRequest{.filters = {kafka::AclBindingFilter()}}),
      admin_frame(0, kafka::DescribeUserScramCredentialsRequest()),
      admin_frame(0,
                  kafka::AlterUserScramCredentialsRequest{.deletions = {{"a", 1}}, .upsertions = {{"b", 2}}}),
      admin_frame(1, kafka::DescribeClientQuotasRequest{.components = {{"user", 2}}}),
      admin_frame(0, kafka::AlterClientQuotasRequest{.entries = {kafka::AlterClientQuotasRequest::Entry()}}),
      admin_frame(0, kafka::ListPartitionReassignmentsRequest()),
      admin_frame(1, kafka::AlterPartitionReassignmentsRequest{.topics = {{.name = "t"}}}),
      admin_frame(2, kafka::ElectLeadersRequest()),
      admin_frame(1, kafka::ListConfigResourcesRequest{.types = {kafka::kTopicResource}}),
      admin_frame(3, kafka::DescribeLogDirsRequest())};
  for (const kafka::Setting& setting : kafka::topic_settings()) {
    kafka::IncrementalAlterConfigsRequest request{.resources = {{kafka::kTopicResource, "t"}}};
    request.resources[0].changes.push_back({std::string(setting.name), 0, setting.default_value({})});
    seeds.push_back(admin_frame(0, std::move(request)));
  }
  return seeds;
}

void kafka_logins(ByteView input) {
  server::KafkaLogin login(kafka_access(), {.peer = "127.0.0.1:1", .listener = "KAFKA"},
                           [](const auto&) { return Slice(); });
  while (!input.empty()) {
    const size_t size = std::min<size_t>(input[0], input.size() - 1);
    const server::KafkaLogin::Step step = login.step(Slice::copy(input.subspan(1, size)));
    STROM_CHECK(!step.session, "a login without the password has succeeded");
    if (step.failed) return;
    input = input.subspan(1 + size);
  }
}

std::vector<Buffer> kafka_login_seeds() {
  using namespace std::string_view_literals;
  std::vector<Buffer> seeds;
  for (const auto& [mechanism, token] :
       {std::pair{"PLAIN", "\0alice\0guess"sv}, {"SCRAM-SHA-256", "n,,n=alice,r=x"sv}}) {
    const Buffer bare = seed({}, token);
    const Buffer wrapped = admin_frame(2, kafka::SaslAuthenticateRequest{Slice::copy(bare)});
    for (int16_t version = 0; version <= 1; ++version) {
      Buffer& frames = seeds.emplace_back();
      for (const Buffer& frame :
           {admin_frame(version, kafka::SaslHandshakeRequest{mechanism}), version == 0 ? bare : wrapped}) {
        frames.push_back(static_cast<uint8_t>(frame.size()));
        frames.insert(frames.end(), frame.begin(), frame.end());
      }
    }
  }
  return seeds;
}

}  // namespace strom::fuzz
