// strom proxy: TLS for Fluss clients that have none.
#include <csignal>

#include "base/logging.h"
#include "base/options_value.h"
#include "cli/file_handles.h"
#include "cli/session.h"
#include "cli/stop_signals.h"
#include "proxy/proxy.h"
#include "strom/commands.h"

namespace strom::app {

namespace {

struct ProxyArguments {
  ServerArguments server;
  std::string listen = "localhost:9123";
  size_t max_connections = proxy::ProxyOptions().max_connections;
};

Result<proxy::ProxyOptions> proxy_options(const ProxyArguments& arguments) {
  if (arguments.server.login.tls == false)
    return make_error(ErrorCode::kInvalidConfig,
                      "--no-tls is not supported: the proxy always connects with TLS");
  ServerArguments given = arguments.server;
  given.login.tls = true;
  const ServerArguments server = STROM_TRY(resolve_login(given, LoginParts::kTlsOnly));
  if (server.default_servers)
    return make_error(ErrorCode::kInvalidConfig,
                      "no server is set; use --server, $STROM_SERVER or a profile");
  const auto listen = parse_host_port(arguments.listen);
  if (!listen.ok()) return make_error(ErrorCode::kInvalidConfig, "--listen: {}", listen.error().message);
  return proxy::ProxyOptions{.listen = {listen->host, listen->port},
                             .servers = STROM_TRY(parse_servers(server.servers)),
                             .tls = server.login.resolved->tls_context,
                             .max_connections = arguments.max_connections};
}

Status run_proxy(const ProxyArguments& arguments) {
  proxy::ProxyOptions options = STROM_TRY(proxy_options(arguments));
  set_log_level(LogLevel::kInfo);
  take_all_file_handles();
  const sigset_t signals = block_stop_signals();
  std::optional<StartupGuard> starting(std::in_place, signals);

  async::SystemRuntime runtime({.shards = 1, .pool_threads = 1});
  async::EventLoop& loop = runtime.loop(0);
  proxy::Proxy relay(runtime.network(), loop, std::move(options));
  const Result<async::Address> address = async::run_blocking(loop, [&] { return relay.start(); });
  starting.reset();
  if (address.ok()) {
    log_info("proxy", "proxy started listen={}", address->to_string());
    int signal = 0;
    sigwait(&signals, &signal);
    log_info("proxy", "stopping signal={}", signal);
  }
  async::run_blocking(loop, [&] { return relay.stop(); });
  flush_log();
  return address.ok() ? Status() : Status(address.error());
}

}  // namespace

Command add_proxy_command(CLI::App& app) {
  auto arguments = std::make_shared<ProxyArguments>();
  CLI::App* command =
      app.add_subcommand("proxy", "Run a local proxy that gives TLS to an unmodified Fluss client.");
  add_server_option(*command, arguments->server);
  command->get_option("--server")->default_str("");
  command
      ->add_option("--listen", arguments->listen,
                   "Loopback address for the client's bootstrap.servers; port 0 selects a free port.")
      ->capture_default_str();
  command
      ->add_option("--max-connections", arguments->max_connections, "Maximum number of client connections.")
      ->check(CLI::Range(1, 100'000))
      ->capture_default_str();
  add_tls_options(*command, arguments->server.login);
  command->get_option("--profile")->each([command, &server = arguments->server](const std::string&) {
    server.default_servers = command->count("--server") == 0;
  });
  return [command, arguments] { return run_command(*command, [&] { return run_proxy(*arguments); }); };
}

}  // namespace strom::app
