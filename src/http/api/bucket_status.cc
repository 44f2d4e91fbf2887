#include "http/api/bucket_status.h"

#include <set>

#include <fmt/ranges.h>

#include "rpc/bucket_messages.h"

namespace strom::http {

async::Task<Result<std::vector<BucketStatus>>> read_buckets(ApiCall& call, model::TablePath table,
                                                            std::optional<std::string> partition) {
  constexpr int32_t kBucketsPerRequest = 10'000;
  proto::GetBucketStatusRequest request;
  client::set_path(request.mutable_table(), table);
  if (partition) request.set_partition(*partition);
  request.set_limit(kBucketsPerRequest);
  request.set_with_leader_status(true);
  std::vector<BucketStatus> buckets;
  std::set<int32_t> unreachable;
  for (size_t total = 1; buckets.size() < total;) {
    request.set_offset(static_cast<int32_t>(buckets.size()));
    auto response = co_await call.session.call<rpc::ApiKey::kGetBucketStatus>(request, call.deadline);
    if (!response.ok()) {
      if (buckets.empty()) co_return std::move(response).error();
      call.missing.push_back(
          fmt::format("Only the first {} of {} buckets were read ({}); choose a partition.", buckets.size(),
                      total, response.error().message));
      break;
    }
    if (response->buckets().empty()) break;
    total = static_cast<size_t>(response->total());
    buckets.reserve(total);
    for (BucketStatus& bucket : *response->mutable_buckets()) buckets.push_back(std::move(bucket));
    unreachable.insert(response->unreachable_servers().begin(), response->unreachable_servers().end());
  }
  const auto unknown = std::ranges::count(buckets, false, &BucketStatus::has_leader_status);
  if (unknown > 0) {
    const std::string reason =
        unreachable.empty() ? "they have no active leader"
                            : fmt::format("no response from tablet server {}", fmt::join(unreachable, ", "));
    call.missing.push_back(fmt::format("No data for {} of {} buckets: {}.", unknown, buckets.size(), reason));
  }
  co_return buckets;
}

std::string_view bucket_state(const BucketStatus& bucket) {
  if (bucket.state() == "online") return "ok";
  return bucket.state() == "under_replicated" ? "under_replicated" : "leaderless";
}

Json placement_json(const BucketStatus& bucket) {
  return {{"partition", json_if(bucket.path().has_partition_name(), bucket.path().partition_name())},
          {"bucket", bucket.bucket().bucket_id()},
          {"state", bucket_state(bucket)},
          {"leader", json_if(bucket.has_leader() && bucket.leader() >= 0, bucket.leader())},
          {"replicas", number_array(bucket.replicas())},
          {"isr", number_array(bucket.isr())}};
}

model::TableBucket bucket_key(const BucketStatus& bucket) { return rpc::table_bucket(bucket.bucket()); }

int64_t first_offset(const proto::PbReplicaStatus& replica) {
  return replica.has_log_start_offset() ? replica.log_start_offset() : replica.local_start_offset();
}

}  // namespace strom::http
