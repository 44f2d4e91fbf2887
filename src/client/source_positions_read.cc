// Reads source positions from the leaders, and has the in-sync replicas fsync them.
#include "async/join.h"
#include "client/attempt_failures.h"
#include "client/bucket_positions.h"
#include "client/connection.h"
#include "rpc/proto/source_positions.pb.h"
#include "rpc/typed.h"

namespace strom::client {

using async::Deadline;
using async::Task;

namespace {

constexpr int32_t kPositionBucketsPerRound = 1000;

struct PositionsQuery {
  SourceTarget target;
  PositionDurability durability = PositionDurability::kReplicated;
  std::optional<model::BucketId> bucket = std::nullopt;  // absent for all buckets
};

using PositionRequests = std::map<model::ServerId, proto::SourcePositionsRequest>;
using PositionResponse = Result<proto::SourcePositionsResponse>;

Task<PositionResponse> ask_for_positions(Connection& connection, model::ServerId server,
                                         proto::SourcePositionsRequest request, Deadline deadline) {
  const Channel channel = STROM_CO_TRY(co_await connection.metadata().server(server, deadline));
  if (request.has_partition_id() &&
      STROM_CO_TRY(channel->highest_version(rpc::ApiKey::kSourcePositions)) < 1) {
    co_return make_error(ErrorCode::kUnsupportedVersion,
                         "server {} keeps no source positions for partitions; upgrade it", server);
  }
  co_return co_await rpc::call<rpc::ApiKey::kSourcePositions>(*channel, std::move(request), deadline);
}

// The responses are in the order of the requests.
Task<std::vector<PositionResponse>> ask_all_for_positions(Connection& connection, const TablePositions& of,
                                                          PositionRequests requests, Deadline deadline) {
  std::vector<Task<PositionResponse>> calls;
  for (auto& [server, request] : requests) {
    request.set_table_id(of.table.value);
    if (of.partition) request.set_partition_id(of.partition->value);
    request.set_timeout_ms(static_cast<int32_t>(connection.server_timeout().count()));
    calls.push_back(ask_for_positions(connection, server, std::move(request), connection.attempt(deadline)));
  }
  return async::when_all(connection.loop(), std::move(calls));
}

BucketSources positions_from(const proto::PbBucketPositions& message) {
  BucketSources bucket{.log_end = model::Offset(message.log_end()),
                       .source_end = model::Offset(message.source_end()),
                       .known_from = model::Offset(message.known_from()),
                       .loss_epoch = model::LeaderEpoch(message.loss_epoch()),
                       .client_end = model::Offset(message.client_end())};
  for (const proto::PbSourcePosition& source : message.sources())
    bucket.positions.emplace(source.source_id(), source.position());
  return bucket;
}

// A replica in another epoch refuses the fsync, which also exposes a leader that was replaced.
Task<Status> read_position_round(Connection& connection, PositionRequests reads,
                                 PositionDurability durability, TablePositions& into, Deadline deadline) {
  std::vector<PositionResponse> responses = co_await ask_all_for_positions(connection, into, reads, deadline);
  PositionRequests fsyncs;
  size_t next = 0;
  for (const auto& [leader, request] : reads) {
    const proto::SourcePositionsResponse response = STROM_CO_TRY(std::move(responses[next++]));
    if (response.buckets_size() != request.read_buckets_size()) {
      co_return make_error(ErrorCode::kUnknownServerError,
                           "server {} returned the positions of {} buckets, expected {}", leader,
                           response.buckets_size(), request.read_buckets_size());
    }
    for (int i = 0; i < response.buckets_size(); ++i) {
      const proto::PbBucketPositions& bucket = response.buckets(i);
      into.buckets[static_cast<size_t>(request.read_buckets(i))] = positions_from(bucket);
      if (durability != PositionDurability::kFsynced) continue;
      for (const int32_t replica : bucket.isr()) {
        proto::PbBucketFsync& entry = *fsyncs[model::ServerId(replica)].add_fsync_buckets();
        entry.set_bucket_id(request.read_buckets(i));
        entry.set_leader_epoch(bucket.leader_epoch());
        entry.set_log_end(bucket.log_end());
      }
    }
  }
  for (PositionResponse& synced :
       co_await ask_all_for_positions(connection, into, std::move(fsyncs), deadline))
    STROM_CO_TRY(std::move(synced));
  co_return Status();
}

Task<Result<TablePositions>> try_position_query(Connection& connection, PositionsQuery query,
                                                Deadline deadline) {
  const SourceTarget& target = query.target;
  const auto placement = STROM_CO_TRY(co_await connection.placement(target.path, target.table, deadline));
  STROM_CO_TRY(target.check(*placement));
  TablePositions positions{target.table, std::vector<BucketSources>(placement->leaders.size()),
                           target.partition};
  const int32_t end = query.bucket ? query.bucket->value + 1 : placement->bucket_count();
  PositionRequests reads;
  for (int32_t bucket = query.bucket ? query.bucket->value : 0; bucket < end; ++bucket) {
    const auto leader = placement->leader(model::BucketId(bucket));
    if (!leader)
      co_return make_error(ErrorCode::kLeaderNotAvailable, "bucket {} of {} has no leader", bucket,
                           target.path);
    reads[*leader].add_read_buckets(bucket);
    if (bucket + 1 < end && (bucket + 1) % kPositionBucketsPerRound != 0) continue;
    STROM_CO_TRY(co_await read_position_round(connection, std::exchange(reads, {}), query.durability,
                                              positions, deadline));
  }
  co_return positions;
}

Task<Result<TablePositions>> run_position_query(Connection& connection, PositionsQuery query,
                                                Deadline deadline) {
  Backoff backoff(connection.options().retry);
  AttemptFailures failures(connection.loop(), deadline);
  while (true) {
    auto found = co_await try_position_query(connection, query, deadline);
    if (found.ok() || !may_pass(found.code())) co_return found;
    connection.metadata().forget(query.target.path);
    const Error failure = failures.note(std::move(found).error());
    if (!co_await connection.pause(pause_after(failure.code, backoff, connection.random()), deadline))
      co_return failure;
  }
}

}  // namespace

Task<Result<TablePositions>> read_source_positions(Connection& connection, model::TablePath path,
                                                   model::TableId table, PositionDurability durability,
                                                   Deadline deadline) {
  return run_position_query(connection, {{{std::move(path), std::nullopt}, table}, durability}, deadline);
}

Task<Result<TablePositions>> read_partition_positions(Connection& connection, model::PhysicalTablePath path,
                                                      model::TableId table, PositionDurability durability,
                                                      Deadline deadline) {
  if (path.partition) connection.metadata().forget(path);
  const auto placement = STROM_CO_TRY(co_await connection.placement(path, table, deadline));
  co_return co_await read_target_positions(connection, {std::move(path), table, placement->partition},
                                           durability, deadline);
}

Status SourceTarget::check(const Placement& placement) const {
  if (placement.partition == partition) return {};
  return make_error(ErrorCode::kPartitionNotExists, "partition {} was dropped and recreated", path);
}

Task<Result<TablePositions>> read_target_positions(Connection& connection, SourceTarget target,
                                                   PositionDurability durability, Deadline deadline) {
  return run_position_query(connection, {std::move(target), durability}, deadline);
}

Task<Result<BucketSources>> read_bucket_positions(Connection& connection, SourceTarget target,
                                                  model::BucketId bucket, Deadline deadline) {
  TablePositions found = STROM_CO_TRY(
      co_await run_position_query(connection, {.target = std::move(target), .bucket = bucket}, deadline));
  co_return std::move(found.buckets[static_cast<size_t>(bucket.value)]);
}

}  // namespace strom::client
