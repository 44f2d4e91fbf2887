// StallCluster: three hosts, each of which leads a consumer group and a bucket of a log table and a
// primary-key table, both replicated and diskless. Each of those has a Canary. The destructor ends all
// faults, and fails the test unless writes succeed and every acknowledged row is there. Used from outside of
// the world's loops.
#pragma once

#include "tests/sim/auditor.h"
#include "tests/sim/inspector.h"
#include "tests/sim/object_store.h"
#include "tests/sim/stall_faults.h"
#include "tests/sim/stalls/canary.h"

namespace strom::sim {

struct StallSettings {
  int32_t min_in_sync = 2;
  std::chrono::seconds timeout{10};  // strom.stall.timeout
  async::Duration write_interval = std::chrono::milliseconds(400);
};

class StallCluster {
 public:
  using Buckets = std::vector<model::TableBucket>;
  static constexpr int32_t kHosts = 3;

  explicit StallCluster(uint64_t seed, const StallSettings& settings = {});
  ~StallCluster();

  void set_fault(int32_t host, StallFault fault, bool active) {
    set_stall_fault(world, servers, host, fault, active);
  }
  // Runs the world and the auditor until the condition holds, which may itself run the world.
  bool eventually(const std::function<bool()>& holds, async::Duration limit);
  // Runs the world until `limit` after a fault at most. Returns the canaries that have not written by then.
  std::string blocked_writers(async::Instant fault, async::Duration limit);

  std::vector<int32_t> leaders(const Buckets& buckets);
  bool leads_any(int32_t server, const Buckets& buckets);
  // Returns the servers that name other leaders than the metadata store does. They may refuse the request.
  std::vector<int32_t> misleading_servers();
  std::string health();
  bool reports_stall() { return health().contains("server_stalled"); }
  Status readiness(int32_t server);

  async::SimWorld world;
  History history{world};
  SimObjectStore store{world};
  SimCluster servers;
  Buckets replicated;
  Buckets diskless;
  Buckets all;

 private:
  Buckets add_tables(const std::string& storage);
  void add_groups();

  const StallSettings settings_;
  Inspector inspector_{world, history, &servers};
  Auditor auditor_{world, history, servers};
  std::vector<std::unique_ptr<Canary>> canaries_;
};

}  // namespace strom::sim
