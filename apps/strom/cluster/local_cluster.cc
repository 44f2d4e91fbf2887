#include "strom/cluster/local_cluster.h"

#include <algorithm>
#include <chrono>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <optional>
#include <sstream>
#include <thread>

#include <fmt/ranges.h>
#include <poll.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "async/run_blocking.h"
#include "async/system_runtime.h"
#include "base/logging.h"
#include "base/options.h"
#include "cli/session.h"
#include "metastore/zookeeper.h"
#include "process/child.h"
#include "strom/cluster/local_http.h"
#include "strom/cluster/local_options.h"
#include "strom/cluster/local_security.h"
#include "strom/cluster/local_store.h"

namespace strom::app {

namespace {

namespace fs = std::filesystem;
using CommandLine = std::vector<std::string>;

constexpr int kDefaultLocalPort = 9123;
constexpr std::chrono::seconds kStartLimit{60};
constexpr std::chrono::seconds kStopLimit{30};

Error failure(std::string_view what, const fs::path& home) {
  return make_error(ErrorCode::kInvalidConfig, "{} {}; see {}", home.filename().string(), what,
                    (home / "log").string());
}

std::string read_file(const fs::path& path) {
  std::ifstream file(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(file), {}};
}

// Also when nobody has asked yet how it ended.
bool has_ended(const fs::path& process) {
  const std::string facts = read_file(process / "stat");
  return facts.empty() || facts.substr(facts.rfind(')')).starts_with(") Z");
}

// The process that was started in `home`, if it still runs. Numbers of processes are given again, so its
// command must name the directory.
std::optional<pid_t> process_in(const fs::path& home) {
  const std::string number = read_file(home / "pid");
  if (number.empty()) return std::nullopt;
  const fs::path process = fs::path("/proc") / number;
  std::string command = read_file(process / "cmdline");
  // For a moment it has none: while a program gives way to another, as java does to itself.
  for (int looks = 0; looks < 100 && command.empty() && !has_ended(process); ++looks) {
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
    command = read_file(process / "cmdline");
  }
  if (!command.contains(home.string() + "/")) return std::nullopt;
  return std::atoi(number.c_str());
}

Status start_process(const fs::path& home, CommandLine command) {
  const auto child = process::Child::start({.command = std::move(command),
                                            .output = process::Stream::kLogFile,
                                            .errors = process::Stream::kLogFile,
                                            .log_file = home / "log",
                                            .group = process::Group::kNewSession});
  if (!child.ok()) return failure("failed to start: " + child.error().message, home);
  (*child)->release();
  std::ofstream(home / "pid") << (*child)->pid();
  return {};
}

Status stop_process(const fs::path& home) {
  const auto process = process_in(home);
  const int handle = process ? static_cast<int>(::syscall(SYS_pidfd_open, *process, 0)) : -1;
  if (handle < 0) return {};
  ::kill(*process, SIGTERM);
  pollfd ended{.fd = handle, .events = POLLIN, .revents = 0};
  const bool in_time = ::poll(&ended, 1, std::chrono::milliseconds(kStopLimit).count()) == 1;
  if (!in_time) ::kill(*process, SIGKILL);
  ::close(handle);
  return in_time ? Status() : failure("timed out during shutdown and was killed", home);
}

// A server of Strom: its directory and what its configuration says.
struct Server {
  fs::path home;
  std::string role;
  std::vector<std::pair<std::string, std::string>> settings;
};

// Its own settings, then those of all servers.
Status write_config(const Server& server, const std::vector<OptionSetting>& common) {
  std::vector<OptionSetting> settings;
  settings.reserve(server.settings.size() + common.size());
  for (const auto& [key, value] : server.settings) settings.push_back({key, value, ""});
  settings.insert(settings.end(), common.begin(), common.end());
  fs::create_directories(server.home);
  return write_server_config(server.home / "server.yaml", settings);
}

// Whether the previous start was a secured one. A new ZooKeeper password could not open its znodes.
Result<bool> was_secured(const fs::path& directory) {
  const fs::path config = directory / "coordinator/server.yaml";
  if (!read_file(config).contains("/security/admin.password")) return false;
  if (!read_file(config).contains("strom.zookeeper.digest.password")) return true;
  const fs::path password = directory / "security/zookeeper.password";
  if (std::error_code none; fs::exists(password, none)) return true;
  return make_error(
      ErrorCode::kInvalidConfig,
      "the cluster was started with --secure, but {} is missing; restore the directory, or create "
      "that file with the value of strom.zookeeper.digest.password in {}",
      password.string(), config.string());
}

// Servers restrict only the znodes that they create.
Status secure_existing_znodes(const Server& server, const std::vector<std::string>& options) {
  std::vector<OptionSetting> settings = STROM_TRY(read_option_file(server.home / "server.yaml"));
  for (const std::string& option : options) settings.push_back(STROM_TRY(parse_option_override(option)));
  const auto config = metastore::ZooKeeperConfig::from(STROM_TRY(Options::from_settings(settings)));
  if (!config.set_acl) return {};
  async::SystemRuntime runtime({.shards = 1, .pool_threads = 1});
  async::EventLoop& loop = runtime.loop(0);
  STROM_TRY(
      async::run_blocking(loop, [&] { return metastore::apply_zookeeper_acls(runtime, loop, config); }));
  return {};
}

// What every server.yaml has. Takes the secret ones out of `options`.
Result<std::vector<OptionSetting>> common_settings(const LocalCluster& cluster, const fs::path& directory,
                                                   const LocalStore& store,
                                                   std::vector<std::string>& options) {
  std::vector<OptionSetting> settings;
  const bool secured_before = STROM_TRY(was_secured(directory));
  if (cluster.secure || secured_before || is_secured_cluster(directory))
    settings =
        STROM_TRY(secure_cluster(directory, fmt::format("localhost:{}", cluster.port), store.is_etcd()));
  std::ranges::move(local_defaults(cluster.tablet_servers), std::back_inserter(settings));
  std::ranges::move(STROM_TRY(take_security_options(options)), std::back_inserter(settings));
  return settings;
}

Status start_server(const Server& server, const std::vector<std::string>& options) {
  const fs::path config = server.home / "server.yaml";
  CommandLine command{fs::read_symlink("/proc/self/exe"), server.role, "--config", config};
  for (const std::string& option : options) command.insert(command.end(), {"-D", option});
  return start_process(server.home, std::move(command));
}

std::vector<Server> servers_of(const LocalCluster& cluster, const fs::path& directory,
                               const LocalStore& store) {
  std::vector<Server> servers;
  for (int i = -1; i < cluster.tablet_servers; ++i) {
    const bool coordinator = i < 0;
    const fs::path home = directory / (coordinator ? "coordinator" : fmt::format("tablet-{}", i));
    Server& server = servers.emplace_back(Server{home, coordinator ? "coordinator" : "tablet", {}});
    server.settings = {{"bind.listeners", fmt::format("FLUSS://localhost:{}", cluster.port + 1 + i)},
                       {"remote.data.dir", directory / "remote"},
                       {"data.dir", home / "data"},
                       {"strom.shards", "2"}};
    std::ranges::move(store.server_settings(), std::back_inserter(server.settings));
    if (!coordinator) server.settings.emplace_back("tablet-server.id", fmt::format("{}", i));
  }
  return servers;
}

// Whether the server at `port` tells of all tablet servers.
Result<bool> is_complete(const LocalCluster& cluster, int port, const rpc::ClientSecurity& login) {
  auto session = open_session(
      {.servers = fmt::format("localhost:{}", port), .timeout = "5 s", .login = {.resolved = login}});
  if (session.code() == ErrorCode::kAuthenticate) {
    return in_context(
        session.error(),
        "the servers cannot log in to each other with their client.security.* and security.ssl.* options");
  }
  if (!session.ok()) return false;
  const auto servers = (*session)->ask(&client::Admin::servers);
  return servers.ok() && servers->coordinator &&
         servers->tablet_servers.size() == static_cast<size_t>(cluster.tablet_servers);
}

Status wait_until_complete(const LocalCluster& cluster, int port, const std::vector<fs::path>& homes,
                           const rpc::ClientSecurity& login) {
  const auto end = std::chrono::steady_clock::now() + kStartLimit;
  while (!STROM_TRY(is_complete(cluster, port, login))) {
    for (const fs::path& home : homes) {
      if (!process_in(home)) return failure("exited", home);
    }
    if (std::chrono::steady_clock::now() > end)
      return failure("timed out waiting for all tablet servers to register", homes[1]);
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  }
  return {};
}

// What is there from a cluster that was larger, too.
std::vector<fs::path> homes_in(const fs::path& directory) {
  std::vector<fs::path> homes;
  std::error_code none;
  for (const auto& entry : fs::directory_iterator(directory, none)) {
    if (fs::exists(entry.path() / "pid", none)) homes.push_back(entry.path());
  }
  // "tablet-0", "coordinator", the store: in the order in which they do without each other.
  std::ranges::sort(homes, {}, [](const fs::path& home) {
    const std::string name = home.filename();
    return std::pair(name == "etcd" || name == "zookeeper" ? 2 : name == "coordinator" ? 1 : 0, name);
  });
  return homes;
}

// The port and the number of tablet servers, from the first server.yaml that the last start wrote.
Result<LocalCluster> previous_start(const fs::path& directory) {
  const bool has_coordinator = !read_file(directory / "coordinator/server.yaml").empty();
  auto settings =
      STROM_TRY(read_option_file(directory / (has_coordinator ? "coordinator" : "tablet-0") / "server.yaml"));
  const auto port_in = [&settings](std::string_view key) {
    const auto found = std::ranges::find(settings, key, &OptionSetting::key);
    return found == settings.end() ? 0 : std::atoi(found->value.c_str() + (found->value.rfind(':') + 1));
  };
  const int port = port_in("bind.listeners") - (has_coordinator ? 0 : 1);
  const int store_port = std::max(port_in("zookeeper.address"), port_in("strom.etcd.endpoints"));
  return LocalCluster{.directory = directory, .tablet_servers = store_port - port - 1, .port = port};
}

// Fails if some members of the cluster in `directory` run and others have exited. `given` is the user's
// spelling.
Status check_no_dead_member(const fs::path& directory, const std::string& given) {
  const std::vector<fs::path> homes = homes_in(directory);
  std::vector<std::string> dead;
  for (const fs::path& home : homes) {
    if (!process_in(home)) dead.push_back(home.filename().string());
  }
  if (dead.empty() || dead.size() == homes.size()) return {};
  return make_error(
      ErrorCode::kInvalidConfig, "a cluster is running in {}, but {} exited; run `strom cluster start {} {}`",
      directory.string(), fmt::join(dead, ", "), STROM_TRY(previous_start(directory)).tablet_servers, given);
}

Status check_is_cluster(const fs::path& directory) {
  if (store_of_directory(directory)) return {};
  return make_error(ErrorCode::kInvalidConfig,
                    "no cluster found in {}; expected the directory given to `strom cluster start`",
                    directory.string());
}

// Starts the processes that do not run, and adds their names to `started`. Returns the URL of the
// coordinator's HTTP listener, if it was started with one.
Result<std::optional<std::string>> start_missing(const LocalCluster& cluster, const fs::path& directory,
                                                 const std::vector<OptionSetting>& settings,
                                                 std::vector<std::string>& started) {
  std::vector<std::string> options;
  options.reserve(settings.size());
  for (const OptionSetting& setting : settings) options.push_back(setting.key + "=" + setting.value);
  const LocalStore store = STROM_TRY(choose_local_store(cluster, directory, settings));
  const bool has_znodes = !store.is_etcd() && fs::exists(store.home);
  const auto common = STROM_TRY(common_settings(cluster, directory, store, options));
  const std::vector<Server> servers = servers_of(cluster, directory, store);
  std::vector<fs::path> homes{store.home};
  std::vector<bool> running;
  for (const Server& server : servers) {
    homes.push_back(server.home);
    running.push_back(process_in(server.home).has_value());
  }
  const bool repairs =
      std::ranges::any_of(homes, [](const fs::path& home) { return process_in(home).has_value(); });
  const auto http = STROM_TRY(take_http_addresses(options, running));
  const auto registry = STROM_TRY(take_registry_addresses(options, running));
  const auto postgres = STROM_TRY(take_postgres_addresses(options, running));
  if (!process_in(store.home)) {
    std::vector<OptionSetting> all = common;
    all.insert(all.end(), settings.begin(), settings.end());
    STROM_TRY(start_process(store.home, STROM_TRY(store.prepare(std::move(all)))));
    started.push_back(store.home.filename());
  }
  for (const Server& server : servers) STROM_TRY(write_config(server, common));
  if (cluster.metadata_only) {
    const Status ready = wait_for_local_store(servers[0].home / "server.yaml");
    if (!process_in(store.home)) return failure("exited", store.home);
    STROM_TRY(ready);
    if (cluster.secure && has_znodes && !repairs) STROM_TRY(secure_existing_znodes(servers[0], options));
    return std::optional<std::string>();
  }
  const rpc::ClientSecurity login = STROM_TRY(server_login(servers[0].home / "server.yaml"));
  const fs::path log = servers[0].home / "log";
  const size_t log_start = fs::exists(log) ? fs::file_size(log) : 0;
  for (size_t i = 0; i < servers.size(); ++i) {
    if (running[i]) continue;
    std::vector<std::string> own = options;  // not in server.yaml, from which a standby may be started
    const auto listen = [&own](const std::string& service, const OptionalHostPort& at) {
      if (at) own.push_back("strom." + service + ".listen=" + async::Address{at->host, at->port}.to_string());
    };
    listen("http", http[i]);
    listen("registry", registry[i]);
    listen("postgres", postgres[i]);
    STROM_TRY(start_server(servers[i], own));
    started.push_back(servers[i].home.filename());
  }
  STROM_TRY(wait_until_complete(cluster, cluster.port, homes, login));
  // The coordinator still lists a killed server until its session expires.
  for (size_t i = 1; repairs && i < servers.size(); ++i) {
    if (!running[i])
      STROM_TRY(wait_until_complete(cluster, cluster.port + static_cast<int>(i), homes, login));
  }
  if (cluster.secure && has_znodes && !repairs) STROM_TRY(secure_existing_znodes(servers[0], options));
  return http[0] && !running[0] ? wait_for_http(*http[0], log, log_start) : std::nullopt;
}

Error already_running(const LocalCluster& cluster, const fs::path& directory, std::string_view detail) {
  return make_error(ErrorCode::kInvalidConfig,
                    "a cluster is already running in {}{}; stop it with `strom cluster stop {}`",
                    directory.string(), detail, cluster.directory);
}

// A process may join the running ones only if it is started as they were.
Status check_same_cluster(const LocalCluster& cluster, const fs::path& directory) {
  if (std::error_code none; !fs::exists(kept_options_file(directory), none))
    return already_running(cluster, directory, ", and its options are unknown");
  const LocalCluster before = STROM_TRY(previous_start(directory));
  if (before.tablet_servers != cluster.tablet_servers || before.port != cluster.port) {
    return already_running(
        cluster, directory,
        fmt::format(" with {} tablet servers and --port {}", before.tablet_servers, before.port));
  }
  if (!cluster.metadata.empty() && cluster.metadata != store_of_directory(directory))
    return already_running(cluster, directory, " with another metadata store");
  if (cluster.secure && !is_secured_cluster(directory))
    return already_running(cluster, directory, " without --secure");
  const auto kept = STROM_TRY(with_given_options(STROM_TRY(open_kept_options(directory)), {}));
  for (const OptionSetting& setting : STROM_TRY(with_given_options(kept, cluster))) {
    const auto same = std::ranges::find(kept, setting.key, &OptionSetting::key);
    if (same == kept.end() || same->value != setting.value)
      return already_running(cluster, directory, " with another value of " + setting.key);
  }
  return {};
}

int previous_port(const fs::path& directory) {
  const auto before = previous_start(directory);
  return before.ok() && before->port > 0 ? before->port : kDefaultLocalPort;
}

}  // namespace

Status start_cluster(const LocalCluster& given) {
  set_log_level(LogLevel::kError);
  std::error_code error;
  const fs::path directory = fs::absolute(given.directory, error).lexically_normal();
  LocalCluster cluster = given;
  if (cluster.port == 0) cluster.port = previous_port(directory);
  const bool is_running = std::ranges::any_of(
      homes_in(directory), [](const fs::path& home) { return process_in(home).has_value(); });
  if (is_running) STROM_TRY(check_same_cluster(cluster, directory));
  fs::create_directories(directory / "remote", error);
  if (error)
    return make_error(ErrorCode::kInvalidConfig, "failed to create {}: {}", directory.string(),
                      error.message());
  const auto settings = STROM_TRY(with_given_options(STROM_TRY(open_kept_options(directory)), cluster));
  std::vector<std::string> started;
  const auto url = start_missing(cluster, directory, settings, started);
  // Options with which the servers do not start are not kept.
  Status done = url.ok() ? Status() : Status(url.error());
  if (done.ok() && !is_running) done = write_server_config(kept_options_file(directory), settings);
  if (!done.ok()) {
    if (!is_running) (void)stop_cluster(cluster);
    return done;
  }
  if (started.empty() && cluster.metadata_only && !process_in(directory / "coordinator"))
    started.emplace_back(process_in(directory / "etcd") ? "etcd" : "zookeeper");
  if (started.empty()) return already_running(cluster, directory, "");
  if (cluster.metadata_only) {
    fmt::print("{}://127.0.0.1:{}\n", started.front(), cluster.port + cluster.tablet_servers + 1);
    return {};
  }
  if (is_running) fmt::print("restarted {}\n", fmt::join(started, ", "));
  fmt::print("{} tablet servers and a coordinator: --server localhost:{}\n", cluster.tablet_servers,
             cluster.port);
  if (*url) fmt::print("web console: {}/\n", **url);
  if (is_secured_cluster(directory))
    fmt::print("log in as admin: export STROM_PROFILES_FILE={}\n", cluster_profiles_file(directory).string());
  return {};
}

Status stop_cluster(const LocalCluster& cluster) {
  std::error_code error;
  const fs::path directory = fs::absolute(cluster.directory, error).lexically_normal();
  STROM_TRY(check_is_cluster(directory));
  Status stopped;
  for (const fs::path& home : homes_in(directory)) {
    const Status one = stop_process(home);
    if (stopped.ok()) stopped = one;
    fs::remove(home / "pid", error);
  }
  return stopped;
}

Result<std::string> local_cluster_address(const std::string& directory) {
  std::error_code error;
  const fs::path root = fs::absolute(directory, error).lexically_normal();
  STROM_TRY(check_is_cluster(root));
  STROM_TRY(check_no_dead_member(root, directory));
  const fs::path home = root / "coordinator";
  if (!process_in(home)) {
    return make_error(ErrorCode::kInvalidConfig,
                      "no running cluster found in {}; start one with `strom cluster start 3 {}`", directory,
                      directory);
  }
  const auto settings = STROM_TRY(read_option_file(home / "server.yaml"));
  const HostPort address =
      STROM_TRY(Options::from_settings(settings)).get(option::kBindListeners).front().address;
  return async::Address{address.host, address.port}.to_string();
}

Result<rpc::ClientSecurity> local_cluster_login(const std::string& directory) {
  return server_login(fs::path(directory) / "coordinator/server.yaml");
}

Result<KilledServer> kill_tablet_server(const std::string& directory, int id) {
  std::error_code error;
  const fs::path home = fs::absolute(directory, error).lexically_normal() / fmt::format("tablet-{}", id);
  const auto process = process_in(home);
  if (!process) return failure("was not started by `strom cluster start`, or has exited", home);
  const fs::path facts = fs::path("/proc") / std::to_string(*process);
  KilledServer server{home, fs::read_symlink(facts / "cwd", error), {}};
  std::istringstream words(read_file(facts / "cmdline"));
  for (std::string word; std::getline(words, word, '\0');) server.command.push_back(word);
  if (server.command.empty() || ::access(server.command.front().c_str(), X_OK) != 0)
    return failure("could not be restarted, because its executable is gone", home);
  const int handle = static_cast<int>(::syscall(SYS_pidfd_open, *process, 0));
  if (handle < 0) return failure("has exited", home);
  const bool killed = ::kill(*process, SIGKILL) == 0;
  pollfd ended{.fd = handle, .events = POLLIN, .revents = 0};
  while (killed && ::poll(&ended, 1, std::chrono::milliseconds(kStopLimit).count()) < 0 && errno == EINTR) {
  }
  ::close(handle);
  if (!killed) return failure("belongs to another user", home);
  return server;
}

Status restart_tablet_server(const KilledServer& server) {
  std::error_code gone;  // only relative paths in its options need the directory
  fs::current_path(server.working_directory, gone);
  return start_process(server.home, server.command);
}

Status set_frozen(const KilledServer& server, bool frozen) {
  const auto process = process_in(server.home);
  if (process && ::kill(*process, frozen ? SIGSTOP : SIGCONT) == 0) return {};
  return failure("has exited", server.home);
}

}  // namespace strom::app
