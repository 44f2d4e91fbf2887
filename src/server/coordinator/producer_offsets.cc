// REGISTER_PRODUCER_OFFSETS, GET_PRODUCER_OFFSETS, DELETE_PRODUCER_OFFSETS: where the writing of a job began.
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

Task<Result<proto::GetProducerOffsetsResponse>> get(Services& services, std::string id) {
  const auto found = STROM_CO_TRY(co_await on_coordinator(
      services, [id](coordinator::Remote& remote) { return remote.producers().get(id); }));
  proto::GetProducerOffsetsResponse response;
  if (!found) co_return response;
  response.set_producer_id(id);
  response.set_expiration_time(found->expires.value);
  for (const auto& [bucket, offset] : found->offsets) {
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
