// Rules that are made from Kafka's bindings are compared with a model of Kafka's authorizer, on random rules.
#include "auth/kafka_acls.h"

#include <algorithm>
#include <random>

#include <gtest/gtest.h>

#include "auth/kafka_permissions.h"
#include "auth/nodes.h"

namespace strom::auth {
namespace {

using Binding = KafkaBinding;

// The numbers of Kafka's operations.
constexpr int8_t kOpAll = 2;
constexpr int8_t kOpRead = 3;
constexpr int8_t kOpWrite = 4;
constexpr int8_t kOpCreate = 5;
constexpr int8_t kOpDelete = 6;
constexpr int8_t kOpAlter = 7;
constexpr int8_t kOpDescribe = 8;
constexpr int8_t kOpDescribeConfigs = 10;
constexpr int8_t kOpAlterConfigs = 11;
constexpr int8_t kOpIdempotentWrite = 12;

struct KafkaAuthorizerModel {
  std::vector<Binding> bindings;
  Session session;

  bool applies(const Binding& rule, int8_t type, int8_t operation) const {
    const bool describes = rule.operation == kOpRead || rule.operation == kOpWrite ||
                           rule.operation == kOpDelete || rule.operation == kOpAlter;
    const bool implied = (operation == kOpDescribe && describes) ||
                         (operation == kOpDescribeConfigs && rule.operation == kOpAlterConfigs);
    return rule.resource_type == type &&
           (rule.principal == "User:*" || rule.principal == session.principal()) &&
           (rule.host == "*" || rule.host == session.host) &&
           (rule.operation == kOpAll || rule.operation == operation ||
            (implied && rule.permission == Binding::kAllow));
  }

  bool allows(int8_t type, const std::string& name, int8_t operation) const {
    bool allowed = false;
    for (const Binding& rule : bindings) {
      const bool covers = rule.pattern == Binding::kPrefixed ? name.starts_with(rule.name)
                                                             : rule.name == name || rule.name == "*";
      if (!covers || !applies(rule, type, operation)) continue;
      if (rule.permission == Binding::kDeny) return false;
      allowed = true;
    }
    return allowed;
  }

  int32_t bits(int8_t type, const std::string& name, const std::vector<int8_t>& operations) const {
    int32_t result = 0;
    for (const int8_t operation : operations) result |= allows(type, name, operation) ? 1 << operation : 0;
    return result;
  }
};

class KafkaRules : public testing::Test {
 protected:
  static Binding random_binding(std::mt19937& random) {
    const auto any = [&random](const auto& values) { return values[random() % values.size()]; };
    Binding binding{
        .resource_type = any(std::array<int8_t, 5>{2, 2, 3, 4, 5}),
        .name = any(std::array{"a", "a.", "a_", "a.b", "a_b", "db.t", "kafka", "_", "*"}),
        .pattern = any(std::array{Binding::kLiteral, Binding::kPrefixed}),
        .principal = any(std::array{"User:al", "User:al", "User:*", "User:alf", "Group:al", "Group:*"}),
        .host = any(std::array{"*", "*", "10.0.0.1", "10.0.0.11"}),
        .operation = any(std::array<int8_t, 12>{2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 15})};
    if (binding.resource_type == Binding::kCluster) {
      binding.name = kKafkaClusterName;
      binding.pattern = Binding::kLiteral;
    }
    return binding;
  }

  void enforce(std::vector<Acl> acls) { access.set_acls(std::make_shared<AclIndex>(std::move(acls), false)); }

  // Stores the rules that are accepted, and reads them back from their nodes.
  void create(const std::vector<Binding>& bindings) {
    std::vector<Acl> acls;
    for (const Result<Acl>& acl : acls_of(bindings)) {
      if (!acl.ok()) continue;
      const std::optional<Resource> resource = parse_acl_path(acl_path(acl->resource));
      ASSERT_EQ(resource, acl->resource);
      acls.push_back(*parse_acls(resource.value_or(Resource()), acls_to_json({*acl})).value().begin());
    }
    enforce(std::move(acls));
  }

  // Returns the authorized operations on each resource, from Strom and from the model.
  std::vector<std::pair<int32_t, int32_t>> decisions(const KafkaAuthorizerModel& model) const {
    using enum ResourceType;
    const auto bits = [&](const Resource& resource) {
      return kafka_operation_bits(resource.type, access.allowed(session, resource));
    };
    const std::string cluster(kKafkaClusterName);
    std::vector<std::pair<int32_t, int32_t>> pairs;
    pairs.emplace_back(bits(Resource::kafka_cluster()),
                       model.bits(Binding::kCluster, cluster, {5, 7, 8, 9, 10, 11, 12}));
    for (const std::string name : {"a", "ab", "a.b", "a_b", "a.bc", "b", "*", "*a"}) {
      std::string table = name;
      std::ranges::replace(table, '.', '_');
      pairs.emplace_back(
          kafka_operation_bits(kTopic, allowed_on_topic(access, session, name, {"kafka", table})),
          model.bits(Binding::kTopic, name, {3, 4, 5, 6, 7, 8, 10, 11}));
      pairs.emplace_back(bits(Resource::group(name)), model.bits(Binding::kGroup, name, {3, 6, 8, 10, 11}));
      pairs.emplace_back(bits(Resource::transactional_id(name)),
                         model.bits(Binding::kTransactionalId, name, {4, 8, 15}));
      pairs.emplace_back(may_create_topic(access, session, name, "kafka"),
                         model.allows(Binding::kCluster, cluster, kOpCreate) ||
                             model.allows(Binding::kTopic, name, kOpCreate));
    }
    return pairs;
  }

  void expect_no_right_on_tables() const {
    for (const model::TablePath& path : std::vector<model::TablePath>{
             {"db", "t"}, {"a", "b"}, {"kafka", "a"}, {"kafka", "a_b"}, {"__strom", "consumer_groups"}}) {
      EXPECT_EQ(allowed_on_table_as_topic(access, session, path), 0);
      EXPECT_EQ(access.allowed(session, Resource::table(path)), 0);
      EXPECT_EQ(access.allowed(session, Resource::database(path.database)), 0);
    }
    EXPECT_EQ(access.allowed(session, Resource::cluster()), 0);
    const Grants grants = access.grants(session, Operation::kDescribe);
    EXPECT_TRUE(!grants.all && grants.databases.empty() && grants.tables.empty());
  }

  const Session session{.principal_name = "al", .host = "10.0.0.1"};
  ManualClock clock;
  MetricRegistry metrics;
  AccessControl access{{.authorizer = true}, clock, metrics.scope("test")};
};

TEST_F(KafkaRules, DecideAsKafkaAndReachNoTable) {
  for (unsigned seed = 0; seed < 500 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    KafkaAuthorizerModel model{.bindings = std::vector<Binding>(random() % 12), .session = session};
    for (Binding& binding : model.bindings) binding = random_binding(random);
    create(model.bindings);
    for (const auto& [found, expected] : decisions(model)) EXPECT_EQ(found, expected);
    EXPECT_EQ(may_write_some_topic(access, session),
              std::ranges::any_of(model.bindings, [&](const Binding& rule) {
                return model.applies(rule, Binding::kTopic, kOpWrite);
              }));
    expect_no_right_on_tables();
    for (const Binding& binding : model.bindings)
      EXPECT_TRUE(bindings_of(acls_of({binding}).front().value(), {}) == std::vector{binding});
  }
}

TEST_F(KafkaRules, ARequestWithDenyRulesGrantsNoMoreThanOnKafka) {
  int granted = 0;
  for (unsigned seed = 0; seed < 1000 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    KafkaAuthorizerModel model{.bindings = std::vector<Binding>(16), .session = session};
    for (Binding& binding : model.bindings) {
      binding = random_binding(random);
      if (random() % 3 == 0) binding.permission = Binding::kDeny;
    }
    create(model.bindings);
    for (const auto& [found, expected] : decisions(model)) {
      EXPECT_EQ(found & ~expected, 0);
      granted += found != 0 ? 1 : 0;
    }
  }
  EXPECT_GT(granted, 1000);
}

TEST_F(KafkaRules, WhatIsShownOfRulesOnTablesIsAllowed) {
  const TopicTables tables{"kafka", [](const model::TablePath& path) -> std::optional<std::string> {
                             if (path.table == "a_b") return "a.b";
                             return std::nullopt;
                           }};
  const auto shown = [&](const Resource& resource, Operation operation) {
    std::string text;
    for (const Binding& one : bindings_of({resource, {.name = "al"}, "*", operation}, tables))
      text += fmt::format("{}:{}:{} ", int{one.resource_type}, one.name, int{one.operation});
    return text;
  };
  EXPECT_EQ(shown(Resource::table({"kafka", "a_b"}), Operation::kDrop), "2:a.b:6 ");
  EXPECT_EQ(shown(Resource::table({"kafka", "ordinary"}), Operation::kRead), "");
  EXPECT_EQ(shown(Resource::table({"db", "a_b"}), Operation::kRead), "");
  EXPECT_EQ(shown(Resource::database("kafka"), Operation::kCreate), "2:*:5 ");
  EXPECT_EQ(shown(Resource::database("*"), Operation::kRead), "");
  EXPECT_EQ(shown(Resource::cluster(), Operation::kRead), "2:*:3 3:*:3 ");
  EXPECT_EQ(shown(Resource::cluster(), Operation::kAlter), "2:*:7 4:kafka-cluster:11 ");

  enforce({{Resource::cluster(), {.name = "al"}, "*", Operation::kAlter},
           {Resource::cluster(), {.name = "al"}, "*", Operation::kWrite}});
  EXPECT_EQ(
      kafka_operation_bits(ResourceType::kKafkaCluster, access.allowed(session, Resource::kafka_cluster())),
      (1 << kOpDescribe) | (1 << kOpDescribeConfigs) | (1 << kOpAlterConfigs) | (1 << kOpIdempotentWrite));
}

TEST_F(KafkaRules, ManagingUsersGivesNoWayToTables) {
  const Resource table = Resource::table({"db", "t"});
  enforce({{Resource::kafka_cluster(), {.name = "al"}, "*", Operation::kAll},
           {table, {.name = "al"}, "10.0.0.1", Operation::kRead},
           {Resource::topic("*"), {.name = "streams"}, "*", Operation::kAll},
           {table, {.name = "local"}, "10.0.0.1", Operation::kDescribe},
           {table, {.name = "roaming"}, "*", Operation::kRead},
           {table, {.name = "writer"}, "10.0.0.1", Operation::kWrite}});
  for (const char* user : {"al", "new", "streams", "local"})
    EXPECT_TRUE(authorize_credentials_change(access, session, user, "test").ok()) << user;
  for (const char* user : {"roaming", "writer"})
    EXPECT_EQ(authorize_credentials_change(access, session, user, "test").code(), ErrorCode::kAuthorization)
        << user;
}

}  // namespace
}  // namespace strom::auth
