// ClientSecurity: how outgoing connections are encrypted and how they log in. A value; it may cross threads.
// Manual: docs/operations/tls.md. Upstream counterpart: the client.security.* options.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "base/result.h"

namespace strom::tls {
class Context;
}  // namespace strom::tls

namespace strom::rpc {

struct ClientSecurity {
  // Whether to use TLS, with verification of the server's certificate and host name. A CA file or a
  // certificate implies it.
  bool tls = false;
  std::string ca_file = {};           // PEM; empty means the system's trust store
  std::string certificate_file = {};  // PEM, for listeners that require a client certificate
  std::string key_file = {};          // PEM; empty if the key is in certificate_file
  std::string key_password = {};      // of an encrypted key

  // SASL, if there is a user: PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512.
  std::string mechanism = "PLAIN";
  std::string user = {};
  std::string password = {};

  // For internal principals: the user whose rights the connection gets, and that user's address.
  std::string act_as = {};
  std::string act_as_address = {};

  // The loaded files; see load_tls(). Copies share it.
  std::shared_ptr<tls::Context> tls_context = nullptr;

  // Unless empty, a server of another cluster is refused with kNetwork.
  std::string cluster_id = {};

  bool uses_tls() const {
    return tls || tls_context != nullptr || !ca_file.empty() || !certificate_file.empty() ||
           !key_file.empty();
  }
};

// What error messages call the TLS settings.
struct TlsSettingNames {
  std::string ca = "ClientSecurity::ca_file";
  std::string certificate = "ClientSecurity::certificate_file";
  std::string key = "ClientSecurity::key_file";
  std::string key_password = "ClientSecurity::key_password";
};

// Sets `tls_context`, if TLS is used and it is not set yet. Blocks. Each new connection then picks up changes
// of the files. kInvalidConfig for a missing or invalid file.
Status load_tls(ClientSecurity& security, const TlsSettingNames& names = {});

// From the client.security.* keys of a configuration; other keys are ignored. Reads no file. kInvalidConfig
// for an unknown client.security.* key and for an incomplete login.
Result<ClientSecurity> parse_client_security(const std::map<std::string, std::string>& settings);

}  // namespace strom::rpc
