#include "server/storage/failed_deletions.h"

#include <algorithm>

#include "base/logging.h"
#include "coordinator/read_nodes.h"
#include "coordinator/release_guard.h"
#include "model/node_paths.h"
#include "model/server_registration.h"

namespace strom::server {

using async::Task;

namespace {

// No file has this suffix, so deleting one shows what the store allows without any effect.
constexpr std::string_view kDeletionProbe = ".deletion-probe";
constexpr async::Duration kDeletionTick = std::chrono::seconds(1);
constexpr async::Duration kDeletionCheckTimeout = std::chrono::seconds(10);
constexpr async::Duration kSearchAllTime = std::chrono::hours(1);
constexpr size_t kDeletionChecksPerTick = 16;
constexpr int kMaxDeletionBackoffShift = 9;  // The longest pause is 512 ticks.
// A file whose deletion nobody has repeated after so many checks is in use again, or another server's task.
constexpr int kMaxDeletionChecks = 16;

// No search finds these, and nothing refers to them again once they are released.
bool has_no_orphan_search(std::string_view path, bool is_directory) {
  // A directory with this suffix belongs to a producer of that name, which may register again.
  if (!is_directory) return path.ends_with(".offsets");
  return async::parent_path(path).ends_with("/wal") && path.substr(path.rfind('/')).starts_with("/probe-");
}

Task<Result<bool>> is_still_stored(const coordinator::ReleaseGuard& at, std::string path, bool is_directory) {
  if (is_directory) co_return !STROM_CO_TRY(co_await at.files.list(at.loop, path, at.deadline)).empty();
  const auto read = co_await at.files.read_range(at.loop, path, 0, 1, at.deadline);
  if (read.ok() || read.cause() == Cause::kNotFound) co_return read.ok();
  const auto siblings = STROM_CO_TRY(co_await at.files.list(at.loop, async::parent_path(path), at.deadline));
  co_return std::ranges::count(siblings, path.substr(path.rfind('/') + 1), &fs::FileEntry::name) > 0;
}

// The first attempt had a permit, so only a restore can have changed what the file is needed for.
Task<Status> delete_unless_fenced(const coordinator::ReleaseGuard& at, metastore::Metastore& store,
                                  std::string path, bool is_directory) {
  const std::string node =
      STROM_CO_TRY(co_await coordinator::read_node(store, std::string(model::node_paths::kCoordinatorEpoch)));
  const model::CoordinatorEpoch epoch = STROM_CO_TRY(model::decode_coordinator_epoch(node));
  const auto permit = STROM_CO_TRY(co_await at.check(epoch, Status()));
  if (is_directory) co_return co_await fs::release_all(permit, at.files, at.loop, path);
  co_return co_await fs::release(permit, at.files, at.loop, path, at.deadline);
}

}  // namespace

Status FailedDeletions::record(const std::string& path, bool is_directory, Status outcome) {
  if (path.ends_with(kDeletionProbe)) return outcome;
  const std::scoped_lock lock(mutex_);
  if (outcome.ok()) {
    entries_.erase(path);
    entries_.erase(entries_.lower_bound(path + '/'), entries_.lower_bound(path + '0'));  // '0' follows '/'.
  } else if (entries_.size() >= kMaxPaths && !entries_.contains(path)) {
    overflowed_ = true;
  } else {
    // A failed retry leaves a new manifest, which must not start the backoff again.
    const std::string parent = async::parent_path(path) + '/';
    const auto sibling = entries_.lower_bound(parent);
    Entry first;
    if (sibling != entries_.end() && sibling->first.starts_with(parent))
      first = {.checks = sibling->second.checks, .next_check = sibling->second.next_check};
    Entry& entry = entries_.try_emplace(path, first).first->second;
    entry.is_directory = is_directory;
    entry.retry = Retry::kWait;
    entry.checks_since_failure = 0;
    if (!fs::is_transient(outcome.error()) && ++entry.refusals > 1) last_refusal_ = outcome.error().message;
  }
  return outcome;
}

FailedDeletions::Retry FailedDeletions::take_retry(const std::string& directory) {
  const std::scoped_lock lock(mutex_);
  Retry retry = search_all_until_ && searched_.insert(directory).second ? Retry::kDue : Retry::kNone;
  const std::ranges::subrange below(entries_.lower_bound(directory + '/'),
                                    entries_.lower_bound(directory + '0'));
  for (const auto& [path, entry] : below) retry = std::max(retry, entry.retry);
  if (retry != Retry::kDue) return retry;
  for (auto& [path, entry] : below) entry.retry = Retry::kNone;
  return retry;
}

size_t FailedDeletions::size() const {
  const std::scoped_lock lock(mutex_);
  return entries_.size();
}

std::vector<std::pair<std::string, bool>> FailedDeletions::due_paths(async::Instant now) {
  const std::scoped_lock lock(mutex_);
  if (search_all_until_ && now >= *search_all_until_) {
    search_all_until_.reset();
    searched_.clear();
  }
  if (entries_.size() < kMaxPaths / 2 && std::exchange(overflowed_, false)) {
    search_all_until_ = now + kSearchAllTime;
    searched_.clear();
  }
  std::vector<std::pair<std::string, bool>> due;
  auto entry = entries_.upper_bound(cursor_);
  for (size_t i = 0; i < entries_.size() && due.size() < kDeletionChecksPerTick; ++i, ++entry) {
    if (entry == entries_.end()) entry = entries_.begin();
    if (entry->second.next_check <= now) due.emplace_back(entry->first, entry->second.is_directory);
  }
  return due;
}

void FailedDeletions::schedule_retry(const std::string& path, async::Instant now) {
  const std::scoped_lock lock(mutex_);
  const auto found = entries_.find(path);
  if (found == entries_.end()) return;
  Entry& entry = found->second;
  entry.retry = Retry::kDue;
  entry.checks = std::min(entry.checks + 1, kMaxDeletionBackoffShift);
  entry.next_check = now + kDeletionTick * (1 << entry.checks);
  if (++entry.checks_since_failure > kMaxDeletionChecks) entries_.erase(found);
}

// A single failure that the store does not repeat is no issue.
std::string FailedDeletions::describe(const Status& probed) const {
  const std::scoped_lock lock(mutex_);
  const bool repeats = std::ranges::any_of(entries_, [](const auto& one) { return one.second.refusals > 1; });
  if (entries_.empty() || (probed.ok() && !repeats)) return "";
  return fmt::format("failed to delete {}{} remote files or directories, retrying: {}",
                     overflowed_ ? "over " : "", entries_.size(),
                     repeats ? last_refusal_ : probed.error().message);
}

Task<void> FailedDeletions::run(fs::FileSystem& files, metastore::Metastore& store, async::TaskScope& scope) {
  async::EventLoop& loop = scope.loop();
  while (co_await async::sleep_for(loop, kDeletionTick, &scope.stop_source()) ==
         async::WaitResult::kTimeout) {
    Status probed;
    for (const auto& [path, is_directory] : due_paths(loop.now())) {
      const coordinator::ReleaseGuard at{files, loop, scope.deadline_after(kDeletionCheckTimeout)};
      cursor_ = path;
      probed = co_await files.remove(loop, path + std::string(kDeletionProbe), at.deadline);
      if (!probed.ok()) break;
      const auto stored = co_await is_still_stored(at, path, is_directory);
      if (stored.ok() && !*stored) (void)record(path, is_directory, Status());
      schedule_retry(path, loop.now());
      if (has_no_orphan_search(path, is_directory))
        (void)co_await delete_unless_fenced(at, store, path, is_directory);
    }
    if (scope.stopping()) break;
    const bool is_new = std::exchange(issue_, describe(probed)).empty();
    if (is_new && !issue_.empty()) log_warn("server", "remote deletions fail reason={}", issue_);
  }
}

}  // namespace strom::server
