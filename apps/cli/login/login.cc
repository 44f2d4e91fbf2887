#include "cli/login/login.h"

#include <cstdlib>

#include "auth/sasl_client.h"
#include "base/options_value.h"
#include "cli/login/password_cache.h"
#include "cli/login/profile_file.h"
#include "cli/session.h"

namespace strom::app {
namespace {

constexpr const char* kLoginGroup = "Login and TLS";

std::string login_variable(const char* name) {
  const char* value = std::getenv(name);
  return value != nullptr ? value : "";
}

// What the flags and, below them, the environment set; by the keys of a profile.
Profile given_settings(const LoginArguments& flags, bool with_environment = true) {
  Profile given;
  const auto add = [&](const char* key, const std::string& flag, const char* variable) {
    const std::string value = flag.empty() && with_environment ? login_variable(variable) : flag;
    if (!value.empty()) given[key] = value;
  };
  add("user", flags.user, "STROM_USER");
  add("password-file", flags.password_file, "STROM_PASSWORD_FILE");
  if (flags.password_file.empty()) add("password", "", "STROM_PASSWORD");
  add("sasl-mechanism", flags.mechanism, "STROM_SASL_MECHANISM");
  add("tls", flags.tls ? fmt::format("{}", *flags.tls) : "", "STROM_TLS");
  add("tls-ca", flags.tls_ca, "STROM_TLS_CA");
  add("tls-cert", flags.tls_cert, "STROM_TLS_CERT");
  add("tls-key", flags.tls_key, "STROM_TLS_KEY");
  add("tls-key-password", "", "STROM_TLS_KEY_PASSWORD");
  return given;
}

// Sets the servers if the profile decides them. The profile `default` does not apply to other servers than
// its own, which would get its password.
Result<Profile> applicable_profile(ServerArguments& arguments) {
  const std::string name =
      arguments.login.profile.empty() ? login_variable("STROM_PROFILE") : arguments.login.profile;
  Profile profile = STROM_TRY(load_profile(name)).value_or(Profile());
  const std::string servers = profile["server"];
  if (servers.empty()) return profile;
  if (std::exchange(arguments.default_servers, false)) arguments.servers = servers;
  return !name.empty() || arguments.servers == servers ? profile : Profile();
}

// A profile's password belongs to its user, and its key to its certificate.
Profile merged_settings(Profile given, Profile profile) {
  const bool other_user =
      given.contains("user") && !profile["user"].empty() && given["user"] != profile["user"];
  if (other_user || given.contains("password") || given.contains("password-file")) {
    profile.erase("password");
    profile.erase("password-file");
  }
  if (given.contains("tls-cert")) profile.erase("tls-key");
  given.merge(profile);
  return given;
}

// A profile that a flag names ranks above the environment, like the flag itself.
Profile effective_settings(const LoginArguments& flags, Profile profile) {
  if (flags.profile.empty()) return merged_settings(given_settings(flags), std::move(profile));
  Profile named = merged_settings(given_settings(flags, /*with_environment=*/false), std::move(profile));
  std::erase_if(named, [](const auto& entry) { return entry.second.empty(); });
  Profile environment = given_settings({});
  if (named.contains("tls-ca") || named.contains("tls-cert")) environment.erase("tls");
  return merged_settings(std::move(named), std::move(environment));
}

Status set_sasl(Profile& settings, const LoginArguments& flags, rpc::ClientSecurity& security) {
  security.user = settings["user"];
  if (security.user.empty()) {
    if (flags.password_file.empty() && flags.mechanism.empty()) return {};
    return make_error(ErrorCode::kInvalidConfig, "{} needs a user; set --user or $STROM_USER",
                      flags.mechanism.empty() ? "--password-file" : "--sasl-mechanism");
  }
  if (!settings["sasl-mechanism"].empty()) security.mechanism = settings["sasl-mechanism"];
  security.password = settings["password"];
  if (security.password.empty())
    security.password = STROM_TRY(obtain_password(security.user, settings["password-file"]));
  const auto usable = auth::make_sasl_client({security.mechanism, security.user, security.password});
  return usable.ok() ? Status() : make_error(ErrorCode::kInvalidConfig, "{}", usable.error().message);
}

Status set_tls(Profile& settings, const LoginArguments& flags, rpc::ClientSecurity& security) {
  const std::string tls = to_lower(settings["tls"]);
  if (!tls.empty() && tls != "true" && tls != "false" && tls != "1" && tls != "0") {
    return make_error(ErrorCode::kInvalidConfig,
                      "$STROM_TLS or the profile's tls is '{}'; expected true or false", tls);
  }
  const bool off = tls == "false" || tls == "0";
  const bool file_flags = !flags.tls_ca.empty() || !flags.tls_cert.empty() || !flags.tls_key.empty();
  if (file_flags && flags.tls == false)
    return make_error(ErrorCode::kInvalidConfig,
                      "--no-tls cannot be combined with --tls-ca, --tls-cert or --tls-key");
  if (off && !file_flags) return {};
  security.tls = !tls.empty();
  security.ca_file = settings["tls-ca"];
  security.certificate_file = settings["tls-cert"];
  security.key_file = settings["tls-key"];
  security.key_password = settings["tls-key-password"];
  return {};
}

}  // namespace

void add_tls_options(CLI::App& command, LoginArguments& arguments) {
  command
      .add_option(
          "--profile", arguments.profile,
          "Profile in ~/.config/strom/profiles with the servers, login and TLS settings ($STROM_PROFILE).")
      ->group(kLoginGroup);
  command
      .add_flag_function(
          "--tls,!--no-tls", [&arguments](int64_t count) { arguments.tls = count > 0; },
          "Connect with TLS ($STROM_TLS). Implied by --tls-ca and --tls-cert.")
      ->group(kLoginGroup);
  command
      .add_option(
          "--tls-ca", arguments.tls_ca,
          "PEM file with the CA of the servers ($STROM_TLS_CA). Defaults to the system's trust store.")
      ->group(kLoginGroup);
  command
      .add_option("--tls-cert", arguments.tls_cert, "PEM file with the client certificate ($STROM_TLS_CERT).")
      ->group(kLoginGroup);
  command
      .add_option("--tls-key", arguments.tls_key,
                  "PEM file with the private key of the client certificate ($STROM_TLS_KEY).")
      ->group(kLoginGroup);
}

void add_login_options(CLI::App& command, LoginArguments& arguments) {
  command.add_option("--user", arguments.user, "User name for the SASL login ($STROM_USER).")
      ->group(kLoginGroup);
  command
      .add_option("--password-file", arguments.password_file,
                  "File with the password on its first line. Defaults to $STROM_PASSWORD, "
                  "$STROM_PASSWORD_FILE, the profile, or a prompt.")
      ->group(kLoginGroup);
  command
      .add_option("--sasl-mechanism", arguments.mechanism,
                  "SASL mechanism: PLAIN (default), SCRAM-SHA-256 or SCRAM-SHA-512 ($STROM_SASL_MECHANISM).")
      ->group(kLoginGroup);
  add_tls_options(command, arguments);
}

Result<ServerArguments> resolve_login(ServerArguments arguments, LoginParts parts) {
  LoginArguments& login = arguments.login;
  if (!login.resolved) {
    Profile settings = effective_settings(login, STROM_TRY(applicable_profile(arguments)));
    rpc::ClientSecurity security;
    STROM_TRY(set_tls(settings, login, security));
    if (parts == LoginParts::kAll) STROM_TRY(set_sasl(settings, login, security));
    login.resolved = std::move(security);
  }
  STROM_TRY(rpc::load_tls(*login.resolved, {.ca = "--tls-ca",
                                            .certificate = "--tls-cert",
                                            .key = "--tls-key",
                                            .key_password = "$STROM_TLS_KEY_PASSWORD"}));
  return arguments;
}

}  // namespace strom::app
