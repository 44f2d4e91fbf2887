// Auditor: looks at all replicas of a cluster at one moment, and holds them to what is always true, whatever
// goes wrong. (The numbers are those of docs/internals/architecture.md.)
//     INV-1, 3, 5: what lies below a watermark is what clients have sent, once, and the same everywhere
//     INV-2, 11: who is in sync, or may have to lead, has all that anybody was told of
//     INV-4: one process leads in one leader epoch
//     INV-6: states have nothing that lies above the watermark
//     INV-7: a replica has deleted only what remote storage has
// Used from outside of the world's loops.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <vector>

#include "tests/sim/history.h"
#include "tests/sim/sim_cluster.h"

namespace strom::sim {

class Auditor {
 public:
  Auditor(async::SimWorld& world, History& history, SimCluster& cluster)
      : world_(world), history_(history), cluster_(cluster) {}

  void watch(std::vector<model::TableBucket> buckets) { buckets_ = std::move(buckets); }
  // `remote_end` gives the offset before which remote storage has all rows of a bucket.
  void watch_remote(std::function<model::Offset(const model::TableBucket&)> remote_end) {
    remote_end_ = std::move(remote_end);
  }
  // Who leads, who is in sync, how far all are. Takes no virtual time.
  void look();
  // And reads all rows that lie below the watermarks.
  void read();
  // After disks were lost or replaced, while all servers are down: forgets the acknowledged rows that no
  // disk, remote log or KV snapshot has. All others must return. The disks of `given_up` do not count.
  void expect_survivors(const std::set<int32_t>& given_up = {});

  // Why not all replicas are in sync on servers that run; empty when they are.
  std::string out_of_sync();
  // They are, and none has something that another has not.
  bool all_same();
  // The highest number of local segments that a replica of a log table has. Changelogs keep more, for
  // snapshots.
  size_t most_segments();
  // Leader epochs that were seen.
  size_t elections() const { return leaders_.size(); }
  size_t standbys() const { return standbys_.size(); }

 private:
  // What a server says of one of its replicas.
  struct Report {
    model::TableBucket bucket;
    bool leads = false;
    model::LeaderEpoch epoch;
    model::Offset watermark;
    model::LeaderEpoch confirmed_loss;  // the last loss that the watermark takes into account
    model::Offset end;
    model::Offset start;  // of the local log
    size_t segments = 0;
    bool keyed = false;
    std::optional<model::Offset> applied;  // of an open state
    std::optional<model::Offset> standby;  // of a standby's store
  };
  using Reports = std::map<model::TableBucket, Report>;
  struct ServerReport {
    bool known = false;  // its start has come to the coordinator, and what it lost counts
    Reports replicas;
  };
  struct Rows {
    model::Offset start;
    model::Offset watermark;
    Slice records;
  };

  static Reports reports_of(server::TabletShard& shard);
  static async::Task<Result<Rows>> rows_of(server::TabletShard& shard, model::TableBucket bucket);
  // By server; those that are dead or paused say nothing.
  std::vector<ServerReport> ask_all();
  Reports ask(int32_t server);
  void check_leader(int32_t server, const Report& report);
  void check_standby(int32_t server, const Report& report);
  void check_members(const model::TableBucket& bucket, const std::vector<ServerReport>& all);
  void read(int32_t server, const model::TableBucket& bucket);

  async::SimWorld& world_;
  History& history_;
  SimCluster& cluster_;
  std::vector<model::TableBucket> buckets_;
  std::function<model::Offset(const model::TableBucket&)> remote_end_;
  using Leader = std::pair<int32_t, model::Incarnation>;
  std::map<std::pair<model::TableBucket, model::LeaderEpoch>, Leader> leaders_;
  std::set<std::pair<model::TableBucket, int32_t>> standbys_;
};

}  // namespace strom::sim
