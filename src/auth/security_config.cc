#include "auth/security_config.h"

#include <algorithm>

#include <fmt/ranges.h>

#include "auth/jaas.h"
#include "auth/loopback.h"
#include "auth/users.h"
#include "base/display_text.h"

namespace strom::auth {
namespace {

template <class T>
std::string_view option_key(Option<T> option) {
  return option_rows()[option.row].key;
}

template <class T>
Result<T> naming_option(std::string_view key, Result<T> result) {
  if (result.ok()) return result;
  return make_error(ErrorCode::kInvalidConfig, "{}: {}", key, result.error().message);
}

std::string_view raw_setting(const Options& options, const std::string& key) {
  const auto found = options.settings().find(key);
  return found == options.settings().end() ? std::string_view() : trim(found->second.value);
}

std::vector<std::string_view> list_entries(std::string_view text, char separator) {
  std::vector<std::string_view> entries = split(text, separator);
  std::erase(entries, std::string_view());
  return entries;
}

Result<Passwords> parse_credentials(std::string_view text) {
  Passwords passwords;
  size_t number = 0;
  for (const std::string_view entry : list_entries(text, ',')) {
    ++number;
    const size_t colon = entry.find(':');
    const std::string_view user = trim(entry.substr(0, colon));
    const std::string_view password = colon == std::string_view::npos ? "" : trim(entry.substr(colon + 1));
    if (!validate_user_name(user).ok() || !validate_password(password).ok()) {
      return make_error(ErrorCode::kInvalidConfig,
                        "entry {} is invalid; expected user:password, without a comma in the password",
                        number);
    }
    if (!passwords.emplace(user, password).second) {
      return make_error(ErrorCode::kInvalidConfig, "duplicate user {}", user);
    }
  }
  return passwords;
}

Result<Passwords> parse_jaas_users(std::string_view text) {
  constexpr std::string_view kPrefix = "user_";
  Passwords passwords;
  if (trim(text).empty()) return passwords;
  const auto entry = STROM_TRY(parse_jaas(text));
  for (const auto& [key, password] : entry) {
    if (!key.starts_with(kPrefix)) continue;
    const std::string user = key.substr(kPrefix.size());
    STROM_TRY(validate_user_name(user));
    STROM_TRY(naming_option("user " + user, validate_password(password)));
    passwords[user] = password;
  }
  return passwords;
}

Result<std::vector<Principal>> parse_principals(const Options& options, Option<std::string> option) {
  std::vector<Principal> principals;
  for (const std::string_view entry : list_entries(options.get(option), ';')) {
    Principal principal = STROM_TRY(naming_option(option_key(option), Principal::parse(entry)));
    if (principal.name == kWildcard || principal.name.contains(",User:")) {
      return make_error(ErrorCode::kInvalidConfig,
                        "{}: invalid entry '{}'; expected single principals separated by semicolons, such as "
                        "User:root;User:ops",
                        option_key(option), excerpt(entry));
    }
    principals.push_back(std::move(principal));
  }
  return principals;
}

Status read_protocols(const Options& options, SecurityConfig& config) {
  static const std::map<std::string, Protocol> kProtocols = {
      {"plaintext", Protocol::kPlaintext}, {"sasl", Protocol::kSasl}, {"mtls", Protocol::kMutualTls}};
  for (const Listener& listener : options.get(option::kBindListeners)) {
    config.protocols[listener.name] = Protocol::kPlaintext;
    if (listener.name == options.get(option::kInternalListenerName)) config.internal_listener = listener.name;
  }
  for (const std::string_view entry : list_entries(options.get(option::kSecurityProtocolMap), ',')) {
    const std::vector<std::string_view> parts = split(entry, ':');
    const auto protocol = parts.size() == 2 ? kProtocols.find(to_lower(parts[1])) : kProtocols.end();
    if (protocol == kProtocols.end()) {
      return make_error(
          ErrorCode::kInvalidConfig,
          "security.protocol.map: invalid entry '{}'; expected LISTENER:PLAINTEXT, LISTENER:SASL or "
          "LISTENER:mTLS",
          excerpt(entry));
    }
    const auto listener = config.protocols.find(parts[0]);
    if (listener != config.protocols.end()) {
      listener->second = protocol->second;
    } else if (protocol->second != Protocol::kPlaintext) {
      // A misspelled name would leave the listener open.
      return make_error(
          ErrorCode::kInvalidConfig,
          "security.protocol.map names the listener {}, which is not in bind.listeners; correct or "
          "remove the entry",
          excerpt(parts[0]));
    }
  }
  return {};
}

Status read_mechanisms(const Options& options, SecurityConfig& config) {
  std::string text = options.get(option::kSaslMechanisms);
  std::ranges::replace_if(text, [](char c) { return c == ';' || c == '[' || c == ']'; }, ',');
  for (const std::string_view name : list_entries(text, ',')) {
    const auto mechanism = find_mechanism(name);
    if (!mechanism) {
      return make_error(ErrorCode::kInvalidConfig,
                        "security.sasl.enabled.mechanisms: '{}' is not supported; valid values: PLAIN, "
                        "SCRAM-SHA-256, SCRAM-SHA-512",
                        excerpt(name));
    }
    config.mechanisms.push_back(*mechanism);
  }
  if (!config.mechanisms.empty()) return {};
  return make_error(
      ErrorCode::kInvalidConfig,
      "security.sasl.enabled.mechanisms is empty; expected at least one of PLAIN, SCRAM-SHA-256, "
      "SCRAM-SHA-512");
}

// The user as which this server logs in to the others; empty if there is none.
Result<std::string> own_user(const Options& options) {
  const std::string jaas_key = "client.security.sasl.jaas.config";
  const std::string_view jaas = raw_setting(options, jaas_key);
  if (jaas.empty()) return std::string(raw_setting(options, "client.security.sasl.username"));
  return STROM_TRY(naming_option(jaas_key, parse_jaas(jaas)))["username"];
}

Status read_internal_principals(const Options& options, bool standalone, SecurityConfig& config) {
  config.internal_principals = STROM_TRY(parse_principals(options, option::kInternalPrincipals));
  const Protocol protocol = config.protocol(config.internal_listener);
  if (protocol == Protocol::kPlaintext) {
    if (config.internal_principals.empty()) return {};
    return make_error(
        ErrorCode::kInvalidConfig,
        "strom.internal.principals is set, but the internal listener has no login; set it to SASL or "
        "mTLS in security.protocol.map");
  }
  if (config.internal_principals.empty() && protocol == Protocol::kSasl) {
    std::string user = STROM_TRY(own_user(options));
    if (!user.empty()) config.internal_principals.push_back({.name = std::move(user)});
  }
  if (standalone || !config.internal_principals.empty()) return {};
  return make_error(ErrorCode::kInvalidConfig,
                    "the internal listener {} requires a login, but no principal counts as a server; {}",
                    config.internal_listener,
                    protocol == Protocol::kSasl
                        ? "set client.security.protocol, client.security.sasl.username and .password"
                        : "list the names of the servers' certificates in strom.internal.principals");
}

Status check_authorizer(const Options& options, const SecurityConfig& config) {
  if (!config.authorizer) return {};
  const std::string_view type = raw_setting(options, "authorizer.type");
  if (!type.empty() && to_lower(type) != "default") {
    return make_error(ErrorCode::kInvalidConfig,
                      "authorizer.type is '{}', but Java plug-ins are not supported; expected default",
                      excerpt(type));
  }
  if (config.protocols.size() > 1 || config.requires_login()) return {};
  return make_error(
      ErrorCode::kInvalidConfig,
      "authorizer.enabled is true, but the only listener, {0}, is internal and has no login, so no "
      "request would be checked; set security.protocol.map to {0}:SASL, or add a listener for clients",
      config.internal_listener);
}

void add_warnings(const Options& options, SecurityConfig& config) {
  const bool https =
      options.get(option::kHttpTls) == "true" &&
      (options.get(option::kHttpListen).has_value() || options.get(option::kRegistryListen).has_value());
  const bool postgres =
      options.get(option::kPostgresTls) == "true" && options.get(option::kPostgresListen).has_value();
  if (!options.get(option::kSslCertificatePath).empty() &&
      options.get(option::kSslEnabledListeners).empty() && !https && !postgres) {
    config.warnings.emplace_back(
        "a certificate is set but no listener uses TLS, set security.ssl.enabled.listeners");
  }
  if (!config.requires_login() && !config.authorizer) return;
  if (config.authorizer && config.super_users.empty()) {
    config.warnings.emplace_back(
        "there is no super user to grant ACLs, set super.users or strom.security.admin.password-file");
  }
  std::string tls_names(raw_setting(options, "security.ssl.enabled.listeners"));
  std::ranges::replace(tls_names, ';', ',');
  const std::vector<std::string_view> with_tls = list_entries(tls_names, ',');
  const bool plain = std::ranges::count(config.mechanisms, Mechanism::kPlain) > 0;
  for (const Listener& listener : options.get(option::kBindListeners)) {
    const Protocol protocol = config.protocol(listener.name);
    // kafka.enabled can add a listener that the operator has never named.
    if (protocol == Protocol::kPlaintext && options.is_kafka_listener(listener.name) && !config.authorizer) {
      config.warnings.push_back(fmt::format(
          "the Kafka listener has no login and gives full access, set security.protocol.map listener={}",
          listener.name));
    }
    if (is_loopback_host(listener.address.host)) continue;
    if (protocol == Protocol::kSasl && plain && std::ranges::count(with_tls, listener.name) == 0) {
      config.warnings.push_back(fmt::format(
          "PLAIN passwords cross the network unencrypted, set security.ssl.enabled.listeners listener={}",
          listener.name));
    }
    if (protocol == Protocol::kPlaintext && listener.name == config.internal_listener) {
      config.warnings.push_back(fmt::format(
          "the internal listener has no login and gives full access, set security.protocol.map listener={}",
          listener.name));
    }
  }
  if (!config.authorizer) {
    config.warnings.emplace_back(
        "every user who logs in has full access, set authorizer.enabled to apply ACLs");
  }
}

}  // namespace

Result<DynamicSecurity> DynamicSecurity::from(const Options& options) {
  const auto parsed = [&options](Option<std::string> option, auto parse) {
    return naming_option(option_key(option), parse(options.get(option)));
  };
  DynamicSecurity result;
  result.write_rates = STROM_TRY(parsed(option::kQuotaWriteRate, QuotaRates::parse));
  result.read_rates = STROM_TRY(parsed(option::kQuotaReadRate, QuotaRates::parse));
  // Without a login, leftover users in a file have no effect, and must not prevent startup.
  SecurityConfig listeners;
  STROM_TRY(read_protocols(options, listeners));
  const auto credentials = options.settings().find(std::string(option_key(option::kSaslCredentials)));
  const bool altered =
      credentials != options.settings().end() && credentials->second.origin == "dynamic configuration";
  if (!listeners.requires_login() && !altered) return result;
  result.passwords.general = STROM_TRY(parsed(option::kSaslCredentials, parse_credentials));
  result.passwords.general.merge(STROM_TRY(parsed(option::kSaslJaasConfig, parse_jaas_users)));
  for (const Listener& listener : options.get(option::kBindListeners)) {
    const std::string key =
        fmt::format("security.sasl.listener.name.{}.plain.jaas.config", to_lower(listener.name));
    const std::string_view jaas = raw_setting(options, key);
    if (jaas.empty()) continue;
    result.passwords.by_listener[listener.name] = STROM_TRY(naming_option(key, parse_jaas_users(jaas)));
  }
  return result;
}

Result<SecurityConfig> SecurityConfig::from(const Options& options, bool standalone) {
  SecurityConfig config;
  STROM_TRY(read_protocols(options, config));
  if (config.requires_login()) STROM_TRY(read_mechanisms(options, config));
  STROM_TRY(read_internal_principals(options, standalone, config));
  config.authorizer = options.get(option::kAuthorizerEnabled);
  STROM_TRY(check_authorizer(options, config));
  config.ignore_case = options.get(option::kPrincipalIgnoreCase);
  const bool secured = config.requires_login() || config.authorizer;
  if (secured) config.super_users = STROM_TRY(parse_principals(options, option::kSuperUsers));
  if (!options.get(option::kAdminPasswordFile).empty()) {
    if (!config.requires_login()) {
      return make_error(ErrorCode::kInvalidConfig,
                        "strom.security.admin.password-file is set, but no listener requires a login; set "
                        "security.protocol.map, for example to FLUSS:SASL");
    }
    config.super_users.push_back({.name = std::string(kAdminUser)});
  }
  config.max_login_failures = options.get(option::kLoginMaxFailures);
  config.login_failure_window = options.get(option::kLoginFailureWindow);
  config.audit = options.is_set(option::kAuditEnabled) ? options.get(option::kAuditEnabled)
                                                       : secured || !options.get(option::kAuditFile).empty();
  add_warnings(options, config);
  return config;
}

Protocol SecurityConfig::protocol(std::string_view listener) const {
  const auto found = protocols.find(listener);
  return found == protocols.end() ? Protocol::kPlaintext : found->second;
}

bool SecurityConfig::requires_login() const {
  return std::ranges::any_of(protocols,
                             [](const auto& entry) { return entry.second != Protocol::kPlaintext; });
}

Result<std::string> change_credentials(std::string_view current, std::string_view change, bool append) {
  const std::string_view key = option_key(option::kSaslCredentials);
  const auto user_of = [](std::string_view entry) {
    return std::string(trim(entry.substr(0, entry.find(':'))));
  };
  Passwords passwords = STROM_TRY(naming_option(key, parse_credentials(current)));
  std::vector<std::string_view> listed = list_entries(current, ',');  // It keeps the order.
  if (append) {
    const Passwords added = STROM_TRY(naming_option(key, parse_credentials(change)));
    for (const auto& [user, password] : added) {
      if (passwords.emplace(user, password).second) continue;
      return make_error(ErrorCode::kInvalidConfig, "{}: user {} already exists; subtract it first", key,
                        user);
    }
    std::ranges::copy(list_entries(change, ','), std::back_inserter(listed));
  } else {
    for (const std::string_view entry : list_entries(change, ',')) passwords.erase(user_of(entry));
  }
  std::vector<std::string> entries;
  for (const std::string_view entry : listed) {
    const auto kept = passwords.find(user_of(entry));
    if (kept != passwords.end()) entries.push_back(fmt::format("{}:{}", kept->first, kept->second));
  }
  return fmt::format("{}", fmt::join(entries, ","));
}

}  // namespace strom::auth
