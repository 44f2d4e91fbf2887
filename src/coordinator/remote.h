// Remote: the coordinator's work in the remote directory: committed snapshots of primary-key tables, leases
// on them, offsets of producers, and deleting what is gone. Documents are written before the event that makes
// them count, so that a slow store holds up nobody else. Lives on: the coordinator's loop. Upstream
// counterparts: coordinator/{CompletedSnapshotStoreManager, lease, producer}.
#pragma once

#include "coordinator/cleaner.h"
#include "coordinator/leases.h"
#include "coordinator/producers.h"
#include "coordinator/shared_permits.h"
#include "model/kv_snapshot.h"

namespace strom::coordinator {

class Remote {
 public:
  struct Config {
    async::Duration lease_check_interval = std::chrono::minutes(10);
    async::Duration producers_kept_for = std::chrono::hours(24);
    async::Duration producer_check_interval = std::chrono::hours(1);
    Cleaner::AwaitDeletions await_deletions = nullptr;
  };
  // All outlive it. `files` is the remote directory.
  Remote(async::Runtime& runtime, async::EventLoop& loop, fs::FileSystem& files, Coordinator& coordinator,
         Config config);
  void start();
  async::Task<void> stop();

  // Makes a snapshot count whose files are there; the log before it may go then. An error of one of these
  // codes says that it does not count: kUnknownTableOrBucket, kNonPrimaryKeyTable, kInvalidCoordinator,
  // kFencedLeaderEpoch, kInvalidUpdateVersion (there is a newer one), kCorruptRecord. After another error it
  // is not known; the same request may be sent again.
  async::Task<Status> commit(model::KvSnapshot snapshot, LeaderEpoch leader_epoch,
                             CoordinatorEpoch coordinator_epoch);
  // Commits a remote log manifest after reading it. A value is the reason for a definite rejection; after an
  // error the outcome is unknown.
  async::Task<Result<std::optional<Error>>> commit_manifest(CommitRemoteLog event);
  // The buckets of a table, or of one of its partitions, as they are now. kTableNotExist,
  // kPartitionNotExists.
  Result<const Buckets*> buckets(TableId table, std::optional<PartitionId> partition) const;
  // kNonPrimaryKeyTable. A table that does not exist is fine: its snapshots don't exist, either.
  Status check_has_snapshots(TableId table) const;

  Leases& leases() { return leases_; }
  Producers& producers() { return producers_; }

 private:
  Status check_location(const model::KvSnapshot& snapshot) const;
  async::Task<Status> check_manifest(const CommitRemoteLog& event);
  async::Task<void> drop_expired_leases();
  async::Task<void> remove_expired_producers();

  async::EventLoop& loop_;
  fs::FileSystem& files_;
  Coordinator& coordinator_;
  Config config_;
  NumbersFiles numbers_;
  Cleaner cleaner_;
  Leases leases_;
  Producers producers_;
  async::TaskScope scope_;
  SharedPermits permits_{loop_, [this] { return coordinator_.permit_release(scope_.until_stopped()); }};
};

}  // namespace strom::coordinator
