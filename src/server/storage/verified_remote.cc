#include "server/storage/verified_remote.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/logging.h"
#include "base/object_stores.h"
#include "base/remote_dirs.h"
#include "fs/uri.h"
#include "model/cluster_marker.h"
#include "model/node_paths.h"
#include "model/store_generation.h"
#include "server/storage/original_roots.h"

namespace strom::server {

using async::Deadline;
using async::EventLoop;
using async::Task;

namespace {

constexpr async::Duration kMatchingRootInterval = std::chrono::seconds(10);
constexpr async::Duration kMismatchedRootInterval = std::chrono::seconds(1);
constexpr async::Duration kRootInspectionTimeout = std::chrono::seconds(30);
constexpr async::Duration kFormerRootTimeout = std::chrono::seconds(2);
// On an object store, a matching marker stands this long for the routine check, and for the one before an
// upload.
constexpr async::Duration kRoutineMarkerAge = std::chrono::minutes(1);
constexpr async::Duration kUploadMarkerAge = std::chrono::seconds(1);
// A check waits at most this long for the reads of other checks, which may run on any loop.
constexpr async::Duration kSharedMarkerWait = std::chrono::milliseconds(200);
constexpr async::Duration kSharedMarkerPoll = std::chrono::milliseconds(2);

bool is_below_root(std::string_view path, std::string_view root) {
  return path.starts_with(root) && (path.size() == root.size() || path[root.size()] == '/');
}

}  // namespace

VerifiedRemote::VerifiedRemote(std::unique_ptr<fs::FileSystem> inner, Identity& identity)
    : ForwardedReads(std::move(inner)), identity_(identity) {
  roots_[inner_->root()].configured = true;
}

Task<Status> VerifiedRemote::load_original_roots(metastore::Metastore& store, std::string backup_root) {
  const auto node = STROM_CO_TRY(co_await store.get(std::string(model::node_paths::kOriginalRoots)));
  if (node) original_roots_ = split_locations(as_text(node->data));
  backup_root_ = std::move(backup_root);
  for (const std::string& root : original_roots_)
    log_info("server", "restored from a copy, keeping all files of the original directory={}", root);
  co_return Status();
}

// The innermost directory decides, and one that the operator has configured is the cluster's own.
bool VerifiedRemote::belongs_to_original(const std::string& path) const {
  const std::scoped_lock lock(mutex_);
  if (original_roots_.empty()) return false;
  const std::string location = canonical_location(*inner_, path);
  const auto depth_of = [&](const std::string& directory) {
    const std::string root = canonical_location(*inner_, directory);
    return is_below_root(location, root) ? root.size() : 0;
  };
  size_t own = backup_root_.empty() ? 0 : depth_of(backup_root_);
  for (const auto& [root, state] : roots_) {
    if (state.configured) own = std::max(own, depth_of(root));
  }
  return std::ranges::any_of(original_roots_, [&](const std::string& root) { return depth_of(root) > own; });
}

// Any directory above log/ or kv/ may be a root, and each is examined once.
Task<Status> VerifiedRemote::discover_original(EventLoop& loop, std::string path, Deadline deadline) {
  if (is_below_root(path, inner_->root()) || belongs_to_original(path)) co_return Status();
  const std::string location = canonical_location(*inner_, path);
  std::vector<std::string> candidates;
  for (const std::string_view kind : {"/log/", "/kv/"}) {
    for (size_t at = location.find(kind); at != std::string::npos; at = location.find(kind, at + 1))
      candidates.push_back(location.substr(0, at));
  }
  {
    const std::scoped_lock lock(mutex_);
    for (const auto& [root, state] : roots_) {
      if (state.configured && is_below_root(location, canonical_location(*inner_, root))) candidates.clear();
    }
    std::erase_if(candidates, [this](const std::string& root) { return examined_roots_.contains(root); });
  }
  if (!backup_root_.empty() && is_below_root(path, backup_root_)) co_return Status();
  for (const std::string& root : candidates) {
    const bool is_original = STROM_CO_TRY(co_await looks_like_original(*inner_, loop, root, deadline));
    const std::scoped_lock lock(mutex_);
    if (!examined_roots_.insert(root).second || !is_original) continue;
    log_info("server", "restored from a copy, keeping all files of the original directory={}", root);
    original_roots_.push_back(root);
  }
  co_return Status();
}

void VerifiedRemote::configure(const Options& options) {
  std::set<std::string> configured{inner_->root()};
  if (const auto listed = remote_dirs(options); listed.ok()) {
    for (const RemoteDir& directory : *listed) {
      if (auto resolved = inner_->resolve_root(directory.path); resolved.ok()) configured.insert(*resolved);
    }
  }
  const std::scoped_lock lock(mutex_);
  for (const std::string& path : configured) roots_.try_emplace(path);
  for (auto& [path, state] : roots_) {
    state.configured = configured.contains(path);
    if (!state.configured) identity_.resolve(identity_issue::kRemoteStorage, path);
  }
}

Task<Status> VerifiedRemote::refresh(metastore::Metastore& store, async::TaskScope& scope) {
  const std::string parent(model::ClusterMarker::kRemoteRootsNode);
  const auto names = STROM_CO_TRY(co_await store.children(parent));
  for (const std::string& name : names) {
    const auto node = STROM_CO_TRY(co_await store.get(fmt::format("{}/{}", parent, name)));
    if (!node || node->data.empty()) continue;
    const std::scoped_lock lock(mutex_);
    roots_.try_emplace(std::string(as_text(node->data)));
  }
  co_await inspect_configured(scope);
  co_return Status();
}

Task<void> VerifiedRemote::keep_checking(async::TaskScope& scope) {
  bool mismatched = false;
  while (co_await async::sleep_for(scope.loop(), mismatched ? kMismatchedRootInterval : kMatchingRootInterval,
                                   &scope.stop_source()) == async::WaitResult::kTimeout) {
    mismatched = co_await inspect_configured(scope);
  }
}

Task<bool> VerifiedRemote::inspect_configured(async::TaskScope& scope) {
  std::vector<std::string> configured;
  {
    const std::scoped_lock lock(mutex_);
    for (const auto& [path, state] : roots_) {
      if (state.configured) configured.push_back(path);
    }
  }
  bool mismatched = false;
  for (const std::string& path : configured) {
    if (has_matched_within(path, kRoutineMarkerAge, scope.loop().now())) continue;
    // Log tiering reports a store that cannot be read.
    const auto finding = co_await inspect(scope.loop(), path, scope.deadline_after(kRootInspectionTimeout));
    mismatched |= finding.ok() && finding->has_value();
  }
  co_return mismatched;
}

Task<bool> VerifiedRemote::owns_former_root(EventLoop& loop, std::string root) {
  {
    const std::scoped_lock lock(mutex_);
    const Root& state = roots_.at(root);
    if (state.token_check_at && loop.now() - *state.token_check_at < kRoutineMarkerAge)
      co_return state.matched_at.has_value();
  }
  // If the read fails, the previous outcome stands.
  (void)co_await inspect(loop, root, Deadline::after(loop, kFormerRootTimeout));
  const std::scoped_lock lock(mutex_);
  Root& state = roots_.at(root);
  state.token_check_at = loop.now();
  co_return state.matched_at.has_value();
}

Task<Result<fs::AccessToken>> VerifiedRemote::access_token(EventLoop& loop,
                                                           std::vector<std::string> directories) {
  fs::TokenScope all;
  std::vector<std::string> former;
  {
    const std::scoped_lock lock(mutex_);
    for (const auto& [path, state] : roots_) {
      if (store_kind_of(path) == StoreKind::kS3) (state.configured ? all.listable : former).push_back(path);
    }
  }
  if (all.listable.empty()) former.clear();  // A token is for one kind of store.
  for (const std::string& root : former) {
    if (belongs_to_original(root)) continue;
    if (!co_await owns_former_root(loop, root)) continue;
    // The rest of a former root may hold backups by now.
    for (const char* name : {"log", "kv"}) {
      all.listable.push_back(async::join_path(root, name));
      if (inner_->can_scope(all)) directories.push_back(all.listable.back());
    }
  }
  co_return co_await inner_->access_token(loop, std::move(directories));
}

// Stored paths may spell a root differently, as Fluss's do. The innermost root counts.
std::optional<std::string> VerifiedRemote::root_of(const std::string& path) const {
  if (path.ends_with(model::ClusterMarker::kFile)) return std::nullopt;
  const Result<std::string> resolved = inner_->resolve_root(path);
  std::optional<std::string> found;
  const std::scoped_lock lock(mutex_);
  for (const auto& [candidate, state] : roots_) {
    if (is_below_root(path, candidate) || (resolved.ok() && is_below_root(*resolved, candidate)))
      found = candidate;
  }
  return found;
}

Task<Result<VerifiedRemote::Finding>> VerifiedRemote::inspect(EventLoop& loop, std::string root,
                                                              Deadline deadline) {
  const std::string path = async::join_path(root, model::ClusterMarker::kFile);
  bool was_marked = false;  // It is taken before the read, during which the marker may be created.
  uint64_t number = 0;
  {
    const std::scoped_lock lock(mutex_);
    was_marked = roots_.at(root).marked;
    number = ++roots_.at(root).begun_reads;
  }
  const async::Instant began = loop.now();
  const auto content = STROM_CO_TRY(co_await activity_.count(inner_->read(loop, path, deadline)));
  const std::scoped_lock lock(mutex_);
  Root& state = roots_.at(root);
  Finding finding;
  state.matched_at.reset();
  if (content) {
    // A corrupt marker identifies no cluster, and a tablet server rewrites it.
    const auto marker = model::ClusterMarker::parse_json(as_text(*content));
    if (marker.ok() && marker->id == identity_.cluster_id()) state.matched_at = began;
    state.marked |= state.matched_at.has_value();
    if (marker.ok() && marker->id != identity_.cluster_id()) {
      finding = Mismatch{true, fmt::format("the remote directory {} belongs to cluster {:.64}, expected "
                                           "cluster {}; bring back the original directory",
                                           root, marker->id, identity_.cluster_id())};
    }
  } else if (was_marked && state.configured) {
    finding = Mismatch{false, fmt::format("the cluster marker {} is missing: mount the remote directory. If "
                                          "its contents are lost permanently, copy {} there from a data "
                                          "directory",
                                          path, model::ClusterMarker::kFile)};
  }
  state.matching_read = state.matched_at ? number : 0;
  if (finding && state.configured) {
    identity_.report({identity_issue::kRemoteStorage, root, finding->message}, loop.now());
  } else {
    identity_.resolve(identity_issue::kRemoteStorage, root);
  }
  co_return finding;
}

// On an object store, the concurrent checks for remote logs share reads. A check only accepts a matching read
// that began after it, so the evidence is the same as with a read of its own.
Task<Result<VerifiedRemote::Finding>> VerifiedRemote::inspect_for(EventLoop& loop, const std::string& path,
                                                                  std::string root, Deadline deadline) {
  const bool may_share = !fs::local_path(root).ok() && path.starts_with(root + "/log/");
  const async::Instant latest = loop.now() + kSharedMarkerWait;
  std::optional<uint64_t> begun_before;
  bool reads_for_all = false;
  while (may_share && !reads_for_all && loop.now() < latest) {
    if (begun_before) co_await async::sleep_for(loop, kSharedMarkerPoll);
    const std::scoped_lock lock(mutex_);
    Root& state = roots_.at(root);
    if (!begun_before) begun_before = state.begun_reads;
    if (state.matching_read > *begun_before) co_return Finding();
    reads_for_all = !std::exchange(state.has_shared_read, true);
  }
  Result<Finding> finding = co_await inspect(loop, root, deadline);
  const std::scoped_lock lock(mutex_);
  if (reads_for_all) roots_.at(root).has_shared_read = false;
  co_return finding;
}

Task<Status> VerifiedRemote::check_change(EventLoop& loop, std::string path, Deadline deadline) {
  STROM_CO_TRY(co_await discover_original(loop, path, deadline));
  if (belongs_to_original(path)) {
    co_return make_error(ErrorCode::kStorage,
                         "refused to write {}, which belongs to the cluster from which this one was copied; "
                         "restore from a complete copy, or drop the table",
                         path);
  }
  const std::optional<std::string> found = root_of(path);
  if (!found) co_return Status();
  const Finding finding = STROM_CO_TRY(co_await inspect_for(loop, path, *found, deadline));
  co_return finding ? Status(Error{ErrorCode::kStorage, finding->message}) : Status();
}

bool VerifiedRemote::has_matched_within(const std::string& root, async::Duration age,
                                        async::Instant now) const {
  if (fs::local_path(root).ok()) return false;
  const std::scoped_lock lock(mutex_);
  const std::optional<async::Instant>& matched_at = roots_.at(root).matched_at;
  return matched_at && now < *matched_at + age;
}

// The files of remote logs have random names, so writing one cannot replace another cluster's file.
Task<Status> VerifiedRemote::check_upload(EventLoop& loop, std::string path, Deadline deadline) {
  const std::optional<std::string> found = root_of(path);
  if (found && path.starts_with(*found + "/log/") && !belongs_to_original(path) &&
      has_matched_within(*found, kUploadMarkerAge, loop.now()))
    co_return Status();
  co_return co_await check_change(loop, std::move(path), deadline);
}

// Manifests and other documents are written last, and then committed to the metadata store. The second check
// keeps that commit from naming files in a root that was replaced during the write.
Task<Status> VerifiedRemote::write(EventLoop& loop, std::string path, Buffer content, Deadline deadline) {
  STROM_CO_TRY(co_await check_upload(loop, path, deadline));
  STROM_CO_TRY(co_await activity_.count(inner_->write(loop, path, std::move(content), deadline)));
  co_return co_await check_change(loop, path, deadline);
}

Task<Status> VerifiedRemote::write_immutable(EventLoop& loop, std::string path, Buffer content,
                                             Deadline deadline) {
  STROM_CO_TRY(co_await check_change(loop, path, deadline));
  STROM_CO_TRY(co_await inner_->write_immutable(loop, path, std::move(content), deadline));
  co_return co_await check_change(loop, path, deadline);
}

Task<Result<bool>> VerifiedRemote::create(EventLoop& loop, std::string path, Buffer content,
                                          Deadline deadline) {
  STROM_CO_TRY(co_await check_change(loop, path, deadline));
  const bool created =
      STROM_CO_TRY(co_await activity_.count(inner_->create(loop, path, std::move(content), deadline)));
  STROM_CO_TRY(co_await check_change(loop, path, deadline));
  co_return created;
}

Task<Result<fs::Content>> VerifiedRemote::upload(EventLoop& loop, fs::Copy copy, Deadline deadline) {
  STROM_CO_TRY(co_await check_upload(loop, copy.to, deadline));
  co_return co_await inner_->upload(loop, std::move(copy), deadline);
}

Task<Status> VerifiedRemote::remove(EventLoop& loop, std::string path, Deadline deadline) {
  Status done = co_await check_change(loop, path, deadline);
  if (belongs_to_original(path)) co_return Status();
  if (done.ok()) done = co_await inner_->remove(loop, path, deadline);
  co_return failed_deletions_.record(path, false, std::move(done));
}

Task<Status> VerifiedRemote::remove_all(EventLoop& loop, std::string directory, Deadline deadline) {
  Status done = co_await check_change(loop, directory, deadline);
  if (belongs_to_original(directory)) {
    log_info("server", "keeping remote files of the original cluster directory={}", directory);
    co_return Status();
  }
  if (done.ok()) done = co_await inner_->remove_all(loop, directory, deadline);
  co_return failed_deletions_.record(directory, true, std::move(done));
}

Task<Status> VerifiedRemote::remove_known(EventLoop& loop, std::string directory,
                                          std::vector<std::string> names, Deadline deadline) {
  Status done = co_await check_change(loop, directory, deadline);
  if (belongs_to_original(directory)) co_return Status();
  if (done.ok()) done = co_await inner_->remove_known(loop, directory, std::move(names), deadline);
  co_return failed_deletions_.record(directory, true, std::move(done));
}

// The error is transient so that callers wait for the right root, and do not take their file for corrupt.
Task<Status> VerifiedRemote::check_read(EventLoop& loop, std::string path, Deadline deadline) {
  const std::optional<std::string> found = root_of(path);
  if (!found) co_return Status();
  const Finding finding = STROM_CO_TRY(co_await inspect_for(loop, path, *found, deadline));
  if (finding && finding->foreign) co_return Error{ErrorCode::kRequestTimeOut, finding->message};
  co_return Status();
}

Task<Result<std::optional<Buffer>>> VerifiedRemote::read(EventLoop& loop, std::string path,
                                                         Deadline deadline) {
  auto content = STROM_CO_TRY(co_await activity_.count(inner_->read(loop, path, deadline)));
  // Servers poll this file, and treat its absence like a failed read.
  if (!content && path.ends_with(model::StoreGeneration::kFile)) co_return content;
  STROM_CO_TRY(co_await check_read(loop, path, deadline));
  co_return content;
}

Task<Result<std::vector<fs::FileEntry>>> VerifiedRemote::list(EventLoop& loop, std::string directory,
                                                              Deadline deadline) {
  auto entries = STROM_CO_TRY(co_await activity_.count(inner_->list(loop, directory, deadline)));
  STROM_CO_TRY(co_await check_read(loop, directory, deadline));
  co_return entries;
}

Task<Result<std::vector<fs::FileEntry>>> VerifiedRemote::list_after(EventLoop& loop, std::string directory,
                                                                    std::string name, Deadline deadline) {
  auto entries =
      STROM_CO_TRY(co_await activity_.count(inner_->list_after(loop, directory, std::move(name), deadline)));
  STROM_CO_TRY(co_await check_read(loop, directory, deadline));
  co_return entries;
}

Task<Result<std::vector<fs::FileEntry>>> VerifiedRemote::list_tree(EventLoop& loop, std::string directory,
                                                                   Deadline deadline) {
  auto entries = STROM_CO_TRY(co_await inner_->list_tree(loop, directory, deadline));
  STROM_CO_TRY(co_await check_read(loop, directory, deadline));
  co_return entries;
}

}  // namespace strom::server
