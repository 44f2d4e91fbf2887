#include "auth/access_control.h"

#include <algorithm>

namespace strom::auth {
namespace {

AuditFields with_session(const Session& session, AuditFields fields) {
  fields.insert(fields.begin(), {{"principal", session.principal()}, {"address", session.host}});
  return fields;
}

}  // namespace

AccessMetrics::AccessMetrics(const MetricScope& scope)
    : logins(scope.counter("logins", "Successful password logins.")),
      failed_logins(scope.counter("failedLogins", "Rejected logins, including those during a lockout.")),
      locked_out_logins(
          scope.counter("lockedOutLogins", "Logins rejected because of too many earlier failures.")),
      pending_logins(
          scope.gauge("pendingLogins", "Connections to SASL listeners that have not logged in yet.")),
      dropped_logins(scope.counter("droppedLogins",
                                   "Connections closed before login by the timeout, the frame size limit or "
                                   "strom.security.login.max-pending.")),
      denials(scope.counter("denials", "Operations denied for lack of a permission.")),
      suppressed_audit_events(scope.counter(
          "suppressedAuditEvents", "Denials and failed logins left out of the audit log by its rate limit.")),
      throttled_requests(scope.counter("throttledRequests", "Requests delayed by a quota.")),
      throttle_seconds(
          scope.counter("throttleSeconds", "Time by which quotas delayed requests, in seconds.")),
      acls(scope.gauge("acls", "ACL rules that this server has loaded.")),
      users(scope.gauge("storedUsers", "Users of `strom user` that this server has loaded.")) {}

AccessControl::AccessControl(SecurityConfig config, const Clock& clock, const MetricScope& metrics,
                             AuditLog::Sink audit)
    : config_(std::move(config)),
      requires_login_(config_.requires_login()),
      clock_(clock),
      metrics_(metrics),
      // No user name contains a space.
      process_login_{.user = "strom server", .password = requires_login_ ? random_hex(32) : ""},
      audit_(clock, config_.audit ? std::move(audit) : nullptr),
      users_(std::make_shared<Users>(std::make_shared<ConfiguredAccounts>(), Accounts())),
      acls_(std::make_shared<AclIndex>()),
      failures_by_user_(std::chrono::nanoseconds(config_.login_failure_window).count()),
      failures_by_host_(std::chrono::nanoseconds(config_.login_failure_window).count()) {}

void AccessControl::set_users(std::shared_ptr<const Users> users) {
  metrics_.users.set(static_cast<double>(users->stored().size()));
  const std::scoped_lock lock(mutex_);
  users_.swap(users);
  accepted_.clear();
  ++generation_;
}

void AccessControl::set_acls(std::shared_ptr<const AclIndex> acls) {
  metrics_.acls.set(static_cast<double>(acls->acls().size()));
  const std::scoped_lock lock(mutex_);
  acls_.swap(acls);
  ++generation_;
}

std::shared_ptr<const Users> AccessControl::users() const {
  const std::scoped_lock lock(mutex_);
  return users_;
}

std::shared_ptr<const AclIndex> AccessControl::acls() const {
  const std::scoped_lock lock(mutex_);
  return acls_;
}

bool AccessControl::is_super_user(const Principal& principal) const {
  return std::ranges::any_of(config_.super_users, [&](const Principal& super_user) {
    if (!config_.ignore_case) return super_user == principal;
    return to_lower(super_user.type) == to_lower(principal.type) &&
           to_lower(super_user.name) == to_lower(principal.name);
  });
}

bool AccessControl::is_unrestricted(const Session& session) const {
  return !config_.authorizer || session.internal ||
         is_super_user({session.principal_type, session.principal_name});
}

Operations AccessControl::allowed(const Session& session, const Resource& resource) const {
  if (!is_current(session)) return 0;
  return is_unrestricted(session) ? kEveryOperation : acls()->allowed(session, resource);
}

Status AccessControl::authorize(const Session& session, Operation operation, const Resource& resource,
                                std::string_view request) const {
  if (allows(session, operation, resource)) return {};
  return deny(
      session, request,
      fmt::format("{} is not authorized to {} {}, which {} requires; grant it with `strom acl grant`",
                  session.principal(), operation == Operation::kAll ? "do ALL on" : name_of(operation),
                  resource.to_string(), request),
      {{"operation", std::string(name_of(operation))},
       {"resource", fmt::format("{}:{}", name_of(resource.type), resource.name)}});
}

Error AccessControl::deny(const Session& session, std::string_view request, std::string message,
                          AuditFields fields) const {
  metrics_.denials.add();
  if (fields.empty()) fields.emplace_back("reason", message);
  fields.emplace(fields.begin(), "request", request);
  const std::string source = fmt::format("{} {}", session.host, session.principal());
  if (!audit_.write_limited(source, "access denied", with_session(session, std::move(fields)))) {
    metrics_.suppressed_audit_events.add();
  }
  return {ErrorCode::kAuthorization, std::move(message)};
}

Grants AccessControl::grants(const Session& session, Operation operation) const {
  if (!is_current(session)) return {};
  return is_unrestricted(session) ? Grants{.all = true} : acls()->grants(session, operation);
}

void AccessControl::audit(std::string_view event, const Session& session, AuditFields fields) const {
  audit_.write(event, with_session(session, std::move(fields)));
}

}  // namespace strom::auth
