// strom migrate: whether Strom can take over a stopped Fluss cluster's metadata and directories, or Fluss
// those of Strom.
#include <fmt/format.h>

#include "async/run_blocking.h"
#include "async/system_runtime.h"
#include "auth/security_config.h"
#include "cli/option_sources.h"
#include "cli/output/listing.h"
#include "cli/output/row_sink.h"
#include "cli/session.h"
#include "coordinator/lake/snapshot_reader.h"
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
  std::string to = "strom";
  bool goes_back = false;
  Output output = Output::kTable;

  bool to_fluss() const { return goes_back || to == "fluss"; }
};

struct MigrationReport {
  migrate::Findings findings;
  size_t tables = 0;
  size_t buckets = 0;
  size_t logs = 0;
  migrate::RemoteTotals remote;
  std::optional<size_t> lake_snapshots;
  std::optional<size_t> reset_buckets;
};

Result<Options> migration_options(const MigrateArguments& arguments) {
  Options options = STROM_TRY(read_options(arguments.configs, arguments.overrides));
  if (arguments.to_fluss() && options.get(option::kZooKeeperAddress).empty()) {
    return make_error(
        ErrorCode::kInvalidConfig,
        "zookeeper.address is not set, but Fluss needs its metadata in ZooKeeper; pass the cluster's "
        "server.yaml with --config, after moving the metadata there with `strom metadata`");
  }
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

struct ClusterMetadata {
  coordinator::State state;
  std::string id;  // It is empty until Strom has run.
};

// One run of the checks, with its session in ZooKeeper. Blocks.
class MigrationCheck {
 public:
  MigrationCheck(const MigrateArguments& arguments, const Options& options)
      : arguments_(arguments), options_(options) {
    if (arguments.to_fluss()) report_.findings.product = "Strom";
  }

  Result<MigrationReport> run() {
    servers_ = STROM_TRY(read_saved_logs(runtime_.disk(), arguments_.compare));
    files_ = STROM_TRY(server::uses_s3(options_)
                           ? server::open_s3(runtime_, options_)
                           : fs::open_file_system(runtime_, options_.get(option::kRemoteDataDir)));
    STROM_TRY(auth::SecurityConfig::from(options_, false));
    STROM_TRY(auth::DynamicSecurity::from(options_));
    auto config = metastore::ZooKeeperConfig::from(options_);
    config.create_root = false;
    const auto store = STROM_TRY(
        async::run_blocking(loop(), [&] { return metastore::open_zookeeper(runtime_, loop(), config); }));
    const Status checked = check(*store, config);
    (void)async::run_blocking(loop(), [&] { return store->close(); });  // It has no ephemeral nodes.
    STROM_TRY(checked);
    return std::move(report_);
  }

 private:
  async::EventLoop& loop() { return runtime_.loop(0); }

  Task<Result<ClusterMetadata>> read_metadata(metastore::Metastore& store) {
    migrate::Findings& findings = report_.findings;
    ClusterMetadata metadata;
    STROM_CO_TRY(co_await migrate::check_stopped(store, findings));
    STROM_CO_TRY(co_await migrate::check_acls(store, options_.get(option::kAuthorizerEnabled), findings));
    metadata.state = STROM_CO_TRY(co_await coordinator::load_state(store, *files_, loop()));
    metadata.id = STROM_CO_TRY(co_await coordinator::read_cluster_id(store));
    co_return metadata;
  }

  Task<Status> check_way_back(metastore::Metastore& store, const coordinator::State& state,
                              const Options& altered) {
    migrate::check_rebalance(state, report_.findings);
    STROM_CO_TRY(co_await migrate::check_cluster_for_fluss(store, state, altered, report_.findings));
    co_return co_await migrate::check_tables_for_fluss(store, state, altered, report_.findings);
  }

  Status check(metastore::Metastore& store, const metastore::ZooKeeperConfig& config) {
    migrate::Findings& findings = report_.findings;
    const ClusterMetadata metadata =
        STROM_TRY(async::run_blocking(loop(), [&] { return read_metadata(store); }));
    const coordinator::State& state = metadata.state;
    if (state.databases.empty()) {
      return make_error(ErrorCode::kInvalidConfig,
                        "no Fluss metadata found at {} in ZooKeeper {}; check zookeeper.path.root",
                        config.root, config.servers);
    }
    const auto dynamic = options_.altered(state.config.entries);
    const Options& altered = dynamic.ok() ? *dynamic : options_;
    if (arguments_.to_fluss()) {
      STROM_TRY(async::run_blocking(loop(), [&] { return check_way_back(store, state, altered); }));
    } else {
      migrate::check_features(state, options_, findings);
    }
    report_.lake_snapshots = async::run_blocking(loop(), [&] {
      return migrate::check_lake_tables(runtime_, *files_, altered, state, metadata.id, findings);
    });
    const std::vector<migrate::Bucket> buckets = migrate::list_buckets(state);
    report_.tables = state.tables.size();
    report_.buckets = buckets.size();
    if (!findings.is_stopped) return {};  // the files are still changing
    STROM_TRY(check_files(buckets, altered));
    if (!arguments_.goes_back || !findings.errors.empty()) return {};
    report_.reset_buckets = STROM_TRY(
        async::run_blocking(loop(), [&] { return migrate::reset_coordinator_epochs(store, buckets); }));
    return {};
  }

  Status check_files(const std::vector<migrate::Bucket>& buckets, const Options& altered) {
    migrate::Findings& findings = report_.findings;
    if (options_.is_set(option::kTabletServerId)) {
      const size_t errors = findings.errors.size();
      const migrate::ServerLogs own =
          migrate::check_data_dirs(runtime_.disk(), options_, buckets, arguments_.to_fluss(), findings);
      // A saved file stands for directories that have passed.
      if (!arguments_.save.empty() && findings.errors.size() == errors)
        STROM_TRY(runtime_.disk().replace_file(arguments_.save, as_bytes(own.to_json())));
      servers_.insert_or_assign(own.server, own);
    }
    for (const auto& [id, server] : servers_) report_.logs += server.logs.size();
    migrate::compare_replicas(buckets, servers_, findings);
    report_.remote = async::run_blocking(loop(), [&] {
      return migrate::check_remote_files(*files_, loop(), altered, buckets, servers_, findings);
    });
    return {};
  }

  const MigrateArguments& arguments_;
  const Options& options_;
  async::SystemRuntime runtime_{{.shards = 1, .pool_threads = 1}};
  std::unique_ptr<fs::FileSystem> files_;
  migrate::Servers servers_;
  MigrationReport report_;
};

Status print_migration_report(const MigrationReport& report, Output output) {
  const migrate::Findings& findings = report.findings;
  std::vector<std::pair<std::string, size_t>> counts{{"tables", report.tables},
                                                     {"buckets", report.buckets},
                                                     {"logs", report.logs},
                                                     {"remote_segments", report.remote.segments},
                                                     {"kv_snapshots", report.remote.snapshots}};
  if (report.lake_snapshots) counts.emplace_back("lake_snapshots", *report.lake_snapshots);
  if (output == Output::kJson) {
    Json document{{"errors", findings.errors}, {"warnings", findings.warnings}};
    for (const auto& [name, count] : counts) document[name] = count;
    if (report.reset_buckets) document["reset_buckets"] = *report.reset_buckets;
    return print_json(document);
  }
  std::string text;
  for (const std::string& error : findings.errors) text += fmt::format("error: {}\n", error);
  for (const std::string& warning : findings.warnings) text += fmt::format("warning: {}\n", warning);
  text += "checked";
  for (const auto& [name, count] : counts) text += fmt::format(" {}={}", name, count);
  if (report.reset_buckets)
    text +=
        fmt::format("\nreset the coordinator epoch of {} buckets; Fluss can start", *report.reset_buckets);
  return write_out(stdout, text + "\n");
}

Status run_migration_check(const MigrateArguments& arguments) {
  const Options options = STROM_TRY(migration_options(arguments));
  const MigrationReport report = STROM_TRY(MigrationCheck(arguments, options).run());
  STROM_TRY(print_migration_report(report, arguments.output));
  if (report.findings.errors.empty()) return {};
  return make_error(ErrorCode::kInvalidConfig, "the cluster is not ready for {}: errors={}",
                    arguments.to_fluss() ? "Fluss" : "migration", report.findings.errors.size());
}

void add_migration_options(CLI::App& command, MigrateArguments& arguments) {
  add_repeated(command, "--config", arguments.configs,
               "The server.yaml of a server. With tablet-server.id, its data directories are checked too. "
               "May be repeated.")
      ->check(CLI::ExistingFile);
  command.add_option(
      "-D", arguments.overrides,
      "Set an option (key=value), taking precedence over the configuration file; may be repeated.");
  command
      .add_option("--compare", arguments.compare,
                  "Files that --save wrote on other tablet servers, to compare their replicas.")
      ->option_text("FILE...");
  add_output_option(command, arguments.output);
}

}  // namespace

Command add_migrate_command(CLI::App& app) {
  auto arguments = std::make_shared<MigrateArguments>();
  CLI::App* group =
      app.add_subcommand("migrate", "Prepare the in-place migration of a Fluss cluster to Strom, or back.");
  group->require_subcommand(1);
  CLI::App* check = group->add_subcommand(
      "check", "Check, without changing anything, that Strom can take over a stopped Fluss cluster.");
  add_migration_options(*check, *arguments);
  check
      ->add_option("--save", arguments->save,
                   "Write the offsets of this tablet server's logs to a file for --compare.")
      ->option_text("FILE");
  check
      ->add_option(
          "--to", arguments->to,
          "Servers that are to take over: strom (default), or fluss for the way back to Fluss 0.9.1.")
      ->check(CLI::IsMember({"strom", "fluss"}));
  CLI::App* back = group->add_subcommand(
      "back",
      "Check a stopped Strom cluster as `check --to fluss` does, and prepare its metadata for Fluss.");
  add_migration_options(*back, *arguments);
  return [check, back, arguments] {
    arguments->goes_back = back->parsed();
    return run_command(arguments->goes_back ? *back : *check,
                       [&] { return run_migration_check(*arguments); });
  };
}

}  // namespace strom::app
