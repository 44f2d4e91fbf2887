// Tells the restore of a copy from a restore in place, and keeps the copy away from the original's files. Any
// loop. Format: docs/formats/backup.md.
#pragma once

#include "backup_copy/identity.h"
#include "base/options.h"
#include "server/backup/restore.h"

namespace strom::server::backup {

// Only the descriptors' index has this node. It holds the written_locations() of its cluster, one per line.
inline constexpr std::string_view kLocationsNode = "/strom/locations";

// Returns the directories and lake catalogs that a cluster with these options changes, starting with
// remote.data.dir. They contain no secrets.
std::vector<std::string> written_locations(const Options& options, const fs::FileSystem& files);
// Returns the entry of each lake format among those.
std::map<model::LakeFormat, std::string> lake_locations(const Options& options, const fs::FileSystem& files);

// Removes the dynamic options that name directories or lakes, because they would take precedence over the
// configuration file. Each gets a warning that ends with `consequence`.
Status remove_location_options(Nodes& nodes, std::string_view consequence,
                               std::vector<std::string>& warnings);

// Returns the identity of the cluster whose remote.data.dir is the root of `files`.
async::Task<Result<backup_copy::Identity>> read_identity(fs::FileSystem& files, async::EventLoop& loop,
                                                         std::string cluster);

enum class RootUse : uint8_t {
  kUnknown,    // It has returned an error, or no response within a few seconds.
  kNone,       // It has neither descriptors nor the cluster's marker.
  kPrimary,    // It has descriptors, so it is or was a remote.data.dir.
  kSecondary,  // It has only the marker.
};
// Looks at a remote directory that the configuration does not name.
async::Task<RootUse> probe_root(fs::FileSystem& files, async::EventLoop& loop, std::string root,
                                std::string cluster);

// Fails with kInvalidConfig if the cluster is a restored copy, and `locations` include one of its original.
// A server calls it before it starts, and before a dynamic option changes. On the store's loop.
async::Task<Status> check_apart_from_original(fs::FileSystem& files, async::EventLoop& loop,
                                              metastore::Metastore& store,
                                              std::vector<std::string> locations);

// Returns the locations that the restored cluster must not change, and records them and its identity in
// `nodes`. Without `take_over`, this also removes the dynamic options that lead to the original's files, and
// fails with kInvalidConfig if the request names a location of an original that may be in use. It changes no
// file.
async::Task<Result<std::vector<std::string>>> separate_from_original(fs::FileSystem& files,
                                                                     async::EventLoop& loop,
                                                                     const RestoreRequest& request,
                                                                     Nodes& nodes, Findings& findings);

}  // namespace strom::server::backup
