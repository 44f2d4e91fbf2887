// One snapshot of one bucket: what happens in which order, and what is done when a step fails.
#include <array>

#include "base/contains.h"
#include "base/logging.h"
#include "coordinator/load.h"
#include "coordinator/snapshot_files.h"
#include "model/assignment.h"
#include "model/local_paths.h"
#include "model/node_paths.h"
#include "model/remote_paths.h"
#include "model/server_registration.h"
#include "remote/snapshot_directory.h"
#include "remote/snapshot_upload.h"
#include "replica/log_ages.h"
#include "replica/source_positions.h"
#include "rpc/proto/snapshot.pb.h"
#include "rpc/proto/wal.pb.h"
#include "rpc/typed.h"
#include "server/cluster/cluster_id.h"
#include "server/core/id_ranges.h"
#include "server/storage/batch_stamps.h"
#include "server/storage/failed_deletions.h"
#include "server/storage/kv_snapshots.h"
#include "server/storage/remote_storage.h"
#include "server/storage/snapshot_pace.h"
#include "server/storage/stored_snapshots.h"

namespace strom::server {

using async::Task;
using model::KvSnapshot;
using model::TableBucket;
namespace node_paths = model::node_paths;

namespace {

constexpr int kCommitAttempts = 3;
constexpr async::Duration kCommitTime = std::chrono::seconds(30);
constexpr async::Duration kCommitPause = std::chrono::seconds(1);
// After a commit without an answer: longer than any request lives, so that it is not on its way any more.
constexpr async::Duration kCommitForgotten = std::chrono::minutes(3);
// Beside the state, since a checkpoint shares its files.
constexpr std::string_view kCheckpointDir = "checkpoint";

struct Checkpoint {
  kv::StateMark mark;
  model::LeaderEpoch epoch;
  std::weak_ptr<const void> store;
  uint64_t swept_rows = 0;
  bool tagged_values = false;
  std::optional<model::Timestamp> last_commit_time = std::nullopt;
};

struct Progress {
  model::Offset applied;  // up to where the state has the changelog
  model::LeaderEpoch epoch;
  std::string state;  // its directory
  std::weak_ptr<const void> store;
  uint64_t swept_rows = 0;
  model::SchemaId widened_to;
  bool is_widening = false;
  model::Timestamp purged;
  bool holds_expired_log = false;
  int64_t rows = 0;  // 0 if unknown, or if no server may have to replay much of the changelog
};

Result<Progress> progress_of(TabletShard& shard, const TableBucket& bucket, model::Timestamp now) {
  const auto replica = STROM_TRY(shard.replicas.find(bucket));
  const auto state = STROM_TRY(replica->kv());
  return Progress{.applied = state->mark().applied,
                  .epoch = replica->leader_epoch(),
                  .state = model::local_paths::kv_dir_beside(replica->log().path()),
                  .store = state,
                  .swept_rows = state->swept_rows(),
                  .widened_to = state->mark().widened_to,
                  .is_widening = state->is_widening(),
                  .purged = state->mark().purged,
                  .holds_expired_log = replica::snapshot_holds_expired_log(*replica, now),
                  .rows = replica->table().is_diskless() ? 0 : state->mark().row_count.value_or(0)};
}

Task<Result<Checkpoint>> make_checkpoint(TabletShard& shard, TableBucket bucket, std::string directory) {
  const auto replica = STROM_CO_TRY(shard.replicas.find(bucket));
  const model::LeaderEpoch epoch = replica->leader_epoch();
  const auto state = STROM_CO_TRY(replica->kv());
  const uint64_t swept_rows = state->swept_rows();
  const kv::StateMark mark =
      STROM_CO_TRY(co_await replica::checkpoint_with_sources(replica, std::move(directory)));
  const auto time = STROM_CO_TRY(co_await stamp_time(shard, bucket, mark.applied));
  co_return Checkpoint{mark, epoch, state, swept_rows, state->table()->values()->is_tagged(), time};
}

Task<Status> verify_checkpoint_file(TabletShard& shard, TableBucket bucket, std::string path) {
  const auto state = STROM_CO_TRY(STROM_CO_TRY(shard.replicas.find(bucket))->kv());
  co_return co_await state->verify_checkpoint_file(std::move(path));
}

// What a snapshot holds must not go with the power while the snapshot stays: rows that come later would get
// the same offsets.
Task<Status> sync_log(TabletShard& shard, TableBucket bucket) {
  const auto replica = STROM_CO_TRY(shard.replicas.find(bucket));
  co_return co_await replica->log().flush();
}

// The coordinator has looked at it, and will never commit it.
bool is_refusal(ErrorCode code) {
  constexpr std::array kRefusals = {ErrorCode::kUnknownTableOrBucket, ErrorCode::kNonPrimaryKeyTable,
                                    ErrorCode::kInvalidCoordinator,   ErrorCode::kFencedLeaderEpoch,
                                    ErrorCode::kInvalidUpdateVersion, ErrorCode::kCorruptRecord};
  return contains(kRefusals, code);
}

// Whether nobody was elected since. A server that was paused hears of it late.
Task<Status> check_still_leads(metastore::Metastore& store, TableBucket bucket, model::LeaderEpoch epoch) {
  const auto node = STROM_CO_TRY(co_await store.get(node_paths::leader_and_isr(bucket)));
  if (node) {
    const auto state = STROM_CO_TRY(model::LeaderAndIsr::parse_json(as_text(node->data)));
    if (state.leader_epoch == epoch) co_return Status();
  }
  co_return make_error(ErrorCode::kFencedLeaderEpoch, "bucket {} is no longer in leader epoch {}", bucket,
                       epoch);
}

// A snapshot's ID is reserved before its upload, so a complete snapshot with an unreserved ID shows that the
// metadata was rolled back. It may hold the only copy of later rows.
Task<Status> check_no_later_snapshot(Home& home, fs::FileSystem& files, TableBucket bucket,
                                     std::string directory, std::vector<fs::FileEntry> entries) {
  // list_bucket() does not tell an empty directory from a failure.
  if (entries.empty()) entries = STROM_CO_TRY(co_await files.list(home.loop, directory));
  if (entries.empty()) co_return Status();
  const auto counter = STROM_CO_TRY(co_await home.metastore.get(node_paths::snapshot_id_counter(bucket)));
  int64_t reserved = 0;
  if (counter) reserved = STROM_CO_TRY(model::decode_counter(counter->data));
  for (const fs::FileEntry& entry : entries) {
    if (model::remote_paths::parse_snapshot_dir(entry.name).value_or(-1) < reserved) continue;
    const std::string path =
        fmt::format("{}/{}/{}", directory, entry.name, model::remote_paths::kSnapshotDocument);
    const auto document = STROM_CO_TRY(co_await files.read(home.loop, path));
    if (!document) continue;
    co_return make_error(
        ErrorCode::kInvalidUpdateVersion,
        "{} is newer than the metadata. Stop the servers and run `strom cluster restore`, or "
        "delete {} and all later snapshots there to keep the older rows",
        directory, model::remote_paths::snapshot_dir(reserved));
  }
  co_return Status();
}

bool same(const std::weak_ptr<const void>& a, const std::weak_ptr<const void>& b) {
  return !a.owner_before(b) && !b.owner_before(a);
}

}  // namespace

Task<Status> KvSnapshots::take_if_changed(Bucket& bucket, Occasion occasion) {
  const size_t owner = services_.owner(bucket.id);
  const auto progress = co_await services_.tablet(
      owner,
      [id = bucket.id, now = services_.now()](TabletShard& shard) { return progress_of(shard, id, now); },
      Services::stopping);
  if (!progress.ok()) co_return Status();  // it is not led any more, or not ready yet
  // Clients could not read it, and it might replace one that an earlier leader has already widened.
  if (progress->is_widening) co_return Status();
  if (services_.facts().failed_deletions->take_retry(remote_dir(bucket)) == FailedDeletions::Retry::kDue)
    bucket.tidy_in.reset();
  const bool is_routine = occasion == Occasion::kInterval && bucket.tidy_in == progress->epoch;
  STROM_CO_TRY(co_await tidy(bucket, progress->epoch));
  // An idle bucket takes no snapshot that would replace the older ones.
  if (is_routine && replica::expires_logs_on_time(options_) && progress->holds_expired_log && bucket.base &&
      bucket.base->log_offset == progress->applied && bucket.released_to < progress->applied) {
    bucket.released_to = progress->applied;
    bucket.owed_snapshots = std::max(bucket.owed_snapshots, options_.get(option::kKvSnapshotsRetained) - 1);
  }
  const auto is_narrow = [&] { return bucket.base && bucket.base->widened_to < progress->widened_to; };
  // Without backups, the snapshot may be the only remote copy of the newest changes.
  const auto is_postponed = [&] {
    return is_routine && bucket.base && bucket.taken && !progress->holds_expired_log &&
           !options_.is_set(option::kKvSnapshotInterval) && !options_.get(option::kBackupDir).empty() &&
           may_postpone_snapshot({bucket.base->total_bytes(), progress->rows,
                                  progress->applied - bucket.base->log_offset,
                                  scope_.loop().now() - *bucket.taken});
  };
  const auto is_outdated = [&] {
    const bool changed = progress->applied > (bucket.base ? bucket.base->log_offset : model::Offset(0));
    // Clients that read a snapshot see its expired rows.
    const uint64_t swept_before = same(bucket.store, progress->store) ? bucket.swept_rows : 0;
    return (changed && !is_postponed()) ||
           (bucket.base && (progress->swept_rows > swept_before || progress->purged > bucket.base->purged)) ||
           bucket.owed_snapshots > 0;
  };
  bool replace = false;
  if (!is_routine || is_narrow() || is_outdated() || is_idle_check_due(bucket))
    replace = STROM_CO_TRY(co_await base_needs_replacing(bucket, progress->epoch));
  if (!is_narrow() && !replace) {
    bucket.snapshot_widened_to = progress->widened_to;
    if (occasion == Occasion::kWidening || !is_outdated()) co_return Status();
  }
  const std::string directory = async::join_path(progress->state, kCheckpointDir);
  co_await remove_local(directory);  // a crash may have left one
  Status taken = co_await take(bucket, directory);
  co_await remove_local(directory);
  co_return taken;
}

Task<Status> KvSnapshots::take(Bucket& bucket, std::string directory) {
  const async::Instant begin = scope_.loop().now();
  STROM_CO_TRY(co_await check_root(bucket.root));
  const size_t owner = services_.owner(bucket.id);
  const auto checkpoint = STROM_CO_TRY(co_await services_.tablet(
      owner,
      [id = bucket.id, directory](TabletShard& shard) { return make_checkpoint(shard, id, directory); },
      Services::stopping));
  STROM_CO_TRY(co_await tidy(bucket, checkpoint.epoch));  // which may be a new one
  const int64_t id = STROM_CO_TRY(co_await services_.home([id = bucket.id](Home& home) {
    return reserve_range(home.metastore, node_paths::snapshot_id_counter(id), 1);
  }));
  KvSnapshot snapshot = STROM_CO_TRY(co_await remote::upload_snapshot(
      services_.runtime(), *services_.facts().remote, scope_.loop(),
      {.bucket = bucket.id,
       .id = id,
       .bucket_dir = remote_dir(bucket),
       .checkpoint = directory,
       .mark = checkpoint.mark,
       .tagged_values = checkpoint.tagged_values,
       .base = bucket.base,
       .same_store = same(bucket.store, checkpoint.store),
       .stop = &scope_.stop_source(),
       .verify = std::bind_front(&KvSnapshots::verify_local, this, bucket.id)}));
  snapshot.last_commit_time = checkpoint.last_commit_time;
  // From here on, whatever is not known to be committed is for tidy().
  bucket.tidy_in.reset();
  STROM_CO_TRY(co_await services_.tablet(
      owner, [id = bucket.id](TabletShard& shard) { return sync_log(shard, id); }, Services::stopping));
  STROM_CO_TRY(
      co_await coordinator::check_snapshot_files(*services_.facts().remote, scope_.loop(), snapshot));
  STROM_CO_TRY(co_await commit(snapshot, checkpoint.epoch, bucket));
  bucket.tidy_in = checkpoint.epoch;
  metrics_.taken.add();
  metrics_.bytes.add(static_cast<int64_t>(snapshot.incremental_bytes));
  log_info("server", "took a snapshot bucket={} table={} snapshot={} offset={} bytes={} new_bytes={} ms={}",
           bucket.id, bucket.path, id, snapshot.log_offset, snapshot.total_bytes(),
           snapshot.incremental_bytes, (scope_.loop().now() - begin).count() / 1'000'000);
  if (bucket.owed_snapshots > 0) --bucket.owed_snapshots;
  bucket.base = std::move(snapshot);
  bucket.taken = begin;
  bucket.store = checkpoint.store;
  bucket.swept_rows = checkpoint.swept_rows;
  bucket.snapshot_widened_to = checkpoint.mark.widened_to;
  bucket.latest_is_lost = false;
  // The coordinator's notification is not repeated, and an idle bucket takes no further snapshot.
  const auto retained = co_await services_.home(
      [id = bucket.id](Home& home) { return coordinator::read_kv_snapshots(home.metastore, id); });
  if (retained.ok() && !retained->empty()) co_await keep_log_from(bucket.id, retained->back().log_offset);
  if (retained.ok()) owe_purged_snapshots(bucket, *retained);
  if (!retained.ok()) bucket.tidy_in.reset();
  co_return Status();
}

void KvSnapshots::owe_purged_snapshots(Bucket& bucket,
                                       const std::vector<model::KvSnapshotNode>& committed) const {
  const auto unpurged = std::ranges::find_if(
      committed, [&](const auto& node) { return node.purged < committed.front().purged; });
  if (unpurged == committed.end()) return;
  const auto purged = static_cast<int32_t>(unpurged - committed.begin());
  bucket.owed_snapshots =
      std::max(bucket.owed_snapshots, options_.get(option::kKvSnapshotsRetained) - purged);
}

Task<Status> KvSnapshots::import_checkpoint(Imported imported) {
  Bucket bucket{.id = imported.bucket, .path = imported.path, .last = scope_.loop().now()};
  bucket.root = STROM_CO_TRY(co_await remote_root_of(services_, bucket.path));
  STROM_CO_TRY(co_await check_root(bucket.root));
  // It removes what failed attempts have uploaded.
  STROM_CO_TRY(co_await tidy(bucket, imported.epoch));
  const int64_t id = STROM_CO_TRY(co_await services_.home([id = bucket.id](Home& home) {
    return reserve_range(home.metastore, node_paths::snapshot_id_counter(id), 1);
  }));
  const KvSnapshot snapshot = STROM_CO_TRY(
      co_await remote::upload_snapshot(services_.runtime(), *services_.facts().remote, scope_.loop(),
                                       {.bucket = bucket.id,
                                        .id = id,
                                        .bucket_dir = remote_dir(bucket),
                                        .checkpoint = imported.checkpoint,
                                        .mark = imported.mark,
                                        .tagged_values = imported.tagged_values,
                                        .stop = &scope_.stop_source()}));
  STROM_CO_TRY(
      co_await coordinator::check_snapshot_files(*services_.facts().remote, scope_.loop(), snapshot));
  co_return co_await commit(snapshot, imported.epoch, bucket);
}

Task<Status> KvSnapshots::tidy(Bucket& bucket, model::LeaderEpoch epoch) {
  if (bucket.tidy_in == epoch) co_return Status();
  bucket.root = STROM_CO_TRY(co_await remote_root_of(services_, bucket.path));
  // Startup has checked only remote.data.dir; another directory may belong to another cluster.
  if (bucket.root != services_.facts().remote_data_dir) STROM_CO_TRY(co_await check_root(bucket.root));
  auto there = co_await remote::list_bucket(*services_.facts().remote, scope_.loop(), remote_dir(bucket));
  auto committed = STROM_CO_TRY(co_await services_.home(
      [id = bucket.id](Home& home) { return coordinator::read_kv_snapshots(home.metastore, id); }));
  STROM_CO_TRY(co_await services_.home(
      [id = bucket.id, epoch](Home& home) { return check_still_leads(home.metastore, id, epoch); }));
  Status current =
      co_await services_.home([files = services_.facts().remote, id = bucket.id, directory = there.directory,
                               entries = there.snapshots](Home& home) {
        return check_no_later_snapshot(home, *files, id, directory, entries);
      });
  if (!current.ok()) {
    bucket.latest_is_lost = !committed.empty() || current.code() == ErrorCode::kInvalidUpdateVersion;
    co_return current;
  }
  // The log is kept for each of them: the newest may turn out to be damaged, and clients read the others.
  if (!committed.empty()) co_await keep_log_from(bucket.id, committed.back().log_offset);
  owe_purged_snapshots(bucket, committed);
  const int64_t latest = committed.empty() ? -1 : committed.front().id;
  auto [base, orphans] = co_await remote::survey_directory(*services_.facts().remote, scope_.loop(),
                                                           bucket.id, std::move(there), std::move(committed));
  bucket.latest_is_lost = latest != (base ? base->id : -1);
  if (!base || !bucket.base || base->id != bucket.base->id) bucket.store.reset();
  if (base) {
    std::erase_if(base->shared, [&](const model::KvSnapshotFile& file) {
      return bucket.corrupt_files.contains(file.remote_name());
    });
  }
  bucket.base = std::move(base);
  if (!orphans.empty()) STROM_CO_TRY(co_await remove_orphans(bucket.id, std::move(orphans)));
  bucket.tidy_in = epoch;
  co_return Status();
}

// Without buckets, STROM_UPDATE_WAL_TAILS only asks for a release permit. If a coordinator is too old to have
// that API, the orphans stay until the next leader epoch.
Task<Status> KvSnapshots::remove_orphans(TableBucket id, std::vector<fs::FileEntry> orphans) {
  // The document of a discarded snapshot may be lost, so any file that looks like an orphan may belong to it.
  const auto ask = [id](Home& home) { return discarded_snapshots(home.metastore, id); };
  if (!STROM_CO_TRY(co_await services_.home(ask)).empty()) co_return Status();
  auto permitted = co_await rpc::call<rpc::ApiKey::kUpdateWalTails>(
      coordinator_, proto::UpdateWalTailsRequest(), scope_.deadline_after(kCommitTime));
  if (permitted.code() == ErrorCode::kUnsupportedVersion) co_return Status();
  STROM_CO_TRY(std::move(permitted));
  const size_t removed = co_await remote::remove_orphans(
      fs::ReleasePermit::from_coordinator(), *services_.facts().remote, scope_.loop(), std::move(orphans));
  if (removed > 0)
    log_info("remote", "removed files of incomplete uploads bucket={} entries={}", id, removed);
  co_return Status();
}

// D-58: an answer that is lost says nothing, so the same is asked again; the coordinator knows what it has
// committed. When it can't be asked, its node tells. Without one the files stay as long as the commit may be
// on its way, and go with tidy().
Task<Status> KvSnapshots::commit(const KvSnapshot& snapshot, model::LeaderEpoch epoch, Bucket& bucket) {
  proto::CommitKvSnapshotRequest request;
  request.set_completed_snapshot(snapshot.to_json());
  request.set_coordinator_epoch(services_.tablet().coordinator_epoch.value);
  request.set_bucket_leader_epoch(epoch.value);
  Status answer;
  for (int attempt = 0; attempt < kCommitAttempts && !scope_.stopping(); ++attempt) {
    const auto answered = co_await rpc::call<rpc::ApiKey::kCommitKvSnapshot>(
        coordinator_, request, scope_.deadline_after(kCommitTime));
    if (answered.ok()) co_return Status();
    answer = answered.error();
    if (is_refusal(answer.code())) co_return answer;
    co_await async::sleep_for(scope_.loop(), kCommitPause, &scope_.stop_source());
  }
  const auto node = co_await services_.home([id = bucket.id, number = snapshot.id](Home& home) {
    return home.metastore.get(node_paths::snapshot(id, number));
  });
  if (node.ok() && node->has_value()) co_return Status();
  bucket.not_before = scope_.loop().now() + kCommitForgotten;
  if (answer.ok()) co_return Services::stopping();
  co_return in_context(answer.error(), "the outcome of committing snapshot {} is unknown", snapshot.id);
}

Task<Status> KvSnapshots::verify_local(TableBucket id, std::string path) {
  co_return co_await services_.tablet(
      services_.owner(id), [id, path](TabletShard& shard) { return verify_checkpoint_file(shard, id, path); },
      Services::stopping);
}

Task<Status> KvSnapshots::check_root(std::string root) const {
  return services_.home([remote = services_.facts().remote, root = std::move(root)](Home& home) {
    return check_remote_root(*remote, home.metastore, home.loop, root);
  });
}

Task<void> KvSnapshots::keep_log_from(TableBucket id, model::Offset offset) {
  co_await services_.tablet(
      services_.owner(id),
      [id, offset](TabletShard& shard) {
        if (auto replica = shard.replicas.find(id); replica.ok()) (*replica)->set_min_retain_offset(offset);
        return true;
      },
      false);
}

Task<void> KvSnapshots::remove_local(std::string directory) {
  async::Disk& disk = services_.runtime().disk();
  const Status removed = co_await async::run_on(
      services_.runtime().pool(), scope_.loop(),
      [&disk, path = std::move(directory)]() -> Status { return disk.remove_all(path); });
  if (!removed.ok()) log_warn("server", "failed to remove KV checkpoint reason={}", removed.error().message);
}

std::string KvSnapshots::remote_dir(const Bucket& bucket) const {
  return bucket.root + "/" + model::remote_paths::kv_dir(bucket.path, bucket.id);
}

}  // namespace strom::server
