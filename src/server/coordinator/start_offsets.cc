// STROM_DELETE_RECORDS: the leader of buckets of a Kafka topic raises their start offsets.
#include "rpc/proto/topic.pb.h"
#include "server/coordinator/submit.h"
#include "server/core/handlers.h"

namespace strom::server {

namespace {

async::Task<Result<proto::DeleteRecordsResponse>> submit_start_offsets(Services& services,
                                                                       proto::DeleteRecordsRequest request) {
  coordinator::DeleteRecords event{.table = model::TableId(request.table_id())};
  for (const proto::PbStartOffset& start : request.buckets()) {
    auto& wanted = event.buckets[model::BucketId(start.bucket_id())];
    if (model::Offset(start.offset()) > wanted.offset)
      wanted = {model::Offset(start.offset()), model::LeaderEpoch(start.leader_epoch())};
  }
  STROM_CO_TRY(co_await submit(services, std::move(event)));
  co_return proto::DeleteRecordsResponse();
}

}  // namespace

void serve_delete_records(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with<rpc::ApiKey::kDeleteRecords>(dispatcher, services, submit_start_offsets);
}

}  // namespace strom::server
