#include "server/storage/stored_snapshots.h"

#include "coordinator/discard_marker.h"
#include "coordinator/load.h"
#include "model/cluster_marker.h"
#include "model/garbage.h"
#include "model/node_paths.h"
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

// Returns the current URI of a document whose root may have moved. Fails if that root is not mounted, when
// all files are absent. `bucket_dir` begins and ends with a slash.
Task<Result<std::string>> locate_snapshot(fs::FileSystem& files, async::EventLoop& loop,
                                          std::string description, std::string bucket_dir) {
  const size_t at = description.rfind(bucket_dir);
  if (at == std::string::npos) co_return description;
  bucket_dir.pop_back();
  const bool is_here = !STROM_CO_TRY(co_await files.list(loop, files.root() + bucket_dir)).empty();
  const std::string root = is_here ? files.root() : description.substr(0, at);
  const auto marker =
      STROM_CO_TRY(co_await files.read(loop, async::join_path(root, model::ClusterMarker::kFile)));
  if (!marker) co_return remote::unmarked_root(root + bucket_dir);
  co_return root + description.substr(at);
}

Task<Status> write_discard_marker(fs::FileSystem& files, async::EventLoop& loop, std::string description,
                                  std::string bucket_dir) {
  const std::string document =
      STROM_CO_TRY(co_await locate_snapshot(files, loop, std::move(description), std::move(bucket_dir)));
  const std::string marker = coordinator::discard_marker(document);
  if (STROM_CO_TRY(co_await files.read(loop, marker))) co_return Status();
  co_return co_await files.write(loop, marker, Buffer());
}

}  // namespace

Task<Result<std::vector<std::string>>> discarded_snapshots(metastore::Metastore& store,
                                                           model::TableBucket bucket) {
  std::vector<std::string> documents;
  const std::string prefix = model::snapshot_garbage_prefix(bucket);
  const auto names = STROM_CO_TRY(co_await store.children(std::string(model::node_paths::kGarbage)));
  for (const std::string& name : names) {
    if (!name.starts_with(prefix)) continue;
    const auto node = STROM_CO_TRY(co_await store.get(model::node_paths::garbage(name)));
    if (!node) continue;
    const model::Garbage garbage = STROM_CO_TRY(model::parse_garbage(as_text(node->data)));
    const auto& snapshot = std::get<model::SnapshotGarbage>(garbage);
    if (snapshot.not_before != model::kNoTimestamp) documents.push_back(snapshot.metadata_path);
  }
  co_return documents;
}

Task<Status> StoredSnapshots::mark_discarded(model::PhysicalTablePath path, model::TableBucket bucket) {
  const auto documents = STROM_CO_TRY(
      co_await services_->home([bucket](Home& home) { return discarded_snapshots(home.metastore, bucket); }));
  const std::string bucket_dir = "/" + model::remote_paths::kv_dir(path, bucket) + "/";
  for (const std::string& document : documents) {
    const Status marked =
        co_await write_discard_marker(*services_->facts().remote, services_->loop(), document, bucket_dir);
    if (!marked.ok())
      co_return make_error(ErrorCode::kStorage, "failed to mark a discarded snapshot: {}",
                           marked.error().message);
  }
  co_return Status();
}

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
    const auto lost =
        co_await locate_snapshot(files, services_->loop(), committed.front().metadata_path, bucket_dir);
    if (!lost.ok()) mark = lost.error();
  }
  auto& failures = services_->tablet().failed_restores;
  failures.erase(bucket);
  if (!mark.ok() && (stop == nullptr || !stop->stop_requested()))
    failures[bucket] = {path, mark.error().message, services_->loop().now()};
  co_return mark;
}

}  // namespace strom::server
