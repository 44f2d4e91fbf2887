// How a process uses etcd, and what it needs of it. Values only; any thread.
#pragma once

#include <optional>
#include <string>

#include "async/event_loop.h"
#include "base/options.h"
#include "tls/settings.h"

namespace strom::metastore {

struct EtcdConfig {
  std::string endpoints;  // [http[s]://]host:port of members, separated by commas
  std::string root = "/strom";
  async::Duration session_timeout = std::chrono::seconds(30);
  // How long a call keeps trying the endpoints.
  async::Duration connection_timeout = std::chrono::seconds(15);
  tls::Settings tls = {};  // used if it names a CA
  // A reader takes no lease, so it can open a full etcd. Its commits fail.
  bool read_only = false;
  bool monitors = false;  // keeps Metastore::status() current
  // Keeps the versions of the nodes that it reads and writes, so that replacing them needs no read.
  bool caches_versions = false;
  bool caches_only_written = false;  // The session replaces only its own nodes.
  // If set, the session compacts the revisions that are older than this.
  std::optional<async::Duration> history = std::nullopt;

  static EtcdConfig from(const Options& options);
};

}  // namespace strom::metastore
