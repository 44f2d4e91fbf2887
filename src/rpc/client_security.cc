#include "rpc/client_security.h"

#include "tls/context.h"

namespace strom::rpc {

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

}  // namespace strom::rpc
