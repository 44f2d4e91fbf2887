// The metadata of a cluster of several processes: a Metastore over ZooKeeper, below a node that is the
// cluster's root. Paths, documents and data are Fluss's, so that its tools can read them. Lives on: the loop
// it was opened for. Upstream counterparts: zk/ZooKeeperClient, zk/ZooKeeperUtils.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "async/runtime.h"
#include "base/options.h"
#include "metastore/metastore.h"

namespace strom::metastore {

struct ZooKeeperConfig {
  std::string servers;  // host:port of each, separated by commas; a /path at the end precedes `root`
  std::string root = "/fluss";
  // When they have not heard of this process for so long, the session ends. They may have a limit of their
  // own.
  async::Duration session_timeout = std::chrono::seconds(60);
  // How long a call waits for one of them that answers.
  async::Duration connection_timeout = std::chrono::seconds(15);
  bool create_root = true;  // false for tools that must not write
  // `user:password` of each identity for digest authentication.
  std::vector<std::string> digests = {};
  bool set_acl = false;  // new znodes admit only those identities

  static ZooKeeperConfig from(const Options& options);
};

// Begins a session, and makes the root when it is missing. kInvalidConfig when `servers` can't be used
// or the root's ACL denies access, kNetwork when none of them resolves or answers in time.
async::Task<Result<std::unique_ptr<Metastore>>> open_zookeeper(async::Runtime& runtime,
                                                               async::EventLoop& loop,
                                                               ZooKeeperConfig config);

// Gives the root and every znode below it the ACL that `config` gives to new znodes, and returns their
// number. Servers may be running. An interrupted call can be repeated.
async::Task<Result<size_t>> apply_zookeeper_acls(async::Runtime& runtime, async::EventLoop& loop,
                                                 ZooKeeperConfig config);

}  // namespace strom::metastore
