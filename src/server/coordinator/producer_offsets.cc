// REGISTER_PRODUCER_OFFSETS, GET_PRODUCER_OFFSETS, DELETE_PRODUCER_OFFSETS: where the writing of a job began.
#include "coordinator/restored_ends.h"
#include "model/node_paths.h"
#include "rpc/proto/producer.pb.h"
#include "rpc/typed.h"
#include "server/convert/names.h"
#include "server/coordinator/submit.h"
#include "server/core/handlers.h"

namespace strom::server {

using async::Task;
using coordinator::Producers;
using model::BucketNumbers;

namespace {

enum class Registered : int32_t { kNow = 0, kBefore = 1 };  // as on the wire

BucketNumbers offsets_of(const proto::RegisterProducerOffsetsRequest& request) {
  BucketNumbers offsets;
  for (const auto& table : request.table_offsets()) {
    for (const auto& entry : table.bucket_offsets())
      offsets[table_bucket(model::TableId(table.table_id()), entry)] = entry.log_end_offset();
  }
  return offsets;
}

Task<Result<proto::RegisterProducerOffsetsResponse>> add(Services& services,
                                                         proto::RegisterProducerOffsetsRequest request) {
  std::optional<async::Duration> keep_for;
  if (request.has_ttl_ms()) {
    keep_for = std::chrono::milliseconds(std::clamp<int64_t>(request.ttl_ms(), 0, INT64_MAX / 2'000'000));
  }
  const bool now = STROM_CO_TRY(co_await on_coordinator(
      services, [id = request.producer_id(), keep_for, offsets = offsets_of(request)](
                    coordinator::Remote& remote) { return remote.producers().add(id, offsets, keep_for); }));
  proto::RegisterProducerOffsetsResponse response;
  response.set_result(static_cast<int32_t>(now ? Registered::kNow : Registered::kBefore));
  co_return response;
}

// What a job writes after a restore begins at the restored end, and it must be able to undo that too.
Task<Result<BucketNumbers>> clamp_if_restored(Home& home, std::string id, Producers::Offsets found) {
  const auto node = STROM_CO_TRY(
      co_await home.metastore.get(fmt::format("{}/{}", model::node_paths::kRestoredProducers, id)));
  if (!node) co_return found.offsets;
  const auto restored =
      STROM_CO_TRY(model::NumbersNode::parse_json(model::NumbersKind::kProducer, as_text(node->data)));
  if (restored.expires != found.expires) co_return found.offsets;  // It has registered again.
  std::vector<model::TableBucket> buckets;
  buckets.reserve(found.offsets.size());
  for (const auto& [bucket, offset] : found.offsets) buckets.push_back(bucket);
  for (const auto& [bucket, end] : STROM_CO_TRY(
           co_await coordinator::read_restored_ends(home.metastore, home.loop, std::move(buckets)))) {
    if (found.offsets.at(bucket) <= end.offset.value) continue;
    if (!end.is_final)
      co_return make_error(ErrorCode::kLeaderNotAvailable,
                           "bucket {} has had no leader since the restore; retry", bucket);
    found.offsets[bucket] = end.offset.value;
  }
  co_return found.offsets;
}

Task<Result<proto::GetProducerOffsetsResponse>> get(Services& services, std::string id) {
  const auto found = STROM_CO_TRY(co_await on_coordinator(
      services, [id](coordinator::Remote& remote) { return remote.producers().get(id); }));
  proto::GetProducerOffsetsResponse response;
  if (!found) co_return response;
  response.set_producer_id(id);
  response.set_expiration_time(found->expires.value);
  const auto clamp = [id, stored = *found](Home& home) { return clamp_if_restored(home, id, stored); };
  for (const auto& [bucket, offset] : STROM_CO_TRY(co_await services.home(clamp))) {
    auto& table = rpc::table_entry(*response.mutable_table_offsets(), bucket.table);
    proto::PbBucketOffset& entry = *table.add_bucket_offsets();
    rpc::set_bucket(entry, bucket);
    entry.set_log_end_offset(offset);
  }
  co_return response;
}

Task<Result<proto::DeleteProducerOffsetsResponse>> remove(Services& services, std::string id) {
  STROM_CO_TRY(co_await on_coordinator(
      services, [id](coordinator::Remote& remote) { return remote.producers().remove(id); }));
  co_return proto::DeleteProducerOffsetsResponse();
}

}  // namespace

void serve_producer_offsets(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with<rpc::ApiKey::kRegisterProducerOffsets>(dispatcher, services, add);
  rpc::serve<rpc::ApiKey::kGetProducerOffsets>(
      dispatcher, [&services](rpc::RequestContext, proto::GetProducerOffsetsRequest request) {
        return get(services, request.producer_id());
      });
  rpc::serve<rpc::ApiKey::kDeleteProducerOffsets>(
      dispatcher, [&services](rpc::RequestContext, proto::DeleteProducerOffsetsRequest request) {
        return remove(services, request.producer_id());
      });
}

}  // namespace strom::server
