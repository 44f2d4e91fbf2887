#include "client/election.h"

#include "client/call.h"
#include "rpc/bucket_messages.h"
#include "rpc/proto/log.pb.h"
#include "rpc/proto/replication.pb.h"

namespace strom::client {

async::Task<Result<Election>> elect(Connection& connection, model::TableBucket bucket, ElectLeader options,
                                    async::Deadline deadline) {
  proto::ElectLeaderRequest request;
  rpc::set_table_bucket(*request.mutable_table_bucket(), bucket);
  if (options.leader) request.set_leader(options.leader->value);
  request.set_accept_loss(options.accept_loss);
  const auto response = STROM_CO_TRY(co_await ask_coordinator<rpc::ApiKey::kElectLeader>(
      connection, std::move(request), Repeat::kAlways, deadline));
  Election election{.leader = model::ServerId(response.leader()),
                    .recorded_start = model::Offset(response.recorded_start()),
                    .recorded_exactly = response.recorded_exactly()};
  if (response.has_recorded_end()) election.recorded_end = model::Offset(response.recorded_end());
  co_return election;
}

async::Task<Result<Elections>> elect_without(Connection& connection, std::vector<model::ServerId> servers,
                                             async::Deadline deadline) {
  proto::ElectLeaderRequest request;
  rpc::set_table_bucket(*request.mutable_table_bucket(),
                        {model::TableId(-1), std::nullopt, model::BucketId(0)});
  request.set_accept_loss(true);
  for (const model::ServerId server : servers) request.add_without_servers(server.value);
  const auto response = STROM_CO_TRY(co_await ask_coordinator<rpc::ApiKey::kElectLeader>(
      connection, std::move(request), Repeat::kAlways, deadline));
  co_return Elections{response.elected_buckets(), response.waiting_buckets()};
}

async::Task<Result<model::Offset>> leader_offset(Connection& connection, model::PhysicalTablePath path,
                                                 model::BucketId bucket, LeaderOffset which,
                                                 async::Deadline deadline) {
  connection.metadata().forget(path);
  const auto placement = STROM_CO_TRY(co_await connection.metadata().placement(path, deadline));
  const auto leader = placement->leader(bucket);
  if (!leader)
    co_return make_error(ErrorCode::kLeaderNotAvailable, "bucket {} of {} has no leader", bucket, path);
  const Channel channel = STROM_CO_TRY(co_await connection.metadata().server(*leader, deadline));
  proto::ListOffsetsRequest request;
  request.set_follower_server_id(model::kNoServer.value);
  request.set_table_id(placement->table.value);
  if (placement->partition) request.set_partition_id(placement->partition->value);
  request.set_routing_bucket_count(placement->bucket_count());
  request.add_bucket_id(bucket.value);
  request.set_offset_type(static_cast<int32_t>(which));
  const auto response =
      STROM_CO_TRY(co_await rpc::call<rpc::ApiKey::kListOffsets>(*channel, std::move(request), deadline));
  if (response.buckets_resp_size() != 1)
    co_return make_error(ErrorCode::kNetwork, "the response is missing bucket {} of {}", bucket, path);
  const auto& answer = response.buckets_resp(0);
  if (answer.has_error_code()) co_return Error{ErrorCode(answer.error_code()), answer.error_message()};
  co_return model::Offset(answer.offset());
}

}  // namespace strom::client
