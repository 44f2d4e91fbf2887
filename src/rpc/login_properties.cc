#include "rpc/login_properties.h"

#include <array>

namespace strom::rpc {

namespace {

constexpr std::string_view kLoginTlsKey = "login.tls";

constexpr auto kLoginFields = std::to_array<std::pair<std::string_view, std::string ClientSecurity::*>>({
    {"login.ca-file", &ClientSecurity::ca_file},
    {"login.certificate-file", &ClientSecurity::certificate_file},
    {"login.key-file", &ClientSecurity::key_file},
    {"login.key-password", &ClientSecurity::key_password},
    {"login.mechanism", &ClientSecurity::mechanism},
    {"login.user", &ClientSecurity::user},
    {"login.password", &ClientSecurity::password},
    {"login.cluster-id", &ClientSecurity::cluster_id},
    {"login.act-as", &ClientSecurity::act_as},
    {"login.act-as-address", &ClientSecurity::act_as_address},
});

}  // namespace

void put_login(const ClientSecurity& security, model::Properties& properties) {
  (void)take_login(properties);
  const ClientSecurity defaults;
  if (security.uses_tls()) properties.set(kLoginTlsKey, "true");
  for (const auto& [key, field] : kLoginFields) {
    if (security.*field != defaults.*field) properties.set(key, security.*field);
  }
}

ClientSecurity take_login(model::Properties& properties) {
  ClientSecurity security{.tls = properties.contains(kLoginTlsKey)};
  properties.erase(kLoginTlsKey);
  for (const auto& [key, field] : kLoginFields) {
    if (const std::string* value = properties.find(key)) security.*field = *value;
    properties.erase(key);
  }
  return security;
}

}  // namespace strom::rpc
