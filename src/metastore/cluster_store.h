// The metadata store of a cluster of several processes, as its options select it: etcd or ZooKeeper.
#pragma once

#include <functional>
#include <memory>

#include "async/runtime.h"
#include "base/options.h"
#include "metastore/metastore.h"

namespace strom::metastore {

// Returns kEmbedded if the options name no store, and kInvalidConfig if they name both.
Result<StoreKind> configured_store(const Options& options);

async::Duration session_timeout(const Options& options);
// Returns strom.stall.timeout, which defaults to the session timeout. Zero disables stall detection.
async::Duration stall_timeout(const Options& options);

enum class StoreUser : uint8_t { kReadingTool, kWritingTool, kTabletServer, kCoordinator };

// Each call opens a session that succeeds the previous one. All calls must name the same loop.
using OpenClusterStore =
    std::function<async::Task<Result<std::unique_ptr<Metastore>>>(async::Runtime&, async::EventLoop&)>;

OpenClusterStore cluster_store(const Options& options, StoreUser user);

}  // namespace strom::metastore
