// The login and TLS settings of every command that connects to a cluster. Flags take precedence over
// environment variables, and those over the profile. No flag takes a password. Manual:
// docs/reference/command-line.md.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <CLI/CLI.hpp>

#include "base/result.h"
#include "rpc/client_security.h"

namespace strom::app {

struct ServerArguments;

// Empty strings are flags that were not given.
struct LoginArguments {
  std::string profile = {};
  std::string user = {};
  std::string password_file = {};
  std::string mechanism = {};
  std::string tls_ca = {};
  std::string tls_cert = {};
  std::string tls_key = {};
  std::optional<bool> tls = std::nullopt;
  // If set, it is used as it is: no flag, variable or profile applies.
  std::optional<rpc::ClientSecurity> resolved = std::nullopt;
};

void add_tls_options(CLI::App& command, LoginArguments& arguments);
// Those of TLS, and --user, --password-file and --sasl-mechanism.
void add_login_options(CLI::App& command, LoginArguments& arguments);

enum class LoginParts { kAll, kTlsOnly };
// `arguments` with the final `servers`, and with `login.resolved` set and its TLS files loaded. Asks on the
// terminal, once per process, for a password that is set nowhere else.
Result<ServerArguments> resolve_login(ServerArguments arguments, LoginParts parts = LoginParts::kAll);

// Reads a line from the terminal without echo. An error if there is no terminal.
Result<std::string> prompt_password(std::string_view prompt);
// The first line of the file.
Result<std::string> read_password_file(const std::string& path);

}  // namespace strom::app
