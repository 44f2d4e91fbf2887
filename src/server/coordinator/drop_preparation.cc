#include "server/coordinator/drop_preparation.h"

#include <algorithm>

#include "async/join.h"
#include "coordinator/dropped/plan.h"
#include "coordinator/wal/rules.h"
#include "rpc/proto/backup.pb.h"
#include "rpc/proto/status.pb.h"
#include "rpc/typed.h"
#include "server/convert/names.h"

namespace strom::server {

using async::Task;
using coordinator::BucketState;
using model::ServerId;
using model::TableBucket;

namespace {

constexpr async::Duration kDropRequestTimeout = std::chrono::seconds(2);
constexpr async::Duration kDropUploadTimeout = std::chrono::seconds(10);
constexpr async::Duration kDropUploadPoll = std::chrono::milliseconds(50);
constexpr Millis kDropSealDuration = std::chrono::seconds(30);
// The rest of the seal is left for the commit to the metadata store.
constexpr Millis kDropSealUsableFor = std::chrono::seconds(20);
constexpr size_t kDropBucketsPerRequest = 5000;

}  // namespace

Task<Result<DropPreparation::Sizes>> DropPreparation::measure_on(ServerId server,
                                                                 std::vector<TableBucket> buckets) {
  const async::Deadline deadline = scope_.deadline_after(kDropRequestTimeout);
  Sizes sizes;
  for (size_t first = 0; first < buckets.size(); first += kDropBucketsPerRequest) {
    proto::GetReplicaStatusRequest request;
    for (size_t i = first; i < std::min(buckets.size(), first + kDropBucketsPerRequest); ++i)
      write(buckets[i], *request.add_buckets());
    const auto response = STROM_CO_TRY(
        co_await rpc::call<rpc::ApiKey::kGetReplicaStatus>(channels_(server), std::move(request), deadline));
    for (const proto::PbReplicaStatus& replica : response.replicas()) {
      sizes.local += replica.local_log_bytes() + replica.kv_bytes();
      sizes.remote += replica.remote_log_bytes();
      if (replica.has_rows() && replica.role() == "leader")
        sizes.rows[table_bucket(replica.bucket())] = replica.rows();
    }
  }
  co_return sizes;
}

Task<void> DropPreparation::measure(coordinator::KeepDropped& keep) {
  const coordinator::State& state = coordinator_.state();
  const coordinator::TableState* table = state.find_table(table_);
  if (table == nullptr) co_return;
  Buckets replicas;
  Sizes total;
  size_t buckets = 0;
  coordinator::each_bucket_of(*table, [&](const TableBucket& name, const BucketState& bucket) {
    if (!drops(name)) return;
    ++buckets;
    if (!bucket.snapshots.empty()) total.remote += static_cast<int64_t>(bucket.snapshots.back().bytes);
    for (const ServerId server : bucket.replicas) {
      if (state.is_reachable(server)) replicas[server].push_back(name);
    }
  });
  std::vector<Task<Result<Sizes>>> calls;
  calls.reserve(replicas.size());
  for (auto& [server, of_server] : replicas) calls.push_back(measure_on(server, std::move(of_server)));
  bool is_known = buckets == 0;
  for (const Result<Sizes>& sizes : co_await async::when_all(scope_.loop(), std::move(calls))) {
    if (!sizes.ok()) continue;
    is_known = true;
    total.local += sizes->local;
    total.remote += sizes->remote;
    total.rows.insert(sizes->rows.begin(), sizes->rows.end());
  }
  if (total.rows.size() == buckets) {
    keep.rows = 0;
    for (const auto& [bucket, rows] : total.rows) keep.rows += rows;
  }
  if (!is_known) co_return;
  keep.local_bytes = total.local;
  keep.remote_bytes = total.remote;
}

DropPreparation::Buckets DropPreparation::unsealed() const {
  Buckets found;
  const coordinator::TableState* table = coordinator_.state().find_table(table_);
  if (table == nullptr || (!seals_any_table_ && !coordinator::needs_drop_seal(coordinator_.state(), *table)))
    return found;
  coordinator::each_bucket_of(*table, [&](const TableBucket& name, const BucketState& bucket) {
    if (!drops(name)) return;
    const model::LeaderAndIsr& now = bucket.leadership;
    const auto sealed = sealed_.find(name);
    if (sealed != sealed_.end() && sealed->second == now.leader_epoch) return;
    found[coordinator_.state().is_reachable(now.leader) ? now.leader : model::kNoServer].push_back(name);
  });
  return found;
}

Task<Status> DropPreparation::seal_on(ServerId server, std::vector<TableBucket> buckets, Millis duration) {
  proto::BackupFlushRequest request;
  request.set_seal_ms(duration.count());
  if (stored_seal_ != 0) request.set_stored_seal(stored_seal_);
  for (const TableBucket& bucket : buckets) write(bucket, *request.add_buckets()->mutable_bucket());
  const auto response = STROM_CO_TRY(co_await rpc::call<rpc::ApiKey::kBackupFlush>(
      channels_(server), std::move(request), scope_.deadline_after(kDropRequestTimeout)));
  for (const proto::PbBackupBucket& entry : response.buckets()) {
    const TableBucket name = table_bucket(entry.bucket());
    const auto place = coordinator_.state().find_bucket(name);
    if (!place || !entry.has_sealed_in_epoch()) continue;
    ends_[name] = model::Offset(entry.target());
    // A diskless bucket loses its write-ahead tail, so all its rows must be in the remote log.
    if (!coordinator::is_diskless(*place->table) ||
        place->bucket->leadership.wal.consolidated.value >= entry.target())
      sealed_[name] = model::LeaderEpoch(entry.sealed_in_epoch());
  }
  co_return Status();
}

Task<void> DropPreparation::seal(Buckets buckets, Millis duration) {
  std::vector<Task<Status>> calls;
  for (auto& [server, of_server] : buckets) {
    if (server != model::kNoServer) calls.push_back(seal_on(server, std::move(of_server), duration));
  }
  (void)co_await async::when_all(scope_.loop(), std::move(calls));  // Their buckets stay unsealed.
}

Task<void> DropPreparation::run(coordinator::KeepDropped& keep) {
  keep.seal.valid_until = home_.now() + kDropSealUsableFor.count();
  const coordinator::TableState* table = coordinator_.state().find_table(table_);
  if (table != nullptr && coordinator::needs_drop_seal(coordinator_.state(), *table)) co_await seal_all();
  keep.seal.leaders = sealed_;
  co_await measure(keep);
}

Task<std::optional<coordinator::PartitionSeal>> DropPreparation::confirm_seal(int64_t stored) {
  seals_any_table_ = true;
  stored_seal_ = stored;
  co_await seal_all();
  coordinator::PartitionSeal confirmed;
  confirmed.leaders = sealed_;
  confirmed.valid_until = model::Timestamp(INT64_MAX);
  co_return unsealed().empty() ? std::optional(std::move(confirmed)) : std::nullopt;
}

Task<void> DropPreparation::seal_all() {
  const async::Instant limit = scope_.loop().now() + kDropUploadTimeout;
  for (Buckets open = unsealed(); !open.empty() && scope_.loop().now() < limit && !scope_.stopping();
       open = unsealed()) {
    co_await seal(std::move(open), kDropSealDuration);
    if (!unsealed().empty()) co_await async::sleep_for(scope_.loop(), kDropUploadPoll, &scope_.stop_source());
  }
}

Task<bool> DropPreparation::seal_within(model::LakeOffsets tiered) {
  seals_any_table_ = true;
  co_await seal(unsealed(), kDropSealDuration);
  const auto is_tiered = [&](const auto& end) {
    return end.second <= (tiered.contains(end.first) ? tiered.at(end.first) : model::Offset(0));
  };
  co_return unsealed().empty() && std::ranges::all_of(ends_, is_tiered);
}

Task<void> DropPreparation::undo() {
  sealed_.clear();
  return seal(unsealed(), Millis(0));
}

}  // namespace strom::server
