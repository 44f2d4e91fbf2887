#include "auth/lockout.h"

#include <algorithm>
#include <optional>

#include "auth/jaas.h"
#include "auth/security_config.h"

namespace strom::auth {
namespace {

const Passwords& passwords_on(const ConfiguredPasswords& passwords, const std::string& listener) {
  const auto own = passwords.by_listener.find(listener);
  return own == passwords.by_listener.end() ? passwords.general : own->second;
}

std::optional<std::string> configured_password(const Passwords& passwords, const std::string& user) {
  const auto found = passwords.find(user);
  return found == passwords.end() ? std::nullopt : std::optional(found->second);
}

// The `username` or `password` with which this server logs in to the others.
std::string own_credential(const Options& options, const std::string& name) {
  const auto setting = [&options](const std::string& suffix) {
    const auto found = options.settings().find("client.security.sasl." + suffix);
    return found == options.settings().end() ? std::string() : found->second.value;
  };
  auto jaas = parse_jaas(setting("jaas.config"));
  return jaas.ok() ? (*jaas)[name] : setting(name);
}

Status check_server_logins(const Options& options, const SecurityConfig& config, const Passwords& before,
                           const Passwords& after) {
  for (const Principal& server : config.internal_principals) {
    const auto old_password = configured_password(before, server.name);
    const auto new_password = configured_password(after, server.name);
    if (old_password == new_password) continue;
    bool breaks = old_password.has_value();
    if (server.name == own_credential(options, "username")) {
      // A wrong entry may be repaired or removed, and a new one must not hide a stored user.
      const std::string own = own_credential(options, "password");
      breaks = new_password ? new_password != own : old_password == own;
    }
    if (!breaks) continue;
    return make_error(
        ErrorCode::kInvalidConfig,
        "the change would remove or alter the login of {}, which the servers use; a new value of "
        "security.sasl.plain.credentials replaces the whole list, so keep that entry, or add users "
        "with `strom user create`",
        server.name);
  }
  return {};
}

bool defines_super_user(const SecurityConfig& config, const ConfiguredPasswords& passwords) {
  const auto folded = [&config](const std::string& text) {
    return config.ignore_case ? to_lower(text) : text;
  };
  for (const auto& [listener, protocol] : config.protocols) {
    if (protocol != Protocol::kSasl) continue;
    for (const auto& entry : passwords_on(passwords, listener)) {
      const auto matches = [&](const Principal& super_user) {
        return folded(super_user.type) == folded("User") && folded(super_user.name) == folded(entry.first);
      };
      if (std::ranges::any_of(config.super_users, matches)) return true;
    }
  }
  return false;
}

}  // namespace

Status check_no_lockout(const Options& before, const Options& after) {
  const ConfiguredPasswords next = STROM_TRY(DynamicSecurity::from(after)).passwords;
  const auto previous = DynamicSecurity::from(before);
  if (!previous.ok() || previous->passwords == next) return {};
  const SecurityConfig config = STROM_TRY(SecurityConfig::from(after, /*standalone=*/true));
  if (const std::string& internal = config.internal_listener; config.protocol(internal) == Protocol::kSasl) {
    STROM_TRY(check_server_logins(after, config, passwords_on(previous->passwords, internal),
                                  passwords_on(next, internal)));
  }
  if (!config.authorizer || !after.get(option::kAdminPasswordFile).empty()) return {};
  if (!defines_super_user(config, previous->passwords) || defines_super_user(config, next)) return {};
  return make_error(
      ErrorCode::kInvalidConfig,
      "the change would remove the last super user from security.sasl.plain.credentials; keep that "
      "entry, or set strom.security.admin.password-file first");
}

}  // namespace strom::auth
