// AccessControl: the users, ACLs, login limits, quotas and audit log of one server process, shared by all its
// ports. Users and ACLs are immutable snapshots that the server replaces as the metadata changes. Any thread.
// Upstream counterpart: server/authorizer/Authorizer.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <set>
#include <string_view>

#include "auth/acl_index.h"
#include "auth/audit_log.h"
#include "auth/sasl_client.h"
#include "auth/users.h"
#include "base/metrics.h"

namespace strom::auth {

struct AccessMetrics {
  explicit AccessMetrics(const MetricScope& scope);

  Counter logins;
  Counter failed_logins;
  Counter locked_out_logins;
  Gauge pending_logins;
  Counter dropped_logins;
  Counter denials;
  Counter suppressed_audit_events;
  Counter throttled_requests;
  Counter throttle_seconds;
  Gauge acls;
  Gauge users;
};

struct LoginAttempt {
  std::string_view listener;
  std::string_view peer;  // "host:port"
  std::string_view user;
};

class AccessControl {
 public:
  // It starts without users and ACLs. `clock` outlives it. `audit` is used if the configuration enables
  // auditing.
  AccessControl(SecurityConfig config, const Clock& clock, const MetricScope& metrics,
                AuditLog::Sink audit = log_audit_event);

  const SecurityConfig& config() const { return config_; }
  bool requires_login() const { return requires_login_; }
  bool authorizes() const { return config_.authorizer; }
  const AccessMetrics& metrics() const { return metrics_; }
  Quotas& quotas() { return quotas_; }

  // --- snapshots
  void set_users(std::shared_ptr<const Users> users);
  void set_acls(std::shared_ptr<const AclIndex> acls);
  std::shared_ptr<const Users> users() const;
  std::shared_ptr<const AclIndex> acls() const;
  // Grows after each change of the snapshots, so a decision may be cached under the value read before it.
  uint64_t generation() const { return generation_.load(std::memory_order_acquire); }

  // --- authentication
  // Blocks for a few milliseconds, unless this password was accepted before. kAuthenticate, with the same
  // text for an unknown user and a wrong password; kRetriableAuthenticate during a lockout. The session is
  // not internal. A `listener` that is not bound, such as "HTTP", has the users of the SASL listeners for
  // clients.
  Result<Session> log_in(std::string_view listener, std::string_view peer, std::string_view user,
                         std::string_view password);
  // The same for a mechanism that checks a proof against the user's verifier.
  Result<Session> log_in_with(const LoginAttempt& attempt, Hash hash,
                              const std::function<bool(const Verifier&)>& proves);
  // A login that failed before any password was checked.
  void record_rejected_login(const LoginAttempt& attempt, std::string_view reason);
  // The IP addresses of the registered servers. From these, and from addresses where a server has logged in,
  // internal principals are never locked out of the internal listener.
  void set_server_hosts(std::set<std::string> hosts);
  // Random credentials that only this process accepts, with PLAIN, whatever mechanisms are enabled. They are
  // internal on its internal listener.
  const ClientLogin& process_login() const { return process_login_; }
  // Whether a session that has logged in on this listener is a server of the cluster.
  bool is_internal(std::string_view listener, const Session& session) const;
  // False once the session's user was removed.
  bool is_current(const Session& session) const;

  // --- authorization
  bool is_super_user(const Principal& principal) const;
  // Internal sessions, super users, and everyone while the authorizer is disabled.
  bool is_unrestricted(const Session& session) const;
  Operations allowed(const Session& session, const Resource& resource) const;
  // Leaves no trace: for filtering lists.
  bool allows(const Session& session, Operation operation, const Resource& resource) const {
    return contains(allowed(session, resource), operation);
  }
  // kAuthorization, which is audited. `request` names what was attempted.
  Status authorize(const Session& session, Operation operation, const Resource& resource,
                   std::string_view request) const;
  // Audits and counts a denial. Returns kAuthorization with `message`.
  Error deny(const Session& session, std::string_view request, std::string message,
             AuditFields fields = {}) const;
  Grants grants(const Session& session, Operation operation) const;

  // Writes an event with the session's principal and address.
  void audit(std::string_view event, const Session& session, AuditFields fields) const;

 private:
  std::string_view users_listener(const Users& users, const LoginAttempt& attempt) const;
  bool is_locked_out(const std::string& host, std::string_view user);
  bool is_server_host(const std::string& host) const;
  void add_proven_host(const std::string& host);
  void count_failure(const std::string& host, std::string_view user);
  bool matches_password(std::string_view user, const Verifier& verifier, std::string_view password);

  const SecurityConfig config_;
  const bool requires_login_;
  const Clock& clock_;
  const AccessMetrics metrics_;
  const ClientLogin process_login_;
  mutable AuditLog audit_;
  Quotas quotas_;
  std::atomic<uint64_t> generation_ = 1;

  mutable std::mutex mutex_;  // for all below
  std::shared_ptr<const Users> users_;
  std::shared_ptr<const AclIndex> acls_;
  EventCounts failures_by_user_;  // and host
  EventCounts failures_by_host_;
  std::set<std::string> server_hosts_;
  std::set<std::string> proven_hosts_;  // behind NAT, a server's connections come from another address
  std::map<std::string, std::string, std::less<>>
      accepted_;  // by user: a keyed hash of verifier and password
};

}  // namespace strom::auth
