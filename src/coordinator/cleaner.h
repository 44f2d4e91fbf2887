// Cleaner: ends snapshots that nobody needs, and deletes remote files of what is gone: a few at a time, in
// the background. What fails is tried again, also by the next coordinator: it stands in the garbage nodes
// until it is done. Lives on: the coordinator's loop. Upstream counterparts:
// kv/snapshot/{SharedKvFileRegistry, SnapshotsCleaner}, coordinator/remote.
#pragma once

#include <set>

#include "coordinator/coordinator.h"
#include "coordinator/numbers_files.h"

namespace strom::coordinator {

class Cleaner {
 public:
  // For a file system that only queues deletions: returns when those that were requested so far are done.
  using AwaitDeletions = std::function<async::Task<Status>(async::Deadline)>;

  // All outlive it. `files` is the remote directory. `await_deletions` is null if it deletes at once.
  Cleaner(async::EventLoop& loop, const Clock& clock, Coordinator& coordinator, fs::FileSystem& files,
          NumbersFiles& numbers, AwaitDeletions await_deletions)
      : loop_(loop),
        clock_(clock),
        coordinator_(coordinator),
        files_(files),
        numbers_(numbers),
        await_deletions_(std::move(await_deletions)),
        scope_(loop) {}

  void start() { scope_.spawn(run()); }
  async::Task<void> stop() { return scope_.stop(); }
  // A lease ended: there may be snapshots that nobody needs.
  void look_for_surplus() { look_for_surplus_ = true; }

 private:
  struct Failure {
    async::Instant again_at;
    async::Duration pause;
  };
  struct Round {
    std::vector<std::pair<std::string, model::Garbage>> left;
    std::vector<std::string> deleted;
  };

  async::Task<void> run();
  async::Task<void> end_surplus();
  // Whether there may be more to do at once.
  async::Task<bool> delete_some();
  async::Task<void> forget_when_deleted(std::vector<std::string> names);
  bool is_due(const std::string& name, const model::Garbage& garbage) const;
  async::Task<bool> work(Round& round, fs::ReleasePermit permit);
  void note_failure(const std::string& name, const Error& error);

  async::Task<Status> remove(fs::ReleasePermit permit, model::Garbage garbage);
  async::Task<Status> remove_snapshot(fs::ReleasePermit permit, model::SnapshotGarbage garbage);
  async::Task<Result<std::set<std::string>>> shared_files_in_use(TableBucket bucket);

  async::EventLoop& loop_;
  const Clock& clock_;
  Coordinator& coordinator_;
  fs::FileSystem& files_;
  NumbersFiles& numbers_;
  const AwaitDeletions await_deletions_;
  std::set<std::string> queued_;  // garbage whose files wait for a backup checkpoint
  bool look_for_surplus_ = true;  // the last coordinator may have stopped before it looked
  std::map<std::string, Failure> failures_;
  async::TaskScope scope_;
};

}  // namespace strom::coordinator
