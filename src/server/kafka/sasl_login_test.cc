// Checks the order of a Kafka login with each mechanism, and that no other sequence of frames gives a
// session.
#include "server/kafka/sasl_login.h"

#include <random>

#include <gtest/gtest.h>

#include "kafka/messages/metadata.h"
#include "kafka/messages/sasl.h"

namespace strom::server {
namespace {

class KafkaLogins : public ::testing::Test {
 protected:
  using Step = rpc::ProtocolLogin::Step;

  KafkaLogins() {
    const auto accounts = auth::ConfiguredAccounts::derive({.general = {{"alice", "secret"}}}, "salt key");
    access_.set_users(std::make_shared<auth::Users>(std::make_shared<auth::ConfiguredAccounts>(accounts),
                                                    auth::Accounts()));
  }

  KafkaLogin connect() {
    return {
        access_, {.peer = "127.0.0.1:1", .listener = "KAFKA"}, [](const auto&) { return bytes("versions"); }};
  }
  static Slice bytes(std::string_view text) { return Slice::copy(as_bytes(text)); }
  static Slice without_length(const Slice& frame) { return frame.sub(4, frame.size() - 4); }
  template <class Request>
  static Slice frame(int16_t version, Request request) {
    return without_length(kafka::encode_request({Request::kKey, version, 7}, std::move(request)));
  }
  template <class Response>
  static Response response(kafka::ApiKey key, int16_t version, const Step& step) {
    return kafka::decode<Response>(key, version,
                                   kafka::response_message({key, version, 7}, step.response).value())
        .value();
  }

  // Returns the last step of a login. `version` is that of SaslAuthenticate, or -1 for bare tokens.
  Step log_in(auth::Mechanism mechanism, int16_t version, const std::string& password) {
    KafkaLogin login = connect();
    Step step =
        login.step(frame(version < 0 ? 0 : 1, kafka::SaslHandshakeRequest{std::string(name_of(mechanism))}));
    const auto client = auth::make_sasl_client({std::string(name_of(mechanism)), "alice", password}).value();
    std::optional<std::string> token = client->first_token();
    while (token && !step.failed) {
      step = login.step(version < 0 ? bytes(*token)
                                    : frame(version, kafka::SaslAuthenticateRequest{bytes(*token)}));
      if (step.failed) break;
      const Slice challenge = version < 0 ? without_length(step.response)
                                          : response<kafka::SaslAuthenticateResponse>(
                                                kafka::ApiKey::kSaslAuthenticate, version, step)
                                                .token;
      token = client->next(as_text(challenge.view())).value();
    }
    return step;
  }

  ManualClock clock_;
  MetricRegistry metrics_;
  auth::AccessControl access_{{.protocols = {{"KAFKA", auth::Protocol::kSasl}},
                               .mechanisms = {auth::Mechanism::kPlain, auth::Mechanism::kScramSha256},
                               .max_login_failures = 1000,
                               .login_failure_window = Millis(1000)},
                              clock_,
                              metrics_.scope("test")};
};

TEST_F(KafkaLogins, OnlyTheRightPasswordGivesASession) {
  for (const auth::Mechanism mechanism : access_.config().mechanisms) {
    for (int16_t version = -1; version <= 2; ++version) {
      const Step accepted = log_in(mechanism, version, "secret");
      ASSERT_TRUE(accepted.session) << name_of(mechanism) << version;
      EXPECT_EQ(accepted.session->principal(), "User:alice");
      EXPECT_FALSE(accepted.session->internal);

      const Step refused = log_in(mechanism, version, "wrong");
      EXPECT_TRUE(refused.failed && !refused.session);
      if (version < 0) continue;
      EXPECT_EQ(
          response<kafka::SaslAuthenticateResponse>(kafka::ApiKey::kSaslAuthenticate, version, refused).error,
          kafka::Code::kSaslAuthenticationFailed);
    }
  }
}

TEST_F(KafkaLogins, ADisabledMechanismIsRefusedWithTheEnabledOnes) {
  const Step step = connect().step(frame(1, kafka::SaslHandshakeRequest{"SCRAM-SHA-512"}));
  const auto refusal = response<kafka::SaslHandshakeResponse>(kafka::ApiKey::kSaslHandshake, 1, step);
  EXPECT_TRUE(step.failed);
  EXPECT_EQ(refusal.error, kafka::Code::kUnsupportedSaslMechanism);
  EXPECT_EQ(refusal.mechanisms, (std::vector<std::string>{"PLAIN", "SCRAM-SHA-256"}));
}

TEST_F(KafkaLogins, EveryOtherSequenceFails) {
  using namespace std::string_view_literals;
  const Slice token = frame(1, kafka::SaslAuthenticateRequest{bytes("\0alice\0secret"sv)});
  const std::vector<Slice> frames = {bytes("\0\x12\0\0\0\0\0\7\0\0"sv),
                                     frame(1, kafka::SaslHandshakeRequest{"PLAIN"}),
                                     token,
                                     frame(1, kafka::MetadataRequest()),
                                     token.sub(0, token.size() - 1),
                                     Slice()};
  std::mt19937 random(59);
  for (int round = 0; round < 500; ++round) {
    KafkaLogin login = connect();
    Step step;
    std::string sent;
    while (!step.failed && !step.session) {
      const size_t choice = random() % (round % 2 == 0 ? 3 : frames.size());
      step = login.step(frames[choice]);
      if (choice != 0 || !sent.empty()) sent += std::to_string(choice);
    }
    EXPECT_EQ(step.session.has_value(), sent == "12") << sent;
  }
}

}  // namespace
}  // namespace strom::server
