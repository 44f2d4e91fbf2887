// DROP_PARTITION.
#include "rpc/proto/partition.pb.h"
#include "rpc/typed.h"
#include "server/convert/names.h"
#include "server/coordinator/submit.h"
#include "server/core/handlers.h"

namespace strom::server {

namespace {

async::Task<Result<proto::DropPartitionResponse>> drop(Services& services, std::string client,
                                                       proto::DropPartitionRequest request) {
  coordinator::DropPartition event;
  event.path = table_path(request.table_path());
  event.spec = partition_spec(request.partition_spec());
  event.ignore_if_missing = request.ignore_if_not_exists();
  event.mirror = request.strom_mirror();
  STROM_CO_TRY(co_await submit(services, std::move(event), std::move(client)));
  co_return proto::DropPartitionResponse();
}

}  // namespace

void serve_drop_partition(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with_client<rpc::ApiKey::kDropPartition>(dispatcher, services, drop);
}

}  // namespace strom::server
