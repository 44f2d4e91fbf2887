// A cluster of processes on this machine, to try things with: a metadata store, a coordinator and some
// tablet servers. They go on when the command has ended. Each has a directory of its own:
//     DIRECTORY/{etcd,coordinator,tablet-0,…}        `log`, `pid`; for Strom's `server.yaml` and `data`
//     DIRECTORY/zookeeper                            in place of etcd; see local_store.h
//     DIRECTORY/remote                               what all servers share
//     DIRECTORY/options.yaml                         see local_options.h
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "rpc/client_security.h"

namespace strom::app {

struct LocalCluster {
  std::string directory;
  int tablet_servers = 3;
  int port = 0;                      // of the coordinator, and the others follow; 0: as before, or 9123
  std::vector<std::string> options;  // key=value, for all servers
  std::string config;                // a file with further options
  bool secure = false;               // see local_security.h
  std::string metadata = {};         // "etcd" or "zookeeper"; empty leaves the choice to local_store.h
  bool metadata_only = false;        // starts no server
};

// Returns when every server is in the cluster, and says where it is. What is there from before goes on with
// its data and options. If some of its processes run, only the others are started. Errors say which process
// did not start, and where its log is.
Status start_cluster(const LocalCluster& cluster);
// Ends the processes in order.
Status stop_cluster(const LocalCluster& cluster);

// host:port of the coordinator of the cluster that runs in `directory`.
Result<std::string> local_cluster_address(const std::string& directory);
// The TLS settings and login that its servers use for each other.
Result<rpc::ClientSecurity> local_cluster_login(const std::string& directory);

struct KilledServer {
  std::string home;
  std::string working_directory;
  std::vector<std::string> command;
};
// Sends SIGKILL, and returns when the process has exited.
Result<KilledServer> kill_tablet_server(const std::string& directory, int id);
// Runs its command again, after changing to its working directory. Does not wait for its startup.
Status restart_tablet_server(const KilledServer& server);
// Sends SIGSTOP or SIGCONT to a server that was restarted.
Status set_frozen(const KilledServer& server, bool frozen);

}  // namespace strom::app
