// The logs of a data directory: which there are, and how their directories are found, made, moved and
// removed.
#include <set>
#include <utility>

#include "base/logging.h"
#include "log/discard.h"
#include "log/log_directory.h"

namespace strom::log {

namespace paths = model::local_paths;
using async::join_path;

namespace {

// Other entries, such as lost+found, are not the server's and may be unreadable.
bool is_database(std::string_view name) { return !model::invalid_name_reason(name); }

struct FoundDirectories {
  std::vector<FoundBucket> logs;
  std::vector<std::string> missing_logs;  // These paths have a KV store beside them.
};

// Logs below `root`/`relative`. What a crash kept from being deleted is deleted. `sync`: the last process may
// have died between making a directory and syncing the one above.
Status find_below(async::Disk& disk, const std::string& root, const std::string& relative, int depth,
                  bool sync, FoundDirectories& into) {
  constexpr int kMaxDepth = 3;  // database / table / partition / bucket
  const std::string here = relative.empty() ? root : join_path(root, relative);
  if (sync) STROM_TRY(disk.sync_directory(here));
  for (const async::DirectoryEntry& entry : STROM_TRY(disk.list(here))) {
    if (!entry.is_directory || (depth == 0 && !is_database(entry.name))) continue;
    const std::string child = join_path(relative, entry.name);
    if (depth > 1 && entry.name.ends_with(paths::kDeletedSuffix)) {
      STROM_TRY(disk.remove_all(join_path(root, child)));
    } else if (auto found = paths::parse_bucket_dir(child)) {
      const std::string bucket = join_path(root, child);
      if (!found->is_kv) {
        into.logs.push_back({found->path, found->bucket, bucket});
      } else if (!disk.may_exist(paths::log_dir_beside(bucket))) {
        into.missing_logs.push_back(paths::log_dir_beside(bucket));
      }
    } else if (depth < kMaxDepth) {
      STROM_TRY(find_below(disk, root, child, depth + 1, sync, into));
    }
  }
  return {};
}

}  // namespace

Status LogDirectory::find_buckets() {
  FoundDirectories found;
  STROM_TRY(find_below(runtime_.disk(), path(), "", 0, !started_clean_, found));
  found_ = std::move(found.logs);
  for (const std::string& log_path : found.missing_logs)
    STROM_TRY(discard_store(*this, log_path, {.reason = "the KV store beside it has lost its changelog"}));
  return {};
}

std::optional<std::string> LogDirectory::find(const model::TableBucket& bucket) const {
  std::lock_guard lock(logs_mutex_);
  const auto found = logs_.find(bucket);
  return found == logs_.end() ? std::nullopt : std::optional(found->second.path);
}

void LogDirectory::expect(const model::TableBucket& bucket, const std::string& log_path, bool has_state) {
  std::lock_guard lock(logs_mutex_);
  KnownLog& log = logs_.try_emplace(bucket, KnownLog{log_path}).first->second;
  states_ -= log.has_state;
  states_ += has_state;
  log.has_state = has_state;
}

LogDirectory::Load LogDirectory::load() const {
  std::lock_guard lock(logs_mutex_);
  return {logs_.size(), states_};
}

Trust LogDirectory::begin_open(const model::TableBucket& bucket, const std::string& log_path) {
  std::lock_guard lock(logs_mutex_);
  return std::exchange(logs_.try_emplace(bucket, KnownLog{log_path}).first->second.trust, Trust::kSynced);
}

Status LogDirectory::opened(const model::TableBucket& bucket) {
  {
    std::lock_guard lock(logs_mutex_);
    const auto found = logs_.find(bucket);
    if (found != logs_.end()) unchecked_ -= std::exchange(found->second.unchecked, false);
    if (unchecked_ > 0) return {};
  }
  return note_checked();
}

void LogDirectory::not_opened(const model::TableBucket& bucket, Trust before) {
  std::lock_guard lock(logs_mutex_);
  const auto found = logs_.find(bucket);
  if (found != logs_.end()) found->second.trust = before;
}

void LogDirectory::closed_cleanly(const model::TableBucket& bucket) {
  std::lock_guard lock(logs_mutex_);
  const auto found = logs_.find(bucket);
  if (found != logs_.end()) found->second.trust = Trust::kAll;
}

Status LogDirectory::create_log_directory(const model::TableBucket& bucket, const std::string& log_path) {
  {
    std::lock_guard lock(layout_mutex_);
    async::Disk& disk = runtime_.disk();
    if (!disk.may_exist(log_path)) {
      // A removed log may have left its recovery point in the file; it says nothing about the new one.
      STROM_TRY(recovery_points_.erase_durably(bucket));
      for (std::string at = log_path; at.size() > path().size() && !disk.exists(at);) {
        at = async::parent_path(at);
        new_entries_in_.insert(at);
      }
      STROM_TRY(disk.create_directories(log_path));
    }
  }
  return sync_new_entries();
}

// One caller syncs for all who have made directories by then; those who waited for it find nothing left.
Status LogDirectory::sync_new_entries() {
  std::lock_guard syncing(entries_sync_mutex_);
  std::set<std::string> parents;
  {
    std::lock_guard lock(layout_mutex_);
    parents = std::exchange(new_entries_in_, {});
  }
  for (const std::string& parent : parents) {
    Status synced = runtime_.disk().sync_directory(parent);
    // One that is gone had nothing left in it.
    if (synced.ok() || !runtime_.disk().may_exist(parent)) continue;
    take_offline(synced.error());
    return synced;
  }
  return {};
}

// Renames a log's directory, durably, and forgets the bucket. The state beside it went before: one without a
// log is discarded at the next start.
Status LogDirectory::take_out(const model::TableBucket& bucket, const std::string& log_path,
                              const std::string& target) {
  async::Disk& disk = runtime_.disk();
  if (disk.may_exist(log_path)) {
    for (const async::DirectoryEntry& file : STROM_TRY(disk.list(log_path))) {
      files_.forget(join_path(log_path, file.name));
    }
    STROM_TRY(disk.rename(log_path, target));
    STROM_TRY(disk.sync_directory(async::parent_path(log_path)));
  }
  recovery_points_.erase(bucket);
  high_watermarks_.erase(bucket);
  leader_epochs_->file().erase(bucket);
  {
    std::lock_guard lock(logs_mutex_);
    const auto log = logs_.extract(bucket);
    states_ -= !log.empty() && log.mapped().has_state;
    unchecked_ -= !log.empty() && log.mapped().unchecked;
  }
  return note_checked();
}

Status LogDirectory::remove_empty_parents(const std::string& log_path) {
  std::lock_guard lock(layout_mutex_);
  for (std::string at = async::parent_path(log_path); at.size() > path().size();
       at = async::parent_path(at)) {
    if (!STROM_TRY(runtime_.disk().remove_if_empty(at))) break;
  }
  return {};
}

Status LogDirectory::remove_log_directory(const model::TableBucket& bucket, const std::string& log_path) {
  STROM_TRY(runtime_.disk().remove_all(paths::kv_dir_beside(log_path)));
  const std::string doomed = log_path + std::string(paths::kDeletedSuffix);
  if (runtime_.disk().exists(log_path)) STROM_TRY(runtime_.disk().remove_all(doomed));
  STROM_TRY(take_out(bucket, log_path, doomed));
  STROM_TRY(runtime_.disk().remove_all(doomed));
  return remove_empty_parents(log_path);
}

Status LogDirectory::set_aside(const FoundBucket& orphan, model::Timestamp now) {
  const SetAside of_day{runtime_.disk(), path(), now};
  return move_log_directory(orphan.bucket, orphan.path, STROM_TRY(of_day.reserve(orphan.path, "")));
}

Status LogDirectory::move_log_directory(const model::TableBucket& bucket, const std::string& log_path,
                                        const std::string& target) {
  STROM_TRY(aside().move_store(log_path, target));
  STROM_TRY(take_out(bucket, log_path, target));
  STROM_TRY(runtime_.disk().sync_directory(async::parent_path(target)));
  return remove_empty_parents(log_path);
}

Result<size_t> LogDirectory::remove_set_aside(model::Timestamp before) {
  async::Disk& disk = runtime_.disk();
  const std::string orphans = join_path(path(), paths::kOrphanedLogs);
  if (!disk.exists(orphans)) return size_t{0};
  const std::string first_kept = SetAside{disk, path(), before}.day();
  FoundDirectories left;
  for (const async::DirectoryEntry& day : STROM_TRY(disk.list(orphans))) {
    const std::string directory = join_path(orphans, day.name);
    if (directory.size() == first_kept.size() && directory < first_kept) {
      STROM_TRY(disk.remove_all(directory));
      log_info("log", "removed logs of dropped tables path={}", directory);
    } else if (day.is_directory) {
      STROM_TRY(find_below(disk, directory, "", 0, false, left));
    }
  }
  return left.logs.size();
}

}  // namespace strom::log
