// Checks that all tablet servers see the same files in a remote root directory. Any of them may have to serve
// this server's uploads one day. Lives on: the home shard. Format: docs/formats/remote-log.md.
#pragma once

#include <set>

#include "server/core/context.h"

namespace strom::server {

// remote.data.dir and the current entries of remote.data.dirs.
async::Task<std::set<std::string>> configured_roots(const Services& services);

// Shows the other tablet servers that this one reaches `root`.
async::Task<Status> write_server_marker(const Services& services, std::string root);

// Succeeds if uploads may go to `root`. kInvalidConfig: it is not mounted here, belongs to another cluster,
// or is not shared with some tablet servers, which are added to `unshared`.
async::Task<Status> check_shared_root(const Services& services, std::string root,
                                      std::set<model::ServerId>& unshared);

}  // namespace strom::server
