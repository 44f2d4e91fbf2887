// The authentication half of AccessControl.
#include <algorithm>

#include "auth/access_control.h"
#include "base/display_text.h"
#include "base/quantity.h"

namespace strom::auth {
namespace {

// An address is locked out after so many times the failures that lock out one user.
constexpr int64_t kHostFailureFactor = 10;
constexpr size_t kMaxProvenHosts = 4096;

std::string failure_key(const std::string& host, std::string_view user) {
  return fmt::format("{} {}", host, user.substr(0, kMaxUserNameBytes + 1));
}

}  // namespace

Result<Session> AccessControl::log_in(std::string_view listener, std::string_view peer, std::string_view user,
                                      std::string_view password) {
  if (requires_login_ && user == process_login_.user &&
      equal_in_constant_time(password, process_login_.password)) {
    return Session{.principal_name = process_login_.user, .principal_type = "Server", .host = host_of(peer)};
  }
  const LoginAttempt attempt{listener, peer, user};
  const std::shared_ptr<const Users> known = users();
  const Account* account = known->find(users_listener(*known, attempt), user);
  const bool lacks_first = account != nullptr && account->verifiers.front().absent();
  return log_in_with(attempt, lacks_first ? Hash::kSha512 : Hash::kSha256,
                     [&](const Verifier& verifier) { return matches_password(user, verifier, password); });
}

Result<Session> AccessControl::log_in_with(const LoginAttempt& attempt, Hash hash,
                                           const std::function<bool(const Verifier&)>& proves) {
  std::string host = host_of(attempt.peer);
  // A client at a server's address, such as one of Flight SQL, must not lock the server out of the internal
  // listener by guessing its password on another one.
  const bool server = is_internal(attempt.listener, {.principal_name = std::string(attempt.user)});
  const std::string source = server ? host + " internal" : host;
  if (!(server && is_server_host(host)) && is_locked_out(source, attempt.user)) {
    metrics_.locked_out_logins.add();
    record_rejected_login(attempt, "locked out");
    const std::scoped_lock lock(mutex_);
    const bool whole_host = failures_by_host_.count(source, clock_.monotonic_ns()) >=
                            config_.max_login_failures * kHostFailureFactor;
    return make_error(ErrorCode::kRetriableAuthenticate,
                      "authentication failed: too many failed logins {}from {}; retry in {}",
                      whole_host ? "" : fmt::format("for user '{}' ", excerpt(attempt.user)), host,
                      format_duration(config_.login_failure_window));
  }
  const std::shared_ptr<const Users> known = users();
  const std::string_view listener = users_listener(*known, attempt);
  const Account* account = known->find(listener, attempt.user);
  const bool succeeded = proves(known->verifier(listener, attempt.user, hash)) && account != nullptr;
  if (!succeeded) {
    count_failure(source, attempt.user);
    record_rejected_login(attempt, account == nullptr ? "unknown user" : "wrong password");
    return make_error(ErrorCode::kAuthenticate, "authentication failed: invalid user name or password");
  }
  metrics_.logins.add();
  if (server) add_proven_host(host);
  return Session{
      .principal_name = std::string(attempt.user), .host = std::move(host), .account = account->id};
}

void AccessControl::set_server_hosts(std::set<std::string> hosts) {
  const std::scoped_lock lock(mutex_);
  server_hosts_ = std::move(hosts);
}

bool AccessControl::is_server_host(const std::string& host) const {
  const std::scoped_lock lock(mutex_);
  return server_hosts_.contains(host) || proven_hosts_.contains(host);
}

void AccessControl::add_proven_host(const std::string& host) {
  const std::scoped_lock lock(mutex_);
  if (proven_hosts_.size() >= kMaxProvenHosts) proven_hosts_.clear();
  proven_hosts_.insert(host);
}

// The listener whose users apply to the attempt.
std::string_view AccessControl::users_listener(const Users& users, const LoginAttempt& attempt) const {
  if (config_.protocols.contains(attempt.listener)) return attempt.listener;
  std::string_view result = config_.internal_listener;
  for (const auto& [name, protocol] : config_.protocols) {
    if (protocol != Protocol::kSasl || name == config_.internal_listener) continue;
    result = name;
    if (users.find(name, attempt.user) != nullptr) break;
  }
  return result;
}

bool AccessControl::matches_password(std::string_view user, const Verifier& verifier,
                                     std::string_view password) {
  // HMAC pads its key with NULs, so PBKDF2 alone would accept the password with NULs appended.
  if (!validate_password(password).ok()) return false;
  const std::string fingerprint =
      hmac(Hash::kSha256, process_login_.password, verifier.stored_key + std::string(password));
  {
    const std::scoped_lock lock(mutex_);
    const auto accepted = accepted_.find(user);
    if (accepted != accepted_.end() && equal_in_constant_time(accepted->second, fingerprint)) return true;
  }
  const Hash hash = verifier.stored_key.size() == digest_size(Hash::kSha256) ? Hash::kSha256 : Hash::kSha512;
  const ScramKeys keys = derive_keys(hash, password, verifier.salt, verifier.iterations);
  if (!equal_in_constant_time(keys.verifier.stored_key, verifier.stored_key)) return false;
  const std::scoped_lock lock(mutex_);
  accepted_[std::string(user)] = fingerprint;
  return true;
}

bool AccessControl::is_locked_out(const std::string& host, std::string_view user) {
  const int64_t limit = config_.max_login_failures;
  if (limit == 0) return false;
  // Clients that share a server's address must not cut it off by guessing other users' passwords.
  const bool server =
      std::ranges::count(config_.internal_principals, Principal{.name = std::string(user)}) > 0;
  const std::scoped_lock lock(mutex_);
  const int64_t now_ns = clock_.monotonic_ns();
  return failures_by_user_.count(failure_key(host, user), now_ns) >= limit ||
         (!server && failures_by_host_.count(host, now_ns) >= limit * kHostFailureFactor);
}

// A success does not reset the counts: a busy client at the same address would hide one that guesses.
void AccessControl::count_failure(const std::string& host, std::string_view user) {
  const std::scoped_lock lock(mutex_);
  const int64_t now_ns = clock_.monotonic_ns();
  failures_by_user_.add(failure_key(host, user), now_ns);
  failures_by_host_.add(host, now_ns);
}

void AccessControl::record_rejected_login(const LoginAttempt& attempt, std::string_view reason) {
  metrics_.failed_logins.add();
  const std::string host = host_of(attempt.peer);
  AuditFields fields = {{"user", std::string(attempt.user)},
                        {"address", host},
                        {"listener", std::string(attempt.listener)},
                        {"reason", std::string(reason)}};
  if (!audit_.write_limited(host, "login failed", std::move(fields))) metrics_.suppressed_audit_events.add();
}

bool AccessControl::is_internal(std::string_view listener, const Session& session) const {
  if (listener != config_.internal_listener) return false;
  if (session.principal_type == "Server" && session.principal_name == process_login_.user) return true;
  return std::ranges::count(config_.internal_principals,
                            Principal{session.principal_type, session.principal_name}) > 0;
}

bool AccessControl::is_current(const Session& session) const {
  return !session.account || users()->has_account(session.principal_name, *session.account);
}

}  // namespace strom::auth
