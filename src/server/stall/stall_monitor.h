// StallMonitor: a tablet server's side of stall detection. It runs the probes, answers the coordinator's
// polls from memory, and sends clients away once other servers lead. Nothing runs before the first poll.
// Lives on: the home shard. Rationale: docs/decisions/0085-stalled-servers.md. Fluss has no counterpart.
#pragma once

#include <list>

#include "server/stall/disk_probe.h"
#include "server/stall/leadership_check.h"
#include "server/stall/peer_probe.h"
#include "server/stall/store_probe.h"

namespace strom::rpc {
class ConnectionHost;
}  // namespace strom::rpc

namespace strom::server {

class StallMonitor {
 public:
  // All outlive it. `place` has its options, directories and write-ahead log.
  StallMonitor(const Services& home, Home& place, std::vector<rpc::ConnectionHost*> hosts);

  proto::PbFindings answer(const proto::PbStallPoll& poll);
  // Whether work on the I/O pool may wait indefinitely.
  bool is_disk_stalled();
  // Fails with kServerNotExist if the server was deposed and has stale metadata or a stalled disk.
  Status check_ready();
  async::Task<void> stop();

 private:
  struct ShardView {
    // The leaders that the shard fetches from, and since when the response of each is overdue.
    std::map<model::ServerId, std::optional<async::Instant>> leaders;
    bool opens_diskless = false;
    std::optional<size_t> led_buckets = std::nullopt;  // It is counted only while the disk has a finding.
  };

  void start();
  async::Task<void> probe_storage();
  async::Task<void> probe_peers();
  async::Task<void> watch_membership();
  async::Task<void> watch_shard(size_t shard);
  async::Task<void> exchange_with(size_t shard);
  void update_store_probe();
  void update_fetches();
  void disconnect_clients(bool only_blocked);
  bool has_verdict(std::string_view cause) const;
  bool misses_polls() const { return now() - polled_ >= timing_.timeout + std::chrono::seconds(1); }
  bool needs_store() const;
  proto::PbProbe worst_disk(const std::function<proto::PbProbe(DiskProbe&)>& read);
  async::Instant now() const { return scope_.loop().now(); }

  const Services& home_;
  Home& place_;
  const std::vector<rpc::ConnectionHost*> hosts_;
  async::TaskScope scope_;
  StallTiming timing_;
  proto::PbStallPoll poll_;
  async::Instant polled_;
  std::list<DiskProbe> disks_;
  StoreProbe store_;
  PeerProbe peers_;
  LeadershipCheck leadership_;
  Finding commits_{timing_};
  Finding recoveries_{timing_};
  std::map<model::ServerId, Finding> fetches_;
  std::vector<ShardView> shards_;
  bool holds_fetches_ = false;
  bool is_dropped_ = false;
};

}  // namespace strom::server
