// LogDirectory: one data directory: its lock, identity, checkpoints, clean-shutdown marker, and the
// threads that write to its logs. Any thread, unless a function says "loop". It outlives its logs. A failed
// write or sync takes it offline for good: writes answer kLogStorage with the reason, reads go on. A server
// may have several: data_directories.h. Layout: docs/formats/local-layout.md, checkpoint.md. Upstream
// counterparts: server/log/LogManager, server/storage/LocalDiskManager.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "async/runtime.h"
#include "async/task.h"
#include "log/append_writer.h"
#include "log/checkpoint.h"
#include "log/config.h"
#include "log/failure_latch.h"
#include "log/file_cache.h"
#include "log/incarnation.h"
#include "log/journal_files.h"
#include "log/leader_epochs.h"
#include "log/log_loader.h"
#include "log/set_aside.h"
#include "model/local_paths.h"

namespace strom::log {

struct LogDirectoryConfig {
  std::string path;
  model::ServerId server;
  // Group commit: an append completes only when it is on stable storage.
  bool sync_before_ack = false;
  WriterThreads threads = {};
  uint64_t journal_bytes = kMaxJournalBytes;  // per writer; at most the default
  // Called once, when it goes offline. Any thread.
  std::function<void()> went_offline = [] {};
};

// A log directory that was there at the start.
struct FoundBucket {
  model::PhysicalTablePath table;
  model::TableBucket bucket;
  std::string path;
};

class LogDirectory {
 public:
  // Blocks; to be called before the shards run, or on a worker. Makes the directory when it is not there,
  // takes its lock, reads what is there and removes the clean-shutdown marker. kInvalidConfig: another
  // process has it, or it belongs to another server.
  static Result<std::unique_ptr<LogDirectory>> open(async::Runtime& runtime, FileCache& files,
                                                    LogDirectoryConfig config);
  // All its logs are closed.
  ~LogDirectory();

  const std::string& path() const { return config_.path; }
  const std::string& disk_id() const { return disk_id_; }
  bool sync_before_ack() const { return config_.sync_before_ack; }
  // True when the last process shut down cleanly: no log needs recovery.
  bool started_clean() const { return started_clean_; }
  // True when the last process was killed, and the system still has all that it wrote.
  bool kept_by_system() const { return kept_by_system_; }
  // Which start this is, and since when nothing was lost.
  const model::ServerLife& life() const { return life_.life; }
  StartedDirectory started() const { return {disk_id_, is_new_, life_}; }
  // The start before this one; kNoIncarnation when nothing is known of any.
  model::Incarnation last_start() const { return last_start_; }
  // Blocks: notes the life of the server, and the disk.ids of its other directories, when it has several.
  Status join(const model::ServerLife& life, std::vector<std::string> companions);
  // See DirectoryLife::stamp. set_stamp() blocks, and is called before any log is opened.
  model::Incarnation stamp() const { return life_.stamp; }
  Status set_stamp(model::Incarnation stamp);
  // Log directories on disk at the start. The owner opens those it still has, and removes the others.
  const std::vector<FoundBucket>& found_buckets() const { return found_; }
  // Where the log of a bucket is, open or not; nothing when it is not here.
  std::optional<std::string> find(const model::TableBucket& bucket) const;
  // A log that is here, or is to be made now, has the state of a primary-key table beside it, or none.
  void expect(const model::TableBucket& bucket, const std::string& path, bool has_state);
  struct Load {
    size_t logs = 0;
    size_t states = 0;
  };
  Load load() const;
  // Where the log of a bucket lies in this data directory.
  std::string bucket_path(const model::PhysicalTablePath& table, const model::TableBucket& bucket) const;
  // Where the state of a bucket of a primary-key table lies, beside the log. What is done here to a log that
  // is not open is done to it, too.
  std::string state_path(const model::PhysicalTablePath& table, const model::TableBucket& bucket) const;

  // Why the directory is offline; nothing while it works.
  std::optional<Error> offline() const { return failure_.get(); }
  void take_offline(const Error& reason);
  // Bytes of appends that wait to be written.
  uint64_t pending_bytes() const;
  // It grows whenever appends complete.
  uint64_t completed_rounds() const;

  // Logs keep their recovery points here; a log that is flushed moves its own.
  OffsetCheckpoint& recovery_points() { return recovery_points_; }
  // The owner of a bucket keeps its watermark here. Not set: 0.
  OffsetCheckpoint& high_watermarks() { return high_watermarks_; }
  LeaderEpochs& leader_epochs() { return *leader_epochs_; }
  // Loop: writes the files. The owner calls them on timers (log.flush.offset.checkpoint-interval, after it
  // flushed its logs; log.replica.high-watermark.checkpoint-interval).
  async::Task<Status> checkpoint_recovery_points(async::EventLoop& loop);
  async::Task<Status> checkpoint_high_watermarks(async::EventLoop& loop);

  // Loop: removes a log that is not open, without reading it (that of a dropped table).
  async::Task<Status> remove_bucket(async::EventLoop& loop, model::TableBucket bucket, std::string path);
  // Blocks: moves a log that belongs to no table to orphaned.logs/DAY, where it can still be taken back from.
  Status set_aside(const FoundBucket& orphan, model::Timestamp now);
  // Blocks: moves a closed log and its KV store to a path that aside() has reserved.
  Status move_log_directory(const model::TableBucket& bucket, const std::string& path,
                            const std::string& target);
  SetAside aside() const { return {runtime_.disk(), path(), model::Timestamp(runtime_.clock().wall_ms())}; }
  // Blocks: deletes what was set aside on a day before `before`. Returns how many logs are left there.
  Result<size_t> remove_set_aside(model::Timestamp before);
  // Loop: see Journal::wipe(). A failure takes the directory offline.
  async::Task<void> wipe_journals(async::EventLoop& loop);
  // Loop: to be called at the end, when all logs are closed: writes the checkpoints and, if every log here is
  // known to be whole, the clean-shutdown marker.
  async::Task<Status> shut_down(async::EventLoop& loop);

  // --- for Log
  async::Runtime& runtime() { return runtime_; }
  FileCache& files() { return files_; }
  // The writer for the logs of a shard.
  AppendWriter& writer(const async::EventLoop& loop);
  // True when the file of recovery points could not be read.
  bool recovery_points_lost() const { return recovery_points_lost_; }
  // True when a write or sync had failed before this start. What is read may then be in memory only,
  // although a sync says that it is on disk: it must be written again.
  bool failed_before() const { return failed_before_; }
  // Called before a log is loaded: what of it can be believed. From then on it counts as unclean until
  // closed_cleanly(), or until it is removed.
  Trust begin_open(const model::TableBucket& bucket, const std::string& path);
  // Blocks: it is loaded and, where it had to be recovered, on stable storage.
  Status opened(const model::TableBucket& bucket);
  // A log that could not be loaded is as it was.
  void not_opened(const model::TableBucket& bucket, Trust before);
  void closed_cleanly(const model::TableBucket& bucket);
  // Block: make the directory of a log durably; move it out of the way and remove it, and the directories
  // above that have nothing left.
  Status create_log_directory(const model::TableBucket& bucket, const std::string& path);
  Status remove_log_directory(const model::TableBucket& bucket, const std::string& path);

 private:
  LogDirectory(async::Runtime& runtime, FileCache& files, LogDirectoryConfig config);
  Status start();
  Status load_identity();
  Status make_identity(const std::string& file);
  Status begin_incarnation();
  Status recover_from_journals(std::optional<DirectoryLife>& last);
  size_t writer_count() const;
  Status start_writers();
  Status note_checked();
  Result<bool> load_checkpoint(OffsetCheckpoint& checkpoint);
  Status remove_temporary_files();
  Status finish();
  void note_failure();
  async::Task<Status> write_down(async::EventLoop& loop, std::function<Status()> write);
  // log_layout.cc
  struct KnownLog {
    std::string path;
    Trust trust = Trust::kSynced;
    bool unchecked = false;  // found after a loss of power, and not opened since
    bool has_state = false;
  };
  Status find_buckets();
  Status sync_new_entries();
  Status take_out(const model::TableBucket& bucket, const std::string& log_path, const std::string& target);
  Status remove_empty_parents(const std::string& log_path);

  async::Runtime& runtime_;
  FileCache& files_;
  const LogDirectoryConfig config_;
  std::unique_ptr<async::DirectoryLock> lock_;
  std::string disk_id_;
  bool started_clean_ = false;
  bool kept_by_system_ = false;
  bool is_new_ = false;
  DirectoryLife life_;
  model::Incarnation last_start_ = model::kNoIncarnation;
  bool recovery_points_lost_ = false;
  bool failed_before_ = false;
  std::vector<FoundBucket> found_;
  FailureLatch failure_;
  OffsetCheckpoint recovery_points_;
  OffsetCheckpoint high_watermarks_;
  std::shared_ptr<LeaderEpochs> leader_epochs_ = std::make_shared<LeaderEpochs>(runtime_, config_.path);
  mutable std::mutex logs_mutex_;
  std::map<model::TableBucket, KnownLog> logs_;  // that are here
  size_t states_ = 0;                            // beside them
  size_t unchecked_ = 0;                         // of them
  std::mutex layout_mutex_;                      // making and removing directories that logs share
  std::mutex checked_mutex_;
  bool checked_ = false;                  // each of them, since the last loss of power, or failure to write
  std::set<std::string> new_entries_in_;  // directories that are to be synced; all others are durable
  std::mutex entries_sync_mutex_;         // taken before layout_mutex_
  std::vector<std::unique_ptr<Journal>> journals_;  // one per writer, with group commit
  std::vector<std::unique_ptr<AppendWriter>> writers_;
  std::unique_ptr<GroupSync> group_sync_;  // destroyed first: its threads end the writers' rounds
};

}  // namespace strom::log
