// strom migrate check: whether Strom can take over a stopped Fluss cluster's metadata and directories.
#include <fmt/format.h>

#include "async/run_blocking.h"
#include "async/system_runtime.h"
#include "auth/security_config.h"
#include "cli/option_sources.h"
#include "cli/output/listing.h"
#include "cli/output/row_sink.h"
#include "cli/session.h"
#include "coordinator/load.h"
#include "metastore/zookeeper.h"
#include "server/storage/remote_storage.h"
#include "strom/commands.h"
#include "strom/migrate/checks.h"

namespace strom::app {

namespace {

using async::Task;

struct MigrateArguments {
  std::vector<std::string> configs;
  std::vector<std::string> overrides;
  std::string save;
  std::vector<std::string> compare;
  Output output = Output::kTable;
};

struct MigrationReport {
  migrate::Findings findings;
  size_t tables = 0;
  size_t buckets = 0;
  size_t logs = 0;
  migrate::RemoteTotals remote;
};

Result<Options> migration_options(const MigrateArguments& arguments) {
  Options options = STROM_TRY(read_options(arguments.configs, arguments.overrides));
  if (options.get(option::kZooKeeperAddress).empty() || !options.is_set(option::kRemoteDataDir)) {
    return make_error(ErrorCode::kInvalidConfig,
                      "{} is not set; pass the cluster's server.yaml with --config",
                      options.is_set(option::kRemoteDataDir) ? "zookeeper.address" : "remote.data.dir");
  }
  if (!arguments.save.empty() && !options.is_set(option::kTabletServerId))
    return make_error(ErrorCode::kInvalidConfig,
                      "tablet-server.id is not set; --save needs the configuration of a tablet server");
  return options;
}

Result<migrate::Servers> read_saved_logs(async::Disk& disk, const std::vector<std::string>& paths) {
  migrate::Servers servers;
  for (const std::string& path : paths) {
    const Buffer text = STROM_TRY(disk.read_file(path));
    const auto saved = migrate::ServerLogs::parse_json(as_text(text));
    if (!saved.ok()) return in_context(saved.error(), "--compare {}", path);
    if (!servers.emplace(saved->server, *saved).second)
      return make_error(ErrorCode::kInvalidConfig, "--compare {}: duplicate tablet server {}", path,
                        saved->server);
  }
  return servers;
}

struct FlussMetadata {
  coordinator::State state;
  bool stopped = false;
};

Task<Result<FlussMetadata>> read_fluss_metadata(metastore::Metastore& store, fs::FileSystem& files,
                                                async::EventLoop& loop, const Options& options,
                                                migrate::Findings& findings) {
  FlussMetadata metadata;
  metadata.stopped = STROM_CO_TRY(co_await migrate::check_stopped(store, findings));
  STROM_CO_TRY(co_await migrate::check_acls(store, options.get(option::kAuthorizerEnabled), findings));
  metadata.state = STROM_CO_TRY(co_await coordinator::load_state(store, files, loop));
  co_return metadata;
}

Result<FlussMetadata> load_fluss_metadata(async::Runtime& runtime, fs::FileSystem& files,
                                          const Options& options, migrate::Findings& findings) {
  STROM_TRY(auth::SecurityConfig::from(options, false));
  STROM_TRY(auth::DynamicSecurity::from(options));
  async::EventLoop& loop = runtime.loop(0);
  auto config = metastore::ZooKeeperConfig::from(options);
  config.create_root = false;
  const auto store =
      STROM_TRY(async::run_blocking(loop, [&] { return metastore::open_zookeeper(runtime, loop, config); }));
  auto metadata =
      async::run_blocking(loop, [&] { return read_fluss_metadata(*store, files, loop, options, findings); });
  (void)async::run_blocking(loop, [&] { return store->close(); });  // the session has written nothing
  if (!metadata.ok() || !metadata->state.databases.empty()) return metadata;
  return make_error(ErrorCode::kInvalidConfig,
                    "no Fluss metadata found at {} in ZooKeeper {}; check zookeeper.path.root", config.root,
                    config.servers);
}

Result<MigrationReport> check_migration(const MigrateArguments& arguments) {
  const Options options = STROM_TRY(migration_options(arguments));
  async::SystemRuntime runtime({.shards = 1, .pool_threads = 1});
  migrate::Servers servers = STROM_TRY(read_saved_logs(runtime.disk(), arguments.compare));
  const auto files = STROM_TRY(server::uses_s3(options)
                                   ? server::open_s3(runtime, options)
                                   : fs::open_file_system(runtime, options.get(option::kRemoteDataDir)));
  MigrationReport report;
  const FlussMetadata metadata = STROM_TRY(load_fluss_metadata(runtime, *files, options, report.findings));
  migrate::check_features(metadata.state, options, report.findings);
  const std::vector<migrate::Bucket> buckets = migrate::list_buckets(metadata.state);
  report.tables = metadata.state.tables.size();
  report.buckets = buckets.size();
  if (!metadata.stopped) return report;  // the files are still changing

  if (options.is_set(option::kTabletServerId)) {
    const size_t errors = report.findings.errors.size();
    const migrate::ServerLogs own =
        migrate::check_data_dirs(runtime.disk(), options, buckets, report.findings);
    // A saved file stands for directories that have passed.
    if (!arguments.save.empty() && report.findings.errors.size() == errors)
      STROM_TRY(runtime.disk().replace_file(arguments.save, as_bytes(own.to_json())));
    servers.insert_or_assign(own.server, own);
  }
  for (const auto& [id, server] : servers) report.logs += server.logs.size();
  migrate::compare_replicas(buckets, servers, report.findings);
  const auto altered = options.altered(metadata.state.config.entries);
  report.remote = async::run_blocking(runtime.loop(0), [&] {
    return migrate::check_remote_files(*files, runtime.loop(0), altered.ok() ? *altered : options, buckets,
                                       servers, report.findings);
  });
  return report;
}

Status print_migration_report(const MigrationReport& report, Output output) {
  const migrate::Findings& findings = report.findings;
  if (output == Output::kJson) {
    return print_json({{"errors", findings.errors},
                       {"warnings", findings.warnings},
                       {"tables", report.tables},
                       {"buckets", report.buckets},
                       {"logs", report.logs},
                       {"remote_segments", report.remote.segments},
                       {"kv_snapshots", report.remote.snapshots}});
  }
  std::string text;
  for (const std::string& error : findings.errors) text += fmt::format("error: {}\n", error);
  for (const std::string& warning : findings.warnings) text += fmt::format("warning: {}\n", warning);
  text +=
      fmt::format("checked tables={} buckets={} logs={} remote_segments={} kv_snapshots={}\n", report.tables,
                  report.buckets, report.logs, report.remote.segments, report.remote.snapshots);
  return write_out(stdout, text);
}

Status run_migration_check(const MigrateArguments& arguments) {
  const MigrationReport report = STROM_TRY(check_migration(arguments));
  STROM_TRY(print_migration_report(report, arguments.output));
  if (report.findings.errors.empty()) return {};
  return make_error(ErrorCode::kInvalidConfig, "the cluster is not ready for migration: errors={}",
                    report.findings.errors.size());
}

}  // namespace

Command add_migrate_command(CLI::App& app) {
  auto arguments = std::make_shared<MigrateArguments>();
  CLI::App* group =
      app.add_subcommand("migrate", "Prepare the in-place migration of a Fluss cluster to Strom.");
  group->require_subcommand(1);
  CLI::App* check = group->add_subcommand(
      "check", "Check, without changing anything, that Strom can take over a stopped Fluss cluster.");
  add_repeated(*check, "--config", arguments->configs,
               "The server.yaml of a Fluss server. With tablet-server.id, its data directories are "
               "checked too. May be repeated.")
      ->check(CLI::ExistingFile);
  check->add_option(
      "-D", arguments->overrides,
      "Set an option (key=value), taking precedence over the configuration file; may be repeated.");
  check
      ->add_option("--save", arguments->save,
                   "Write the offsets of this tablet server's logs to a file for --compare.")
      ->option_text("FILE");
  check
      ->add_option("--compare", arguments->compare,
                   "Files that --save wrote on other tablet servers, to compare their replicas.")
      ->option_text("FILE...");
  add_output_option(*check, arguments->output);
  return [check, arguments] { return run_command(*check, [&] { return run_migration_check(*arguments); }); };
}

}  // namespace strom::app
