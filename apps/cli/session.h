// Opens the session of a command, and parses the arguments that many commands share.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <vector>

#include <CLI/CLI.hpp>

#include "admin/session.h"
#include "cli/commands.h"
#include "cli/login/login.h"

namespace strom::app {

struct ServerArguments {
  std::string servers = "localhost:9123";  // host:port, several with commas
  std::string timeout = "60 s";            // of each thing that is asked of them
  LoginArguments login = {};
  bool default_servers = false;  // neither --server nor $STROM_SERVER is set, so a profile may name them
};

// --server (or $STROM_SERVER), --timeout, and the login and TLS flags.
void add_server_options(CLI::App& command, ServerArguments& arguments);
// --server alone.
void add_server_option(CLI::App& command, ServerArguments& arguments);
Result<std::vector<async::Address>> parse_servers(std::string_view text);
Result<int64_t> parse_size_option(std::string_view option, const std::string& text);
Result<Millis> parse_timeout(const ServerArguments& arguments);

using admin::Session;

// Logs in as the flags, the environment and the profile say. An error names the remedy.
Result<std::unique_ptr<Session>> open_session(const ServerArguments& arguments);

// The exit status of a command: 0, or 1 after the error of `work` was told.
int run_command(const CLI::App& command, const std::function<Status()>& work);
int run_with_session(const CLI::App& command, const ServerArguments& arguments,
                     const std::function<Status(Session&)>& work);

// A subcommand that talks to servers, for choose(): `work(arguments, session)` is what it does.
template <class Arguments, class F>
  requires std::is_class_v<F>
std::pair<CLI::App*, Command> with_session(CLI::App* command, std::shared_ptr<Arguments> arguments, F work) {
  return {command, [=] {
            return run_with_session(*command, arguments->server,
                                    [&](Session& session) { return work(*arguments, session); });
          }};
}

// The same for a function, which may be overloaded.
template <class Arguments>
std::pair<CLI::App*, Command> with_session(
    CLI::App* command, std::shared_ptr<Arguments> arguments,
    std::type_identity_t<Status (*)(const Arguments&, Session&)> work) {
  return with_session(command, std::move(arguments),
                      [work](const Arguments& given, Session& session) { return work(given, session); });
}

// TABLE
void add_table_argument(CLI::App& command, std::string& table);
// "database.table", or "table" of the database `fluss`.
Result<model::TablePath> parse_table(const std::string& text);
// "key=value".
Result<std::pair<std::string, std::string>> parse_setting(const std::string& text);
// What --set key=value and --unset key ask for.
Result<std::vector<client::PropertyChange>> parse_changes(const std::vector<std::string>& set,
                                                          const std::vector<std::string>& unset);
// "key=value" for some or all partition keys.
Result<model::PartitionSpec> parse_partition(const std::vector<std::string>& values);

}  // namespace strom::app
