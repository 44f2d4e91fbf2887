#include "strom/cluster/local_store.h"

#include "async/run_blocking.h"
#include "async/system_runtime.h"
#include "metastore/cluster_store.h"
#include "metastore/etcd/launch.h"
#include "metastore/local_zookeeper.h"
#include "model/cluster_marker.h"
#include "strom/metadata/member_launch.h"
#include "strom/metadata/member_version.h"

namespace strom::app {

namespace {

std::string store_for_new_cluster(const std::vector<OptionSetting>& settings) {
  const auto mentions = [&settings](std::string_view prefix) {
    return std::ranges::any_of(settings,
                               [&](const OptionSetting& one) { return one.key.starts_with(prefix); });
  };
  if (mentions("zookeeper.") || mentions("strom.zookeeper.") || mentions("recovery.zookeeper."))
    return "zookeeper";
  if (mentions("strom.etcd.")) return "etcd";
  const auto etcd = metastore::find_etcd();
  if (etcd.ok()) return "etcd";
  fmt::print(stderr, "note: using ZooKeeper, because {}\n", etcd.error().message);
  return "zookeeper";
}

async::Task<Status> open_and_close_store(async::Runtime& runtime, metastore::OpenClusterStore open) {
  const auto store = STROM_CO_TRY(co_await open(runtime, runtime.loop(0)));
  co_return co_await store->close();
}

}  // namespace

std::vector<std::pair<std::string, std::string>> LocalStore::server_settings() const {
  return {{is_etcd() ? "strom.etcd.endpoints" : "zookeeper.address", fmt::format("127.0.0.1:{}", port)},
          {is_etcd() ? "strom.etcd.session-timeout" : "zookeeper.client.session-timeout", "10 s"}};
}

Result<std::vector<std::string>> LocalStore::prepare(std::vector<OptionSetting> settings) const {
  std::vector<std::string> command;
  if (is_etcd()) {
    std::erase_if(settings, [](const OptionSetting& one) { return !one.key.starts_with("strom.etcd."); });
    const Options options = STROM_TRY(Options::from_settings(settings));
    // A single member has no peers, so any free port will do for them, and its election can be quick.
    const ListedMember member{"local", {"127.0.0.1", port}, {"127.0.0.1", 0}};
    command =
        STROM_TRY(member_command_line(options, {.member = member,
                                                .bind_address = "127.0.0.1",
                                                .data_dir = home / "data",
                                                .initial_cluster = initial_cluster_of(options, {member}),
                                                .is_new_store = true}));
    STROM_TRY(record_member_version(command[0], home / "data"));
    command.insert(command.end(), {"--heartbeat-interval=10", "--election-timeout=100"});
  } else {
    const metastore::LocalZooKeeper zookeeper{.directory = home, .port = port};
    command = STROM_TRY(zookeeper.prepare());
  }
  // The store's files hold password verifiers and dynamic options.
  std::error_code ignored;
  std::filesystem::create_directories(home, ignored);
  std::filesystem::permissions(home, std::filesystem::perms::others_all,
                               std::filesystem::perm_options::remove, ignored);
  return command;
}

std::optional<std::string> store_of_directory(const std::filesystem::path& directory) {
  for (const char* server : {"coordinator", "tablet-0"}) {
    const auto settings = read_option_file(directory / server / "server.yaml");
    if (!settings.ok()) continue;
    for (const OptionSetting& setting : *settings) {
      if (setting.key == "zookeeper.address") return "zookeeper";
      if (setting.key == "strom.etcd.endpoints") return "etcd";
    }
  }
  for (const char* name : {"zookeeper", "etcd"}) {
    if (std::error_code ignored; std::filesystem::is_directory(directory / name, ignored)) return name;
  }
  return std::nullopt;
}

Result<LocalStore> choose_local_store(const LocalCluster& cluster, const std::filesystem::path& directory,
                                      const std::vector<OptionSetting>& settings) {
  std::error_code ignored;
  const std::optional<std::string> before = store_of_directory(directory);
  const std::string name = !cluster.metadata.empty() ? cluster.metadata
                           : before                  ? *before
                                                     : store_for_new_cluster(settings);
  if (before && name != *before &&
      (!cluster.metadata_only || std::filesystem::exists(directory / *before, ignored))) {
    return make_error(ErrorCode::kInvalidConfig,
                      "the cluster in {} keeps its metadata in {}, not {}; leave out --metadata, or see "
                      "docs/operations/metadata-store.md#move-to-another-store",
                      directory.string(), *before, name);
  }
  LocalStore store{directory / name, cluster.port + cluster.tablet_servers + 1};
  const bool has_run =
      std::filesystem::exists(directory / "tablet-0/data" / model::ClusterMarker::kFile, ignored);
  if (!store.is_etcd() || !has_run || cluster.metadata_only ||
      STROM_TRY(has_member_data(store.home / "data")))
    return store;
  return make_error(ErrorCode::kInvalidConfig,
                    "the cluster's metadata is missing from {}; put it back, or start an empty store with "
                    "--metadata-only and run `strom cluster restore`",
                    store.home.string());
}

Status wait_for_local_store(const std::filesystem::path& config) {
  const auto settings = STROM_TRY(read_option_file(config));
  const auto open = metastore::cluster_store(STROM_TRY(Options::from_settings(settings)),
                                             metastore::StoreUser::kReadingTool);
  async::SystemRuntime runtime({.shards = 1, .pool_threads = 1});
  return async::run_blocking(runtime.loop(0), [&] { return open_and_close_store(runtime, open); });
}

}  // namespace strom::app
