// strom tier: a tiering worker.
#include <csignal>
#include <set>

#include <poll.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "async/resource_limits.h"
#include "base/logging.h"
#include "base/options.h"
#include "cli/file_access.h"
#include "cli/session.h"
#include "cli/stop_signals.h"
#include "client/lake.h"
#include "lake/worker.h"
#include "lake_options.h"
#include "model/store_settings.h"
#include "process/cache_expiry.h"
#include "rpc/login_properties.h"
#include "subcommands.h"
#include "tier/lake_tiering.h"

namespace strom::app {

namespace {

// A worker has no state to save. This only gives cancelled rounds time to delete their files.
constexpr unsigned kTierStopSeconds = 5;

struct TierArguments {
  ServerArguments server;
  LakeArguments lake;
  std::string name;
  std::string unpin;
  bool supervised = false;
};

Result<model::Properties> tier_options(const TierArguments& arguments) {
  if (!arguments.supervised) return load_lake_options(arguments.lake);
  return parse_piped_options(json::parse_or_null(process::receive_line()));
}

Result<tier::TieringLimits> tiering_limits(const model::Properties& given) {
  const async::ResourceLimits available = async::read_resource_limits();
  std::vector<OptionSetting> settings;
  for (const char* key : {"strom.lake.memory", "strom.lake.threads"}) {
    if (const std::string* value = given.find(key)) settings.push_back({key, *value, "configuration"});
  }
  const Options options = STROM_TRY(Options::from_settings(settings));
  const auto threads = static_cast<size_t>(options.get(option::kLakeThreads));
  auto memory = static_cast<uint64_t>(options.get(option::kLakeMemory).bytes);
  // The budget covers only buffered rows, so the default leaves room in a small container.
  if (!options.is_set(option::kLakeMemory)) memory = std::min(memory, available.memory_bytes / 4);
  return tier::TieringLimits{
      .threads = threads > 0 ? threads : std::clamp<size_t>(available.cpu_cores / 2, 2, 8),
      .memory_bytes = memory};
}

std::string worker_name(const TierArguments& arguments, const model::Properties& options) {
  if (const std::string* assigned = options.find("strom.lake.worker-name")) return *assigned;
  if (!arguments.name.empty()) return arguments.name;
  std::array<char, 256> host{};
  gethostname(host.data(), host.size() - 1);
  return fmt::format("{}-{}", host.data(), getpid());
}

// The server writes nothing after the options, so any event on standard input is its end.
void await_stop(int signals, bool supervised) {
  std::array<pollfd, 2> watched{{{signals, POLLIN, 0}, {supervised ? STDIN_FILENO : -1, POLLIN, 0}}};
  while (poll(watched.data(), watched.size(), -1) < 0 && errno == EINTR) {
  }
}

// Both options default to off unless the lake was enabled under built-in tiering. An explicit `false` is a
// decision, so it gets no warning. Returns whether it warned.
bool warn_of_missing_maintenance(const model::TableInfo& table) {
  std::string settings;
  for (const std::string_view key : {model::kLakeAutoCompactionKey, model::kLakeAutoExpireSnapshotKey}) {
    if (!table.properties.contains(key)) settings += fmt::format(" --set {}=true", key);
  }
  if (settings.empty()) return false;
  log_warn("lake",
           "lake maintenance is off, so every commit makes queries slower; unless another engine "
           "maintains the lake, run `strom table alter {}{}` table={}",
           table.path, settings, table.path);
  return true;
}

async::Task<std::unique_ptr<lake::Worker>> start_worker(tier::TieringResources& resources, std::string name) {
  const tier::TieringLimits& limits = resources.limits();
  co_return std::make_unique<lake::Worker>(
      resources.connection(),
      lake::WorkerOptions{.name = std::move(name),
                          .concurrent_tables = limits.concurrent_tables,
                          .cache_bytes = limits.memory_bytes / 2},
      [&resources, warned = std::set<model::TableId>()](const model::TableInfo& table) mutable {
        if (!warned.contains(table.table_id) && warn_of_missing_maintenance(table))
          warned.insert(table.table_id);
        return std::make_unique<tier::LakeTiering>(resources, table);
      });
}

// The table, or one stand-in for each format that a dropped table of that name may have had.
Result<std::vector<model::TableInfo>> tables_to_unpin(Session& session, const model::TablePath& path,
                                                      const model::Properties& options) {
  auto existing = session.ask(&client::Admin::table, path);
  if (existing.ok() && existing->options.lake_format) return std::vector{*std::move(existing)};
  if (!existing.ok() && existing.code() != ErrorCode::kTableNotExist &&
      existing.code() != ErrorCode::kDatabaseNotExist)
    return existing.error();
  client::LakeClient lake(session.connection());
  const model::Properties reported = STROM_TRY(
      session.run([&](async::Deadline deadline) { return lake.catalog_properties(path, deadline); }));
  const std::string* only = options.find("datalake.format");
  if (only == nullptr) only = reported.find(model::kLakeFormatKey);
  std::vector<model::TableInfo> tables;
  for (const auto format : {model::LakeFormat::kPaimon, model::LakeFormat::kIceberg}) {
    if (only != nullptr && to_lower(*only) != to_string(format)) continue;
    model::TableInfo& table = tables.emplace_back();
    table.path = path;
    table.options.lake_format = format;
  }
  return tables;
}

Status unpin_table(const TierArguments& arguments) {
  const model::Properties options = STROM_TRY(load_lake_options(arguments.lake));
  const model::TablePath path = STROM_TRY(parse_table(arguments.unpin));
  const auto session = STROM_TRY(open_session(arguments.server));
  const std::vector<model::TableInfo> tables = STROM_TRY(tables_to_unpin(*session, path, options));
  async::SystemRuntime runtime({.shards = 1, .pool_threads = 1});
  bool found = false;
  for (const model::TableInfo& table : tables) {
    const auto warehouse = STROM_TRY(tier::open_warehouse(runtime, session->connection(), table, options));
    const auto lake = warehouse.catalog->open_table(table);
    if (lake.code() == ErrorCode::kTableNotExist) continue;
    if (!lake.ok()) return lake.error();
    warn_of_ownership({warehouse.location});
    STROM_TRY((*lake)->pin(std::nullopt));
    found = true;
  }
  if (!found) {
    return make_error(ErrorCode::kTableNotExist,
                      "lake table {} not found; for a dropped table, give the name that it has in the lake",
                      path);
  }
  fmt::print("unpinned the lake snapshot of {}\n", path);
  return {};
}

Status run_tier(const TierArguments& arguments) {
  if (!arguments.unpin.empty()) return unpin_table(arguments);
  model::Properties options = STROM_TRY(tier_options(arguments));
  const tier::TieringLimits limits = STROM_TRY(tiering_limits(options));
  const std::string name = worker_name(arguments, options);
  // A misspelled key turns the cache off rather than stopping all tiering.
  const Result<process::CacheSettings> wanted = lake_cache_settings(options);
  if (!wanted.ok()) log_warn("lake", "tiering without a key index reason={}", wanted.error().message);
  const process::CacheSettings cache = wanted.ok() ? *wanted : process::CacheSettings();
  const sigset_t blocked = block_stop_signals();
  const int signals = signalfd(-1, &blocked, SFD_CLOEXEC);
  std::optional<StartupGuard> starting(std::in_place, blocked);
  ServerArguments server = arguments.server;
  if (arguments.supervised) server.login.resolved = rpc::take_login(options);
  const auto session = STROM_TRY(open_session(server));
  set_log_level(model::setting_or(options, "strom.logging.level"));
  async::SystemRuntime runtime(
      {.shards = 1, .pool_threads = 1, .remote_threads = limits.threads + limits.concurrent_tables});
  tier::TieringResources resources(runtime, session->connection(), std::move(options), limits, cache);
  const process::CacheExpiry expiry(cache);
  const auto worker = session->run([&](async::Deadline) { return start_worker(resources, name); });
  starting.reset();
  log_info("lake", "tiering worker started name={} threads={} memory_bytes={}", name, limits.threads,
           limits.memory_bytes);
  await_stop(signals, arguments.supervised);
  std::signal(SIGALRM, [](int) { _exit(0); });
  alarm(kTierStopSeconds);
  session->run([&](async::Deadline) { return worker->stop(); });
  log_info("lake", "tiering worker stopped name={}", name);
  flush_log();
  return {};
}

}  // namespace

Command add_tier_command(CLI::App& app) {
  auto arguments = std::make_shared<TierArguments>();
  CLI::App* command =
      app.add_subcommand("tier", "Run a worker that tiers lake tables into Paimon or Iceberg.");
  add_server_options(*command, arguments->server);
  add_lake_options(*command, arguments->lake);
  command->add_option("--name", arguments->name, "Worker name in `strom lake status`. Defaults to HOST-PID.");
  command
      ->add_option("--unpin", arguments->unpin,
                   "Instead of tiering, let other engines expire this table's snapshots again. Use it after "
                   "a handover to the Flink job, or after disabling the lake or dropping the table.")
      ->type_name("TABLE");
  command->add_flag("--supervised", arguments->supervised)->group("");
  return [command, arguments] { return run_command(*command, [&] { return run_tier(*arguments); }); };
}

}  // namespace strom::app
