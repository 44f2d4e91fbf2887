// The metadata store of a local cluster (local_cluster.h): one etcd member or one ZooKeeper server, on
// loopback.
#pragma once

#include <filesystem>
#include <optional>

#include "base/options.h"
#include "strom/cluster/local_cluster.h"

namespace strom::app {

struct LocalStore {
  std::filesystem::path home;  // DIRECTORY/etcd or DIRECTORY/zookeeper
  int port = 0;

  bool is_etcd() const { return home.filename() == "etcd"; }
  // Returns the settings by which the servers find the store.
  std::vector<std::pair<std::string, std::string>> server_settings() const;
  // Creates the directory and returns the command line. `settings` are those of the servers.
  Result<std::vector<std::string>> prepare(std::vector<OptionSetting> settings) const;
};

// Returns "etcd" or "zookeeper", or nothing for a directory without a cluster. The answer does not depend on
// the store's data or program, either of which may be missing.
std::optional<std::string> store_of_directory(const std::filesystem::path& directory);

// An existing cluster keeps its store. A new one gets etcd, unless `cluster` or `settings` ask for ZooKeeper
// or the machine has no etcd.
Result<LocalStore> choose_local_store(const LocalCluster& cluster, const std::filesystem::path& directory,
                                      const std::vector<OptionSetting>& settings);

// Waits until the store of a server's configuration file answers.
Status wait_for_local_store(const std::filesystem::path& config);

}  // namespace strom::app
