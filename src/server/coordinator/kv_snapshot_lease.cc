// ACQUIRE_KV_SNAPSHOT_LEASE, RELEASE_KV_SNAPSHOT_LEASE, DROP_KV_SNAPSHOT_LEASE: a client reads snapshots,
// which stay as long.
#include "rpc/proto/snapshot.pb.h"
#include "rpc/typed.h"
#include "server/convert/names.h"
#include "server/coordinator/submit.h"
#include "server/core/handlers.h"

namespace strom::server {

using async::Task;
using model::BucketNumbers;

namespace {

BucketNumbers snapshots_of(const proto::AcquireKvSnapshotLeaseRequest& request) {
  BucketNumbers snapshots;
  for (const auto& table : request.snapshots_to_lease()) {
    for (const auto& entry : table.bucket_snapshots())
      snapshots[table_bucket(model::TableId(table.table_id()), entry)] = entry.snapshot_id();
  }
  return snapshots;
}

void write_missing(const BucketNumbers& missing, proto::AcquireKvSnapshotLeaseResponse& response) {
  for (const auto& [bucket, snapshot] : missing) {
    auto& table = rpc::table_entry(*response.mutable_unavailable_snapshots(), bucket.table);
    proto::PbKvSnapshotLeaseForBucket& entry = *table.add_bucket_snapshots();
    rpc::set_bucket(entry, bucket);
    entry.set_snapshot_id(snapshot);
  }
}

Task<Result<BucketNumbers>> acquire_at_home(coordinator::Remote& remote, std::string id,
                                            async::Duration duration, BucketNumbers snapshots) {
  for (const auto& [bucket, snapshot] : snapshots) STROM_CO_TRY(remote.check_has_snapshots(bucket.table));
  co_return co_await remote.leases().acquire(std::move(id), duration, std::move(snapshots));
}

Task<Result<proto::AcquireKvSnapshotLeaseResponse>> acquire(Services& services,
                                                            proto::AcquireKvSnapshotLeaseRequest request) {
  if (request.lease_duration_ms() < 0) {
    co_return make_error(ErrorCode::kUnknownServerError, "invalid lease duration: {} ms",
                         request.lease_duration_ms());
  }
  // Longer than anybody waits, and short enough to be counted in nanoseconds.
  const auto duration =
      std::chrono::milliseconds(std::min<int64_t>(request.lease_duration_ms(), INT64_MAX / 2'000'000));
  auto missing = STROM_CO_TRY(co_await on_coordinator(
      services,
      [id = request.lease_id(), duration, snapshots = snapshots_of(request)](coordinator::Remote& remote) {
        return acquire_at_home(remote, id, duration, snapshots);
      }));
  proto::AcquireKvSnapshotLeaseResponse response;
  write_missing(missing, response);
  co_return response;
}

Task<Status> release_at_home(coordinator::Remote& remote, std::string id,
                             std::vector<model::TableBucket> buckets) {
  for (const model::TableBucket& bucket : buckets) STROM_CO_TRY(remote.check_has_snapshots(bucket.table));
  co_return co_await remote.leases().release(std::move(id), std::move(buckets));
}

Task<Result<proto::ReleaseKvSnapshotLeaseResponse>> release(Services& services,
                                                            proto::ReleaseKvSnapshotLeaseRequest request) {
  std::vector<model::TableBucket> buckets;
  for (const auto& bucket : request.buckets_to_release()) buckets.push_back(table_bucket(bucket));
  STROM_CO_TRY(
      co_await on_coordinator(services, [id = request.lease_id(), buckets](coordinator::Remote& remote) {
        return release_at_home(remote, id, buckets);
      }));
  co_return proto::ReleaseKvSnapshotLeaseResponse();
}

Task<Result<proto::DropKvSnapshotLeaseResponse>> drop(Services& services, std::string id) {
  STROM_CO_TRY(co_await on_coordinator(
      services, [id](coordinator::Remote& remote) { return remote.leases().drop(id); }));
  co_return proto::DropKvSnapshotLeaseResponse();
}

}  // namespace

void serve_kv_snapshot_leases(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with<rpc::ApiKey::kAcquireKvSnapshotLease>(dispatcher, services, acquire);
  serve_with<rpc::ApiKey::kReleaseKvSnapshotLease>(dispatcher, services, release);
  rpc::serve<rpc::ApiKey::kDropKvSnapshotLease>(
      dispatcher, [&services](rpc::RequestContext, proto::DropKvSnapshotLeaseRequest request) {
        return drop(services, request.lease_id());
      });
}

}  // namespace strom::server
