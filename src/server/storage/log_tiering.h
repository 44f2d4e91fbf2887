// LogTiering: once per remote.log.task-interval-duration, leaders upload closed segments and expire remote
// ones, and all replicas delete local segments whose copies they have verified. Lives on: the home shard; the
// work for a bucket runs on the bucket's shard. Upstream counterpart: log/remote/RemoteLogManager.
#pragma once

#include <atomic>
#include <map>
#include <set>

#include "base/metrics.h"
#include "base/options.h"
#include "remote/log_uploader.h"
#include "server/context.h"

namespace strom::server {

// Deletes the local segments that the table does not keep and that have a remote copy. On the bucket's shard.
async::Task<Status> free_local_segments(std::shared_ptr<replica::Replica> replica, model::Timestamp now);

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
                              "Uploads pause while it is not 0.")) {}

  remote::UploadMetrics upload;
  Counter errors;
  Gauge backlog;
  Gauge size;
  Gauge unshared;
};

class LogTiering {
 public:
  // All outlive it. `coordinator` and `peers` belong to the home shard.
  LogTiering(const Services& services, rpc::Channel& coordinator, replica::Peers& peers,
             const Options& options, const MetricScope& server);
  void start();
  // An upload ends before its next file.
  async::Task<void> stop();

  // What the last round found out about the root directories.
  struct RootHealth {
    Status status;  // of one that failed; kInvalidConfig: it is not shared
    model::Timestamp failing_since;
    std::set<model::ServerId> unshared;
  };
  const RootHealth& root_health() const { return root_health_; }

 private:
  struct Bucket {
    model::TableBucket id;
    // The leader epoch in which orphans were removed, unless something has failed since.
    std::optional<model::LeaderEpoch> clean_in;
    uint64_t backlog_bytes = 0;
    uint64_t remote_bytes = 0;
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
  async::Task<void> notify(model::ServerId follower, remote::ManifestCommit manifest);
  // These run on the bucket's shard, and use only constant and atomic members.
  async::Task<Bucket> tier(TabletShard& shard, Bucket bucket, std::shared_ptr<const Roots> roots);
  async::Task<Status> check_root_of(remote::TieredLog& log, const Roots& roots) const;
  async::Task<Status> upload(std::shared_ptr<replica::Replica> replica, Bucket& bucket);

  const Services& services_;
  rpc::Channel& coordinator_;
  replica::Peers& peers_;
  const async::Duration interval_;
  const size_t max_segments_;
  const bool enabled_;
  const TieringMetrics metrics_;
  std::map<model::TableBucket, Bucket> buckets_;
  std::map<std::string, std::string> root_errors_;  // the last one logged
  RootHealth root_health_;
  std::atomic<bool> stopping_ = false;
  async::TaskScope scope_;
  async::Sharded<LogTiering> home_;
};

}  // namespace strom::server
