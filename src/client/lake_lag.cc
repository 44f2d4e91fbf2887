// LakeClient::lag(): GET_TABLE_STATS to the leaders of all buckets of a table.
#include "client/ask_leaders.h"
#include "client/call.h"
#include "client/lake.h"
#include "rpc/proto/scan.pb.h"

namespace strom::client {

using async::Deadline;
using async::Task;

namespace {

using LakeLags = std::map<model::TableBucket, BucketLakeLag>;

// ask_leaders() handles retries but returns only one number per bucket, so the results go into `lags`.
Task<Result<std::vector<BucketNumber>>> ask_lake_lag(Channel channel,
                                                     std::shared_ptr<const Placement> placement,
                                                     std::vector<model::BucketId> buckets,
                                                     std::shared_ptr<LakeLags> lags, Deadline deadline) {
  proto::GetTableStatsRequest request;
  request.set_lake_lag(true);
  request.set_table_id(placement->table.value);
  for (const model::BucketId bucket : buckets) {
    auto* asked = request.add_buckets_req();
    asked->set_bucket_id(bucket.value);
    if (placement->partition) asked->set_partition_id(placement->partition->value);
  }
  const auto response =
      STROM_CO_TRY(co_await rpc::call<rpc::ApiKey::kGetTableStats>(*channel, std::move(request), deadline));
  std::vector<BucketNumber> outcomes;
  for (const auto& entry : response.buckets_resp()) {
    const model::BucketId bucket(entry.bucket_id());
    if (entry.has_error_code()) {
      outcomes.push_back({bucket, Error{ErrorCode(entry.error_code()), entry.error_message()}});
      continue;
    }
    if (!entry.has_lake_end_offset())
      co_return make_error(ErrorCode::kUnsupportedVersion, "this server does not report the lake lag");
    (*lags)[{placement->table, placement->partition, bucket}] = {model::Offset(entry.lake_end_offset()),
                                                                 model::Offset(entry.lake_target_offset()),
                                                                 Millis(entry.lake_lag_ms())};
    outcomes.push_back({bucket, std::nullopt});
  }
  co_return outcomes;
}

}  // namespace

Task<Result<LakeLags>> LakeClient::lag(model::TablePath path, Deadline deadline) {
  Admin admin(connection_);
  const model::TableInfo table = STROM_CO_TRY(co_await admin.table(path, deadline));
  std::vector<model::PhysicalTablePath> parts;
  if (table.is_partitioned()) {
    const auto partitions = STROM_CO_TRY(co_await admin.list_all_partitions(path, deadline));
    for (const PartitionInfo& info : partitions) parts.push_back({path, info.partition.name()});
  } else {
    parts.push_back({path, std::nullopt});
  }
  auto lags = std::make_shared<LakeLags>();
  const AskBuckets ask = [lags](Channel channel, std::shared_ptr<const Placement> placement,
                                std::vector<model::BucketId> buckets, Deadline until) {
    return ask_lake_lag(std::move(channel), std::move(placement), std::move(buckets), lags, until);
  };
  for (const model::PhysicalTablePath& part : parts) {
    const auto asked = co_await ask_leaders(connection_, part, ask, deadline);
    if (!asked.ok() && asked.code() != ErrorCode::kPartitionNotExists) co_return asked.error();
  }
  co_return std::move(*lags);
}

}  // namespace strom::client
