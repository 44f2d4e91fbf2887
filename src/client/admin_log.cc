#include "client/admin.h"
#include "client/ask_leaders.h"
#include "client/call.h"
#include "rpc/proto/log.pb.h"
#include "rpc/proto/scan.pb.h"
#include "rpc/remote_error.h"

namespace strom::client {

using async::Deadline;
using async::Task;
using rpc::ApiKey;

namespace {

constexpr int32_t kEarliest = 0;  // offset_type
constexpr int32_t kLatest = 1;
constexpr int32_t kByTime = 2;

template <class Answer>
std::optional<Error> error_of(const Answer& answer) {
  if (!answer.has_error_code()) return std::nullopt;
  return Error{ErrorCode(answer.error_code()), answer.error_message()};
}

using Numbers = Result<std::vector<BucketNumber>>;

Task<Numbers> ask_offsets(Channel channel, std::shared_ptr<const Placement> placement,
                          std::vector<model::BucketId> buckets, Position position, Deadline deadline) {
  proto::ListOffsetsRequest request;
  request.set_follower_server_id(model::kNoServer.value);
  request.set_table_id(placement->table.value);
  if (placement->partition) request.set_partition_id(placement->partition->value);
  request.set_routing_bucket_count(placement->bucket_count());
  for (model::BucketId bucket : buckets) request.add_bucket_id(bucket.value);
  request.set_offset_type(position.kind == Position::Kind::kEarliest ? kEarliest
                          : position.kind == Position::Kind::kLatest ? kLatest
                                                                     : kByTime);
  if (position.kind == Position::Kind::kTime) request.set_starttimestamp(position.value);
  if (position.by_record_time) request.set_by_record_time(true);
  auto response =
      STROM_CO_TRY(co_await rpc::call<ApiKey::kListOffsets>(*channel, std::move(request), deadline));
  std::vector<BucketNumber> offsets;
  for (const auto& answer : response.buckets_resp()) {
    offsets.push_back({model::BucketId(answer.bucket_id()), error_of(answer), answer.offset()});
  }
  co_return offsets;
}

// The bytes in `tier`, or without one the row counts.
Task<Numbers> ask_stats(Channel channel, std::shared_ptr<const Placement> placement,
                        std::vector<model::BucketId> buckets, std::optional<LogTier> tier,
                        Deadline deadline) {
  proto::GetTableStatsRequest request;
  if (tier) request.set_log_sizes(true);
  request.set_table_id(placement->table.value);
  for (model::BucketId bucket : buckets) {
    auto* asked = request.add_buckets_req();
    asked->set_bucket_id(bucket.value);
    asked->set_routing_bucket_count(placement->bucket_count());
    if (placement->partition) asked->set_partition_id(placement->partition->value);
  }
  auto response =
      STROM_CO_TRY(co_await rpc::call<ApiKey::kGetTableStats>(*channel, std::move(request), deadline));
  std::vector<BucketNumber> counts;
  for (const auto& answer : response.buckets_resp()) {
    if (tier && answer.has_row_count())
      co_return make_error(ErrorCode::kUnsupportedVersion, "this server does not report log sizes");
    const int64_t bytes = tier == LogTier::kLocal ? answer.local_log_bytes() : answer.remote_log_bytes();
    counts.push_back(
        {model::BucketId(answer.bucket_id()), error_of(answer), tier ? bytes : answer.row_count()});
  }
  co_return counts;
}

AskBuckets stats_of(std::optional<LogTier> tier) {
  return [tier](Channel channel, std::shared_ptr<const Placement> placement,
                std::vector<model::BucketId> buckets, Deadline until) {
    return ask_stats(std::move(channel), std::move(placement), std::move(buckets), tier, until);
  };
}

}  // namespace

Task<Result<std::vector<model::Offset>>> Admin::offsets(model::PhysicalTablePath path, Position position,
                                                        Deadline deadline) {
  if (position.kind == Position::Kind::kOffset) {
    auto placement = STROM_CO_TRY(co_await connection_.metadata().placement(path, deadline));
    co_return std::vector(placement->leaders.size(), model::Offset(position.value));
  }
  AskBuckets ask = [position](Channel channel, std::shared_ptr<const Placement> placement,
                              std::vector<model::BucketId> buckets, Deadline until) {
    return ask_offsets(std::move(channel), std::move(placement), std::move(buckets), position, until);
  };
  auto values = STROM_CO_TRY(co_await ask_leaders(connection_, path, std::move(ask), deadline));
  std::vector<model::Offset> offsets;
  for (int64_t value : values) offsets.emplace_back(value);
  co_return offsets;
}

Task<Status> Admin::probe_bucket(model::PhysicalTablePath path, model::BucketId bucket, Deadline deadline) {
  connection_.metadata().forget(path);
  const auto placement = STROM_CO_TRY(co_await connection_.metadata().placement(path, deadline));
  const auto leader = placement->leader(bucket);
  if (!leader)
    co_return make_error(ErrorCode::kLeaderNotAvailable, "bucket {} of {} has no leader", bucket, path);
  Channel channel = STROM_CO_TRY(co_await connection_.metadata().server(*leader, deadline));
  std::vector<model::BucketId> buckets(1, bucket);
  for (const BucketNumber& end : STROM_CO_TRY(co_await ask_offsets(
           std::move(channel), placement, std::move(buckets), Position::latest(), deadline))) {
    if (end.error) co_return rpc::remote_error(end.error->code, end.error->message);
  }
  co_return Status();
}

Task<Result<std::shared_ptr<const Placement>>> Admin::placement(model::PhysicalTablePath path,
                                                                model::TableId table, Deadline deadline) {
  connection_.metadata().forget(path);
  co_return co_await connection_.placement(std::move(path), table, deadline);
}

Task<Result<std::vector<int64_t>>> Admin::row_counts(model::PhysicalTablePath path, Deadline deadline) {
  co_return co_await ask_leaders(connection_, path, stats_of(std::nullopt), deadline);
}

Task<Result<std::vector<int64_t>>> Admin::log_bytes(model::PhysicalTablePath path, LogTier tier,
                                                    Deadline deadline) {
  co_return co_await ask_leaders(connection_, path, stats_of(tier), deadline);
}

}  // namespace strom::client
