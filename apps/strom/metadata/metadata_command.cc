// strom metadata: export and import, which move a stopped server or cluster to another store, and secure. Its
// other commands have files of their own.
#include <filesystem>
#include <fstream>
#include <iostream>

#include <fcntl.h>
#include <fmt/format.h>

#include "async/run_blocking.h"
#include "async/system_runtime.h"
#include "base/logging.h"
#include "metastore/zookeeper.h"
#include "process/descriptor.h"
#include "strom/commands.h"
#include "strom/metadata/commands.h"
#include "strom/metadata/transfer.h"

namespace strom::app {

namespace {

struct Arguments {
  std::string store;
  std::string root;
  std::string file = "-";
  StoreSettings settings;
  bool undo = false;
};

Status export_metadata(const Arguments& arguments) {
  const Options options = STROM_TRY(read_store_options(arguments.settings));
  const MetadataNodes nodes =
      STROM_TRY(export_nodes(STROM_TRY(locate_store(arguments.store, options, arguments.root))));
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

// A bare HOST:PORT is a ZooKeeper, whose root does not come from the configuration.
Result<StoreLocation> import_target(const Arguments& arguments) {
  const Options options = STROM_TRY(read_store_options(arguments.settings));
  const std::string& text = arguments.store;
  if (std::error_code ignored;
      !text.contains(':') || text.contains("://") || std::filesystem::is_directory(text, ignored))
    return locate_store(text, options, arguments.root);
  if (!options.get(option::kEtcdEndpoints).empty() || text.starts_with("etcd:/"))
    return make_error(ErrorCode::kInvalidConfig,
                      "ambiguous store '{}'; expected etcd://HOST:PORT or zookeeper://HOST:PORT", text);
  return locate_store("zookeeper://" + text, options, arguments.root.empty() ? "/fluss" : arguments.root);
}

Status import_metadata(const Arguments& arguments) {
  std::ifstream file;
  if (arguments.file != "-") file.open(arguments.file, std::ios::binary);
  if (!file) return make_error(ErrorCode::kInvalidConfig, "failed to read {}", arguments.file);
  MetadataNodes nodes = STROM_TRY(read_metadata(arguments.file == "-" ? std::cin : file));
  nodes.erase("/");
  const StoreLocation target = STROM_TRY(import_target(arguments));
  STROM_TRY(import_nodes(target, nodes));
  fmt::print("{} nodes at {}\n", nodes.size(), target.root);
  return {};
}

Status secure_metadata(const Arguments& arguments) {
  const Options options = STROM_TRY(read_store_options(arguments.settings));
  if (!options.get(option::kEtcdEndpoints).empty())
    return make_error(ErrorCode::kInvalidConfig,
                      "this command is for ZooKeeper; secure etcd with strom.etcd.ssl.*");
  metastore::ZooKeeperConfig config = metastore::ZooKeeperConfig::from(options);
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

Result<Options> read_store_options(const StoreSettings& settings) {
  std::vector<OptionSetting> all;
  for (const std::string& path : settings.configs)
    std::ranges::move(STROM_TRY(read_option_file(path)), std::back_inserter(all));
  for (const std::string& text : settings.overrides) all.push_back(STROM_TRY(parse_option_override(text)));
  std::erase_if(all, [](const OptionSetting& one) {
    return !one.key.contains("etcd") && !one.key.contains("zookeeper") &&
           !one.key.starts_with("strom.logging.");
  });
  return Options::from_settings(all);
}

void add_store_settings(CLI::App& command, StoreSettings& settings) {
  add_repeated(command, "--config", settings.configs,
               "A server's configuration file, with the store's settings and credentials; may be repeated.")
      ->check(CLI::ExistingFile);
  add_repeated(command, "-D", settings.overrides,
               "Set an option (key=value), taking precedence over the configuration file; may be repeated.");
}

Command add_metadata_command(CLI::App& app) {
  auto arguments = std::make_shared<Arguments>();
  CLI::App* group = app.add_subcommand(
      "metadata", "Run and administer the metadata store, or move metadata to another store.");
  group->require_subcommand(1);
  CLI::App* export_app =
      group->add_subcommand("export", "Export the metadata of a stopped server or cluster to a file.");
  CLI::App* import_app = group->add_subcommand("import", "Import exported metadata into an empty store.");
  for (CLI::App* command : {export_app, import_app}) {
    command
        ->add_option("STORE", arguments->store,
                     "etcd://HOST:PORT, zookeeper://HOST:PORT, or the data.dir of a standalone server.")
        ->required();
    command->add_option("FILE", arguments->file,
                        "Metadata file. Uses standard output or input if omitted or -.");
    command->add_option("--root", arguments->root, "The cluster's strom.etcd.root or zookeeper.path.root.");
  }
  CLI::App* secure_app = group->add_subcommand(
      "secure", "Restrict a cluster's existing znodes to the identity in strom.zookeeper.digest.*.");
  secure_app->add_flag("--undo", arguments->undo, "Open the znodes to all ZooKeeper clients instead.");
  for (CLI::App* command : {export_app, import_app, secure_app})
    add_store_settings(*command, arguments->settings);
  return choose({add(export_app, arguments, export_metadata), add(import_app, arguments, import_metadata),
                 add(secure_app, arguments, secure_metadata), add_serve_command(*group),
                 add_member_command(*group), add_compact_command(*group)});
}

}  // namespace strom::app
