#include "server/coordinator/control_client.h"

#include "rpc/proto/log.pb.h"
#include "rpc/proto/snapshot.pb.h"
#include "rpc/typed.h"
#include "server/convert/names.h"
#include "server/coordinator/control_requests.h"
#include "server/coordinator/split_update.h"

namespace strom::server {

using async::Task;
using model::TableBucket;

namespace {

template <class Request>
Request addressed(Request request, const coordinator::Receiver& to) {
  if (to.incarnation != model::kNoIncarnation) request.set_incarnation(to.incarnation.value);
  return request;
}

}  // namespace

Result<rpc::Channel*> RpcControlClient::channel(model::ServerId server) const {
  rpc::Channel* channel = channels_(server);
  if (channel == nullptr) return make_error(ErrorCode::kNetwork, "no connection to tablet server {}", server);
  return channel;
}

bool RpcControlClient::fits(size_t message_bytes) const {
  constexpr size_t kFrameHeaderAllowance = 64;
  return message_bytes + kFrameHeaderAllowance <= max_request_bytes_;
}

Task<Result<std::vector<std::pair<TableBucket, Error>>>> RpcControlClient::notify_leaders(
    coordinator::Receiver to, model::CoordinatorEpoch epoch,
    std::vector<coordinator::BucketLeadership> buckets, async::Deadline deadline) {
  auto request = addressed(notify_leaders_request(epoch, buckets), to);
  if (!fits(request.ByteSizeLong()) && buckets.size() > 1) {
    request = {};
    const auto middle = buckets.begin() + std::ssize(buckets) / 2;
    auto first = STROM_CO_TRY(co_await notify_leaders(to, epoch, {buckets.begin(), middle}, deadline));
    const auto second = STROM_CO_TRY(co_await notify_leaders(to, epoch, {middle, buckets.end()}, deadline));
    first.insert(first.end(), second.begin(), second.end());
    co_return first;
  }
  rpc::Channel* server = STROM_CO_TRY(channel(to.server));
  auto response = STROM_CO_TRY(
      co_await rpc::call<rpc::ApiKey::kNotifyLeaderAndIsr>(*server, std::move(request), deadline));
  std::vector<std::pair<TableBucket, Error>> refused;
  for (const auto& answer : response.notify_buckets_leader_resp()) {
    if (!answer.has_error_code()) continue;
    refused.emplace_back(table_bucket(answer.table_bucket()),
                         Error{static_cast<ErrorCode>(answer.error_code()), answer.error_message()});
  }
  co_return refused;
}

Task<Status> RpcControlClient::update_metadata(
    coordinator::Receiver to, model::CoordinatorEpoch epoch,
    std::map<model::ServerId, model::TabletServerRegistration> live_servers,
    coordinator::MetadataUpdate update, async::Deadline deadline) {
  auto request = addressed(update_metadata_request(epoch, coordinator_, live_servers, update), to);
  if (auto second = fits(request.ByteSizeLong()) ? std::nullopt : split_off_second_half(update)) {
    request = {};
    STROM_CO_TRY(co_await update_metadata(to, epoch, live_servers, std::move(update), deadline));
    co_return co_await update_metadata(to, epoch, std::move(live_servers), *std::move(second), deadline);
  }
  rpc::Channel* server = STROM_CO_TRY(channel(to.server));
  STROM_CO_TRY(co_await rpc::call<rpc::ApiKey::kUpdateMetadata>(*server, std::move(request), deadline));
  co_return Status();
}

Task<Result<std::vector<TableBucket>>> RpcControlClient::stop_replicas(
    coordinator::Receiver to, model::CoordinatorEpoch epoch, std::vector<coordinator::ReplicaStop> replicas,
    async::Deadline deadline) {
  rpc::Channel* server = STROM_CO_TRY(channel(to.server));
  auto response = STROM_CO_TRY(co_await rpc::call<rpc::ApiKey::kStopReplica>(
      *server, addressed(stop_replicas_request(epoch, replicas), to), deadline));
  std::vector<TableBucket> stopped;
  for (const auto& answer : response.stop_replicas_resp()) {
    // In a newer epoch the server has the replica again: there is nothing left to stop.
    const bool is_outdated = static_cast<ErrorCode>(answer.error_code()) == ErrorCode::kFencedLeaderEpoch;
    if (!answer.has_error_code() || is_outdated) stopped.push_back(table_bucket(answer.table_bucket()));
  }
  co_return stopped;
}

// Sends three requests for each table or partition, as a follower would: for the end of the log, the offset
// up to which it is known to be committed, and its leader epoch.
Task<Result<coordinator::LogEnds>> RpcControlClient::log_ends(coordinator::Receiver to,
                                                              std::vector<TableBucket> buckets,
                                                              async::Deadline deadline) {
  constexpr int32_t kLatest = 1;
  constexpr int32_t kKnownCommitted = 1000;
  rpc::Channel* server = STROM_CO_TRY(channel(to.server));
  std::map<std::pair<model::TableId, std::optional<model::PartitionId>>, proto::ListOffsetsRequest> requests;
  for (const TableBucket& bucket : buckets)
    requests[{bucket.table, bucket.partition}].add_bucket_id(bucket.bucket.value);
  coordinator::LogEnds ends;
  for (auto& [place, request] : requests) {
    const auto [table, partition] = place;
    request.set_follower_server_id(to.server.value);
    request.set_table_id(table.value);
    if (partition) request.set_partition_id(partition->value);
    coordinator::LogEnds found;
    for (const int32_t type :
         {kLatest, kKnownCommitted, static_cast<int32_t>(coordinator::LogQuestion::kLeaderEpoch)}) {
      request.set_offset_type(type);
      const auto response = co_await rpc::call<rpc::ApiKey::kListOffsets>(*server, request, deadline);
      // With many tables, the next round goes on after those that have been elected.
      if (!response.ok()) co_return ends;
      for (const auto& answer : response->buckets_resp()) {
        const TableBucket bucket{table, partition, model::BucketId(answer.bucket_id())};
        if (!answer.has_offset() || (type != kLatest && !found.contains(bucket))) continue;
        if (type == kLatest) {
          found[bucket] = {model::Offset(answer.offset()), answer.has_error_code()};
        } else if (type == kKnownCommitted) {
          found[bucket].committed = model::Offset(answer.offset());
        } else {
          found[bucket].epoch = model::LeaderEpoch(static_cast<int32_t>(answer.offset()));
        }
      }
    }
    ends.merge(found);
  }
  co_return ends;
}

Task<Result<int64_t>> RpcControlClient::ask_log(model::ServerId server, TableBucket bucket,
                                                coordinator::LogQuestion question, model::Offset argument,
                                                async::Deadline deadline) {
  rpc::Channel* to = STROM_CO_TRY(channel(server));
  proto::ListOffsetsRequest request;
  request.set_follower_server_id(server.value);
  request.set_offset_type(static_cast<int32_t>(question));
  request.set_table_id(bucket.table.value);
  if (bucket.partition) request.set_partition_id(bucket.partition->value);
  request.add_bucket_id(bucket.bucket.value);
  request.set_starttimestamp(argument.value);
  const auto response =
      STROM_CO_TRY(co_await rpc::call<rpc::ApiKey::kListOffsets>(*to, std::move(request), deadline));
  if (response.buckets_resp_size() == 1 && response.buckets_resp(0).has_offset())
    co_return response.buckets_resp(0).offset();
  co_return make_error(ErrorCode::kStorage, "server {} cannot read its log of bucket {}", server, bucket);
}

Task<Status> RpcControlClient::notify_snapshot(coordinator::Receiver to, model::CoordinatorEpoch epoch,
                                               TableBucket bucket, model::Offset min_retained,
                                               async::Deadline deadline) {
  rpc::Channel* server = STROM_CO_TRY(channel(to.server));
  proto::NotifyKvSnapshotOffsetRequest request;
  rpc::set_table_bucket(request, bucket);
  request.set_coordinator_epoch(epoch.value);
  request.set_min_retain_offset(min_retained.value);
  STROM_CO_TRY(
      co_await rpc::call<rpc::ApiKey::kNotifyKvSnapshotOffset>(*server, std::move(request), deadline));
  co_return Status();
}

}  // namespace strom::server
