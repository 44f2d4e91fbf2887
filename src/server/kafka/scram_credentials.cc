// DescribeUserScramCredentials and AlterUserScramCredentials, over the users of `strom user`. As in Kafka, a
// user's two mechanisms are independent.
#include "kafka/messages/scram_credentials.h"

#include <map>

#include "auth/kafka_permissions.h"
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
using kafka::AlterUserScramCredentialsRequest;
using kafka::AlterUserScramCredentialsResponse;
using kafka::DescribeUserScramCredentialsResponse;

namespace {

// Returns the users who can log in on the client's listener, or could if it used SASL.
std::map<std::string, int> all_scram_users(const KafkaCall& call, const auth::Users& users) {
  std::map<std::string, int> names;
  const auto add = [&](const auth::Accounts& accounts) {
    for (const auto& [name, account] : accounts) {
      if (users.find(call.listener(), name) != nullptr) names[name] = 1;
    }
  };
  add(users.stored());
  add(users.configured().general);
  add(users.configured().everywhere);
  for (const auto& [listener, accounts] : users.configured().by_listener) add(accounts);
  return names;
}

DescribeUserScramCredentialsResponse::User describe_scram_user(const std::string& name,
                                                               const auth::Account* account, int mentions) {
  DescribeUserScramCredentialsResponse::User user{.name = name};
  if (mentions > 1) {
    set_admin_outcome(user, kafka::error(kafka::Code::kDuplicateResource, "duplicate user in the request"));
  } else if (account == nullptr) {
    set_admin_outcome(user, kafka::error(kafka::Code::kResourceNotFound, "user not found"));
  } else {
    for (const auto& [number, hash] : {std::pair{kafka::kScramSha256Mechanism, auth::Hash::kSha256},
                                       std::pair{kafka::kScramSha512Mechanism, auth::Hash::kSha512}}) {
      const auth::Verifier& verifier = account->verifiers[static_cast<size_t>(hash)];
      if (!verifier.absent()) user.credentials.push_back({number, verifier.iterations});
    }
  }
  return user;
}

Task<Status> begin_scram_request(const KafkaCall& call) {
  STROM_CO_TRY(call.authorize_request());
  co_return co_await refresh_access(call.services());
}

Task<Result<DescribeUserScramCredentialsResponse>> handle_describe_scram_credentials(
    KafkaCall call, kafka::DescribeUserScramCredentialsRequest request) {
  STROM_CO_TRY(co_await begin_admin_request(call, request.users ? request.users->size() : 0));
  const Status allowed = co_await begin_scram_request(call);
  const auto users = call.access().users();
  std::map<std::string, int> mentions;
  if (request.users) {
    for (const auto& user : *request.users) ++mentions[user.name];
  }
  if (mentions.empty() && allowed.ok()) mentions = all_scram_users(call, *users);
  DescribeUserScramCredentialsResponse response;
  set_admin_outcome(response, allowed);
  for (const auto& [name, count] : mentions) {
    if (allowed.ok()) {
      response.users.push_back(describe_scram_user(name, users->find(call.listener(), name), count));
    } else {
      response.users.push_back({name, response.error, response.message});
    }
  }
  co_return response;
}

Result<auth::Mechanism> scram_mechanism_of(int8_t number) {
  if (number == kafka::kScramSha256Mechanism) return auth::Mechanism::kScramSha256;
  if (number == kafka::kScramSha512Mechanism) return auth::Mechanism::kScramSha512;
  return kafka::error(kafka::Code::kUnsupportedSaslMechanism,
                      "invalid mechanism {}; valid values: 1 (SCRAM-SHA-256), 2 (SCRAM-SHA-512)",
                      int{number});
}

Result<proto::AlterUserRequest> verifier_change(const std::string& name) {
  STROM_TRY(auth::validate_user_name(name));
  proto::AlterUserRequest change;
  change.set_name(name);
  change.set_action(static_cast<int32_t>(rpc::UserAction::kChangeVerifiers));
  return change;
}

Result<proto::AlterUserRequest> verifier_change(const AlterUserScramCredentialsRequest::Deletion& deletion) {
  proto::AlterUserRequest change = STROM_TRY(verifier_change(deletion.name));
  const auth::Mechanism mechanism = STROM_TRY(scram_mechanism_of(deletion.mechanism));
  change.add_removed_mechanisms(std::string(name_of(mechanism)));
  return change;
}

Result<proto::AlterUserRequest> verifier_change(
    const AlterUserScramCredentialsRequest::Upsertion& upsertion) {
  proto::AlterUserRequest change = STROM_TRY(verifier_change(upsertion.name));
  const auth::Mechanism mechanism = STROM_TRY(scram_mechanism_of(upsertion.mechanism));
  const auth::Hash hash = auth::hash_of(mechanism);
  if (upsertion.salted_password.size() != auth::digest_size(hash)) {
    return make_error(ErrorCode::kInvalidConfig, "the salted password has {} bytes; expected {} for {}",
                      upsertion.salted_password.size(), auth::digest_size(hash), name_of(mechanism));
  }
  auth::Verifiers verifiers;
  auth::Verifier& verifier = verifiers[static_cast<size_t>(hash)];
  verifier = auth::keys_of(hash, as_text(upsertion.salted_password.view()),
                           std::string(as_text(upsertion.salt.view())), upsertion.iterations)
                 .verifier;
  STROM_TRY(verifier.validate_imported(hash));
  rpc::write_verifiers(verifiers, change);
  return change;
}

// Returns the audit event of a change.
Result<std::string_view> check_verifier_change(const auth::Users& users,
                                               const proto::AlterUserRequest& change) {
  const auto stored = users.stored().find(change.name());
  const bool exists = stored != users.stored().end();
  if (users.is_configured(change.name())) {
    return make_error(ErrorCode::kInvalidConfig,
                      "user {} is defined in the server configuration; change it there", change.name());
  }
  if (change.removed_mechanisms().empty())
    return std::string_view(exists ? "password changed" : "user created");
  const std::string& mechanism = change.removed_mechanisms(0);
  const auto removed = static_cast<size_t>(
      auth::hash_of(auth::find_mechanism(mechanism).value_or(auth::Mechanism::kScramSha256)));
  if (!exists || stored->second.verifiers[removed].absent())
    return kafka::error(kafka::Code::kResourceNotFound, "user {} has no credential for {}", change.name(),
                        mechanism);
  return std::string_view(stored->second.verifiers[1 - removed].absent() ? "user dropped"
                                                                         : "password changed");
}

Task<Status> apply_verifier_change(const KafkaCall& call, proto::AlterUserRequest change) {
  const std::string name = change.name();
  if (Status allowed = auth::authorize_credentials_change(call.access(), call.session(), name,
                                                          "Kafka AlterUserScramCredentials");
      !allowed.ok()) {
    co_return Error{kafka::embed(kafka::Code::kClusterAuthorizationFailed), allowed.error().message};
  }
  const std::string_view event = STROM_CO_TRY(check_verifier_change(*call.access().users(), change));
  const auto altered = co_await rpc::call<rpc::ApiKey::kAlterUser>(call.shard.coordinator(),
                                                                   std::move(change), call.context.deadline);
  Status outcome = altered.ok() ? Status() : Status(altered.error());
  audit_user_change(call.access(), call.context, event, name, outcome);
  co_return outcome;
}

Task<Result<AlterUserScramCredentialsResponse>> handle_alter_scram_credentials(
    KafkaCall call, AlterUserScramCredentialsRequest request) {
  STROM_CO_TRY(co_await begin_admin_request(call, request.deletions.size() + request.upsertions.size()));
  const Status allowed = co_await begin_scram_request(call);
  std::map<std::string, Result<proto::AlterUserRequest>> changes;
  const auto add = [&](const auto& one) {
    if (!allowed.ok()) {
      changes.emplace(one.name, allowed.error());
    } else if (const auto [entry, is_first] = changes.emplace(one.name, verifier_change(one));
               !is_first && entry->second.ok()) {
      entry->second =
          kafka::error(kafka::Code::kDuplicateResource,
                       "duplicate user in the request; change one credential of a user at a time");
    }
  };
  std::ranges::for_each(request.deletions, add);
  std::ranges::for_each(request.upsertions, add);
  AlterUserScramCredentialsResponse response;
  for (auto& [name, change] : changes) {
    Status outcome;
    if (change.ok()) {
      outcome = co_await apply_verifier_change(call, *std::move(change));
    } else {
      outcome = change.error();
    }
    auto& user = response.users.emplace_back();
    user.name = name;
    set_admin_outcome(user, outcome);
    if (outcome.code() == ErrorCode::kInvalidConfig) user.error = kafka::Code::kUnacceptableCredential;
    co_await rpc::Yield{call.services().loop()};
  }
  // After a failure, the watch brings the changes.
  if (allowed.ok()) (void)co_await refresh_access(call.services());
  co_return response;
}

}  // namespace

void serve_kafka_scram_credentials(KafkaShard& shard) {
  shard.dispatcher.on<kafka::DescribeUserScramCredentialsRequest>(handle_describe_scram_credentials);
  shard.dispatcher.on<AlterUserScramCredentialsRequest>(handle_alter_scram_credentials);
}

}  // namespace strom::server
