// The server processes: strom server is a coordinator and a tablet server, with an embedded metadata store;
// strom coordinator and strom tablet are one of the two, with their metadata in etcd or ZooKeeper.
#include <csignal>

#include <fmt/format.h>
#include <link.h>
#include <sys/mman.h>

#include "async/resource_limits.h"
#include "async/run_blocking.h"
#include "async/system_runtime.h"
#include "auth/access_control.h"
#include "base/data_dirs.h"
#include "base/logging.h"
#include "base/memory_defaults.h"
#include "cli/file_handles.h"
#include "cli/option_sources.h"
#include "cli/stop_signals.h"
#include "cli/upload/upload_command.h"
#include "fs/ownership.h"
#include "http/gate.h"
#include "http/service.h"
#include "kv/rocks_stores.h"
#include "metastore/cluster_store.h"
#include "metastore/embedded.h"
#include "pg/service.h"
#include "process/memory_shares.h"
#include "serve/workers/pool.h"
#include "server/access/own_login.h"
#include "server/lake/catalog_listener.h"
#include "server/metadata/dynamic_options.h"
#include "server/server.h"
#include "server/status/process_metrics.h"
#include "strom/commands.h"
#include "strom/server/clock_file.h"
#include "strom/server/iceberg_site.h"
#include "strom/server/lake_children.h"
#include "strom/server/private_files.h"

namespace strom::app {

namespace {

struct Arguments {
  std::string command;  // "server", "coordinator" or "tablet"
  server::Roles roles;
  std::vector<std::string> configs;
  std::vector<std::string> overrides;
};

// What has a default for one process, but must be said when there are several.
Status check_cluster_options(const Arguments& arguments, const Options& options) {
  const auto missing = [&](std::string_view key, std::string_view expected) {
    return make_error(ErrorCode::kInvalidConfig, "{} is not set; `strom {}` needs {}", key, arguments.command,
                      expected);
  };
  if (arguments.roles.both()) return {};
  if (STROM_TRY(metastore::configured_store(options)) == metastore::StoreKind::kEmbedded) {
    return missing("strom.etcd.endpoints",
                   "the etcd members (host:port) that store the cluster's metadata, or zookeeper.address");
  }
  if (!options.is_set(option::kRemoteDataDir)) {
    return missing("remote.data.dir",
                   "a shared directory that has the same path on all servers, or s3://bucket/prefix");
  }
  if (arguments.roles.tablet_server && !options.is_set(option::kTabletServerId))
    return missing("tablet-server.id", "a unique ID for each server");
  return {};
}

using OpeningStore = async::Task<Result<std::unique_ptr<metastore::Metastore>>>;

OpeningStore note_session(OpeningStore opening, bool& had_session) {
  auto session = co_await std::move(opening);
  had_session = had_session || session.ok();
  co_return session;
}

// Sets `had_session` once a cluster's store has granted a session.
server::OpenMetastore metastore_of(const Arguments& arguments, const Options& options, bool& had_session) {
  if (arguments.roles.both()) return metastore::open_embedded;
  const auto user =
      arguments.roles.coordinator ? metastore::StoreUser::kCoordinator : metastore::StoreUser::kTabletServer;
  return [open = metastore::cluster_store(options, user), &had_session](async::Runtime& runtime,
                                                                        async::EventLoop& loop, std::string) {
    return note_session(open(runtime, loop), had_session);
  };
}

bool has_internal_listener(const Options& options) {
  return std::ranges::count(options.get(option::kBindListeners), options.get(option::kInternalListenerName),
                            &Listener::name) > 0;
}

Result<Options> load_options(const Arguments& arguments, const async::ResourceLimits& limits) {
  std::vector<OptionSetting> defaults = memory_defaults(limits.memory_bytes);
  std::ranges::move(process::child_memory_defaults(limits.memory_bytes), std::back_inserter(defaults));
  Options options = STROM_TRY(read_options(arguments.configs, arguments.overrides, std::move(defaults)));
  STROM_TRY(check_cluster_options(arguments, options));
  if (!arguments.roles.both() && !has_internal_listener(options)) {
    return make_error(ErrorCode::kInvalidConfig,
                      "bind.listeners has several listeners and none named FLUSS; set internal.listener.name "
                      "to the one for traffic between servers");
  }
  return options;
}

void protect_files(const Arguments& arguments, const Options& options) {
  warn_of_open_secrets(arguments.configs, options);
  for (const std::string& warning : strom::fs::ownership_warnings(server_locations(options)))
    log_warn("server", "{}", warning);
  if (arguments.roles.tablet_server) {
    for (const std::string& warning : protect_data_dirs(options)) log_warn("server", "{}", warning);
  }
}

void say_what_runs(const Arguments& arguments, const Options& options, const server::Server& server) {
  const std::vector<model::Endpoint>& all = server.endpoints();
  const auto kafka = std::ranges::find_if(all, [&options](const model::Endpoint& endpoint) {
    return options.is_kafka_listener(endpoint.listener);
  });
  if (kafka != all.end()) {
    log_info("server", "serving Kafka clients at {} database={}", to_string(std::span(kafka, all.end())),
             options.get(option::kKafkaDatabase));
  }
  log_info("server", "strom {} serves Fluss clients at {} role={} data={} remote={} shards={}", STROM_VERSION,
           to_string(std::span(all.begin(), kafka)), arguments.command,
           fmt::join(data_dirs(options).value(), ","), options.get(option::kRemoteDataDir), server.shards());
  for (const model::Endpoint& endpoint : server.endpoints()) {
    if (endpoint.host.find_first_not_of("0.:") != std::string::npos) continue;
    log_warn("server",
             "advertising a wildcard address, which other machines cannot connect to; set "
             "advertised.listeners listener={}",
             endpoint.to_string());
  }
  if (!has_internal_listener(options) && options.get(option::kAuthorizerEnabled))
    log_warn("server",
             "no listener is internal, so ACLs apply to the tiering worker; set internal.listener.name");
  for (const Listener& listener : options.get(option::kBindListeners)) {
    if (to_lower(listener.name) != "kafka" || options.is_kafka_listener(listener.name)) continue;
    log_warn("server",
             "a listener serves Fluss clients; for Kafka clients, set kafka.enabled and name it in "
             "kafka.listener.names listener={}",
             listener.name);
  }
  if (!options.unknown_keys().empty()) {
    log_warn("server", "unknown configuration keys are ignored keys={}",
             fmt::join(options.unknown_keys(), ", "));
  }
}

std::function<uint64_t()> metadata_version(const server::ServerFacts& facts) {
  return [&facts] { return facts.table_changes->load() + facts.access->generation(); };
}

// The listeners that are clients of the server. Each is null if it is disabled.
struct ClientPorts {
  std::unique_ptr<http::Service> registry;
  std::unique_ptr<http::Service> http;
  std::unique_ptr<pg::Service> postgres;
};

Result<ClientPorts> open_ports(server::Roles roles, const server::Server& server, const Options& options,
                               const MetricRegistry& metrics, const async::ResourceLimits& limits,
                               server::CatalogListener& listener) {
  const model::ServerId id(options.get(option::kTabletServerId));
  const server::ServerFacts& facts = server.services().facts();
  const serve::Host host{.runtime = server.services().runtime(),
                         .options = options,
                         .metrics = metrics,
                         .access = *facts.access,
                         .login = server::own_login(facts),
                         .certificate = facts.tls->http_context(),
                         .version = STROM_VERSION,
                         .coordinator = roles.coordinator,
                         .tablet_server = roles.tablet_server ? std::optional(id) : std::nullopt,
                         .endpoints = server.endpoints(),
                         .memory_bytes = limits.memory_bytes,
                         .health = [&server] { return server.health(); },
                         .current_options =
                             [&server](async::EventLoop& loop) {
                               return server.services().home_from(loop, [](server::Home& home) {
                                 return Result<Options>(home.options->current());
                               });
                             },
                         .membership = [&server](async::EventLoop& loop) { return server.check_ready(loop); },
                         .iceberg_site = std::bind_front(iceberg_site, std::cref(facts)),
                         .report_sts = std::bind_front(&server::CatalogListener::set_sts_status, &listener),
                         .metadata_version = roles.tablet_server ? metadata_version(facts) : nullptr,
                         .activities = facts.activities,
                         .workers = std::make_shared<serve::WorkerPool>(serve::WorkerPoolOptions::of(
                             options, limits.memory_bytes, metrics, facts.activities)),
                         .load_upload = run_embedded_upload,
                         .look_up = roles.tablet_server ? std::bind_front(&server::Server::look_up, &server)
                                                        : decltype(serve::Host::look_up)()};
  ClientPorts ports;
  ports.registry = STROM_TRY(http::Service::open_registry(host));
  ports.http = STROM_TRY(http::Service::open(host));
  ports.postgres = STROM_TRY(pg::Service::open(host));
  listener.set_catalog({.address = ports.http ? ports.http->catalog_address() : std::nullopt,
                        .https = http::uses_https(host),
                        .needs_login = http::is_secured(host)});
  return ports;
}

int fail(const Arguments& arguments, const Error& error) {
  flush_log();
  fmt::print(stderr, "strom {}: {}\n", arguments.command, error.message);
  return 1;
}

// Takes out of the process's memory what only the start has used of the program and its libraries. Pages that
// are needed again come from the page cache.
void let_go_of_start_code() {
  constexpr auto let_go = [](dl_phdr_info* object, size_t, void*) {
    constexpr uintptr_t kPage = 4096;
    for (const ElfW(Phdr) & part : std::span(object->dlpi_phdr, object->dlpi_phnum)) {
      if (part.p_type != PT_LOAD || (part.p_flags & PF_W) != 0) continue;
      const uintptr_t start = (object->dlpi_addr + part.p_vaddr) & ~(kPage - 1);
      const uintptr_t end = object->dlpi_addr + part.p_vaddr + part.p_memsz;
      madvise(reinterpret_cast<void*>(start), end - start, MADV_DONTNEED);
    }
    return 0;
  };
  dl_iterate_phdr(let_go, nullptr);
}

// Returns nothing if another start may succeed. A store that has never answered may be misconfigured.
std::optional<int> fail_start(const Arguments& arguments, const Error& error, bool had_session) {
  const bool is_transient = error.code == ErrorCode::kNetwork || error.code == ErrorCode::kRequestTimeOut;
  if (!had_session || !is_transient || error.cause != Cause::kMetastore) return fail(arguments, error);
  log_warn("server", "lost the metadata store during startup, retrying reason={}", error.message);
  return std::nullopt;
}

// Returns the exit status, or nothing if the server should start again.
std::optional<int> start_and_serve(const Arguments& arguments, const sigset_t& signals, bool& had_session) {
  // Log recovery, or the wait for the metadata store or for the end of a session, can take minutes.
  std::optional<StartupGuard> starting(std::in_place, signals);

  const async::ResourceLimits limits = async::read_resource_limits();
  auto options = load_options(arguments, limits);
  if (!options.ok()) return fail(arguments, options.error());
  set_log_level(options->get(option::kLoggingLevel));
  log_info("server", "detected resource limits cpu_cores={} memory_bytes={}", limits.cpu_cores,
           limits.memory_bytes);
  protect_files(arguments, *options);
  const size_t wanted = static_cast<size_t>(options->get(option::kShards));
  std::unique_ptr<ClockFile> clock;
  if (const std::string path = options->get(option::kTestClockFile); !path.empty()) {
    auto opened = ClockFile::open(path);
    if (!opened.ok()) return fail(arguments, opened.error());
    clock = std::move(*opened);
  }
  async::SystemRuntime runtime(
      {.shards = wanted != 0 ? wanted : limits.cpu_cores,
       .pool_threads = static_cast<size_t>(options->get(option::kIoPoolSize)),
       .wall_clock = clock.get(),
       .remote_threads = static_cast<size_t>(options->get(option::kRemoteIoThreads))});
  MetricRegistry metrics;
  const auto process_metrics = server::export_process_metrics(metrics, runtime.clock().wall_ms());
  async::EventLoop& home = runtime.loop(0);
  const kv::RocksConfig rocks = kv::RocksConfig::from(*options, static_cast<int>(limits.cpu_cores));
  auto make_stores = [rocks](async::Runtime& of, log::FileCache& files) {
    return kv::make_rocks_stores(files, of.pool(), rocks);
  };
  LakeChildren lake(runtime, options->get(option::kLakeExecutable),
                    static_cast<size_t>(options->get(option::kLakeLookupProcesses)));
  server::CatalogListener catalog;
  const server::Backends backends{.open_metastore = metastore_of(arguments, *options, had_session),
                                  .make_stores = make_stores,
                                  .lake = &lake,
                                  .writes_descriptors = true,
                                  .ingest = &lake,
                                  .catalog = &catalog,
                                  .exports_health = true};
  auto server = async::run_blocking(
      home, [&] { return server::Server::start(runtime, *options, metrics, backends, arguments.roles); });
  if (!server.ok()) return fail_start(arguments, server.error(), had_session);
  auto ports = open_ports(arguments.roles, **server, *options, metrics, limits, catalog);
  starting.reset();
  say_what_runs(arguments, *options, **server);
  Status stopped;
  if (ports.ok()) {
    let_go_of_start_code();
    int signal = 0;
    sigwait(&signals, &signal);
    log_info("server", "stopping signal={}", signal);
    *ports = {};
  }
  stopped = async::run_blocking(home, [&] { return (*server)->stop(); });
  flush_log();
  if (!ports.ok()) return fail(arguments, ports.error());
  return stopped.ok() ? 0 : fail(arguments, stopped.error());
}

int run_server(const Arguments& arguments) {
  take_all_file_handles();
  const sigset_t signals = block_stop_signals();
  std::signal(SIGXFSZ, SIG_IGN);  // a file that may not grow is an error of the write
  bool had_session = false;
  while (true) {
    if (const std::optional<int> status = start_and_serve(arguments, signals, had_session)) return *status;
    constexpr timespec kPause{.tv_sec = 1, .tv_nsec = 0};
    if (sigtimedwait(&signals, nullptr, &kPause) > 0) return 0;
  }
}

Command add_process(CLI::App& app, std::string name, std::string what, server::Roles roles) {
  auto arguments = std::make_shared<Arguments>(Arguments{.command = name, .roles = roles});
  CLI::App* command = app.add_subcommand(std::move(name), std::move(what));
  add_repeated(
      *command, "--config", arguments->configs,
      "Configuration file with one `key: value` per line (Fluss's server.yaml). May be repeated, for "
      "example to keep secrets apart; later files take precedence.")
      ->check(CLI::ExistingFile);
  command->add_option(
      "-D", arguments->overrides,
      "Set an option (key=value), taking precedence over the configuration file; may be repeated.");
  return [arguments] { return run_server(*arguments); };
}

}  // namespace

Command add_server_command(CLI::App& app) {
  return add_process(
      app, "server",
      "Run a standalone server: coordinator and tablet server in one process, with its own metadata.", {});
}

Command add_coordinator_command(CLI::App& app) {
  return add_process(app, "coordinator",
                     "Run a coordinator of a cluster, with its metadata in etcd or ZooKeeper.",
                     {.coordinator = true, .tablet_server = false});
}

Command add_tablet_command(CLI::App& app) {
  return add_process(app, "tablet",
                     "Run a tablet server of a cluster, with its metadata in etcd or ZooKeeper.",
                     {.coordinator = false, .tablet_server = true});
}

}  // namespace strom::app
