// Reads and writes the whole metadata of a stopped server or cluster, in any store. Main thread; blocks.
#pragma once

#include "base/options.h"
#include "strom/metadata/metadata_file.h"

namespace strom::app {

struct StoreLocation {
  std::string data_dir;  // It is empty unless the store is embedded.
  Options options;       // They select etcd or ZooKeeper.
  std::string root;
};

// `text` is etcd://ENDPOINTS, zookeeper://SERVERS or a data directory. `options` supply the credentials, and
// the root if `root` is empty.
Result<StoreLocation> locate_store(const std::string& text, const Options& options, const std::string& root);

// Fails if servers are running, or if the store holds no metadata.
Result<MetadataNodes> export_nodes(const StoreLocation& source);
// Fails if servers are running, or if the store holds other metadata. Servers refuse the store until the
// import has ended, and an interrupted import can be repeated.
Status import_nodes(const StoreLocation& target, MetadataNodes nodes);

}  // namespace strom::app
