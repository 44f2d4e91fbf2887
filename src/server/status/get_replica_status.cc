// STROM_GET_REPLICA_STATUS: offsets and sizes of this server's replicas, one by one or summed by table.
#include "rpc/proto/status.pb.h"
#include "server/convert/names.h"
#include "server/core/handlers.h"
#include "server/stall/stall_monitor.h"
#include "server/status/cluster_view.h"
#include "server/status/replica_readiness.h"
#include "server/status/sample.h"

namespace strom::server {

namespace {

using ReplicaStatuses = std::vector<proto::PbReplicaStatus>;

void write_replica_status(const ReplicaSample& replica, proto::PbReplicaStatus& status) {
  status.set_role(replica.leader ? "leader" : "follower");
  if (replica.log_start) status.set_log_start_offset(replica.log_start->value);
  status.set_local_start_offset(replica.local_start.value);
  status.set_high_watermark(replica.high_watermark.value);
  if (replica.readable_end < replica.high_watermark)
    status.set_last_stable_offset(replica.readable_end.value);
  status.set_log_end_offset(replica.log_end.value);
  status.set_local_log_bytes(replica.log_bytes);
  status.set_local_segments(replica.segments);
  if (replica.kv_bytes) status.set_kv_bytes(*replica.kv_bytes);
  if (replica.rows) status.set_rows(*replica.rows);
  if (replica.has_transactions) status.set_has_transactions(true);
  if (replica.last_write != model::kNoTimestamp) status.set_last_write_ms(replica.last_write.value);
  status.set_bytes_in(replica.writes.bytes);
  status.set_rows_in(replica.writes.rows);
  if (replica.standby_offset) status.set_standby_offset(replica.standby_offset->value);
  if (!replica.leader) return;
  if (replica.log_start) status.set_remote_log_bytes(static_cast<int64_t>(replica.remote.remote_bytes));
  if (replica.remote.remote_end) status.set_remote_end_offset(replica.remote.remote_end->value);
  status.set_upload_backlog_bytes(static_cast<int64_t>(replica.remote.backlog_bytes));
  if (!replica.remote.last_error.empty()) status.set_upload_error(replica.remote.last_error);
  if (!replica.lake_end) return;
  status.set_lake_end_offset(replica.lake_end->value);
  status.set_lake_pending_records(replica.lake_pending());
}

Result<ReplicaStatuses> replica_statuses(const TabletShard& shard,
                                         const std::vector<model::TableBucket>& buckets,
                                         model::Timestamp now) {
  ReplicaStatuses statuses;
  statuses.reserve(buckets.size());
  for (const model::TableBucket& bucket : buckets) {
    const auto online = shard.replicas.replicas().find(bucket);
    const auto offline = shard.replicas.offline().find(bucket);
    if (online != shard.replicas.replicas().end()) {
      write_replica_status(sample_replica(*online->second, now), statuses.emplace_back());
    } else if (offline != shard.replicas.offline().end()) {
      statuses.emplace_back().set_role("offline");
      statuses.back().set_offline_reason(offline->second.message);
    } else {
      continue;
    }
    write(bucket, *statuses.back().mutable_bucket());
  }
  return statuses;
}

void write_table_usage(model::TableId id, const TableSample& table, proto::PbTableUsage& usage) {
  const LeaderTotals& totals = table.totals;
  usage.set_table_id(id.value);
  usage.set_leaders(totals.leaders);
  usage.set_rows(totals.rows);
  if (totals.has_transactions) usage.set_has_transactions(true);
  usage.set_local_log_bytes(totals.log_bytes);
  usage.set_remote_log_bytes(totals.remote_bytes);
  usage.set_kv_bytes(totals.kv_bytes);
  usage.set_upload_backlog_bytes(totals.backlog_bytes);
  if (!totals.upload_error.empty()) usage.set_upload_error(totals.upload_error);
  if (table.has_lake) usage.set_lake_pending_records(totals.lake_pending);
  usage.set_max_bucket_bytes(totals.max_bucket_bytes);
  usage.set_max_bucket_rows(totals.max_bucket_rows);
  usage.set_bytes_in(table.traffic.writes.bytes);
  usage.set_rows_in(table.traffic.writes.rows);
  usage.set_bytes_out(table.traffic.bytes_out);
  usage.set_rows_out(table.traffic.rows_out);
  if (table.has_primary_key) usage.set_misrouted_keys(table.traffic.misrouted_keys);
  if (table.traffic.misrouted_lookups > 0) usage.set_misrouted_lookups(table.traffic.misrouted_lookups);
}

async::Task<Result<proto::GetReplicaStatusResponse>> get_replica_status(
    Services& services, rpc::RequestContext context, proto::GetReplicaStatusRequest request) {
  if (request.buckets_size() > kMaxStatusPage) {
    co_return make_error(ErrorCode::kInvalidConfig, "the request names {} buckets, the limit is {}; split it",
                         request.buckets_size(), kMaxStatusPage);
  }
  std::map<size_t, std::vector<model::TableBucket>> by_shard;
  for (const proto::PbTableBucket& named : request.buckets()) {
    const model::TableBucket bucket = table_bucket(named);
    by_shard[services.owner(bucket)].push_back(bucket);
  }
  proto::GetReplicaStatusResponse response;
  if (request.readiness()) {
    proto::PbServerReadiness readiness =
        STROM_CO_TRY(co_await report_readiness(services, std::move(by_shard)));
    if (request.has_poll() && context.connection->session.internal) {
      const auto answer = [poll = request.poll()](Home& home) -> Result<proto::PbFindings> {
        return home.stalls != nullptr ? home.stalls->answer(poll) : proto::PbFindings();
      };
      proto::PbFindings findings = STROM_CO_TRY(co_await services.home(answer));
      *readiness.mutable_findings() = std::move(findings);
    }
    *response.mutable_readiness() = std::move(readiness);
    co_return response;
  }
  for (auto& [shard, buckets] : by_shard) {
    auto read = [buckets = std::move(buckets), now = services.now()](TabletShard& tablet) {
      return replica_statuses(tablet, buckets, now);
    };
    ReplicaStatuses statuses =
        STROM_CO_TRY(co_await services.tablet(shard, std::move(read), Services::stopping));
    for (proto::PbReplicaStatus& status : statuses) *response.add_replicas() = std::move(status);
  }
  if (!request.table_usage()) co_return response;
  const ServerTotals sample = STROM_CO_TRY(co_await sample_totals(services));
  for (const auto& [id, table] : sample.tables) write_table_usage(id, table, *response.add_tables());
  co_return response;
}

}  // namespace

void serve_get_replica_status(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with<rpc::ApiKey::kGetReplicaStatus>(dispatcher, services, get_replica_status);
}

}  // namespace strom::server
