#include "server/storage/stored_snapshots.h"

#include "coordinator/load.h"
#include "model/cluster_marker.h"
#include "model/remote_paths.h"
#include "remote/segment_files.h"
#include "remote/snapshot_restore.h"
#include "server/core/context.h"

namespace strom::server {

using async::Task;

namespace {

// What the checksums in a snapshot's document don't show: snapshots of earlier versions have no checksum of
// the document itself, and their SST files may have been corrupt before the upload.
Status verify_restored(const kv::Stores& stores, const std::vector<model::KvSnapshotNode>& committed,
                       const std::string& directory, const model::KvSnapshot& snapshot) {
  const auto node = std::ranges::find(committed, snapshot.id, &model::KvSnapshotNode::id);
  if (node == committed.end() || node->log_offset != snapshot.log_offset) {
    return make_error(ErrorCode::kCorruptRecord, "the metadata store has no snapshot {} at offset {}",
                      snapshot.id, snapshot.log_offset);
  }
  for (const model::KvSnapshotFile& file : snapshot.files()) {
    if (file.local_name.ends_with(".sst"))
      STROM_TRY(stores.verify_file(async::join_path(directory, file.local_name)));
  }
  return {};
}

// Files are also absent while their root is not mounted. `bucket_dir` begins and ends with a slash.
Task<Status> confirm_lost_snapshot(fs::FileSystem& files, async::EventLoop& loop, std::string description,
                                   std::string bucket_dir) {
  const size_t at = description.rfind(bucket_dir);
  if (at == std::string::npos) co_return Status();
  bucket_dir.pop_back();
  const bool is_here = !STROM_CO_TRY(co_await files.list(loop, files.root() + bucket_dir)).empty();
  const std::string root = is_here ? files.root() : description.substr(0, at);
  const auto marker =
      STROM_CO_TRY(co_await files.read(loop, async::join_path(root, model::ClusterMarker::kFile)));
  co_return marker ? Status() : Status(remote::unmarked_root(root + bucket_dir));
}

}  // namespace

Task<Result<std::optional<kv::SnapshotExtent>>> StoredSnapshots::newest(model::TableBucket bucket,
                                                                        model::Offset log_end) {
  const auto committed = STROM_CO_TRY(co_await services_->home(
      [bucket](Home& home) { return coordinator::read_kv_snapshots(home.metastore, bucket); }));
  for (const model::KvSnapshotNode& one : committed) {
    if (one.log_offset <= log_end) co_return kv::SnapshotExtent{one.log_offset, one.bytes};
  }
  co_return std::nullopt;
}

Task<Result<std::optional<kv::StateMark>>> StoredSnapshots::restore(model::PhysicalTablePath path,
                                                                    model::TableBucket bucket,
                                                                    std::string directory,
                                                                    model::Offset log_end,
                                                                    async::StopSource* stop) {
  const auto committed = STROM_CO_TRY(co_await services_->home(
      [bucket](Home& home) { return coordinator::read_kv_snapshots(home.metastore, bucket); }));
  remote::SnapshotRestore restore{
      .bucket = bucket, .descriptions = {}, .directory = std::move(directory), .log_end = log_end};
  restore.deadline.stop = stop;
  restore.has_changelog = log_end != kv::kNoChangelog;
  const std::string bucket_dir = "/" + model::remote_paths::kv_dir(path, bucket) + "/";
  const std::string& root = services_->facts().remote->root();
  for (const model::KvSnapshotNode& one : committed) {
    restore.descriptions.push_back(one.metadata_path);
    // The remote directory may have been moved since.
    const size_t at = one.metadata_path.rfind(bucket_dir);
    if (at != std::string::npos && !one.metadata_path.substr(0, at).ends_with(root))
      restore.descriptions.push_back(root + one.metadata_path.substr(at));
  }
  restore.verify = std::bind_front(verify_restored, std::cref(*stores_), committed, restore.directory);
  fs::FileSystem& files = *services_->facts().remote;
  auto mark =
      co_await remote::restore_newest(services_->runtime(), files, services_->loop(), std::move(restore));
  if (mark.ok() && log_end == kv::kNoChangelog && !committed.empty() &&
      (!*mark || (*mark)->applied < committed.front().log_offset)) {
    const Status lost =
        co_await confirm_lost_snapshot(files, services_->loop(), committed.front().metadata_path, bucket_dir);
    if (!lost.ok()) mark = lost.error();
  }
  auto& failures = services_->tablet().failed_restores;
  failures.erase(bucket);
  if (!mark.ok() && (stop == nullptr || !stop->stop_requested()))
    failures[bucket] = {path, mark.error().message, services_->loop().now()};
  co_return mark;
}

}  // namespace strom::server
