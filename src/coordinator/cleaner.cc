#include "coordinator/cleaner.h"

#include <algorithm>

#include "async/join.h"
#include "base/logging.h"
#include "coordinator/discard_marker.h"
#include "coordinator/replace/plan.h"
#include "model/kv_snapshot.h"

namespace strom::coordinator {

using async::Task;
using model::KvSnapshot;
using namespace std::chrono_literals;

namespace {

constexpr async::Duration kPause = 1s;  // between two looks at what is to be done
constexpr size_t kAtOnce = 4;
constexpr size_t kMostInRound = 256;  // garbage that one commit forgets
constexpr async::Duration kFirstRetry = 1s;
constexpr async::Duration kLastRetry = 10min;

// A copy of a data directory has the absolute paths of the original, whose default remote directory may be in
// use by another server.
bool is_in_other_data_dir(std::string_view path, std::string_view own_root) {
  if (!path.contains("/remote.data/") || path.contains(std::string(own_root) + "/")) return false;
  log_info("coordinator", "keeping remote files of another data directory path={}", path);
  return true;
}

// A discarded snapshot stays for its keep time, unless its table or partition is deleted first.
bool is_set_aside(const State& state, const model::SnapshotGarbage& snapshot, const Clock& clock) {
  return clock.wall_ms() < snapshot.not_before.value && state.find_bucket(snapshot.bucket);
}

// Writes the markers of the discarded snapshots. It never runs during a deletion, which could
// otherwise leave a marker behind.
class DiscardMarkers {
 public:
  DiscardMarkers(fs::FileSystem& files, async::TaskScope& scope) : files_(files), scope_(scope) {}

  // The arguments are read only before the first suspension. `queued` has the garbage that is being deleted.
  Task<void> write_missing(const State& state, const std::set<std::string>& queued) {
    std::map<std::string, std::optional<async::Instant>> current;
    for (const auto& [name, garbage] : state.garbage) {
      const auto* snapshot = std::get_if<model::SnapshotGarbage>(&garbage);
      if (snapshot == nullptr || snapshot->not_before == model::kNoTimestamp) continue;
      if (queued.contains(name) || !state.find_bucket(snapshot->bucket)) continue;
      const std::string path = discard_marker(snapshot->metadata_path);
      current[path] = due_.try_emplace(path, scope_.loop().now()).first->second;
    }
    due_ = std::move(current);
    for (auto& [path, due] : due_) {
      if (scope_.stopping() || !due || scope_.loop().now() < *due) continue;
      due.reset();
      if (is_in_other_data_dir(path, files_.root())) continue;
      const Status written = co_await files_.write(scope_.loop(), path, Buffer(), scope_.until_stopped());
      if (written.ok() || scope_.stopping()) continue;
      due = scope_.loop().now() + kRetry;
      log_warn("coordinator", "failed to mark a discarded snapshot, retrying path={} reason={}", path,
               written.error().message);
    }
  }

 private:
  static constexpr async::Duration kRetry = 30s;

  fs::FileSystem& files_;
  async::TaskScope& scope_;
  std::map<std::string, std::optional<async::Instant>> due_;  // A written marker has no time.
};

}  // namespace

Task<void> Cleaner::run() {
  DiscardMarkers markers(files_, scope_);
  while (!scope_.stopping()) {
    if (coordinator_.leads()) {
      co_await markers.write_missing(coordinator_.state(), queued_);
      co_await end_surplus();
      if (co_await delete_some()) continue;
    }
    co_await async::sleep_for(loop_, kPause, &scope_.stop_source());
  }
}

Task<void> Cleaner::end_surplus() {
  while (look_for_surplus_ && !scope_.stopping()) {
    auto buckets =
        surplus_snapshots(coordinator_.state(), coordinator_.settings().snapshots_retained, kMostInRound);
    look_for_surplus_ = !buckets.empty();
    if (buckets.empty()) co_return;
    if (const Status ended = co_await coordinator_.submit(EndKvSnapshots{std::move(buckets)}); !ended.ok())
      co_return;  // tried again after the pause
  }
}

bool Cleaner::is_due(const std::string& name, const model::Garbage& garbage) const {
  if (queued_.contains(name)) return false;
  auto failure = failures_.find(name);
  if (failure != failures_.end() && loop_.now() < failure->second.again_at) return false;
  if (const auto* snapshot = std::get_if<model::SnapshotGarbage>(&garbage))
    return !is_kept(coordinator_.state(), snapshot->bucket) &&
           !is_set_aside(coordinator_.state(), *snapshot, clock_);
  const auto* table = std::get_if<model::TableGarbage>(&garbage);
  if (table == nullptr) return true;
  if (clock_.wall_ms() < table->not_before.value) return false;
  // A replica that is not gone yet may be writing a snapshot.
  const auto& deletions = coordinator_.state().deletions;
  auto first = deletions.lower_bound({table->table, table->partition});
  return first == deletions.end() || first->first.first != table->table ||
         (table->partition && first->first.second != table->partition);
}

Task<bool> Cleaner::delete_some() {
  Round round;
  for (const auto& [name, garbage] : coordinator_.state().garbage) {
    if (round.left.size() == kMostInRound) break;
    if (is_due(name, garbage)) round.left.emplace_back(name, garbage);
  }
  if (round.left.empty()) co_return false;
  const auto permit = co_await coordinator_.permit_release(scope_.until_stopped());
  if (scope_.stopping()) co_return false;
  if (!permit.ok()) {
    for (const auto& [name, garbage] : round.left) note_failure(name, permit.error());
    co_return false;
  }
  std::vector<Task<bool>> workers;
  for (size_t i = 0; i < std::min(kAtOnce, round.left.size()); ++i) workers.push_back(work(round, *permit));
  co_await async::when_all(loop_, std::move(workers));
  if (round.deleted.empty()) co_return false;
  if (await_deletions_) {
    // The files of leases and producers are deleted at once, and their garbage names are reused.
    const auto is_deferred = [this](const std::string& name) {
      const auto garbage = coordinator_.state().garbage.find(name);
      return garbage != coordinator_.state().garbage.end() &&
             !std::holds_alternative<model::NumbersGarbage>(garbage->second);
    };
    std::vector<std::string> deferred;
    std::ranges::copy_if(round.deleted, std::back_inserter(deferred), is_deferred);
    std::erase_if(round.deleted, is_deferred);
    if (!deferred.empty()) scope_.spawn(forget_when_deleted(std::move(deferred)));
    if (round.deleted.empty()) co_return true;
  }
  for (const std::string& name : round.deleted) failures_.erase(name);
  const Status forgotten = co_await coordinator_.submit(GarbageDeleted{std::move(round.deleted)});
  co_return forgotten.ok();
}

// The garbage nodes stay until then, so that a restart does not forget the files.
Task<void> Cleaner::forget_when_deleted(std::vector<std::string> names) {
  queued_.insert(names.begin(), names.end());
  Status deleted = co_await await_deletions_(scope_.until_stopped());
  if (deleted.ok()) deleted = co_await coordinator_.submit(GarbageDeleted{names});
  for (const std::string& name : names) {
    queued_.erase(name);
    if (deleted.ok()) failures_.erase(name);
    if (!deleted.ok() && !scope_.stopping()) note_failure(name, deleted.error());
  }
}

Task<bool> Cleaner::work(Round& round, fs::ReleasePermit permit) {
  while (!round.left.empty() && !scope_.stopping()) {
    auto [name, garbage] = std::move(round.left.back());
    round.left.pop_back();
    const Status removed = co_await remove(permit, std::move(garbage));
    if (removed.ok()) {
      round.deleted.push_back(std::move(name));
    } else {
      note_failure(name, removed.error());
    }
  }
  co_return true;
}

void Cleaner::note_failure(const std::string& name, const Error& error) {
  Failure& failure = failures_.try_emplace(name, Failure{{}, kFirstRetry / 2}).first->second;
  failure.pause = std::min(failure.pause * 2, kLastRetry);
  failure.again_at = loop_.now() + failure.pause;
  log_warn("coordinator", "failed to delete remote files, retrying garbage={} in_ms={} reason={}", name,
           std::chrono::duration_cast<std::chrono::milliseconds>(failure.pause).count(), error.message);
}

Task<Status> Cleaner::remove(fs::ReleasePermit permit, model::Garbage garbage) {
  if (auto* snapshot = std::get_if<model::SnapshotGarbage>(&garbage))
    co_return co_await remove_snapshot(permit, std::move(*snapshot));
  if (auto* numbers = std::get_if<model::NumbersGarbage>(&garbage)) {
    const auto turn = co_await numbers_.take_turn(numbers->kind, numbers->owner);
    co_return co_await numbers_.delete_unused(permit, coordinator_.state(), numbers->kind, numbers->owner);
  }
  for (const std::string& directory : std::get<model::TableGarbage>(garbage).directories) {
    if (is_in_other_data_dir(directory, files_.root())) continue;
    STROM_CO_TRY(co_await fs::release_all(permit, files_, loop_, directory));
    log_info("coordinator", "finished cleanup of a dropped table or partition directory={}", directory);
  }
  co_return Status();
}

// A snapshot shares files only with those before it that are still there when it begins, and with the newest
// of them for certain. So what no committed snapshot refers to now, none will.
Task<Status> Cleaner::remove_snapshot(fs::ReleasePermit permit, model::SnapshotGarbage garbage) {
  if (!coordinator_.state().find_bucket(garbage.bucket)) co_return Status();  // all goes with the table
  if (is_in_other_data_dir(garbage.metadata_path, files_.root())) co_return Status();
  if (await_deletions_ && garbage.not_before != model::kNoTimestamp) {
    // A backup defers the deletion, and DiscardMarkers skips the snapshot from now on.
    STROM_CO_TRY(co_await files_.write(loop_, discard_marker(garbage.metadata_path), Buffer(),
                                       scope_.until_stopped()));
  }
  auto document = STROM_CO_TRY(co_await files_.read(loop_, garbage.metadata_path));
  if (document) {  // else it went in an attempt before, after all that it names
    auto ended = KvSnapshot::parse_json(as_text(*document));
    if (!ended.ok()) {
      log_warn("coordinator",
               "expired snapshot is corrupt, keeping its shared files until the table is dropped path={} "
               "reason={}",
               garbage.metadata_path, ended.error().message);
      ended = KvSnapshot();
    }
    const auto in_use = STROM_CO_TRY(co_await shared_files_in_use(garbage.bucket));
    for (const model::KvSnapshotFile& file : ended->shared) {
      if (!in_use.contains(file.remote_name()))
        STROM_CO_TRY(co_await fs::release(permit, files_, loop_, file.path));
    }
  }
  co_return co_await fs::release_all(permit, files_, loop_, async::parent_path(garbage.metadata_path));
}

// Of all snapshots of a bucket that are committed or set aside, by name: two paths can lead to one file. An
// error when one can't be read: it may need any file.
Task<Result<std::set<std::string>>> Cleaner::shared_files_in_use(TableBucket bucket) {
  std::vector<std::string> documents;
  if (const auto place = coordinator_.state().find_bucket(bucket)) {
    for (const auto& snapshot : place->bucket->snapshots) documents.push_back(snapshot.metadata_path);
  } else if (is_kept(coordinator_.state(), bucket)) {
    co_return make_error(ErrorCode::kTableNotExist, "bucket {} was dropped, but is kept", bucket);
  }
  std::vector<std::string> set_aside;
  const auto& garbage = coordinator_.state().garbage;
  const std::string prefix = model::snapshot_garbage_prefix(bucket);
  for (auto at = garbage.lower_bound(prefix); at != garbage.end() && at->first.starts_with(prefix); ++at) {
    const auto& snapshot = std::get<model::SnapshotGarbage>(at->second);
    if (is_set_aside(coordinator_.state(), snapshot, clock_)) set_aside.push_back(snapshot.metadata_path);
  }
  std::set<std::string> in_use;
  for (const std::string& path : set_aside) {
    // The snapshot may have been discarded because this document is missing or corrupt.
    const Buffer document = STROM_CO_TRY(co_await files_.read(loop_, path)).value_or(Buffer());
    const auto snapshot = KvSnapshot::parse_json(as_text(document));
    if (!snapshot.ok()) continue;
    for (const model::KvSnapshotFile& file : snapshot->shared) in_use.insert(file.remote_name());
  }
  for (const std::string& path : documents) {
    auto document = STROM_CO_TRY(co_await files_.read(loop_, path));
    if (!document) co_return make_error(ErrorCode::kStorage, "retained snapshot {} not found", path);
    KvSnapshot snapshot = STROM_CO_TRY(KvSnapshot::parse_json(as_text(*document)));
    for (const model::KvSnapshotFile& file : snapshot.shared) in_use.insert(file.remote_name());
  }
  co_return in_use;
}

}  // namespace strom::coordinator
