// strom metadata: export from a server of one process, import into the ZooKeeper of a cluster. With them and
// its data directory, the server becomes a tablet server of the cluster.
#include <fstream>
#include <iostream>

#include <fcntl.h>
#include <fmt/format.h>

#include "async/posix_disk.h"
#include "async/run_blocking.h"
#include "async/system_runtime.h"
#include "base/logging.h"
#include "cli/option_sources.h"
#include "metastore/embedded.h"
#include "metastore/zookeeper.h"
#include "model/local_paths.h"
#include "model/node_paths.h"
#include "process/descriptor.h"
#include "strom/commands.h"
#include "strom/metadata/metadata_file.h"

namespace strom::app {

using async::Task;
using metastore::Metastore;
using metastore::Operation;

namespace {

constexpr size_t kBytesAtOnce = 256 << 10;  // ZooKeeper takes a megabyte, with all that belongs to a node
constexpr size_t kNodesAtOnce = 500;

struct Arguments {
  std::string data_dir;
  std::string file = "-";
  metastore::ZooKeeperConfig zookeeper;
  std::vector<std::string> configs;
  bool undo = false;
};

Result<metastore::ZooKeeperConfig> configured_zookeeper(const Arguments& arguments) {
  return metastore::ZooKeeperConfig::from(STROM_TRY(read_options(arguments.configs)));
}

Status export_metadata(const Arguments& arguments) {
  const auto disk = async::make_posix_disk();
  const std::string store = async::join_path(arguments.data_dir, model::local_paths::kMetadataStore);
  if (!disk->exists(store)) {
    return make_error(ErrorCode::kInvalidConfig,
                      "no metadata found in {}; expected the data.dir of `strom server`", arguments.data_dir);
  }
  const auto lock = disk->lock(async::join_path(arguments.data_dir, model::local_paths::kLockFile));
  if (!lock.ok())
    return make_error(lock.code(), "stop the server first to get a consistent export: {}",
                      lock.error().message);
  MetadataNodes nodes;
  for (auto& [path, node] : STROM_TRY(metastore::read_embedded(store)))
    nodes.emplace(path, std::move(node.data));
  std::ofstream file;
  if (arguments.file != "-") {
    // The export has password verifiers and dynamic secrets. An existing file keeps its mode.
    const process::Descriptor created(
        ::open(arguments.file.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
    file.open(arguments.file, std::ios::binary);
  }
  std::ostream& out = arguments.file == "-" ? std::cout : file;
  write_metadata(nodes, out);
  if (!out.flush()) return make_error(ErrorCode::kStorage, "failed to write {}", arguments.file);
  return {};
}

// Nobody may live there, and what is there must be the same: then an import that was interrupted can go on.
Task<Status> check_target(Metastore& store, const MetadataNodes& nodes) {
  for (const std::string_view servers :
       {model::node_paths::kTabletServerIds, model::node_paths::kCoordinatorIds}) {
    if ((STROM_CO_TRY(co_await store.children(std::string(servers)))).empty()) continue;
    co_return make_error(ErrorCode::kInvalidConfig,
                         "the cluster has running servers, registered at {}; stop them first", servers);
  }
  for (const auto& [path, data] : nodes) {
    const auto found = STROM_CO_TRY(co_await store.get(path));
    if (!found || found->data == data) continue;
    co_return make_error(
        ErrorCode::kInvalidConfig,
        "the cluster already has metadata, such as {}; import into an empty cluster or choose another --root",
        path);
  }
  co_return Status();
}

Task<Status> write_nodes(Metastore& store, const MetadataNodes& nodes) {
  std::vector<Operation> writes;
  size_t left = nodes.size();
  size_t bytes = 0;
  for (const auto& [path, data] : nodes) {
    writes.push_back(Operation::put(path, data));
    bytes += data.size();
    if (--left > 0 && writes.size() < kNodesAtOnce && bytes < kBytesAtOnce) continue;
    bytes = 0;
    const auto outcome = STROM_CO_TRY(co_await store.commit(std::exchange(writes, {})));
    if (!outcome.committed())
      co_return make_error(ErrorCode::kUnknownServerError, "failed to write {}", path);
  }
  co_return Status();
}

Task<Status> import_into(Metastore& store, const MetadataNodes& nodes) {
  STROM_CO_TRY(co_await check_target(store, nodes));
  co_return co_await write_nodes(store, nodes);
}

Status import_metadata(const Arguments& arguments) {
  std::ifstream file;
  if (arguments.file != "-") file.open(arguments.file, std::ios::binary);
  if (!file) return make_error(ErrorCode::kInvalidConfig, "failed to read {}", arguments.file);
  MetadataNodes nodes = STROM_TRY(read_metadata(arguments.file == "-" ? std::cin : file));
  nodes.erase("/");
  metastore::ZooKeeperConfig config = STROM_TRY(configured_zookeeper(arguments));
  config.servers = arguments.zookeeper.servers;
  config.root = arguments.zookeeper.root;
  async::SystemRuntime runtime({.shards = 1, .pool_threads = 1});
  async::EventLoop& loop = runtime.loop(0);
  const auto store =
      STROM_TRY(async::run_blocking(loop, [&] { return metastore::open_zookeeper(runtime, loop, config); }));
  const Status imported = async::run_blocking(loop, [&] { return import_into(*store, nodes); });
  const Status closed = async::run_blocking(loop, [&] { return store->close(); });
  if (!imported.ok()) return imported;
  fmt::print("{} nodes at {}\n", nodes.size(), arguments.zookeeper.root);
  return closed;
}

Status secure_metadata(const Arguments& arguments) {
  metastore::ZooKeeperConfig config = STROM_TRY(configured_zookeeper(arguments));
  if (config.servers.empty() || config.digests.empty()) {
    return make_error(ErrorCode::kInvalidConfig, "{} is not set; pass a server's configuration with --config",
                      config.servers.empty() ? "zookeeper.address" : "strom.zookeeper.digest.password");
  }
  if (!arguments.undo && !config.set_acl) {
    return make_error(ErrorCode::kInvalidConfig,
                      "strom.zookeeper.set-acl is false, so servers still create open znodes; restart them "
                      "with true first");
  }
  config.set_acl = !arguments.undo;
  async::SystemRuntime runtime({.shards = 1, .pool_threads = 1});
  async::EventLoop& loop = runtime.loop(0);
  const size_t count = STROM_TRY(
      async::run_blocking(loop, [&] { return metastore::apply_zookeeper_acls(runtime, loop, config); }));
  fmt::print("{} {} znodes at {}\n", arguments.undo ? "opened" : "secured", count, config.root);
  return {};
}

std::pair<CLI::App*, Command> add(CLI::App* command, std::shared_ptr<Arguments> arguments,
                                  Status (*work)(const Arguments&)) {
  return {command, [=] {
            set_log_level(LogLevel::kError);
            const Status done = work(*arguments);
            if (done.ok()) return 0;
            fmt::print(stderr, "strom metadata {}: {}\n", command->get_name(), done.error().message);
            return 1;
          }};
}

}  // namespace

Command add_metadata_command(CLI::App& app) {
  auto arguments = std::make_shared<Arguments>();
  CLI::App* group = app.add_subcommand(
      "metadata", "Migrate the metadata of a standalone server to a cluster, or secure a cluster's.");
  group->require_subcommand(1);
  CLI::App* export_app =
      group->add_subcommand("export", "Export the metadata of a stopped standalone server to a file.");
  export_app->add_option("DATA_DIR", arguments->data_dir, "The server's data.dir.")->required();
  CLI::App* import_app =
      group->add_subcommand("import", "Import exported metadata into the ZooKeeper of a stopped cluster.");
  import_app->add_option("ZOOKEEPER", arguments->zookeeper.servers, "The cluster's zookeeper.address.")
      ->required();
  import_app->add_option("--root", arguments->zookeeper.root, "The cluster's zookeeper.path.root.")
      ->capture_default_str();
  for (CLI::App* command : {export_app, import_app})
    command->add_option("FILE", arguments->file,
                        "Metadata file. Uses standard output or input if omitted or -.");
  CLI::App* secure_app = group->add_subcommand(
      "secure", "Restrict a cluster's existing znodes to the identity in strom.zookeeper.digest.*.");
  secure_app->add_flag("--undo", arguments->undo, "Open the znodes to all ZooKeeper clients instead.");
  for (CLI::App* command : {import_app, secure_app}) {
    command
        ->add_option("--config", arguments->configs,
                     "A server's configuration file, with the ZooKeeper password; may be repeated.")
        ->allow_extra_args(false)
        ->check(CLI::ExistingFile);
  }
  return choose({add(export_app, arguments, export_metadata), add(import_app, arguments, import_metadata),
                 add(secure_app, arguments, secure_metadata)});
}

}  // namespace strom::app
