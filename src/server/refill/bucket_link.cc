#include "server/refill/bucket_link.h"

#include "async/join.h"
#include "model/refill.h"
#include "rpc/messages/fetch_log.h"
#include "rpc/messages/produce_log.h"
#include "rpc/messages/put_kv.h"
#include "rpc/proto/scan.pb.h"
#include "rpc/proto/source_positions.pb.h"
#include "rpc/typed.h"
#include "server/convert/names.h"

namespace strom::server {

using async::Task;
using model::Offset;
using rpc::ApiKey;

namespace {

constexpr Millis kRefillRequestTimeout = std::chrono::seconds(20);
constexpr int32_t kRefillPageBytes = 512 << 10;
constexpr int32_t kRefillAcks = -1;

proto::SourcePositionsRequest refill_positions_request(const model::TableBucket& bucket) {
  proto::SourcePositionsRequest request;
  request.set_table_id(bucket.table.value);
  if (bucket.partition) request.set_partition_id(bucket.partition->value);
  request.set_timeout_ms(static_cast<int32_t>(kRefillRequestTimeout.count()));
  return request;
}

template <class Buckets>
Result<typename Buckets::value_type> only_bucket(Buckets buckets) {
  if (buckets.size() != 1)
    return make_error(ErrorCode::kUnknownServerError, "expected one bucket in a response");
  if (buckets.front().error) return *std::move(buckets.front().error);
  return std::move(buckets.front());
}

}  // namespace

Result<BucketLink::Route> BucketLink::route() const {
  STROM_TRY(goes_on_());
  const coordinator::State& state = site_.coordinator.state();
  const auto place = state.find_bucket(name_);
  if (!place) return make_error(ErrorCode::kUnknownTableOrBucket, "bucket {} no longer exists", name_);
  const model::ServerId leader = place->bucket->leadership.leader;
  if (!state.is_reachable(leader))
    return make_error(ErrorCode::kLeaderNotAvailable, "bucket {} of {} has no leader", name_.bucket,
                      place->path());
  const auto& buckets = place->partition != nullptr ? place->partition->buckets : place->table->buckets;
  return Route{leader, static_cast<int32_t>(buckets.size())};
}

async::Deadline BucketLink::deadline() const {
  return site_.scope.deadline_after(kRefillRequestTimeout + std::chrono::seconds(2));
}

Task<Result<proto::PbBucketOffsetRange>> BucketLink::range() const {
  const Route to = STROM_CO_TRY(route());
  proto::ListTableOffsetsRequest request;
  request.set_table_id(name_.table.value);
  proto::PbRoutedBucket& asked = *request.add_buckets();
  if (name_.partition) asked.set_partition_id(name_.partition->value);
  asked.set_bucket_id(name_.bucket.value);
  asked.set_routing_bucket_count(to.bucket_count);
  const auto response = STROM_CO_TRY(co_await rpc::call<ApiKey::kListTableOffsets>(
      site_.channels(to.leader), std::move(request), deadline()));
  if (response.buckets_size() == 1) co_return response.buckets(0);
  co_return make_error(ErrorCode::kLeaderNotAvailable, "server {} does not serve bucket {} yet", to.leader,
                       name_);
}

Task<Result<BucketLink::Stored>> BucketLink::stored() const {
  const Route to = STROM_CO_TRY(route());
  proto::SourcePositionsRequest request = refill_positions_request(name_);
  request.add_read_buckets(name_.bucket.value);
  const auto response = STROM_CO_TRY(co_await rpc::call<ApiKey::kSourcePositions>(
      site_.channels(to.leader), std::move(request), deadline()));
  if (response.buckets_size() != 1)
    co_return make_error(ErrorCode::kUnknownServerError, "expected one bucket in a response");
  const proto::PbBucketPositions& found = response.buckets(0);
  Stored stored{
      model::SourcePosition(0),   model::LeaderEpoch(found.loss_epoch()),   Offset(found.log_end()),
      Offset(found.known_from()), model::LeaderEpoch(found.leader_epoch()), server_ids(found.isr())};
  for (const proto::PbSourcePosition& source : found.sources()) {
    if (source.source_id() == model::kRefillSource.value)
      stored.position = model::SourcePosition(source.position());
  }
  co_return stored;
}

Task<Status> BucketLink::fsync(Stored stored) const {
  STROM_CO_TRY(goes_on_());
  proto::SourcePositionsRequest request = refill_positions_request(name_);
  proto::PbBucketFsync& asked = *request.add_fsync_buckets();
  asked.set_bucket_id(name_.bucket.value);
  asked.set_leader_epoch(stored.leader_epoch.value);
  asked.set_log_end(stored.end.value);
  std::vector<Task<Result<proto::SourcePositionsResponse>>> calls;
  calls.reserve(stored.isr.size());
  for (const model::ServerId server : stored.isr)
    calls.push_back(rpc::call<ApiKey::kSourcePositions>(site_.channels(server), request, deadline()));
  for (auto& done : co_await async::when_all(loop(), std::move(calls))) STROM_CO_TRY(std::move(done));
  co_return Status();
}

Task<Result<Slice>> BucketLink::fetch(Offset from, int32_t max_bytes) const {
  const Route to = STROM_CO_TRY(route());
  rpc::FetchLogRequest request{.max_bytes = max_bytes, .read_through = true, .reads_kept = true};
  request.tables.push_back(
      {.table = name_.table, .buckets = {{name_.partition, name_.bucket, from, max_bytes, to.bucket_count}}});
  auto response = STROM_CO_TRY(co_await rpc::call_as<rpc::FetchLogResponse>(
      site_.channels(to.leader), ApiKey::kFetchLog, std::move(request), deadline()));
  if (response.tables.size() != 1)
    co_return make_error(ErrorCode::kUnknownServerError, "expected one table in a response");
  const auto read = STROM_CO_TRY(only_bucket(std::move(response.tables.front().buckets)));
  Slice batches = read.records ? read.records->flatten() : Slice();
  if (!batches.empty() && format::is_complete_log_batch(batches.view())) co_return batches;
  co_return make_error(ErrorCode::kRequestTimeOut, "bucket {} has returned no batch at offset {}", name_,
                       from);
}

Task<Status> BucketLink::append(Buffer batch, model::SourcePosition follows,
                                model::LeaderEpoch loss_epoch) const {
  const Route to = STROM_CO_TRY(route());
  rpc::ProduceLogRequest request{.acks = kRefillAcks, .table = name_.table, .timeout = kRefillRequestTimeout};
  request.buckets.push_back(
      {name_.partition, name_.bucket, Slice::own(std::move(batch)), std::nullopt, to.bucket_count,
       model::SourceCondition{.follows = follows, .loss_epoch = loss_epoch, .mirror = model::kRefillWriter}});
  auto response = STROM_CO_TRY(co_await rpc::call_as<rpc::ProduceLogResponse>(
      site_.channels(to.leader), ApiKey::kProduceLog, std::move(request), deadline()));
  STROM_CO_TRY(only_bucket(std::move(response.buckets)));
  co_return Status();
}

Task<Result<Offset>> BucketLink::put(Buffer batch, model::SourcePosition follows,
                                     model::LeaderEpoch loss_epoch) const {
  const Route to = STROM_CO_TRY(route());
  rpc::PutKvRequest request{.acks = kRefillAcks,
                            .table = name_.table,
                            .timeout = kRefillRequestTimeout,
                            .agg_mode = rpc::kOverwriteRows};
  request.buckets.push_back(
      {name_.partition, name_.bucket, Slice::own(std::move(batch)), std::nullopt, to.bucket_count,
       model::SourceCondition{.follows = follows, .loss_epoch = loss_epoch, .mirror = model::kRefillWriter}});
  auto response = STROM_CO_TRY(co_await rpc::call_as<rpc::PutKvResponse>(
      site_.channels(to.leader), ApiKey::kPutKv, std::move(request), deadline()));
  const auto written = STROM_CO_TRY(only_bucket(std::move(response.buckets)));
  if (written.log_end_offset) co_return *written.log_end_offset;
  co_return make_error(ErrorCode::kUnknownServerError, "the response to a put has no offset");
}

Task<Status> KeyedScan::read_page() {
  const BucketLink::Route to = STROM_CO_TRY(bucket_->route());
  proto::ScanKvRequest request;
  request.set_batch_size_bytes(kRefillPageBytes);
  request.set_call_seq_id(calls_);
  if (calls_++ == 0) {
    server_ = to.leader;
    proto::PbScanReqForBucket& opened = *request.mutable_bucket_scan_req();
    const model::TableBucket& name = bucket_->name();
    opened.set_table_id(name.table.value);
    if (name.partition) opened.set_partition_id(name.partition->value);
    opened.set_bucket_id(name.bucket.value);
    opened.set_routing_bucket_count(to.bucket_count);
    opened.set_strom_with_keys(true);
  } else {
    request.set_scanner_id(scanner_);
  }
  auto response = STROM_CO_TRY(co_await rpc::call_as<proto::ScanKvResponse>(
      bucket_->site_.channels(server_), ApiKey::kScanKv, std::move(request), bucket_->deadline()));
  if (response.has_error_code()) co_return Error{ErrorCode(response.error_code()), response.error_message()};
  scanner_ = response.scanner_id();
  has_more_ = response.has_more_results();
  page_ = std::move(*response.mutable_records());
  records_.clear();
  at_ = 0;
  if (!page_.empty()) records_ = STROM_CO_TRY(format::split_value_batch(as_bytes(page_)));
  if (records_.size() % 2 == 0) co_return Status();
  co_return make_error(ErrorCode::kCorruptRecord, "a scan of bucket {} has returned a key without a row",
                       bucket_->name());
}

Task<void> KeyedScan::close() {
  if (!has_more_ || scanner_.empty()) co_return;
  proto::ScanKvRequest request;
  request.set_scanner_id(scanner_);
  request.set_close_scanner(true);
  // A scanner also expires.
  (void)co_await rpc::call_as<proto::ScanKvResponse>(
      bucket_->site_.channels(server_), ApiKey::kScanKv, std::move(request),
      bucket_->site_.scope.deadline_after(std::chrono::seconds(1)));
}

}  // namespace strom::server
