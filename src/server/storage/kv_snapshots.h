// KvSnapshots: takes snapshots of the primary-key buckets that this server leads, each once in an interval
// (kv.snapshot.interval), when something changed and snapshot_pace.h does not postpone it:
//     checkpoint (on the bucket's shard) -> upload -> commit through the coordinator -> the log may go up to
//     it
// A few at a time; the first of each bucket comes at a moment of its own, so that they spread over the
// interval. After a column was widened, clients can't read the latest snapshot, so it is replaced without
// waiting for the interval. Lives on: the home shard. Format: docs/formats/kv-snapshot.md. Upstream
// counterparts: kv/snapshot/{PeriodicSnapshotManager,KvTabletSnapshotTarget}.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>

#include "async/scope.h"
#include "base/metrics.h"
#include "base/options.h"
#include "model/kv_snapshot.h"
#include "model/kv_snapshot_node.h"
#include "rpc/channel.h"
#include "server/core/context.h"

namespace strom::server {

struct KvSnapshotMetrics {
  explicit KvSnapshotMetrics(const MetricScope& server)
      : taken(server.rate("kvSnapshotsPerSecond", "Number of committed KV snapshots.")),
        bytes(server.rate("kvSnapshotBytesPerSecond", "Bytes that KV snapshots uploaded to remote storage.")),
        failing(server.gauge(
            "failingKvSnapshotCount",
            "Number of buckets whose last KV snapshot failed; the server log gives the reason.")) {}

  Rate taken;
  Rate bytes;
  Gauge failing;
};

class KvSnapshots {
 public:
  // All outlive it. `coordinator` is the way to whoever commits, `options` may change while it runs.
  KvSnapshots(const Services& services, rpc::Channel& coordinator, const Options& options,
              const MetricScope& server);
  void start();
  // Uploads end before their next file.
  async::Task<void> stop() { return scope_.stop(); }
  // Takes one of this bucket at once, when something changed. Returns its id; nothing when nothing did, or
  // when the bucket is not ready. kNotLeaderOrFollower, and why it failed.
  async::Task<Result<std::optional<int64_t>>> take_now(model::TableBucket id);
  // Starts a check of the latest snapshot, which replaces it if it is incomplete. The caller repeats it.
  void check_soon(const model::TableBucket& id);
  // Replaces the retained snapshots ahead of their time, so that none needs the changelog before `offset`,
  // which is committed. Each call starts at most one; the caller repeats it.
  void release_changelog(const model::TableBucket& id, model::Offset offset);

  // A checkpoint that is not of the bucket's open store. The server is elected in `epoch`, and does not lead
  // yet.
  struct Imported {
    model::TableBucket bucket;
    model::PhysicalTablePath path;
    model::LeaderEpoch epoch;
    std::string checkpoint;  // a local directory
    kv::StateMark mark;
    bool tagged_values = false;
  };
  // Uploads it, and commits it as the bucket's newest snapshot.
  async::Task<Status> import_checkpoint(Imported imported);

  // A bucket whose latest snapshot cannot be restored, and whose replacement has failed.
  struct Lost {
    model::TableBucket bucket;
    model::PhysicalTablePath path;
    std::string reason;
  };
  std::vector<Lost> lost() const;

 private:
  // What is remembered of a bucket.
  struct Bucket {
    model::TableBucket id;
    model::PhysicalTablePath path;
    std::string root = {};        // of remote storage; set by tidy()
    async::Instant last;          // when it was looked at, or first seen
    async::Instant not_before{};  // a commit may still be on its way until then
    bool looked_at = false;
    bool busy = false;
    bool failing = false;
    bool latest_is_lost = false;  // until a snapshot is committed, or the files come back
    std::string error = {};       // why replacing it has failed, unless the store was unreachable
    // The leader epoch in which its remote directory was looked at: other leaders may have been there before.
    std::optional<model::LeaderEpoch> tidy_in;
    std::optional<model::KvSnapshot> base;  // the last one that was committed
    std::optional<async::Instant> taken;    // when this server last committed one
    std::weak_ptr<const void> store;        // what `base` was taken of
    std::set<std::string> corrupt_files;    // remote names of files of `base` that failed the scrub
    std::optional<async::Instant> scrub_at;
    uint64_t swept_rows = 0;                 // of `store` when `base` was taken
    model::SchemaId widened_to{1};           // of the store
    model::SchemaId snapshot_widened_to{1};  // no snapshot needs replacing for a widening up to here
    async::Instant widening_retry{};
    model::Offset released_to{0};
    int32_t owed_snapshots = 0;  // to displace older ones, even without a change
    size_t idle_looks = 0;       // It starts at a different number for each bucket.
  };
  using BucketRef = std::shared_ptr<Bucket>;
  enum class Occasion : uint8_t { kInterval, kRequest, kWidening };

  async::Task<void> run();
  async::Task<void> find_buckets();
  std::vector<BucketRef> due_buckets(async::Duration interval) const;
  std::vector<BucketRef> widened_buckets() const;
  async::Task<void> start_snapshots(std::vector<BucketRef> buckets, Occasion occasion);
  async::Task<Status> look_at(BucketRef bucket, Occasion occasion);
  async::Task<void> look_at_due(BucketRef bucket, Occasion occasion);
  // kv_snapshots_take.cc
  async::Task<Status> take_if_changed(Bucket& bucket, Occasion occasion);
  async::Task<Status> take(Bucket& bucket, std::string directory);
  async::Task<Status> tidy(Bucket& bucket, model::LeaderEpoch epoch);
  // Schedules as many snapshots as displace those from before a purge. `committed` has the newest first.
  void owe_purged_snapshots(Bucket& bucket, const std::vector<model::KvSnapshotNode>& committed) const;
  async::Task<Status> remove_orphans(model::TableBucket id, std::vector<fs::FileEntry> orphans);
  async::Task<Status> commit(const model::KvSnapshot& snapshot, model::LeaderEpoch epoch, Bucket& bucket);
  async::Task<Status> check_root(std::string root) const;
  async::Task<void> keep_log_from(model::TableBucket id, model::Offset offset);
  async::Task<void> remove_local(std::string directory);
  std::string remote_dir(const Bucket& bucket) const;
  async::Task<Status> verify_local(model::TableBucket id, std::string path);
  // kv_snapshots_verify.cc
  // Counts a look that takes no snapshot, and returns whether it checks the latest one.
  bool is_idle_check_due(Bucket& bucket) const;
  async::Task<Status> check_base(const Bucket& bucket);
  // Whether the latest snapshot can't be restored; `base` then keeps only the files that can be reused.
  async::Task<Result<bool>> base_needs_replacing(Bucket& bucket, model::LeaderEpoch epoch);
  // Downloads each bucket's latest snapshot every strom.scrub.interval and compares its checksums.
  async::Task<void> scrub_snapshots();
  async::Task<Status> scrub_base(BucketRef bucket);

  const Services& services_;
  rpc::Channel& coordinator_;
  const Options& options_;
  KvSnapshotMetrics metrics_;
  std::map<model::TableBucket, BucketRef> buckets_;
  size_t running_ = 0;
  async::WaitList finished_;  // one of them
  async::TaskScope scope_;
};

}  // namespace strom::server
