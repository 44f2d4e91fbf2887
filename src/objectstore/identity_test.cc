// These tests check which permissions clients get from a simulated AWS STS when no role is configured.
#include <random>

#include <gmock/gmock.h>

#include "base/strings.h"
#include "objectstore/fixture_testing.h"

namespace strom::objectstore {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

class AwsTokens : public FileSystemFixture {
 protected:
  AwsTokens() {
    config_.sts_endpoint.host = "sts.us-test-1.amazonaws.com";  // The simulated transport opens no socket.
    open_simulated(config_);
  }
  Result<fs::AccessToken> token() { return run(files_->access_token(loop(), {})); }
  std::string last_form() { return form_decode(as_text(store_->requests.back().body.view())); }
  void deny_federation(bool denied) { store_->denied_actions.assign(denied ? 1 : 0, "GetFederationToken"); }
  void recheck() {
    async::StopSource stop;
    test_->run([&] { return object_files().recheck(loop(), stop); });
  }

  Config config_ = SimulatedStore::config();
};

TEST_F(AwsTokens, OnlyReadBelowTheRoots) {
  ASSERT_TRUE(token().ok());
  EXPECT_THAT(
      last_form(),
      AllOf(HasSubstr("Action=GetFederationToken&Name=strom-client&Policy="),
            HasSubstr(R"(["s3:GetObject"],"Effect":"Allow","Resource":["arn:aws:s3:::bucket/root/*"])"),
            Not(HasSubstr("Put")), Not(HasSubstr("Delete"))));
  EXPECT_EQ(object_files().token_risk(), "");
}

TEST_F(AwsTokens, TheRiskIsReportedFromStartupUntilThePermissionIsGranted) {
  deny_federation(true);
  ASSERT_TRUE(run(object_files().verify_tokens(loop())).ok());
  EXPECT_THAT(object_files().token_risk(), AllOf(HasSubstr("sts:GetFederationToken"), HasSubstr("delete")));
  EXPECT_TRUE(object_files().issues_tokens());
  recheck();
  EXPECT_EQ(store_->requests.size(), 2U);
  deny_federation(false);
  advance(std::chrono::minutes(5));
  recheck();
  EXPECT_EQ(object_files().token_risk(), "");
}

TEST_F(AwsTokens, AreWithheldUntilThePermissionIsGranted) {
  config_.read_only_clients = true;
  open_simulated(config_);
  deny_federation(true);
  EXPECT_THAT(token().error().message, HasSubstr("sts:GetFederationToken"));
  EXPECT_EQ(store_->requests.size(), 1U);
  deny_federation(false);
  recheck();
  EXPECT_TRUE(object_files().issues_tokens());
}

TEST_F(AwsTokens, NoScopeOutageOrWrongKeyLeadsToASessionToken) {
  deny_federation(true);
  EXPECT_FALSE(run(files_->scoped_token(loop(), {"alice", {path("log")}, {}})).ok());
  store_->faults = [](const Request&) { return SimulatedStore::Fault::kThrottled; };
  EXPECT_FALSE(token().ok());
  EXPECT_THAT(last_form(), HasSubstr("GetFederationToken"));
  config_.credentials->access_key = "wrong-key";
  open_simulated(config_);
  EXPECT_THAT(token().error().message, HasSubstr("InvalidAccessKeyId"));
  EXPECT_EQ(store_->requests.size(), 1U);
}

TEST_F(AwsTokens, TemporaryCredentialsAskForARoleWithoutCallingSts) {
  Config with_session = config_;
  with_session.credentials->session_token = "session";
  config_.credentials.reset();
  config_.web_identity = WebIdentity{"data/token", "arn:server", "strom"};
  const auto open = [this](const Config& config) {
    open_simulated(config);
    runtime().disk().replace_file("data/token", as_bytes("valid-token")).value();
  };
  for (Config config : {with_session, config_}) {
    open(config);
    EXPECT_THAT(token().error().message, HasSubstr("set s3.assumed.role.arn"));
    EXPECT_FALSE(run(files_->scoped_token(loop(), {"alice", {path("log")}, {}})).ok());
    recheck();
    EXPECT_FALSE(object_files().issues_tokens());
    EXPECT_EQ(store_->requests.size(), config.web_identity ? 1U : 0U);  // Only the server logs in.
    config.role_arn = "arn:clients";
    open(config);
    EXPECT_TRUE(token().ok());
  }
}

// The permission, the option and the availability of STS change at random, so cached tokens take part.
TEST_F(AwsTokens, ASessionTokenIsAlwaysAllowedAndReported) {
  int session_tokens = 0;
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(seed);
    open_simulated(config_, seed);
    store_->credential_lifetime_ms = 3'600'000;
    std::mt19937_64 random(seed);
    std::map<std::string, bool> is_session;
    bool read_only = false;
    for (int step = 0; step < 50; ++step) {
      const bool is_down = random() % 5 == 0;
      store_->faults = [is_down](const Request&) {
        return is_down ? SimulatedStore::Fault::kRefused : SimulatedStore::Fault::kNone;
      };
      if (random() % 4 == 0) deny_federation(store_->denied_actions.empty());
      if (random() % 4 == 0) read_only = !read_only;
      object_files().set_read_only_clients(read_only);
      advance(std::chrono::seconds(random() % 60));
      if (random() % 2 == 0) recheck();
      const auto issued = token();
      ASSERT_TRUE(issued.ok() || is_down || (read_only && !store_->denied_actions.empty()));
      if (!issued.ok()) continue;
      if (!is_session.try_emplace(issued->token, last_form().contains("GetSessionToken")).first->second)
        continue;
      ++session_tokens;
      ASSERT_FALSE(read_only);
      ASSERT_NE(object_files().token_risk(), "");
    }
  }
  EXPECT_GT(session_tokens, 0);
}

}  // namespace
}  // namespace strom::objectstore
