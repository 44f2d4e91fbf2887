// GET /api/v1/tables/{database}/{table}/storage
#include "client/lake.h"
#include "http/api/bucket_status.h"
#include "http/api/routes.h"

namespace strom::http {

using async::Task;

namespace {

constexpr async::Duration kStepTimeout = std::chrono::seconds(1);

struct TierTotals {
  int64_t records = 0;
  int64_t expired_records = 0;
  int64_t local_log_bytes = 0;
  int64_t kv_bytes = 0;
  int64_t local_records = 0;
  int64_t remote_bytes = 0;
  int64_t remote_records = 0;
  int64_t backlog_bytes = 0;
  int64_t lake_lag = 0;
  bool lake_lag_known = true;  // a new leader loads its lake offset lazily
  std::optional<std::string> upload_error;

  void add(const proto::PbReplicaStatus& leader) {
    records += leader.high_watermark();
    expired_records += first_offset(leader);
    local_log_bytes += leader.local_log_bytes();
    kv_bytes += leader.kv_bytes();
    local_records += std::max<int64_t>(leader.high_watermark() - leader.local_start_offset(), 0);
    remote_bytes += leader.remote_log_bytes();
    remote_records += std::max<int64_t>(leader.remote_end_offset() - first_offset(leader), 0);
    backlog_bytes += leader.upload_backlog_bytes();
    lake_lag += leader.lake_pending_records();
    lake_lag_known = lake_lag_known && leader.has_lake_pending_records();
    if (leader.has_upload_error()) upload_error = leader.upload_error();
  }
};

Task<Result<client::LakeStatus>> read_lake_status(ApiCall& call, model::TablePath path) {
  const async::Deadline deadline = call.within(kStepTimeout);
  client::LakeClient lake(*STROM_CO_TRY(co_await call.session.connection(deadline)));
  auto status = STROM_CO_TRY(co_await lake.status(path, deadline));
  if (status.tables.empty()) co_return make_error(ErrorCode::kTableNotExist, "{} is not a lake table", path);
  co_return status;
}

struct TableLakeLag {
  std::optional<int64_t> records;
  std::optional<int64_t> age_ms;
};

Task<Result<TableLakeLag>> ask_lake_lag(ApiCall& call, model::TablePath path) {
  const async::Deadline deadline = call.within(kStepTimeout);
  client::LakeClient lake(*STROM_CO_TRY(co_await call.session.connection(deadline)));
  const auto lags = STROM_CO_TRY(co_await lake.lag(std::move(path), deadline));
  int64_t records = 0;
  Millis oldest{0};
  for (const auto& [bucket, lag] : lags) {
    records += lag.rows();
    oldest = std::max(oldest, lag.age);
  }
  co_return TableLakeLag{records, oldest.count()};
}

// Asks the leaders unless their status shows that there is no lag. Unknown while a bucket is missing.
Task<TableLakeLag> read_lake_lag(ApiCall& call, model::TablePath path, const TierTotals& totals) {
  if (!call.missing.empty()) co_return TableLakeLag();
  if (totals.lake_lag_known && totals.lake_lag == 0) co_return TableLakeLag{0, 0};
  const auto asked = co_await ask_lake_lag(call, std::move(path));
  if (asked.ok()) co_return *asked;
  call.missing.push_back(fmt::format("No lake lag time: {}.", asked.error().message));
  co_return totals.lake_lag_known ? TableLakeLag{totals.lake_lag, std::nullopt} : TableLakeLag();
}

Task<Json> lake_json(ApiCall& call, const model::TableInfo& table, const TierTotals& totals) {
  const TableLakeLag lag = co_await read_lake_lag(call, table.path, totals);
  const auto found = co_await read_lake_status(call, table.path);
  if (!found.ok()) call.missing.push_back(fmt::format("No lake tiering state: {}.", found.error().message));
  const client::LakeTableStatus lake = found.ok() ? found->tables.front() : client::LakeTableStatus();
  std::string error = lake.failures == 0 && !lake.unverified.empty() ? lake.unverified : lake.error;
  if (found.ok() && !found->worker_error.empty()) error = found->worker_error;
  int64_t records = 0;
  for (const auto& [bucket, end] : lake.offsets) records += end.value;
  const auto format = table.options.lake_format;
  co_return Json{{"format", format ? std::string(model::to_string(*format)) : lake.format},
                 {"location", json_if(!lake.location.empty(), lake.location)},
                 {"state", found.ok() ? model::to_string(lake.state) : "unknown"},
                 {"freshness_ms", table.options.lake_freshness.count()},
                 {"snapshot_id", int64_or_null(lake.snapshot_id)},
                 {"commit_time", time_json(lake.commit_time)},
                 {"bytes", lake.size ? Json(lake.size->bytes) : Json()},
                 {"rows", lake.size ? Json(std::to_string(lake.size->rows)) : Json()},
                 {"records", json_if(found.ok(), std::to_string(records))},
                 {"lag_records", int64_or_null(lag.records)},
                 {"lag_ms", or_null(lag.age_ms)},
                 {"worker", json_if(!lake.worker.empty(), lake.worker)},
                 {"failures", lake.failures},
                 {"last_error", json_if(!error.empty(), error)},
                 {"last_error_time", error == lake.error ? time_json(lake.error_time) : Json()}};
}

// One leader speaks for all, because the servers share the remote directory.
Task<std::optional<proto::PbRemoteStorageStatus>> read_remote_status(
    ApiCall& call, const std::vector<BucketStatus>& buckets) {
  const auto led = std::ranges::find(buckets, true, &BucketStatus::has_leader_status);
  if (led == buckets.end() || !call.describes_cluster()) co_return std::nullopt;
  proto::GetServerStatusRequest request;
  request.set_server_id(led->leader());
  const auto found = co_await call.session.call<rpc::ApiKey::kGetServerStatus>(std::move(request),
                                                                               call.within(kStepTimeout));
  if (found.ok()) co_return found->status().remote();
  call.missing.push_back(fmt::format("No remote storage state: {}.", found.error().message));
  co_return std::nullopt;
}

}  // namespace

ApiTask get_storage(ApiCall& call) {
  const auto table = STROM_CO_TRY(co_await call.table());
  const auto buckets = STROM_CO_TRY(co_await read_buckets(call, table.path, std::nullopt));
  TierTotals totals;
  for (const BucketStatus& bucket : buckets) totals.add(bucket.leader_status());
  Json lake;
  if (table.options.lake_enabled) lake = co_await lake_json(call, table, totals);
  const auto remote = co_await read_remote_status(call, buckets);
  if (remote && remote->has_error() && !totals.upload_error) totals.upload_error = remote->error();
  co_return Json{{"records", std::to_string(totals.records)},
                 {"expired_records", std::to_string(totals.expired_records)},
                 {"local",
                  {{"log_bytes", totals.local_log_bytes},
                   {"kv_bytes", totals.kv_bytes},
                   {"records", std::to_string(totals.local_records)}}},
                 {"remote",
                  {{"enabled", remote ? Json(remote->state() != "disabled") : Json()},
                   {"location", or_null(table.remote_data_dir)},
                   {"log_bytes", totals.remote_bytes},
                   {"records", std::to_string(totals.remote_records)},
                   {"backlog_bytes", totals.backlog_bytes},
                   {"last_error", or_null(totals.upload_error)}}},
                 {"lake", std::move(lake)},
                 {"missing", call.missing}};
}

}  // namespace strom::http
