#include "server/storage/new_root.h"

#include <fmt/ranges.h>

#include "base/logging.h"
#include "coordinator/read_nodes.h"
#include "model/cluster_marker.h"
#include "model/features.h"
#include "remote/wal/stream.h"
#include "server/cluster/cluster_id.h"

namespace strom::server {

async::Task<Status> check_new_root(fs::FileSystem& remote, metastore::Metastore& store,
                                   async::EventLoop& loop) {
  using model::ClusterMarker;
  // The nodes are read first, because another server that marks this root writes its node last.
  std::vector<std::string> used;
  const std::string parent(ClusterMarker::kRemoteRootsNode);
  for (const std::string& name : STROM_CO_TRY(co_await store.children(parent))) {
    std::string root = STROM_CO_TRY(co_await coordinator::read_node(store, async::join_path(parent, name)));
    used.push_back(std::move(root));
  }
  const std::string feature = fmt::format("{}/{}", model::kFeaturesNode, model::feature::kDisklessTables);
  const bool has_wal = STROM_CO_TRY(co_await store.get(feature)).has_value();
  if (STROM_CO_TRY(co_await was_remote_root_marked(store, remote.root()))) co_return Status();
  if (used.empty() && !has_wal) co_return Status();
  const auto marker = co_await remote.read(loop, async::join_path(remote.root(), ClusterMarker::kFile));
  if (!marker.ok() || marker->has_value()) co_return Status();
  const remote::wal::Store wal{remote, loop};
  if (const auto streams = co_await wal.streams(); has_wal && streams.ok() && streams->empty()) {
    co_return make_error(
        ErrorCode::kInvalidConfig,
        "remote.data.dir {} lacks the write-ahead logs of this cluster's diskless tables; the "
        "cluster has used [{}]. Correct the option, or copy wal/ there. If those logs are lost "
        "or not needed, copy {} there from a data directory",
        remote.root(), fmt::join(used, ", "), ClusterMarker::kFile);
  }
  // Each server has its own default directory.
  if (!remote.root().ends_with("/remote.data")) {
    log_warn("server", "remote.data.dir is new to this cluster, check it for a typo directory={} used={}",
             remote.root(), fmt::join(used, ","));
  }
  co_return Status();
}

}  // namespace strom::server
