// DeferredDeletions: remote storage whose deletions wait for a checkpoint that was taken after they were
// requested, so that files outlive the checkpoints that name them. remove() and remove_all() only queue the
// path. The queue is in memory: garbage nodes and orphan cleanup find again what a restart forgets. Any loop,
// except where noted. Rationale: docs/decisions/0050-backup-and-restore.md.
#pragma once

#include <map>
#include <mutex>
#include <set>

#include "async/scope.h"
#include "fs/file_system.h"
#include "metastore/metastore.h"
#include "server/storage/forwarded_reads.h"

namespace strom::server::backup {

class DeferredDeletions final : public ForwardedReads {
 public:
  DeferredDeletions(async::EventLoop& home, std::unique_ptr<fs::FileSystem> files)
      : ForwardedReads(std::move(files)), deleted_(home) {}

  // The storage itself, for files that no checkpoint names.
  fs::FileSystem& direct() const { return *inner_; }
  // On the home loop: deletes what confirmed checkpoints release, until the scope stops.
  async::Task<void> run(metastore::Metastore& store, async::TaskScope& scope);
  // On the home loop: returns when all paths that are queued now are deleted. Fails if any deletion fails
  // meanwhile, or the deadline ends the wait.
  async::Task<Status> until_deleted(async::Deadline deadline);

  async::Task<Status> remove(async::EventLoop& loop, std::string path, async::Deadline deadline) override;
  async::Task<Status> remove_all(async::EventLoop& loop, std::string directory,
                                 async::Deadline deadline) override;
  async::Task<Status> remove_known(async::EventLoop& loop, std::string directory,
                                   std::vector<std::string> names, async::Deadline deadline) override;
  // These cancel the queued deletion of the file, and of the directories above it.
  async::Task<Status> write(async::EventLoop& loop, std::string path, Buffer content,
                            async::Deadline deadline) override;
  async::Task<Status> write_immutable(async::EventLoop& loop, std::string path, Buffer content,
                                      async::Deadline deadline) override;
  async::Task<Result<bool>> create(async::EventLoop& loop, std::string path, Buffer content,
                                   async::Deadline deadline) override;
  async::Task<Result<fs::Content>> upload(async::EventLoop& loop, fs::Copy copy,
                                          async::Deadline deadline) override;
  // These leave out what is queued, so that no repair adopts it.
  async::Task<Result<std::vector<fs::FileEntry>>> list(async::EventLoop& loop, std::string directory,
                                                       async::Deadline deadline) override;
  async::Task<Result<std::vector<fs::FileEntry>>> list_after(async::EventLoop& loop, std::string directory,
                                                             std::string name,
                                                             async::Deadline deadline) override;
  async::Task<Result<std::vector<fs::FileEntry>>> list_tree(async::EventLoop& loop, std::string directory,
                                                            async::Deadline deadline) override;

 private:
  struct Deletion {
    uint64_t sequence = 0;
    bool is_directory = false;
    std::vector<std::string> names = {};  // of the files in the directory, if they are known
  };

  bool is_named_by_checkpoints(const std::string& path) const;
  Status enqueue(std::string path, bool is_directory, std::vector<std::string> names = {});
  std::vector<fs::FileEntry> without_queued(const std::string& directory, std::vector<fs::FileEntry> entries);
  void cancel(std::string_view path);
  uint64_t last_queued();
  async::Task<Status> release(metastore::Metastore& store, async::TaskScope& scope);
  async::Task<void> delete_released(uint64_t released, bool directories, async::TaskScope& scope);
  async::Task<Status> delete_now(std::string path, async::TaskScope& scope);

  std::mutex mutex_;
  std::map<std::string, Deletion, std::less<>> queue_;
  uint64_t last_queued_ = 0;

  // The following belong to the home loop.
  int64_t generation_ = 0;
  std::map<int64_t, uint64_t> released_by_;  // the last sequence number that each checkpoint releases
  uint64_t last_deleted_ = 0;
  uint64_t failures_ = 0;
  Status last_failure_;
  std::set<std::string> incomplete_;  // the directories in which a deletion of this round has failed
  async::WaitList deleted_;
};

}  // namespace strom::server::backup
