// STROM_ALTER_USER and STROM_LIST_USERS: the users of `strom user`. Both work without a SASL listener too, so
// that users can be created before logins are required.
#include <cstring>

#include "auth/kafka_permissions.h"
#include "rpc/acl_messages.h"
#include "rpc/typed.h"
#include "server/access/access_changes.h"
#include "server/access/at_home.h"
#include "server/core/handlers.h"

namespace strom::server {

using async::Task;
using rpc::UserAction;

namespace {

constexpr size_t kMaxStoredUsers = 10'000;

struct UserChange {
  std::string name;
  UserAction action = UserAction::kCreate;
  auth::Verifiers verifiers = {};
  bool lenient = false;
  int64_t now_ms = 0;
  std::vector<auth::Hash> removed = {};
};

Result<UserChange> read_user_change(const proto::AlterUserRequest& request, int64_t now_ms) {
  STROM_TRY(auth::validate_user_name(request.name()));
  if (request.action() < 0 || request.action() > static_cast<int32_t>(UserAction::kChangeVerifiers)) {
    return make_error(
        ErrorCode::kInvalidConfig,
        "invalid action {}; valid values: 0 (create), 1 (set password), 2 (drop), 3 (change verifiers)",
        request.action());
  }
  UserChange change{.name = request.name(),
                    .action = UserAction(request.action()),
                    .lenient = request.lenient(),
                    .now_ms = now_ms};
  if (change.action == UserAction::kChangeVerifiers) {
    change.verifiers = STROM_TRY(rpc::read_imported_verifiers(request));
    for (const auto scram : {auth::Mechanism::kScramSha256, auth::Mechanism::kScramSha512}) {
      const auto& names = request.removed_mechanisms();
      if (std::find(names.begin(), names.end(), name_of(scram)) != names.end())
        change.removed.push_back(hash_of(scram));
    }
  } else if (change.action != UserAction::kDrop) {
    change.verifiers = STROM_TRY(rpc::read_verifiers(request));
  }
  return change;
}

Status authorize_user_change(const auth::AccessControl& access, const auth::Session& session,
                             const UserChange& change) {
  const std::string_view request = rpc::api_name(rpc::ApiKey::kAlterUser);
  const bool own = session.account && session.principal_name == change.name && access.is_current(session);
  if (own && change.action == UserAction::kSetPassword) return {};
  STROM_TRY(access.authorize(session, auth::Operation::kAll, auth::Resource::cluster(), request));
  return auth::authorize_credentials_change(access, session, change.name, request);
}

// Positive, and exact in JSON tools.
int64_t new_account_id() {
  uint64_t bits = 0;
  std::memcpy(&bits, auth::random_bytes(sizeof bits).data(), sizeof bits);
  return static_cast<int64_t>(bits >> 12) + 1;
}

auth::Verifiers changed_verifiers(auth::Verifiers verifiers, const UserChange& change) {
  for (const auth::Hash hash : change.removed) verifiers[static_cast<size_t>(hash)] = {};
  for (size_t i = 0; i < verifiers.size(); ++i) {
    if (!change.verifiers[i].absent()) verifiers[i] = change.verifiers[i];
  }
  return verifiers;
}

Result<AccessStore::Edits> plan_user_change(const auth::Users& users, const UserChange& change) {
  const auto stored = users.stored().find(change.name);
  const bool exists = stored != users.stored().end();
  const bool configured = users.is_configured(change.name);
  const std::string path = auth::user_path(change.name);
  if (change.action == UserAction::kDrop && exists) return AccessStore::Edits{{path, std::nullopt}};
  if (change.action == UserAction::kCreate && (exists || configured) && change.lenient)
    return AccessStore::Edits();
  if (configured) {
    const bool from_file = users.configured().everywhere.contains(change.name);
    return make_error(
        ErrorCode::kInvalidConfig, "user {} is defined in the server configuration; {}", change.name,
        from_file ? "edit the file in strom.security.admin.password-file and restart the servers"
                  : "change security.sasl.plain.credentials or the JAAS option in the servers' files and "
                    "restart them");
  }
  if (change.action != UserAction::kCreate && change.action != UserAction::kChangeVerifiers && !exists) {
    if (change.action == UserAction::kDrop && change.lenient) return AccessStore::Edits();
    return make_error(ErrorCode::kInvalidConfig, "user {} does not exist; `strom user list` shows the users",
                      change.name);
  }
  if (change.action == UserAction::kCreate && exists) {
    return make_error(ErrorCode::kInvalidConfig,
                      "user {} already exists; `strom user passwd` changes the password", change.name);
  }
  if (!exists && users.stored().size() >= kMaxStoredUsers) {
    return make_error(ErrorCode::kInvalidConfig, "the cluster has {} users, which is the limit; drop some",
                      users.stored().size());
  }
  auth::Account account =
      exists ? stored->second : auth::Account{.id = new_account_id(), .created_ms = change.now_ms};
  account.modified_ms = change.now_ms;
  account.verifiers = changed_verifiers(account.verifiers, change);
  if (account.verifiers == auth::Verifiers())
    return exists ? AccessStore::Edits{{path, std::nullopt}} : AccessStore::Edits();
  return AccessStore::Edits{{path, auth::account_to_json(account)}};
}

Task<Result<proto::AlterUserResponse>> alter_user(Services& services, rpc::RequestContext context,
                                                  proto::AlterUserRequest request) {
  constexpr std::array<std::string_view, 4> kEvents = {"user created", "password changed", "user dropped",
                                                       "password changed"};
  const auth::AccessControl& access = *services.facts().access;
  const UserChange change = STROM_CO_TRY(read_user_change(request, services.now().value));
  STROM_CO_TRY(authorize_user_change(access, context.connection->session, change));
  if (change.action == UserAction::kChangeVerifiers) STROM_CO_TRY(co_await require_kafka_acls(services));
  bool planned = false;
  const Status outcome = co_await change_access(services, [&] {
    auto edits = plan_user_change(*access.users(), change);
    planned = edits.ok() && !edits->empty();
    return edits;
  });
  if (planned)
    audit_user_change(access, context, kEvents.at(static_cast<size_t>(change.action)), change.name, outcome);
  if (!outcome.ok()) co_return outcome.error();
  co_return proto::AlterUserResponse();
}

Task<Result<proto::ListUsersResponse>> list_users(Services& services) {
  const auth::AccessControl& access = *services.facts().access;
  STROM_CO_TRY(co_await refresh_access(services));
  const auto users = access.users();
  std::map<std::string, proto::PbUser> by_name;
  for (const auto& [name, account] : users->stored()) {
    by_name[name].set_created_ms(account.created_ms);
    by_name[name].set_modified_ms(account.modified_ms);
  }
  const auto add_configured = [&by_name](const auth::Accounts& accounts) {
    for (const auto& [name, account] : accounts) by_name[name].set_configured(true);
  };
  add_configured(users->configured().general);
  add_configured(users->configured().everywhere);
  for (const auto& [listener, accounts] : users->configured().by_listener) add_configured(accounts);
  proto::ListUsersResponse response;
  for (auto& [name, user] : by_name) {
    user.set_name(name);
    user.set_super_user(access.is_super_user({.name = name}));
    *response.add_users() = std::move(user);
  }
  co_return response;
}

}  // namespace

void serve_list_users(rpc::Dispatcher& dispatcher, Services& services) {
  rpc::serve<rpc::ApiKey::kListUsers>(
      dispatcher, [&services](const rpc::RequestContext&, const proto::ListUsersRequest&) {
        return list_users(services);
      });
}

void serve_alter_user(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with<rpc::ApiKey::kAlterUser>(dispatcher, services, alter_user);
}

}  // namespace strom::server
