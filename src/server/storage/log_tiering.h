// LogTiering: once per remote.log.task-interval-duration, leaders upload closed segments and expire remote
// ones, and all replicas delete local segments whose copies they have verified. Leaders then compact the
// remote logs of compacted topics. Lives on: the home shard; the work for a bucket runs on the bucket's
// shard. Upstream counterpart: log/remote/RemoteLogManager.
#pragma once

#include <atomic>
#include <map>
#include <set>

#include "base/metrics.h"
#include "base/options.h"
#include "remote/audit_schedule.h"
#include "remote/log_audit.h"
#include "remote/log_uploader.h"
#include "server/core/context.h"

namespace strom::server {

// Deletes the local segments that the table does not keep and that have a remote copy. On the bucket's shard.
async::Task<Status> free_local_segments(std::shared_ptr<replica::Replica> replica, model::Timestamp now);

// Closes the active segment of a topic if it holds back compaction, or the deletion of compacted offsets. On
// the bucket's shard.
async::Task<Status> roll_for_compaction(replica::Replica& replica, model::Timestamp now);

struct TieringMetrics {
  explicit TieringMetrics(const MetricScope& server)
      : upload{server.rate("remoteLogCopyBytesPerSecond",
                           "Bytes of log segments uploaded to remote storage."),
               server.distribution("remoteLogCopyTimeMs",
                                   "Time to upload one log segment, in milliseconds.")},
        errors(server.counter("remoteLogErrorCount",
                              "Number of failed tiering attempts; the server log gives the reason.")),
        backlog(server.gauge("remoteLogBacklogBytes",
                             "Bytes of closed log segments on leaders that are not in remote storage yet.")),
        size(server.gauge("remoteLogSizeBytes", "Size of the remote logs of the buckets this server leads.")),
        unshared(server.gauge("remoteLogUnsharedServerCount",
                              "Number of tablet servers that do not share this server's remote directory. "
                              "Uploads pause while it is not 0.")),
        lost(server.gauge("remoteLogLostBucketCount",
                          "Number of buckets this server leads that have lost offsets in remote storage.")),
        compaction_backlog(
            server.gauge("logCompactionBacklogBytes",
                         "Bytes of uploaded segments of compacted topics that are not compacted yet.")),
        compacted_bytes(
            server.counter("logCompactionBytesTotal", "Bytes of segments that log compaction wrote.")),
        compacted_records(server.counter("logCompactionRemovedRecordsTotal",
                                         "Number of records that log compaction removed.")),
        compaction_errors(
            server.counter("logCompactionErrorCount",
                           "Number of failed log compaction rounds; the server log gives the reason.")) {}

  remote::UploadMetrics upload;
  Counter errors;
  Gauge backlog;
  Gauge size;
  Gauge unshared;
  Gauge lost;
  Gauge compaction_backlog;
  Counter compacted_bytes;
  Counter compacted_records;
  Counter compaction_errors;
};

// Returns one line with the lost offsets of the replica's remote log and the command that gives them up, or
// nothing if none is known. On the bucket's shard.
std::optional<std::string> describe_remote_loss(replica::Replica& replica);
// Returns one line with the reason why a compacted topic's bucket that this server leads is not compacted, or
// nothing. On the bucket's shard.
std::optional<std::string> describe_compaction_failure(replica::Replica& replica);

class LogTiering {
 public:
  // All outlive it. `coordinator` and `peers` belong to the home shard.
  LogTiering(const Services& services, rpc::Channel& coordinator, replica::Peers& peers,
             const Options& options, const MetricScope& server);
  void start();
  // Starts a round now, or when the running one has ended.
  void run_soon();
  // The same for the segments of diskless tables.
  void consolidate_soon() {
    consolidates_ = true;
    run_soon();
  }
  // An upload ends before its next file.
  async::Task<void> stop();

  // What the last round found out about the root directories.
  struct RootHealth {
    Status status;  // of one that failed; kInvalidConfig: it is not shared
    model::Timestamp failing_since;
    std::set<model::ServerId> unshared;
  };
  const RootHealth& root_health() const { return root_health_; }

  struct Acceptance {
    std::optional<remote::RemoteLoss> loss = std::nullopt;
    std::string unchecked_reason = {};  // set if no loss is known, but the check failed
  };
  // Checks the whole remote log of a bucket that this server leads, and gives up what cannot be repaired. A
  // repetition of `request` returns the same. Errors are retriable.
  async::Task<Result<Acceptance>> accept_loss(model::TableBucket bucket, int64_t request);
  rpc::Channel& coordinator() { return coordinator_; }
  rpc::Channel& peer(model::ServerId server) { return peers_.tablet_server(server); }

 private:
  struct Bucket {
    model::TableBucket id;
    // The leader epoch in which orphans were removed, unless something has failed since.
    std::optional<model::LeaderEpoch> clean_in;
    std::optional<model::LeaderEpoch> unforked_in;
    bool is_audit_due = false;
    size_t listing_pages = 0;  // 0 unless this server leads it
    uint64_t backlog_bytes = 0;
    uint64_t remote_bytes = 0;
    uint64_t dirty_bytes = 0;
    bool needs_compaction = false;
    bool has_loss = false;
    bool has_more = false;  // it made progress, and more segments are waiting
  };
  // Whether each configured root directory may receive uploads. kInvalidConfig: it is not shared.
  using Roots = std::map<std::string, Status>;
  struct Leader {
    model::LeaderEpoch epoch;
    std::vector<model::ServerId> replicas;
  };

  async::Task<void> run();
  // Returns whether another round should follow at once.
  async::Task<bool> run_round();
  async::Task<Roots> check_roots();
  async::Task<remote::CommitResult> commit(remote::ManifestCommit manifest, Leader leader);
  async::Task<Status> check_permitted();
  async::Task<void> notify(model::ServerId follower, remote::ManifestCommit manifest);
  // These run on the bucket's shard, and use only constant and atomic members.
  async::Task<Bucket> tier(TabletShard& shard, Bucket bucket, std::shared_ptr<const Roots> roots);
  async::Task<Status> check_root_of(remote::TieredLog& log, const Roots& roots) const;
  async::Task<Status> upload(std::shared_ptr<replica::Replica> replica, Bucket& bucket);
  // The replica must lead, and outlive the round.
  remote::LogUploader::Round round_of(replica::Replica& replica);

  // log_tiering_audit.cc
  void choose_routine_audit(std::vector<Bucket>& buckets);
  async::Task<void> watch();
  async::Task<void> scrub(std::vector<model::TableBucket> buckets, async::Instant until);
  // These run on the bucket's shard.
  async::Task<Status> audit(replica::Replica& replica, remote::LogAudit::Depth depth);
  async::Task<bool> audit_on_request(TabletShard& shard, model::TableBucket bucket,
                                     std::shared_ptr<const Roots> roots);
  async::Task<Result<Acceptance>> accept_on_owner(TabletShard& shard, model::TableBucket bucket,
                                                  int64_t request, std::shared_ptr<const Roots> roots);

  // log_tiering_compaction.cc
  void start_compaction();
  async::Task<void> compact(std::vector<model::TableBucket> buckets);
  // These run on the bucket's shard.
  remote::MergeConfig merge_config_of(replica::Replica& replica);
  void plan_compaction(replica::Replica& replica, Bucket& bucket) const;
  async::Task<bool> compact_on_owner(TabletShard& shard, model::TableBucket bucket);

  const Services& services_;
  rpc::Channel& coordinator_;
  replica::Peers& peers_;
  const async::Duration interval_;
  const size_t max_segments_;
  const bool enabled_;  // for all tables; otherwise only topics that need a remote log are tiered
  const size_t compaction_map_bytes_;
  const async::Duration scrub_interval_;
  const int64_t scrub_bytes_per_second_;
  const TieringMetrics metrics_;
  std::map<model::TableBucket, Bucket> buckets_;
  std::map<std::string, std::string> root_errors_;  // the last one logged
  RootHealth root_health_;
  remote::AuditSchedule audits_{interval_};
  remote::MergeBudget merge_budget_;
  std::atomic<bool> stopping_ = false;
  std::atomic<bool> refused_ = false;  // The release guard has refused a commit.
  bool wanted_ = false;
  bool consolidates_ = false;
  bool watching_ = false;
  bool compacting_ = false;
  async::WaitList wake_{services_.loop()};
  async::TaskScope scope_;
  async::Sharded<LogTiering> home_;
};

}  // namespace strom::server
