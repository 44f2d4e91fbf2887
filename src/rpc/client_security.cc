#include "rpc/client_security.h"

#include <fmt/ranges.h>

#include "auth/jaas.h"
#include "auth/sasl_client.h"
#include "base/options_value.h"
#include "tls/context.h"

namespace strom::rpc {
namespace {

constexpr std::string_view kClientSecurityPrefix = "client.security.";

// The values of the keys, without that prefix.
struct ClientSecurityKeys {
  ClientSecurity security = {.mechanism = ""};
  std::string protocol;
  std::string jaas;
  std::string tls;
};

Result<ClientSecurityKeys> read_client_keys(const std::map<std::string, std::string>& settings) {
  ClientSecurityKeys keys;
  std::string ignored;
  const std::map<std::string_view, std::string*> fields{
      {"protocol", &keys.protocol},
      {"enable-plugin-discovery", &ignored},
      {"sasl.mechanism", &keys.security.mechanism},
      {"sasl.username", &keys.security.user},
      {"sasl.password", &keys.security.password},
      {"sasl.jaas.config", &keys.jaas},
      {"ssl.enabled", &keys.tls},
      {"ssl.ca.path", &keys.security.ca_file},
      {"ssl.certificate.path", &keys.security.certificate_file},
      {"ssl.key.path", &keys.security.key_file},
      {"ssl.key.password", &keys.security.key_password}};
  for (const auto& [key, value] : settings) {
    if (!key.starts_with(kClientSecurityPrefix)) continue;
    const auto field = fields.find(std::string_view(key).substr(kClientSecurityPrefix.size()));
    if (field == fields.end()) {
      std::vector<std::string_view> valid;
      valid.reserve(fields.size());
      for (const auto& [name, unused] : fields) valid.push_back(name);
      return make_error(ErrorCode::kInvalidConfig, "{} is not supported; valid keys after {} are {}", key,
                        kClientSecurityPrefix, fmt::join(valid, ", "));
    }
    *field->second = value;
  }
  return keys;
}

Status complete_sasl_login(const std::string& jaas, ClientSecurity& security) {
  if (!jaas.empty()) {
    auto entry = auth::parse_jaas(jaas);
    if (!entry.ok())
      return make_error(ErrorCode::kInvalidConfig, "client.security.sasl.jaas.config: {}",
                        entry.error().message);
    security.user = (*entry)["username"];
    security.password = (*entry)["password"];
  }
  if (security.user.empty() || security.password.empty()) {
    return make_error(ErrorCode::kInvalidConfig,
                      "the SASL login has no {}; set client.security.sasl.username and "
                      "client.security.sasl.password, or client.security.sasl.jaas.config with both",
                      security.user.empty() ? "user name" : "password");
  }
  const auto usable = auth::make_sasl_client({security.mechanism, security.user, security.password});
  if (usable.ok()) return {};
  return make_error(ErrorCode::kInvalidConfig, "client.security.sasl.mechanism: {}", usable.error().message);
}

}  // namespace

Status load_tls(ClientSecurity& security, const TlsSettingNames& names) {
  if (!security.uses_tls() || security.tls_context != nullptr) return {};
  security.tls_context =
      STROM_TRY(tls::Context::load({.role = tls::Role::kClient,
                                    .certificate = {names.certificate, security.certificate_file},
                                    .key = {names.key, security.key_file},
                                    .key_password = {names.key_password, security.key_password},
                                    .ca = {names.ca, security.ca_file},
                                    .reload_on_connect = true}));
  return {};
}

Result<ClientSecurity> parse_client_security(const std::map<std::string, std::string>& settings) {
  ClientSecurityKeys keys = STROM_TRY(read_client_keys(settings));
  ClientSecurity& security = keys.security;
  const std::string protocol = to_lower(trim(keys.protocol));
  if (!protocol.empty() && protocol != "plaintext" && protocol != "sasl" && protocol != "mtls") {
    return make_error(ErrorCode::kInvalidConfig,
                      "client.security.protocol is '{}'; valid values: PLAINTEXT, SASL, mTLS", keys.protocol);
  }
  const std::string tls = to_lower(trim(keys.tls));
  if (!tls.empty() && tls != "true" && tls != "false") {
    return make_error(ErrorCode::kInvalidConfig,
                      "client.security.ssl.enabled is '{}'; expected true or false", keys.tls);
  }
  security.tls = tls == "true" || protocol == "mtls";
  if (tls == "false" && security.uses_tls()) {
    return make_error(
        ErrorCode::kInvalidConfig,
        "client.security.ssl.enabled is false, but other client.security keys need TLS; remove one "
        "or the other");
  }
  if (security.mechanism.empty()) security.mechanism = "PLAIN";
  const bool has_login = !security.user.empty() || !security.password.empty() || !keys.jaas.empty();
  if (protocol == "sasl" || (protocol.empty() && has_login)) {
    STROM_TRY(complete_sasl_login(keys.jaas, security));
  } else {
    security.user = security.password = "";
  }
  return security;
}

}  // namespace strom::rpc
