// CopyHold: lets one run of `strom backup copy` at a time keep all remote files from being deleted. The hold
// is a metadata node, which DeferredDeletions obeys. The coordinator removes it when the run stops renewing
// it. Lives on: the home shard, for one term. Format: docs/formats/backup-copy.md.
#pragma once

#include "server/backup/checkpoints.h"

namespace strom::proto {
class BackupHoldRequest;
class BackupHoldResponse;
}  // namespace strom::proto

namespace strom::server::backup {

// The document of the nodes kBackupHold and kLastCopy.
struct CopyRecord {
  std::string destination;
  int64_t run = 0;
  int64_t checkpoint = 0;  // Later checkpoints of the backup release no file during the hold.
  model::Timestamp time;   // when the hold was taken; of a finished copy, the time of its checkpoint

  std::string to_json() const;
  static Result<CopyRecord> parse_json(std::string_view json);  // kCorruptRecord
};

class CopyHold {
 public:
  // All outlive it. `scheduled` is the directory of scheduled copies, or empty.
  CopyHold(async::Runtime& runtime, async::EventLoop& loop, coordinator::Coordinator& coordinator,
           Checkpoints& checkpoints, const fs::FileSystem& files, std::string scheduled);
  void start() { scope_.spawn(watch()); }
  async::Task<void> stop() { return scope_.stop(); }

  async::Task<Result<proto::BackupHoldResponse>> serve(proto::BackupHoldRequest request);
  // Whether it has read the nodes that an earlier coordinator left.
  bool is_loaded() const { return is_loaded_; }
  const std::optional<CopyRecord>& holder() const { return holder_; }
  // With a schedule, copies to other directories do not count.
  const std::optional<CopyRecord>& last_copy() const { return last_copy_; }

 private:
  async::Task<void> watch();
  async::Task<Status> load();
  async::Task<Status> commit(std::vector<metastore::Operation> writes);
  async::Task<Result<proto::BackupHoldResponse>> take(int64_t run, std::string address);
  async::Task<Status> release(model::Timestamp copied);

  async::Runtime& runtime_;
  coordinator::Coordinator& coordinator_;
  Checkpoints& checkpoints_;
  const fs::FileSystem& files_;
  const std::string scheduled_;
  const Millis timeout_;
  bool is_loaded_ = false;
  bool has_counted_run_ = false;
  std::optional<CopyRecord> holder_;
  async::Instant lapses_;
  std::optional<CopyRecord> last_copy_;
  async::Turns turns_;
  async::WaitList taken_;
  async::TaskScope scope_;
};

}  // namespace strom::server::backup
