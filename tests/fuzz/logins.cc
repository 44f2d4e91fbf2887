#include "tests/fuzz/logins.h"

#include "auth/jaas.h"
#include "auth/nodes.h"
#include "auth/sasl_server.h"
#include "rpc/messages/lookup.h"
#include "rpc/messages/produce_log.h"
#include "rpc/messages/target_table.h"

namespace strom::fuzz {

namespace {

using namespace std::string_view_literals;

constexpr std::array kLoginMechanisms = {"PLAIN"sv, "SCRAM-SHA-256"sv, "SCRAM-SHA-512"sv};

// Nobody knows the password of its only user, so no input may log in.
struct LoginServer {
  LoginServer() {
    using enum auth::Mechanism;
    auth::SecurityConfig config{.protocols = {{"CLIENT", auth::Protocol::kSasl}},
                                .mechanisms = {kPlain, kScramSha256, kScramSha512},
                                .audit = true};
    access = std::make_unique<auth::AccessControl>(
        config, clock, metrics.scope("fuzz"), [](const auth::AuditEvent& event) {
          const std::string lines = event.to_text() + event.to_json();
          STROM_CHECK(!lines.contains('\n') && !lines.contains('\r'), "an audit event has a line break");
        });
    const auto accounts =
        auth::ConfiguredAccounts::derive({.general = {{"alice", auth::random_hex(16)}}}, "key");
    access->set_users(std::make_shared<auth::Users>(std::make_shared<auth::ConfiguredAccounts>(accounts),
                                                    auth::Accounts()));
  }

  ManualClock clock;
  MetricRegistry metrics;
  std::unique_ptr<auth::AccessControl> access;
};

// `$` stands for the nonce, which no input could guess.
std::string with_nonce(std::string_view text, std::string_view nonce) {
  const size_t at = text.find('$');
  if (at == std::string_view::npos) return std::string(text);
  return fmt::format("{}{}{}", text.substr(0, at), nonce, text.substr(at + 1));
}

void log_in_to_server(std::string_view mechanism, std::string_view first, std::string_view second) {
  static LoginServer server;
  server.clock.advance(std::chrono::seconds(1));
  auth::SaslServer sasl(*server.access, "CLIENT", "127.0.0.1:1");
  auto step = sasl.step(mechanism, first);
  if (step.ok() && !step->session) {
    std::string_view challenge = step->challenge;
    const std::string token = with_nonce(second, auth::take_attribute(challenge, 'r').value());
    step = sasl.step(mechanism, token);
  }
  STROM_CHECK(step.code() == ErrorCode::kAuthenticate, "a login without the password did not fail");
}

void answer_client(std::string_view mechanism, std::string_view first, std::string_view second) {
  // A high iteration count is valid, but would take the whole run.
  if (const size_t count = first.find(",i="); count != std::string_view::npos && first.size() - count > 7)
    return;
  const auto client = auth::make_sasl_client({std::string(mechanism), "alice", "secret"}).value();
  const std::string hello = client->first_token();
  const auto proof = client->next(with_nonce(first, std::string_view(hello).substr(hello.rfind('=') + 1)));
  if (!proof.ok() || !*proof) return;
  STROM_CHECK(!client->next(second).ok(), "a server without the verifier was accepted");
}

constexpr std::array kSecurityKeys = {"security.protocol.map"sv,
                                      "security.sasl.enabled.mechanisms"sv,
                                      "security.sasl.plain.credentials"sv,
                                      "security.sasl.plain.jaas.config"sv,
                                      "super.users"sv,
                                      "strom.quota.write-rate"sv};

void read_security_option(std::string_view key, std::string_view value) {
  const std::array settings = {OptionSetting{"security.protocol.map", "FLUSS:SASL", "fuzz"},
                               OptionSetting{std::string(key), std::string(value), "fuzz"}};
  const auto options = Options::from_settings(settings);
  if (!options.ok()) return;
  (void)auth::SecurityConfig::from(*options, true);
  (void)auth::DynamicSecurity::from(*options);
}

void read_access_nodes(std::string_view text) {
  const auth::Resource resource = auth::Resource::database("d");
  if (const auto acls = auth::parse_acls(resource, text); acls.ok()) {
    STROM_CHECK(auth::parse_acls(resource, auth::acls_to_json(*acls)).value() == *acls,
                "ACLs do not round-trip");
    (void)auth::AclIndex({acls->begin(), acls->end()}, true).grants({}, auth::Operation::kRead);
  }
  if (const auto account = auth::parse_account(text); account.ok()) {
    STROM_CHECK(auth::parse_account(auth::account_to_json(*account)).value() == *account,
                "a user does not round-trip");
  }
  if (const auto changes = auth::AccessChanges::parse_json(text); changes.ok()) {
    (void)changes->since({.salt_key = changes->salt_key, .sequence = 1});
  }
}

}  // namespace

void sasl_logins(ByteView input) {
  Choices choices(input);
  const bool to_server = choices.below(2) == 0;
  const std::string_view mechanism = kLoginMechanisms[choices.below(kLoginMechanisms.size())];
  const std::string_view text = as_text(choices.rest());
  const size_t split = std::min(text.find('\n'), text.size());
  (to_server ? log_in_to_server : answer_client)(mechanism, text.substr(0, split),
                                                 text.substr(std::min(split + 1, text.size())));
}

std::vector<Buffer> sasl_login_seeds() {
  const std::string proof = auth::to_base64(std::string(32, 'x'));
  return {
      seed({0, 0}, "alice\0alice\0wrong"sv), seed({0, 1}, "n,,n=alice,r=abc\nc=biws,r=$,p=" + proof),
      seed({0, 2}, "y,a=b=2Cc,n=b=2Cc,r=abc,x=1\nc=eSws,r=$,x=1,p=" + auth::to_base64(std::string(64, 'x'))),
      seed({1, 1}, "r=$more,s=c2FsdA==,i=4096\nv=" + proof)};
}

void access_documents(ByteView input) {
  Choices choices(input);
  const size_t kind = choices.below(kSecurityKeys.size() + 1);
  const std::string_view text = as_text(choices.rest());
  if (kind == kSecurityKeys.size()) return read_access_nodes(text);
  read_security_option(kSecurityKeys[kind], text);
}

std::vector<Buffer> access_document_seeds() {
  const auth::Acl acl{
      .resource = auth::Resource::database("d"), .principal = {.name = "alice"}, .host = "::1"};
  return {seed({0}, "FLUSS:mTLS,OTHER:PLAINTEXT"),
          seed({1}, "PLAIN,scram-sha-512"),
          seed({2}, "alice:a,bob:b:c"),
          seed({3}, R"(a.PlainLoginModule required user_a="x\"y" user_b='z' debug=true;)"),
          seed({4}, "User:root;ops"),
          seed({5}, "*:10mb,User:alice:unlimited"),
          seed({6}, auth::acls_to_json({acl})),
          seed({6}, auth::account_to_json(
                        {.id = 1, .verifiers = auth::make_verifiers("a", std::string(16, 's'))})),
          seed({6}, auth::AccessChanges{"key", 2, {"/strom/users/a", "/fluss-acls/TABLE/*"}}.to_json())};
}

// Authorization and the handler must see the same table.
void target_tables(ByteView input) {
  const Slice body = Slice::copy(input);
  if (const auto request = rpc::ProduceLogRequest::decode(body); request.ok()) {
    const auto target = rpc::target_table(rpc::ApiKey::kProduceLog, input);
    STROM_CHECK(target && target->table == request->table, "an append is authorized for another table");
  }
  const auto target = rpc::target_table(rpc::ApiKey::kLookup, input);
  if (const auto request = rpc::LookupRequest::decode(body); request.ok()) {
    STROM_CHECK(target && target->table == request->table &&
                    target->inserts == request->insert_if_not_exists.value_or(false),
                "a lookup is authorized as another request");
  }
}

std::vector<Buffer> target_table_seeds() {
  return {seed({}, "\x08\x01\x10\x07\x18\x64\x22\x04\x10\x00\x1a\x00\x10\x08"sv),
          seed({}, "\x08\x07\x12\x02\x10\x00\x18\x01"sv)};
}

}  // namespace strom::fuzz
