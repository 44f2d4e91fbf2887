// Descriptors: keeps a file for each table and partition in remote storage, with the nodes that a restore
// needs to serve its logs again. They exist without strom.backup.dir too, and hold no secrets, because
// clients can read remote storage. Lives on: the home shard, for one term of a coordinator. Format:
// docs/formats/backup.md.
#pragma once

#include <set>

#include "coordinator/coordinator.h"
#include "server/backup/descriptor_files.h"

namespace strom::server::backup {

// Returns Descriptors::kOutdated with the remedy. `finding` is what remote storage has.
Error outdated_metadata(const std::string& root, std::string_view finding);

class Descriptors {
 public:
  // The files are newer than the metadata store, so none is overwritten.
  static constexpr ErrorCode kOutdated = ErrorCode::kInvalidUpdateVersion;

  // All outlive it. `files` deletes at once.
  Descriptors(async::EventLoop& loop, coordinator::Coordinator& coordinator, fs::FileSystem& files);
  // The coordinator's start() must follow.
  void start() { scope_.spawn(run()); }
  async::Task<void> stop() { return scope_.stop(); }

  // To be called with the writes of each event, once it is applied. Returns whether they include DDL, a
  // reassignment or a lake commit, whose response should wait for until_written().
  bool on_commit(const std::vector<metastore::Operation>& writes);
  // Returns when the files have those changes, or the attempt has failed or is slow: an outage of remote
  // storage must not stop DDL.
  async::Task<void> until_written();
  // Succeeds only when the files are no newer than the metadata, and have the present state of the tables and
  // partitions of `buckets`.
  async::Task<Status> persist(std::vector<model::TableBucket> buckets);
  // Returns kOutdated, or why writes have failed for a minute. Tablet servers report a fence.
  Status health() const;
  // Waits for a running comparison, and fails unless the files are known to be no newer than the metadata.
  async::Task<Status> check_compared();

  // Returns whether writes fail or are slow, so that the files may lack changes.
  bool is_behind() const { return !is_private_ && (stalled_ || !last_attempt_.ok()); }
  // Returns a number that grows whenever describe_unwritten() may return something else.
  uint64_t changes() const { return marks_; }
  // Returns the content of a spool with the descriptors that the files may lack, or nothing if there is none.
  async::Task<Result<Buffer>> describe_unwritten();

 private:
  bool note_write(const metastore::Operation& write);
  void mark(Subject subject, bool urgent);
  async::Task<void> run();
  async::Task<Status> write_changes();
  async::Task<Status> publish_verdict(Status attempt);
  async::Task<Result<Nodes>> describe(Subject subject);
  async::Task<Status> compare_with_files(std::optional<Nodes> index);
  async::Task<Status> check_not_newer(Subject subject);
  async::Task<Status> write_index(fs::ReleasePermit permit, uint64_t switch_steps);
  async::Task<void> delete_dropped(fs::ReleasePermit permit);
  async::Task<Status> write_descriptor(fs::ReleasePermit permit, Subject subject);
  async::Task<Result<Nodes>> describe_table(model::TableId id);
  Nodes describe_partition(model::PartitionId id) const;
  Nodes identity() const;
  std::set<Subject> live_subjects() const;
  std::string path_of(std::string_view name) const;
  Error outdated(std::string_view finding) const { return outdated_metadata(files_.root(), finding); }

  coordinator::Coordinator& coordinator_;
  fs::FileSystem& files_;
  std::string cluster_node_;
  bool compared_ = false;     // the files are known to be no newer than the metadata
  bool is_private_ = false;   // the directory is a default one that no tablet server shares, so it has none
  std::set<Subject> stored_;  // that have a file
  std::set<Subject> urgent_;  // these and the following have changed since their file was written
  std::set<Subject> deferred_;
  std::set<Subject> writing_;
  uint64_t marks_ = 0;
  bool is_fenced_ = false;
  std::set<Subject> dropped_;           // They have a file, and the index says that they were dropped.
  std::optional<std::string> verdict_;  // what kWriteRefusal is known to hold
  bool index_changed_ = false;
  // The index says that a table below this ID was dropped, unless it is among those.
  int64_t indexed_next_table_ = 0;
  std::set<Subject> indexed_;
  bool has_uploads_ = false;  // since the index was written
  async::Instant renewal_due_;
  std::map<model::TableId, std::unique_ptr<metastore::Watch>> counter_watches_;
  uint64_t requested_ = 1;  // the first request is the comparison
  uint64_t attempted_ = 0;
  bool stalled_ = false;  // a response has waited in vain, and no write has succeeded since
  Status last_attempt_;
  async::Instant failing_since_;
  async::WaitList wake_;
  async::WaitList attempt_ended_;
  async::TaskScope scope_;
};

}  // namespace strom::server::backup
