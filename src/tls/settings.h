// Settings: the files and parameters of one side of TLS connections. Plain data.
#pragma once

#include <string>

namespace strom::tls {

// A value together with the option or flag that set it, for error messages.
struct Setting {
  std::string name = {};
  std::string value = {};
};

enum class Role { kServer, kClient };

struct Settings {
  Role role = Role::kClient;
  Setting certificate = {};    // path of the chain, leaf first; a client may have none
  Setting key = {};            // path; empty if the key is in the certificate file
  Setting key_password = {};   // of an encrypted key
  Setting ca = {};             // path; without one, a client uses the system's trust store
  Setting protocols = {};      // comma-separated; empty means TLSv1.2,TLSv1.3
  Setting cipher_suites = {};  // comma-separated IANA names; empty means AEAD suites with forward secrecy
  // Whether each outgoing connection first checks the files for changes. That blocks, so servers do not.
  bool reload_on_connect = false;
};

// The contents of the files.
struct PemFiles {
  std::string certificate = {};
  std::string key = {};
  std::string ca = {};
  friend bool operator==(const PemFiles&, const PemFiles&) = default;
};

}  // namespace strom::tls
