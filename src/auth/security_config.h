// The security options of a server, parsed and checked against each other. Pure; any thread.
// Upstream counterparts: AuthenticationFactory, FlussProtocolPlugin, AuthorizerLoader.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "auth/acl.h"
#include "auth/quotas.h"
#include "auth/scram.h"
#include "base/clock.h"
#include "base/options.h"

namespace strom::auth {

inline constexpr std::string_view kAdminUser = "admin";  // of strom.security.admin.password-file

enum class Protocol : uint8_t { kPlaintext, kSasl, kMutualTls };

using Passwords = std::map<std::string, std::string>;  // by user

// The users that the options define.
struct ConfiguredPasswords {
  Passwords general = {};
  std::map<std::string, Passwords> by_listener = {};  // each replaces `general` on its listener
  Passwords everywhere = {};                          // valid on every listener

  friend bool operator==(const ConfiguredPasswords&, const ConfiguredPasswords&) = default;
};

// What can change while the server runs.
struct DynamicSecurity {
  ConfiguredPasswords passwords;
  QuotaRates write_rates;
  QuotaRates read_rates;

  // kInvalidConfig. No error contains a password.
  static Result<DynamicSecurity> from(const Options& options);
};

struct SecurityConfig {
  std::map<std::string, Protocol, std::less<>> protocols = {};  // of every bound listener
  std::string internal_listener = {};                           // empty if none is bound
  std::vector<Mechanism> mechanisms = {};
  bool authorizer = false;
  bool ignore_case = false;
  std::vector<Principal> super_users = {};
  std::vector<Principal> internal_principals = {};
  int32_t max_login_failures = 0;
  Millis login_failure_window{0};
  bool audit = false;
  // Risks that do not prevent startup, as log lines.
  std::vector<std::string> warnings = {};

  // `standalone`: the process has no other servers to talk to. kInvalidConfig for a configuration that cannot
  // work, or that would silently protect nothing.
  static Result<SecurityConfig> from(const Options& options, bool standalone);

  Protocol protocol(std::string_view listener) const;
  bool requires_login() const;
};

// Appends the `user:password` entries of `change` to a value of security.sasl.plain.credentials, or removes
// the users that it names.
Result<std::string> change_credentials(std::string_view current, std::string_view change, bool append);

}  // namespace strom::auth
