// Backup: what the active coordinator does so that the cluster can be restored. It keeps the table
// descriptors, and with strom.backup.dir it runs rounds, at each strom.backup.max-lag and on request:
//     leaders roll and upload their logs -> a checkpoint names the uploads -> the recovery point advances
// Lives on: the home shard, for one term. Rationale: docs/decisions/0050-backup-and-restore.md.
#pragma once

#include "base/metrics.h"
#include "rpc/channel.h"
#include "server/backup/checkpoints.h"
#include "server/backup/copy_schedule.h"
#include "server/backup/descriptors.h"
#include "server/backup/spooler.h"
#include "server/core/context.h"

namespace strom::proto {
class BackupFlushResponse;
class BackupNowRequest;
class BackupNowResponse;
class GetClusterStatusResponse;
class PbBackupStatus;
}  // namespace strom::proto

namespace strom::server::backup {

class Backup {
 public:
  using Channels = Spooler::Channels;

  // All outlive it.
  Backup(const Services& home, coordinator::Coordinator& coordinator, Channels channels,
         const MetricScope& metrics);
  // To be called before the coordinator starts, because its first responses wait for descriptors.
  void start_descriptors();
  // To be called once it has started. `own_address` is where a child process reaches this server.
  void start(std::string own_address);
  async::Task<void> stop();

  // These three are the coordinator's Config::on_commit, await_copies and check_metadata.
  bool on_commit(const std::vector<metastore::Operation>& writes);
  async::Task<void> await_descriptors();
  async::Task<Status> check_not_outdated();
  // See Descriptors::persist().
  async::Task<Status> persist_descriptors(std::vector<model::TableBucket> buckets);
  // Brings the next checkpoint forward, after a change that was no event of the coordinator.
  void checkpoint_soon();

  // Requests a round, or waits briefly for the one that the request names. Fails if that round has failed.
  async::Task<Result<proto::BackupNowResponse>> now(proto::BackupNowRequest request);
  async::Task<Result<proto::BackupHoldResponse>> hold(proto::BackupHoldRequest request);
  proto::PbBackupStatus status() const;
  // Adds the status and the health issues.
  void report(proto::GetClusterStatusResponse& response) const;

 private:
  struct Upload {
    std::optional<model::Offset> target;  // the log end that its leader first reported
    bool checks_snapshot = false;         // until its latest KV snapshot is found complete
    std::string snapshot_error;
    std::string error;
    async::Instant failing_since;
  };

  async::Task<void> run();
  void begin_round();
  async::Task<Status> check_snapshot(model::TableBucket bucket, std::vector<std::string> roots);
  async::Task<void> check_snapshots();
  async::Task<void> poll_leaders();
  void take_response(const std::vector<model::TableBucket>& asked,
                     const Result<proto::BackupFlushResponse>& response);
  void note_failure(const model::TableBucket& bucket, std::string reason);
  bool has_only_failures() const;
  async::Task<void> conclude_round();
  Status upload_failure() const;

  const Services& home_;
  coordinator::Coordinator& coordinator_;
  const Channels channels_;
  const Gauge recovery_point_;
  const Gauge failing_;
  std::optional<Descriptors> descriptors_;
  std::optional<Spooler> spooler_;          // with descriptors_
  std::optional<Checkpoints> checkpoints_;  // with strom.backup.dir
  std::optional<CopyHold> hold_;            // likewise
  std::optional<CopySchedule> copies_;      // likewise
  int64_t requested_round_ = 1;
  int64_t checked_round_ = 0;   // the last that a client has requested; it verifies the KV snapshots
  int64_t diskless_round_ = 0;  // the last that includes diskless buckets
  int64_t round_ = 0;
  int64_t concluded_round_ = 0;
  Status outcome_;          // of that round
  Status uploads_outcome_;  // of its uploads alone
  model::Timestamp round_time_;
  async::Instant round_began_;
  std::map<model::TableBucket, Upload> uploads_;  // that the round still waits for
  async::WaitList requested_;
  async::WaitList concluded_;
  async::TaskScope scope_;
};

}  // namespace strom::server::backup
