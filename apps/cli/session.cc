#include "cli/session.h"

#include <cstdlib>

#include <fmt/format.h>

#include "base/display_text.h"
#include "base/logging.h"
#include "base/options_value.h"
#include "base/quantity.h"
#include "cli/login/profile_file.h"
#include "objectstore/token_file_systems.h"

namespace strom::app {

namespace {

constexpr int kDefaultPort = 9123;
constexpr size_t kLongestError = 1500;  // errors may quote input of any size

// TLS errors have their own.
std::string_view remedy_for(const Error& error, const rpc::ClientSecurity& security) {
  if (error.code != ErrorCode::kAuthenticate && error.code != ErrorCode::kRetriableAuthenticate)
    return ". Check that the server is running, or set its address with --server or $STROM_SERVER";
  if (error.cause == Cause::kTls || error.cause == Cause::kThrottled) return "";
  return security.user.empty() ? ". Log in with --user, $STROM_USER or --profile"
                               : ". Check --user, the password and --sasl-mechanism, or the profile";
}

// Empty unless the profile `default` was left out because the command names other servers.
std::string skipped_profile_note(const ServerArguments& resolved) {
  const char* named = std::getenv("STROM_PROFILE");
  if (!resolved.login.profile.empty() || (named != nullptr && *named != '\0')) return "";
  auto profile = load_profile("");
  if (!profile.ok() || !profile->has_value()) return "";
  const std::string servers = (**profile)["server"];
  if (servers.empty() || servers == resolved.servers) return "";
  return fmt::format(
      ". The profile [default] was not used, because it is for {}; pass --profile default to use it",
      servers);
}

}  // namespace

Result<std::vector<async::Address>> parse_servers(std::string_view text) {
  std::vector<async::Address> servers;
  while (!text.empty()) {
    const std::string_view one = text.substr(0, text.find(','));
    text.remove_prefix(std::min(text.size(), one.size() + 1));
    if (const size_t scheme = one.find("://"); scheme != std::string_view::npos) {
      return make_error(
          ErrorCode::kInvalidConfig,
          "--server: expected host:port, found '{}'; drop the scheme '{}' and use the port of bind.listeners",
          one, one.substr(0, scheme + 3));
    }
    const bool has_port = one.contains(':') && !one.ends_with(']');
    const auto parsed =
        parse_host_port(has_port ? std::string(one) : fmt::format("{}:{}", one, kDefaultPort));
    if (!parsed.ok() || parsed->port == 0 || parsed->host.ends_with(':'))
      return make_error(ErrorCode::kInvalidConfig, "--server: expected host:port, found '{}'", one);
    servers.push_back({parsed->host, parsed->port});
  }
  if (servers.empty())
    return make_error(ErrorCode::kInvalidConfig, "--server: expected host:port, found an empty string");
  return servers;
}

void add_server_option(CLI::App& command, ServerArguments& arguments) {
  // CLI11 would take the variable for other subcommands, too, which write to the same arguments.
  const char* named = std::getenv("STROM_SERVER");
  if (named != nullptr) arguments.servers = named;
  arguments.default_servers = named == nullptr;
  command
      .add_option(
          "--server", arguments.servers,
          "Comma-separated list of bootstrap servers (host:port). Can also be set with $STROM_SERVER.")
      ->capture_default_str()
      ->each([&arguments](const std::string&) { arguments.default_servers = false; });
}

void add_server_options(CLI::App& command, ServerArguments& arguments) {
  add_server_option(command, arguments);
  command.add_option("--timeout", arguments.timeout, "Request timeout, such as 30s.")->capture_default_str();
  add_login_options(command, arguments.login);
  // The server of a profile that a flag names takes precedence over $STROM_SERVER.
  command.get_option("--profile")->each([&command, &arguments](const std::string&) {
    arguments.default_servers = command.count("--server") == 0;
  });
}

Result<int64_t> parse_size_option(std::string_view option, const std::string& text) {
  auto bytes = parse_memory_size(text);
  if (!bytes.ok()) return in_context(bytes.error(), "{}", option);
  return bytes;
}

Result<Millis> parse_timeout(const ServerArguments& arguments) {
  const auto timeout = parse_duration(arguments.timeout);
  if (!timeout.ok()) return in_context(timeout.error(), "--timeout");
  return *timeout;
}

Result<std::unique_ptr<Session>> open_session(const ServerArguments& arguments) {
  const ServerArguments resolved = STROM_TRY(resolve_login(arguments));
  const rpc::ClientSecurity& security = *resolved.login.resolved;
  auto servers = STROM_TRY(parse_servers(resolved.servers));
  const Millis timeout = STROM_TRY(parse_timeout(arguments));
  auto session = Session::open({.servers = std::move(servers),
                                .software_version = STROM_VERSION,
                                .file_systems = objectstore::TokenFileSystems(),
                                .security = security,
                                .pin_cluster = true},
                               timeout);
  if (!session.ok()) {
    const bool profile_may_help =
        session.code() == ErrorCode::kAuthenticate && (!arguments.login.resolved || security.user.empty());
    return reword(session.error(), "{}{}{}", session.error().message, remedy_for(session.error(), security),
                  profile_may_help ? skipped_profile_note(resolved) : "");
  }
  return session;
}

int run_command(const CLI::App& command, const std::function<Status()>& work) {
  set_log_level(LogLevel::kError);
  const Status status = work();
  if (status.ok()) return 0;
  std::string name = command.get_name();
  for (const CLI::App* above = command.get_parent(); above != nullptr; above = above->get_parent()) {
    name = above->get_name() + " " + name;
  }
  fmt::print(stderr, "{}: {}\n", name, excerpt(status.error().message, kLongestError, "\n"));
  return 1;
}

int run_with_session(const CLI::App& command, const ServerArguments& arguments,
                     const std::function<Status(Session&)>& work) {
  return run_command(command, [&]() -> Status {
    auto session = open_session(arguments);
    return session.ok() ? work(**session) : Status(session.error());
  });
}

void add_table_argument(CLI::App& command, std::string& table) {
  command.add_option("TABLE", table, "Table name as database.table; the default database is `fluss`.")
      ->required();
}

Result<model::TablePath> parse_table(const std::string& text) {
  if (text.find('.') != std::string::npos) return model::TablePath::parse(text);
  model::TablePath path{"fluss", text};
  STROM_TRY(path.validate());
  return path;
}

Result<std::pair<std::string, std::string>> parse_setting(const std::string& text) {
  const size_t equals = text.find('=');
  if (equals == std::string::npos || equals == 0) {
    return make_error(ErrorCode::kInvalidConfig, "expected key=value, found '{}'", text);
  }
  return std::pair(text.substr(0, equals), text.substr(equals + 1));
}

Result<std::vector<client::PropertyChange>> parse_changes(const std::vector<std::string>& set,
                                                          const std::vector<std::string>& unset) {
  std::vector<client::PropertyChange> changes;
  for (const std::string& text : set) {
    auto [key, value] = STROM_TRY(parse_setting(text));
    changes.push_back({std::move(key), std::move(value)});
  }
  for (const std::string& key : unset) changes.push_back({key, std::nullopt});
  return changes;
}

Result<model::PartitionSpec> parse_partition(const std::vector<std::string>& values) {
  model::PartitionSpec spec;
  for (const std::string& value : values) spec.entries.push_back(STROM_TRY(parse_setting(value)));
  return spec;
}

}  // namespace strom::app
