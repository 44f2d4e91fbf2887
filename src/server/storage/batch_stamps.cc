#include "server/storage/batch_stamps.h"

#include "coordinator/load.h"
#include "json/object.h"
#include "model/cluster_marker.h"
#include "model/remote_log_paths.h"
#include "remote/segment_files.h"
#include "remote/snapshot_restore.h"
#include "server/storage/remote_storage.h"

namespace strom::server {

using async::Task;

namespace {

std::string lake_stamps_file(const std::string& root, const model::PhysicalTablePath& path,
                             const model::TableBucket& bucket) {
  return fmt::format("{}/{}.lake-stamps", root, model::remote_paths::log_bucket_dir(path, bucket));
}

// Files are also absent while their root is not mounted.
Task<Status> check_stamps_mounted(const Services& services, std::string root) {
  const std::string marker = async::join_path(root, model::ClusterMarker::kFile);
  if (STROM_CO_TRY(co_await services.facts().remote->read(services.loop(), marker))) co_return Status();
  co_return remote::unmarked_root(root);
}

Task<Status> add_snapshot_stamp(const Services& services, const replica::Leadership& order,
                                std::vector<replica::BatchStamp>& stamps) {
  const auto committed = STROM_CO_TRY(co_await services.home([bucket = order.bucket](Home& home) {
    return coordinator::read_kv_snapshots(home.metastore, bucket);
  }));
  for (const model::KvSnapshotNode& node : committed) {
    const auto snapshot = co_await remote::read_description(*services.facts().remote, services.loop(),
                                                            node.metadata_path, order.bucket);
    if (snapshot.ok()) {
      if (const auto time = snapshot->last_commit_time) stamps.push_back({snapshot->log_offset, *time});
      break;
    }
    if (fs::may_be_intact(snapshot.error())) co_return snapshot.error();
    const std::string root = STROM_CO_TRY(co_await remote_root_of(services, order.path));
    STROM_CO_TRY(co_await check_stamps_mounted(services, root));
  }
  co_return Status();
}

Task<Status> add_lake_stamp(const Services& services, replica::LakeSource& lake,
                            const replica::Leadership& order, std::vector<replica::BatchStamp>& stamps) {
  const auto registered = co_await lake.registered_end(order.path.path, order.bucket);
  // The offsets file is lost or corrupt. A repair replaces it, and needs a leader for that.
  if (registered.code() == ErrorCode::kUnknownServerError && registered.cause() != Cause::kMetastore)
    co_return co_await check_stamps_mounted(services, services.facts().remote->root());
  if (!registered.ok()) co_return registered.error();
  const model::Offset end = registered->value_or(replica::LakeEnd{model::Offset(0)}).offset;
  if (end == model::Offset(0)) co_return Status();
  const std::string root = STROM_CO_TRY(co_await remote_root_of(services, order.path));
  const auto text = STROM_CO_TRY(co_await services.facts().remote->read(
      services.loop(), lake_stamps_file(root, order.path, order.bucket)));
  const json::Sorted times = json::parse_or_null(text ? as_text(*text) : "");
  const auto time = times.find(fmt::to_string(end.value));
  if (time != times.end() && time->is_number_integer())
    stamps.push_back({end, model::Timestamp(time->get<int64_t>())});
  co_return Status();
}

}  // namespace

Task<Result<std::optional<model::Timestamp>>> stamp_time(TabletShard& shard, model::TableBucket bucket,
                                                         model::Offset end) {
  const auto found = STROM_CO_TRY(shard.replicas.find(bucket));
  if (found->state().loss_epoch < model::LeaderEpoch(0) || found->is_diskless()) co_return std::nullopt;
  auto time = co_await replica::commit_time_before(found->log(), end);
  // A corrupt log must not prevent the copy that saves its rows.
  if (!time.ok() && found->log().damaged_segments() > 0) co_return std::nullopt;
  co_return time;
}

Task<Status> store_lake_stamp(TabletShard& shard, model::TableBucket bucket, model::Offset end) {
  const auto found = shard.replicas.find(bucket);
  if (!found.ok() || !(*found)->is_leader() || (*found)->tiers().store() == nullptr) co_return Status();
  json::Sorted times;
  // The registered end keeps its stamp, because this commit may never happen.
  const std::array ends{(*found)->lake().end().value_or(end), end};
  for (const model::Offset offset : ends) {
    if (const auto time = STROM_CO_TRY(co_await stamp_time(shard, bucket, offset)))
      times[fmt::to_string(offset.value)] = time->value;
  }
  if (times.empty()) co_return Status();
  remote::LogStore& store = *(*found)->tiers().store();
  const std::string root = STROM_CO_TRY(co_await store.root_of((*found)->path()));
  const std::string text = json::print(times);
  co_return co_await store.files().write(store.loop(), lake_stamps_file(root, (*found)->path(), bucket),
                                         Buffer(text.begin(), text.end()));
}

Task<Result<std::vector<replica::BatchStamp>>> read_stamps(const Services& services,
                                                           replica::LakeSource& lake,
                                                           replica::Leadership order) {
  std::vector<replica::BatchStamp> stamps;
  STROM_CO_TRY(co_await add_snapshot_stamp(services, order, stamps));
  STROM_CO_TRY(co_await add_lake_stamp(services, lake, order, stamps));
  co_return stamps;
}

}  // namespace strom::server
