#include "server/backup/deferred_deletions.h"

#include "async/join.h"
#include "base/logging.h"
#include "model/node_paths.h"
#include "server/backup/copy_hold.h"

namespace strom::server::backup {

using async::Task;

namespace {

constexpr size_t kMaxQueuedDeletions = 200'000;
constexpr size_t kConcurrentDeletions = 4;
constexpr async::Duration kReleasePause = std::chrono::milliseconds(250);

}  // namespace

// The directories of leases and producers are reused, and a restore drops those whose files are gone.
bool DeferredDeletions::is_named_by_checkpoints(const std::string& path) const {
  return !path.starts_with(root() + "/lease/") && !path.starts_with(root() + "/producers/");
}

Status DeferredDeletions::enqueue(std::string path, bool is_directory, std::vector<std::string> names) {
  const std::scoped_lock lock(mutex_);
  if (queue_.size() >= kMaxQueuedDeletions) {
    return make_error(ErrorCode::kStorage,
                      "failed to delete {}: {} deletions wait for a checkpoint; see `strom backup status`",
                      path, queue_.size());
  }
  queue_.try_emplace(std::move(path), Deletion{++last_queued_, is_directory, std::move(names)});
  return {};
}

void DeferredDeletions::cancel(std::string_view path) {
  const std::scoped_lock lock(mutex_);
  for (size_t end = path.size(); end != 0 && end != std::string_view::npos; end = path.rfind('/', end - 1)) {
    if (const auto found = queue_.find(path.substr(0, end)); found != queue_.end()) queue_.erase(found);
  }
}

uint64_t DeferredDeletions::last_queued() {
  const std::scoped_lock lock(mutex_);
  return last_queued_;
}

Task<Status> DeferredDeletions::remove(async::EventLoop& loop, std::string path, async::Deadline deadline) {
  if (is_named_by_checkpoints(path)) co_return enqueue(std::move(path), false);
  co_return co_await inner_->remove(loop, std::move(path), deadline);
}

Task<Status> DeferredDeletions::remove_all(async::EventLoop& loop, std::string directory,
                                           async::Deadline deadline) {
  if (is_named_by_checkpoints(directory)) co_return enqueue(std::move(directory), true);
  co_return co_await inner_->remove_all(loop, std::move(directory), deadline);
}

Task<Status> DeferredDeletions::remove_known(async::EventLoop& loop, std::string directory,
                                             std::vector<std::string> names, async::Deadline deadline) {
  if (is_named_by_checkpoints(directory)) co_return enqueue(std::move(directory), true, std::move(names));
  co_return co_await inner_->remove_known(loop, std::move(directory), std::move(names), deadline);
}

Task<Status> DeferredDeletions::write(async::EventLoop& loop, std::string path, Buffer content,
                                      async::Deadline deadline) {
  cancel(path);
  return inner_->write(loop, std::move(path), std::move(content), deadline);
}

Task<Status> DeferredDeletions::write_immutable(async::EventLoop& loop, std::string path, Buffer content,
                                                async::Deadline deadline) {
  cancel(path);
  return inner_->write_immutable(loop, std::move(path), std::move(content), deadline);
}

Task<Result<bool>> DeferredDeletions::create(async::EventLoop& loop, std::string path, Buffer content,
                                             async::Deadline deadline) {
  cancel(path);
  return inner_->create(loop, std::move(path), std::move(content), deadline);
}

Task<Result<fs::Content>> DeferredDeletions::upload(async::EventLoop& loop, fs::Copy copy,
                                                    async::Deadline deadline) {
  cancel(copy.to);
  return inner_->upload(loop, std::move(copy), deadline);
}

Task<Result<std::vector<fs::FileEntry>>> DeferredDeletions::list(async::EventLoop& loop,
                                                                 std::string directory,
                                                                 async::Deadline deadline) {
  std::vector<fs::FileEntry> entries = STROM_CO_TRY(co_await inner_->list(loop, directory, deadline));
  co_return without_queued(directory, std::move(entries));
}

Task<Result<std::vector<fs::FileEntry>>> DeferredDeletions::list_after(async::EventLoop& loop,
                                                                       std::string directory,
                                                                       std::string name,
                                                                       async::Deadline deadline) {
  auto entries = STROM_CO_TRY(co_await inner_->list_after(loop, directory, std::move(name), deadline));
  co_return without_queued(directory, std::move(entries));
}

Task<Result<std::vector<fs::FileEntry>>> DeferredDeletions::list_tree(async::EventLoop& loop,
                                                                      std::string directory,
                                                                      async::Deadline deadline) {
  auto entries = STROM_CO_TRY(co_await inner_->list_tree(loop, directory, deadline));
  co_return without_queued(directory, std::move(entries));
}

std::vector<fs::FileEntry> DeferredDeletions::without_queued(const std::string& directory,
                                                             std::vector<fs::FileEntry> entries) {
  const std::scoped_lock lock(mutex_);
  std::erase_if(entries, [&](const fs::FileEntry& entry) {
    const std::string& name = entry.name;
    for (size_t end = name.size(); end != 0 && end != std::string::npos; end = name.rfind('/', end - 1)) {
      if (queue_.contains(async::join_path(directory, name.substr(0, end)))) return true;
    }
    return false;
  });
  return entries;
}

Task<void> DeferredDeletions::run(metastore::Metastore& store, async::TaskScope& scope) {
  while (co_await async::sleep_for(scope.loop(), kReleasePause, &scope.stop_source()) ==
         async::WaitResult::kTimeout) {
    if (last_queued() == last_deleted_ || !store.connected()) continue;
    const Status released = co_await release(store, scope);
    if (!released.ok()) log_debug("backup", "deletions stay queued reason={}", released.error().message);
  }
}

Task<Status> DeferredDeletions::release(metastore::Metastore& store, async::TaskScope& scope) {
  const uint64_t queued = last_queued();
  const auto node = STROM_CO_TRY(co_await store.get(std::string(model::node_paths::kBackupProgress)));
  if (!node) co_return Status();
  const Progress progress = STROM_CO_TRY(Progress::parse_json(as_text(node->data)));
  if (const int64_t before = std::exchange(generation_, progress.generation);
      before != 0 && before != generation_) {
    // A restore may have adopted any of these files.
    const std::scoped_lock lock(mutex_);
    queue_.clear();
    released_by_.clear();
  }
  // The next checkpoint may have been taken already. The one after it is taken when that is confirmed.
  released_by_[progress.number + 2] = queued;
  // The hold is read second: a copy that takes it later uses no checkpoint before this one.
  int64_t releasing = progress.number;
  if (const auto hold = STROM_CO_TRY(co_await store.get(std::string(model::node_paths::kBackupHold))))
    releasing = std::min(releasing, STROM_CO_TRY(CopyRecord::parse_json(as_text(hold->data))).checkpoint);
  const auto unconfirmed = released_by_.upper_bound(releasing);
  if (unconfirmed == released_by_.begin()) co_return Status();
  const uint64_t released = std::prev(unconfirmed)->second;
  STROM_CHECK(released <= queued, "deletion {} is released, but only {} were queued", released, queued);
  released_by_.erase(released_by_.begin(), unconfirmed);
  const uint64_t failures = failures_;
  incomplete_.clear();
  for (const bool directories : {false, true}) co_await delete_released(released, directories, scope);
  if (failures_ > failures && !scope.stopping()) {
    log_warn("backup", "failed to delete remote files count={} reason={}", failures_ - failures,
             last_failure_.error().message);
  }
  last_deleted_ = std::max(last_deleted_, released);
  deleted_.notify_all();
  co_return Status();
}

Task<void> DeferredDeletions::delete_released(uint64_t released, bool directories, async::TaskScope& scope) {
  std::vector<std::string> paths;
  {
    const std::scoped_lock lock(mutex_);
    for (const auto& [path, deletion] : queue_) {
      if (deletion.sequence <= released && deletion.is_directory == directories) paths.push_back(path);
    }
  }
  const auto delete_one = [this, &scope](std::string path) { return delete_now(std::move(path), scope); };
  const auto outcomes = co_await async::for_each(scope.loop(), paths, kConcurrentDeletions, delete_one);
  for (size_t i = 0; i < paths.size(); ++i) {
    if (outcomes[i].ok()) continue;
    ++failures_;
    last_failure_ = outcomes[i];
    incomplete_.insert(async::parent_path(paths[i]));
  }
}

// After a failure, the file's owner decides again; see storage/failed_deletions.h.
Task<Status> DeferredDeletions::delete_now(std::string path, async::TaskScope& scope) {
  bool is_directory = false;
  std::vector<std::string> names;
  {
    const std::scoped_lock lock(mutex_);
    const auto entry = queue_.extract(path);
    if (entry.empty()) co_return Status();
    is_directory = entry.mapped().is_directory;
    names = std::move(entry.mapped().names);
  }
  // The retry finds the shared files of a KV snapshot only through its directory.
  if (is_directory && incomplete_.contains(async::parent_path(path) + "/shared")) co_return last_failure_;
  if (!names.empty())
    co_return co_await inner_->remove_known(scope.loop(), path, std::move(names), scope.until_stopped());
  if (is_directory) co_return co_await inner_->remove_all(scope.loop(), path, scope.until_stopped());
  co_return co_await inner_->remove(scope.loop(), path, scope.until_stopped());
}

Task<Status> DeferredDeletions::until_deleted(async::Deadline deadline) {
  const uint64_t queued = last_queued();
  const uint64_t failures = failures_;
  while (last_deleted_ < queued) {
    if (co_await deleted_.wait(deadline) != async::WaitResult::kReady)
      co_return make_error(ErrorCode::kRequestTimeOut, "no checkpoint has released the files yet");
  }
  co_return failures_ == failures ? Status() : last_failure_;
}

}  // namespace strom::server::backup
