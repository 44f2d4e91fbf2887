// strom cluster restore: rebuilds the metadata of a stopped standalone server or cluster, or makes a new one
// from a backup copy.
#include <filesystem>
#include <set>

#include <fmt/format.h>

#include "backup_copy/vault.h"
#include "base/data_dirs.h"
#include "base/logging.h"
#include "cli/file_access.h"
#include "cli/option_sources.h"
#include "cli/output/listing.h"
#include "cli/output/report.h"
#include "cli/session.h"
#include "metastore/cluster_store.h"
#include "metastore/embedded.h"
#include "model/assignment.h"
#include "model/cluster_marker.h"
#include "model/local_paths.h"
#include "server/backup/restore.h"
#include "server/backup/restore_copy.h"
#include "server/core/write_gate.h"
#include "server/storage/remote_storage.h"
#include "strom/backup/commands.h"
#include "strom/backup/new_cluster.h"
#include "strom/backup/restore_lakes.h"
#include "strom/server/private_files.h"

namespace strom::app {

namespace {

void print_warnings(const std::vector<std::string>& warnings) {
  for (const std::string& warning : warnings) fmt::print(stderr, "warning: {}\n", warning);
}

namespace backup = server::backup;

struct RestoreArguments {
  std::vector<std::string> configs;
  std::vector<std::string> overrides;
  std::vector<int32_t> servers;
  CopyArguments copy;
  bool dry_run = false;
  bool accept_loss = false;
  bool take_over = false;
  Output output = Output::kTable;
};

std::set<model::ServerId> replica_holders(const backup::Nodes& nodes) {
  std::set<model::ServerId> holders;
  for (const auto& [path, data] : nodes) {
    if (!path.ends_with("/leader_isr")) continue;
    const auto state = model::LeaderAndIsr::parse_json(data);
    if (state.ok()) holders.insert(state->unclean.begin(), state->unclean.end());
  }
  return holders;
}

// Says where the metadata goes, and whether the disk of a standalone server has survived.
std::string describe_target(const Options& options) {
  if (const std::string& endpoints = options.get(option::kEtcdEndpoints); !endpoints.empty())
    return fmt::format("etcd at {}", endpoints);
  if (const std::string& address = options.get(option::kZooKeeperAddress); !address.empty())
    return fmt::format("ZooKeeper at {}", address);
  const std::filesystem::path directory = options.get(option::kDataDir);
  std::error_code error;
  const bool has_data = std::filesystem::exists(directory / model::ClusterMarker::kFile, error);
  return fmt::format("standalone server in {}, {}", directory.string(),
                     has_data ? "with its local logs" : "which has no local logs");
}

async::Task<void> outwait_fence_checks(async::EventLoop& loop) {
  co_await async::sleep_for(loop, server::kFenceCheckValidity);
}

class RestoreRun {
 public:
  RestoreRun(const RestoreArguments& arguments, Options options)
      : arguments_(arguments), options_(std::move(options)) {}

  Result<backup::RestorePlan> run() {
    const metastore::StoreKind store = STROM_TRY(metastore::configured_store(options_));
    STROM_TRY(open_storage());
    return store == metastore::StoreKind::kEmbedded ? restore_standalone() : restore_cluster();
  }
  // Returns null without --from.
  const CopySource* source() const { return new_cluster_ ? &*new_cluster_->source : nullptr; }

 private:
  template <class F>
  auto wait_for(F make) {
    return async::run_blocking(runtime_.loop(0), make);
  }
  Status open_storage();
  Result<backup::RestorePlan> make_plan();
  Result<backup::RestorePlan> make_standalone_plan();
  Result<backup::RestorePlan> take_over(backup::RestorePlan plan);
  Status import_and_close(metastore::Metastore& store, const backup::Nodes& existing,
                          const backup::RestorePlan& plan);
  void read_embedded_store(const std::string& directory);
  Result<backup::RestorePlan> restore_standalone();
  Result<backup::RestorePlan> restore_cluster();

  const RestoreArguments& arguments_;
  const Options options_;
  async::SystemRuntime runtime_{{.shards = 1, .pool_threads = 8, .remote_threads = 8}};
  std::unique_ptr<fs::FileSystem> files_;
  backup::RestoreRequest request_;
  backup::Nodes existing_;
  std::optional<NewCluster> new_cluster_;
};

Status RestoreRun::open_storage() {
  files_ = STROM_TRY(backup_copy::open_store(runtime_, options_.get(option::kRemoteDataDir), options_));
  request_.remote_roots = STROM_TRY(backup::remote_roots(options_, *files_));
  request_.backup_root = STROM_TRY(backup::backup_root(options_, *files_));
  request_.data_dirs = STROM_TRY(data_dirs(options_));
  request_.locations = backup::written_locations(options_, *files_);
  request_.lakes = backup::lake_locations(options_, *files_);
  request_.now = model::Timestamp(runtime_.clock().wall_ms());
  request_.keep_time = options_.get(option::kOrphansKeepTime);
  request_.copy_dir = options_.get(option::kBackupCopyDir);
  request_.take_over = arguments_.take_over;
  request_.accept_loss = arguments_.accept_loss;
  for (const int32_t id : arguments_.servers) request_.servers.emplace_back(id);
  if (!arguments_.copy.from.empty())
    new_cluster_.emplace(NewCluster{runtime_, *files_, options_, arguments_.copy, arguments_.dry_run});
  return {};
}

Result<backup::RestorePlan> RestoreRun::make_plan() {
  if (new_cluster_) return new_cluster_->fill(request_, existing_);
  backup::RestorePlan plan = STROM_TRY(
      wait_for([&] { return backup::plan_restore(*files_, runtime_.loop(0), request_, existing_); }));
  if (plan.is_copy || arguments_.dry_run)
    STROM_TRY(relocate_lake_tables(options_, files_->root(), plan, true, arguments_.accept_loss));
  return plan;
}

// A forgotten address of the store must not turn a cluster's backup into a standalone server.
Result<backup::RestorePlan> RestoreRun::make_standalone_plan() {
  const std::vector own{model::ServerId(options_.get(option::kTabletServerId))};
  request_.standalone = own[0];
  if (new_cluster_ && request_.servers.empty()) request_.servers = own;
  if (request_.servers == own) return make_plan();
  if (!request_.servers.empty()) {
    return make_error(
        ErrorCode::kInvalidConfig,
        "without strom.etcd.endpoints or zookeeper.address, --servers must be the tablet-server.id, {}",
        own[0]);
  }
  backup::RestorePlan plan = STROM_TRY(make_plan());
  const std::set<model::ServerId> holders = replica_holders(plan.nodes);
  if (holders.size() > 1) {
    return make_error(ErrorCode::kInvalidConfig,
                      "the backup is of a cluster with {} tablet servers, but neither strom.etcd.endpoints "
                      "nor zookeeper.address is set; set one, or add `--servers {}` to restore the backup as "
                      "a standalone server",
                      holders.size(), own[0]);
  }
  request_.servers = own;
  if (holders.empty() || holders.contains(own[0])) return plan;
  return make_plan();
}

Result<backup::RestorePlan> RestoreRun::take_over(backup::RestorePlan plan) {
  if (new_cluster_) return plan;  // Nothing has run on its directories, so nothing needs a fence.
  auto taken = wait_for([&] {
    return backup::take_over_backup(*files_, runtime_.loop(0), request_, existing_, std::move(plan));
  });
  // No server that still runs elsewhere acknowledges a write after this.
  if (taken.ok() && !options_.get(option::kTestSkipFenceWait))
    wait_for([&] { return outwait_fence_checks(runtime_.loop(0)); });
  if (taken.ok() && taken->is_copy) {
    const Status relocated =
        relocate_lake_tables(options_, files_->root(), *taken, false, arguments_.accept_loss);
    if (!relocated.ok()) taken = relocated.error();
  }
  if (taken.ok()) return taken;
  return reword(taken.error(), "{}\nThe old cluster may already be fenced, so repeat the restore",
                taken.error().message);
}

Status RestoreRun::import_and_close(metastore::Metastore& store, const backup::Nodes& existing,
                                    const backup::RestorePlan& plan) {
  const Status imported = wait_for([&] { return backup::import_nodes(store, existing, plan.nodes); });
  const Status closed = wait_for([&] { return store.close(); });
  return imported.ok() ? closed : imported;
}

// A corrupt store counts as lost. It is kept beside the new one.
void RestoreRun::read_embedded_store(const std::string& directory) {
  if (!runtime_.disk().exists(directory)) return;
  const auto nodes = metastore::read_embedded(directory);
  if (!nodes.ok()) {
    fmt::print(stderr, "warning: ignoring the metadata store: {}\n", nodes.error().message);
    return;
  }
  for (const auto& [path, node] : *nodes) {
    if (path != "/") existing_[path] = as_text(node.data);
  }
}

Result<backup::RestorePlan> RestoreRun::restore_standalone() {
  async::Disk& disk = runtime_.disk();
  const std::string& data_dir = options_.get(option::kDataDir);
  const std::string lock_file = async::join_path(data_dir, model::local_paths::kLockFile);
  std::unique_ptr<async::DirectoryLock> lock;
  if (disk.exists(lock_file) && !arguments_.dry_run) {
    auto taken = disk.lock(lock_file);
    if (!taken.ok()) return in_context(taken.error(), "stop the server first");
    lock = *std::move(taken);
  }
  const std::string directory = async::join_path(data_dir, model::local_paths::kMetadataStore);
  read_embedded_store(directory);
  backup::RestorePlan plan = STROM_TRY(make_standalone_plan());
  if (arguments_.dry_run) return plan;
  print_warnings(protect_data_dirs(options_));
  STROM_TRY(disk.create_directories(data_dir));
  if (lock == nullptr) lock = STROM_TRY(disk.lock(lock_file));
  plan = STROM_TRY(take_over(std::move(plan)));
  const std::string staging = directory + ".new";
  STROM_TRY(disk.remove_all(staging));
  const auto store =
      STROM_TRY(wait_for([&] { return metastore::open_embedded(runtime_, runtime_.loop(0), staging); }));
  STROM_TRY(import_and_close(*store, {}, plan));
  if (disk.exists(directory))
    STROM_TRY(disk.rename(directory, fmt::format("{}.before-{}", directory, runtime_.clock().wall_ms())));
  STROM_TRY(disk.rename(staging, directory));
  STROM_TRY(disk.sync_directory(data_dir));
  return plan;
}

Result<backup::RestorePlan> RestoreRun::restore_cluster() {
  async::EventLoop& loop = runtime_.loop(0);
  const auto open = [&](metastore::StoreUser user) {
    return wait_for([&] { return metastore::cluster_store(options_, user)(runtime_, loop); });
  };
  const auto reader = STROM_TRY(open(metastore::StoreUser::kReadingTool));
  auto existing = wait_for([&] {
    return arguments_.dry_run ? backup::read_store(*reader, loop) : backup::read_stopped_store(*reader, loop);
  });
  STROM_TRY(wait_for([&] { return reader->close(); }));
  existing_ = STROM_TRY(std::move(existing));
  backup::RestorePlan plan = STROM_TRY(make_plan());
  if (arguments_.dry_run) return plan;
  plan = STROM_TRY(take_over(std::move(plan)));
  const auto store = STROM_TRY(open(metastore::StoreUser::kWritingTool));
  STROM_TRY(import_and_close(*store, existing_, plan));
  return plan;
}

Status restore_from_backup(const RestoreArguments& arguments) {
  set_log_level(LogLevel::kError);
  const Options options = STROM_TRY(read_options(arguments.configs, arguments.overrides));
  for (const std::string& key : options.unknown_keys())
    fmt::print(stderr, "warning: the unknown configuration key {} is ignored\n", key);
  if (!arguments.dry_run) warn_of_ownership(server_locations(options));
  const std::string target = describe_target(options);
  RestoreRun run(arguments, options);
  const backup::RestorePlan plan = STROM_TRY(run.run());
  print_warnings(plan.warnings);
  Report report(arguments.output, stdout);
  report.fact("cluster", plan.cluster);
  report.fact("target", target);
  if (run.source() != nullptr) {
    run.source()->describe(report);
  } else {
    report.fact("checkpoint", plan.checkpoint ? Json(plan.checkpoint->number) : Json());
  }
  report.fact("restored", !arguments.dry_run);
  report.begin_list("tables", {"table", "buckets", "recovery_point", "remote_offsets"});
  for (const backup::RestoredTable& table : plan.tables) {
    const bool is_known = table.recovery_point != model::kNoTimestamp;
    const Json point = is_known ? Json(time_text(table.recovery_point)) : Json();
    const Json rows = table.is_proven ? "all rows" : "last stored write";
    report.entry(
        {fmt::format("{}", table.path), table.buckets, table.is_whole ? rows : point, table.remote_offsets});
  }
  report.end_list();
  report.finish();
  return {};
}

}  // namespace

std::pair<CLI::App*, Command> add_restore_command(CLI::App& cluster) {
  auto arguments = std::make_shared<RestoreArguments>();
  CLI::App* command = cluster.add_subcommand(
      "restore",
      "Restore a stopped cluster or standalone server from remote storage, or a new one from a copy.");
  add_config_options(*command, arguments->configs, arguments->overrides,
                     "A server's configuration file; may be repeated. With strom.etcd.endpoints or "
                     "zookeeper.address, a cluster is restored.");
  CLI::Option* from = add_copy_options(*command, arguments->copy);
  command
      ->add_option(
          "--servers", arguments->servers,
          "Comma-separated IDs of the restored cluster's tablet servers, if they are not the old ones.")
      ->delimiter(',')
      ->check(CLI::NonNegativeNumber);
  command->add_flag("--dry-run", arguments->dry_run,
                    "Verify the backup and print each table's recovery point, without changing anything.");
  command->add_flag("--accept-loss", arguments->accept_loss,
                    "Restore what is left although files of the backup are missing or corrupt.");
  command
      ->add_flag("--take-over", arguments->take_over,
                 "If remote.data.dir is a copy, use the original cluster's other directories and its "
                 "lake. The original must never run again.")
      ->excludes(from);
  add_output_option(*command, arguments->output);
  return {command, [=] { return run_command(*command, [&] { return restore_from_backup(*arguments); }); }};
}

}  // namespace strom::app
