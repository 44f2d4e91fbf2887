// GET /api/v1/tables/{database}/{table}/partitions
#include "http/api/bucket_status.h"
#include "http/api/routes.h"

namespace strom::http {

namespace {

struct PartitionUsage {
  int32_t leaders = 0;
  int64_t rows = 0;
  int64_t bytes = 0;
};
using PartitionUsages = std::map<model::PartitionId, PartitionUsage>;

async::Task<PartitionUsages> read_partition_usages(ApiCall& call, model::TablePath table) {
  PartitionUsages usages;
  const auto buckets = co_await read_buckets(call, std::move(table), std::nullopt);
  if (!buckets.ok()) {
    call.missing.push_back(fmt::format("No rows and sizes: {}.", buckets.error().message));
    co_return usages;
  }
  for (const BucketStatus& bucket : *buckets) {
    const proto::PbReplicaStatus& leader = bucket.leader_status();
    if (!leader.has_rows()) continue;
    PartitionUsage& usage = usages[model::PartitionId(bucket.bucket().partition_id())];
    ++usage.leaders;
    usage.rows += leader.rows();
    usage.bytes += leader.local_log_bytes() + leader.kv_bytes();
  }
  co_return usages;
}

}  // namespace

ApiTask list_partitions(ApiCall& call) {
  const Page page = STROM_CO_TRY(call.page());
  const bool with_usage = STROM_CO_TRY(call.choice("usage", {"false", "true"})) == "true";
  const auto table = STROM_CO_TRY(co_await call.table());
  std::vector<client::PartitionInfo> partitions;
  if (table.is_partitioned()) partitions = STROM_CO_TRY(co_await call.partitions(table.path));
  const std::string search = to_lower(call.text("search").value_or(""));
  std::erase_if(partitions,
                [&](const auto& info) { return !to_lower(info.partition.name()).contains(search); });
  PartitionUsages usages;
  if (with_usage && !partitions.empty()) usages = co_await read_partition_usages(call, table.path);
  Json body = page.describe(partitions.size());
  body["missing"] = call.missing;
  Json& list = body["partitions"] = Json::array();
  for (const client::PartitionInfo& info : page.of(partitions)) {
    const int32_t bucket_count = info.bucket_count.value_or(table.bucket_count);
    const PartitionUsage& usage = usages[info.id];
    const bool complete = usage.leaders == bucket_count;  // A sum that lacks a bucket would mislead.
    list.push_back({{"id", std::to_string(info.id.value)},
                    {"name", info.partition.name()},
                    {"values", info.partition.values},
                    {"bucket_count", bucket_count},
                    {"rows", json_if(complete, std::to_string(usage.rows))},
                    {"size_bytes", json_if(complete, usage.bytes)}});
  }
  co_return body;
}

}  // namespace strom::http
