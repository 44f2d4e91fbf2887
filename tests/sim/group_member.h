// GroupMember: a Kafka consumer that only takes part in its group. It joins, fetches the offsets of its
// partitions, and commits ever higher ones. OffsetLedger holds the servers to what they acknowledged
// (INV-14). Each member lives on the loop of its own machine.
#pragma once

#include "kafka/frame.h"
#include "tests/sim/history.h"
#include "tests/sim/sim_cluster.h"

namespace strom::sim {

inline constexpr const char* kGroupTopic = "db.read";
inline constexpr uint8_t kGroupPartitions = 6;

struct OffsetLedger {
  struct Commit {
    int64_t offset = -1;
    int32_t generation = -1;
  };
  int64_t last_offset = 0;  // Each commit has a higher offset than all before it.
  std::map<int32_t, Commit> acknowledged = {};
  // The generations of commits that got no response. One may still arrive after a later commit, and only a
  // new generation fences it. In the consumer protocol, only the loss of its partition does.
  std::map<int64_t, int32_t> in_transit = {};
  std::map<std::pair<int32_t, int32_t>, std::string> owners = {};  // by generation and partition
};

class GroupMember {
 public:
  enum class Protocol : uint8_t { kClassic, kConsumer };

  // All references outlive it. A member with an odd `index` is static.
  GroupMember(async::SimWorld& world, History& history, SimCluster& cluster, OffsetLedger& ledger, int index,
              Protocol protocol);

  const std::string& machine() const { return runtime_->machine_name(); }
  // The machine of the coordinator, as far as this member knows.
  const std::string& coordinator() const { return coordinator_; }
  // The generation of the last acknowledged commit.
  int32_t committed_generation() const { return committed_generation_; }
  void start();
  void stop();

 private:
  template <class Response, class Request>
  async::Task<Result<Response>> call(std::string server, Request request);
  async::Task<Result<Slice>> exchange(std::string server, Slice request);
  std::string any_server();

  async::Task<void> run();
  async::Task<Status> step();
  async::Task<Status> find_coordinator();
  async::Task<Status> join();
  async::Task<Status> send_consumer_heartbeat();
  void own(Buffer partitions);
  async::Task<Status> check_offsets(std::string server);
  async::Task<Status> commit();

  async::SimWorld& world_;
  History& history_;
  SimCluster& cluster_;
  OffsetLedger& ledger_;
  std::unique_ptr<async::SimRuntime> runtime_;
  async::TaskScope scope_;
  const std::optional<std::string> instance_;
  const Protocol protocol_;
  std::string coordinator_;
  std::string id_;
  int32_t generation_ = -1;  // while it has an assignment
  int32_t committed_generation_ = -1;
  Buffer partitions_;
  kafka::Uuid topic_id_ = {};
};

}  // namespace strom::sim
