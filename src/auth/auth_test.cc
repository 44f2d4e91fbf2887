#include <random>
#include <set>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "auth/jaas.h"
#include "auth/nodes.h"
#include "auth/sasl_server.h"

namespace strom::auth {
namespace {

using namespace std::chrono_literals;
using testing::HasSubstr;
using testing::Not;

constexpr std::array kOperations = {Operation::kAll,     Operation::kRead, Operation::kWrite,
                                    Operation::kCreate,  Operation::kDrop, Operation::kAlter,
                                    Operation::kDescribe};

// The definition of an ACL, rule by rule.
bool naive_allows(const std::vector<Acl>& acls, bool ignore_case, const Session& session, Operation operation,
                  const Resource& resource) {
  const auto fold = [ignore_case](const std::string& text) { return ignore_case ? to_lower(text) : text; };
  return std::ranges::any_of(acls, [&](const Acl& acl) {
    const bool principal =
        acl.principal.to_string() == "*:*" || fold(acl.principal.to_string()) == fold(session.principal());
    const bool host = acl.host == "*" || acl.host == session.host;
    const bool implied =
        acl.operation == operation || acl.operation == Operation::kAll || operation == Operation::kDescribe;
    const bool covered =
        acl.resource == resource || acl.resource == Resource::cluster() ||
        acl.resource == Resource{resource.type, "*"} ||
        (acl.resource.type == ResourceType::kDatabase && resource.type == ResourceType::kTable &&
         resource.name.starts_with(acl.resource.name + "."));
    return principal && host && implied && covered;
  });
}

bool grants_cover(const Grants& grants, const model::TablePath& path) {
  return grants.all || std::ranges::count(grants.databases, path.database) > 0 ||
         std::ranges::count(grants.tables, path) > 0;
}

TEST(AclIndex, AgreesWithANaiveModel) {
  using enum ResourceType;
  const std::vector<Resource> resources = {Resource::cluster(), {kDatabase, "a"}, {kDatabase, "ab"},
                                           {kTable, "a.x"},     {kTable, "a.xy"}, {kTable, "ab.x"},
                                           {kTable, "b.a"}};
  std::vector<Resource> named = resources;
  named.insert(named.end(),
               {{kCluster, "*"}, {kDatabase, "*"}, {kTable, "*"}, {kDatabase, "a.x"}, {kTable, "a"}});
  const std::vector<Principal> principals = {{"User", "al"}, {"User", "AL"}, {"user", "al"},
                                             {"Use", "ral"}, {"User", "*"},  {"*", "*"}};
  const std::vector<std::string> hosts = {"10.0.0.1", "10.0.0.11", "*"};
  for (unsigned seed = 0; seed < 200; ++seed) {
    std::mt19937 random(seed);
    const auto any = [&random](const auto& values) { return values[random() % values.size()]; };
    std::vector<Acl> acls(random() % 16);
    for (Acl& acl : acls) acl = {any(named), any(principals), any(hosts), any(kOperations)};
    const bool ignore_case = seed % 2 == 1;
    const AclIndex index(acls, ignore_case);
    const Session session{.principal_name = "al", .host = hosts[random() % 2]};
    for (const Operation operation : kOperations) {
      const Grants grants = index.grants(session, operation);
      for (const Resource& resource : resources) {
        const bool expected = naive_allows(acls, ignore_case, session, operation, resource);
        ASSERT_EQ(contains(index.allowed(session, resource), operation), expected)
            << seed << " " << resource.to_string();
        if (resource.type != kTable) continue;
        ASSERT_EQ(grants_cover(grants, model::TablePath::parse(resource.name).value()), expected)
            << seed << " " << resource.name;
      }
    }
  }
}

TEST(AclIndex, GroupsAreCoveredByTheirOwnRulesAndByTheCluster) {
  const auto allows_group = [](Resource granted) {
    const AclIndex index({{std::move(granted), {.name = "alice"}, "*", Operation::kRead}}, false);
    return contains(index.allowed({.principal_name = "alice"}, Resource::group("shop.web")),
                    Operation::kRead);
  };
  EXPECT_TRUE(allows_group(Resource::group("shop.web")));
  EXPECT_TRUE(allows_group(Resource::group("*")));
  EXPECT_TRUE(allows_group(Resource::cluster()));
  EXPECT_FALSE(allows_group(Resource::group("shop")));
  EXPECT_FALSE(allows_group(Resource::database("shop")));
  EXPECT_FALSE(allows_group({ResourceType::kTable, "*"}));
  EXPECT_FALSE(allows_group(Resource::transactional_id("shop.web")));
}

TEST(AclFilter, HidesGroupsFromFlussClients) {
  const Acl rule{Resource::group("g"), {.name = "alice"}};
  EXPECT_TRUE(AclFilter().matches(rule, false));
  EXPECT_FALSE(AclFilter{.fluss_types_only = true}.matches(rule, false));
}

TEST(AclNodes, EveryGroupHasExactlyOneNode) {
  std::mt19937 random(59);
  const std::string parent = acl_type_path(ResourceType::kGroup) + "/";
  for (int round = 0; round < 1000; ++round) {
    std::string id(1 + random() % 6, '\0');
    for (char& c : id) c = round % 2 == 0 ? static_cast<char>(random()) : "%./2Ea"[random() % 6];
    const std::string path = acl_path(Resource::group(id));
    EXPECT_EQ(path.find_first_of("/.", parent.size()), std::string::npos) << path;
    EXPECT_EQ(parse_acl_path(path), Resource::group(id)) << path;
  }
  for (const char* name : {"%61", "%2e", "%", "%2", "%zz", "a.b"})
    EXPECT_FALSE(parse_acl_path(parent + name)) << name;
}

TEST(AclIndex, MatchesEveryNotationOfAnAddress) {
  const AclIndex index({{Resource::cluster(), {"User", "al"}, "0:0:0:0:0:0:0:1", Operation::kRead},
                        {Resource::cluster(), {"User", "al"}, "10.0.0.1", Operation::kWrite}},
                       false);
  const auto allowed = [&index](std::string_view peer) {
    return index.allowed({.principal_name = "al", .host = host_of(peer)}, Resource::cluster());
  };
  EXPECT_TRUE(contains(allowed("[::1]:5"), Operation::kRead));
  EXPECT_TRUE(contains(allowed("[::ffff:10.0.0.1]:5"), Operation::kWrite));
  EXPECT_EQ(allowed("10.0.0.2:5"), 0);
}

class Login : public testing::Test {
 protected:
  Login() {
    const auto accounts =
        ConfiguredAccounts::derive({.general = {{"alice", "right"}, {"bob", "other"}}}, "key");
    access.set_users(std::make_shared<Users>(std::make_shared<ConfiguredAccounts>(accounts), Accounts()));
  }

  Result<Session> log_in(const ClientLogin& login, const std::string& peer = "10.0.0.1:7") {
    SaslServer server(access, "CLIENT", peer);
    const auto client = make_sasl_client(login).value();
    std::string token = client->first_token();
    while (true) {
      const auto step = STROM_TRY(server.step(client->mechanism(), token));
      const auto next = STROM_TRY(client->next(step.challenge));
      if (!next) return step.session.value();
      token = *next;
    }
  }

  ManualClock clock;
  MetricRegistry metrics;
  std::vector<std::string> events;
  AccessControl access{{.protocols = {{"CLIENT", Protocol::kSasl}},
                        .mechanisms = {Mechanism::kPlain, Mechanism::kScramSha256, Mechanism::kScramSha512},
                        .max_login_failures = 3,
                        .login_failure_window = 60s,
                        .audit = true},
                       clock,
                       metrics.scope("test"),
                       [this](const AuditEvent& event) { events.push_back(event.to_text()); }};
};

TEST_F(Login, EachMechanismAcceptsOnlyTheRightPassword) {
  for (const std::string mechanism : {"PLAIN", "scram-sha-256", "SCRAM-SHA-512"}) {
    EXPECT_EQ(log_in({mechanism, "alice", "right"})->principal(), "User:alice");
    const auto wrong = log_in({mechanism, "alice", "other"});
    const auto unknown = log_in({mechanism, "no,body=", "right"});
    EXPECT_EQ(wrong.code(), ErrorCode::kAuthenticate);
    EXPECT_EQ(wrong.error().message, unknown.error().message);
  }
  EXPECT_FALSE(access.log_in("HTTP", "10.0.0.2:7", "alice", std::string("right\0", 6)).ok());
}

TEST_F(Login, ScramAcceptsARepeatedClientNonceButNoOtherPrefix) {
  const auto accepts_prefix = [this](const std::string& prefix) {
    SaslServer server(access, "CLIENT", "10.0.0.1:7");
    const std::string challenge = server.step("SCRAM-SHA-256", "n,,n=alice,r=abc").value().challenge;
    const std::string salt = access.users()->verifier("CLIENT", "alice", Hash::kSha256).salt;
    const std::string client_key = derive_keys(Hash::kSha256, "right", salt, kScramIterations).client_key;
    const std::string final = "c=biws,r=" + prefix + challenge.substr(2, challenge.find(',') - 2);
    const std::string signature =
        hmac(Hash::kSha256, digest(Hash::kSha256, client_key), "n=alice,r=abc," + challenge + "," + final);
    return server.step("SCRAM-SHA-256", final + ",p=" + to_base64(exclusive_or(client_key, signature))).ok();
  };
  EXPECT_TRUE(accepts_prefix(""));
  EXPECT_TRUE(accepts_prefix("abc"));
  EXPECT_FALSE(accepts_prefix("abd"));
}

TEST_F(Login, ClientRejectsAServerWithoutTheVerifier) {
  SaslServer server(access, "CLIENT", "10.0.0.1:7");
  const auto client = make_sasl_client({"SCRAM-SHA-256", "alice", "right"}).value();
  ASSERT_TRUE(client->next(server.step("SCRAM-SHA-256", client->first_token())->challenge).ok());
  EXPECT_THAT(client->next("v=" + to_base64(std::string(32, 'x'))).error().message,
              HasSubstr("signature is wrong"));
}

TEST_F(Login, LockoutIsPerUserAndAddressAndEndsWithItsWindow) {
  for (int i = 0; i < 3; ++i)
    EXPECT_THAT(log_in({"PLAIN", "alice", "wrong"}).error().message, HasSubstr("invalid user"));
  EXPECT_THAT(log_in({"SCRAM-SHA-256", "alice", "right"}).error().message,
              HasSubstr("too many failed logins"));
  EXPECT_TRUE(log_in({"PLAIN", "bob", "other"}).ok());
  EXPECT_TRUE(log_in({"PLAIN", "alice", "right"}, "10.0.0.2:7").ok());
  for (int i = 3; i < 30; ++i) EXPECT_FALSE(log_in({"PLAIN", fmt::format("guess{}", i), "wrong"}).ok());
  EXPECT_FALSE(log_in({"PLAIN", "bob", "other"}).ok());
  clock.advance(60s);
  EXPECT_TRUE(log_in({"PLAIN", "alice", "right"}).ok());
}

TEST_F(Login, RepeatedDenialsAreSuppressedForAWhile) {
  for (int i = 0; i < 500; ++i) (void)access.deny({}, "REQUEST", "no");
  EXPECT_EQ(std::ssize(events), AuditLog::kMaxRepeats);
  EXPECT_THAT(events.back(), HasSubstr("suppressed"));
  (void)access.deny({.principal_name = "other"}, "REQUEST", "no");
  clock.advance(10s);
  (void)access.deny({}, "REQUEST", "no");
  EXPECT_EQ(std::ssize(events), AuditLog::kMaxRepeats + 2);
}

// A client that always waits as long as it is told moves its rate times the time, plus one second's burst.
TEST(Quotas, HoldAPrincipalToItsRate) {
  Quotas quotas;
  quotas.set_rates(QuotaRates::parse("*:1mb,User:free:unlimited").value(), {});
  std::mt19937 random(1);
  int64_t now_ns = 0;
  double bytes = 0;
  for (int i = 0; i < 1000; ++i) {
    const size_t size = random() % 3'000'000;
    bytes += static_cast<double>(size);
    now_ns += quotas.charge({.principal_name = "al"}, Direction::kWrite, size, now_ns);
  }
  EXPECT_NEAR(bytes / (1 << 20), static_cast<double>(now_ns) / 1e9 + 1, 0.001);
  EXPECT_EQ(quotas.charge({.principal_name = "other"}, Direction::kWrite, 1000, now_ns), 0);
  EXPECT_EQ(quotas.charge({.principal_name = "al"}, Direction::kRead, 1 << 30, now_ns), 0);
  EXPECT_EQ(quotas.charge({.principal_name = "free"}, Direction::kWrite, 1 << 30, now_ns), 0);
  EXPECT_EQ(quotas.charge({.principal_name = "al", .internal = true}, Direction::kWrite, 1 << 30, now_ns), 0);
}

TEST(Jaas, ParsesQuotesAndKeepsPasswordsOutOfErrors) {
  const auto options = parse_jaas(R"(a.PlainLoginModule  Required user_a = "x\"; y" user_b=z;)").value();
  EXPECT_EQ(options, (std::map<std::string, std::string>{{"user_a", "x\"; y"}, {"user_b", "z"}}));
  for (const char* text :
       {R"(a.PlainLoginModule required user_a="hunter2")", R"(a.PlainLoginModule required a="hunter2;)",
        "hunter2 required;", "a.PlainLoginModule hunter2;", "a.PlainLoginModule required; hunter2"}) {
    EXPECT_THAT(parse_jaas(text).error().message, Not(HasSubstr("hunter2"))) << text;
  }
}

TEST(AccessChanges, ListWhatWasMissedWhileTheyReachBack) {
  AccessChanges changes{.salt_key = "key"};
  changes.add("/first");
  const AccessChanges known = changes;
  EXPECT_EQ(changes.since(known), std::set<std::string>());
  for (size_t i = 0; i < AccessChanges::kMaxPaths; ++i) changes.add("/later");
  EXPECT_EQ(AccessChanges::parse_json(changes.to_json())->since(known), std::set<std::string>{"/later"});
  EXPECT_EQ(known.since(changes), std::nullopt);
  changes.add("/later");
  EXPECT_EQ(changes.since(known), std::nullopt);
}

}  // namespace
}  // namespace strom::auth
