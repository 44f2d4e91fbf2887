// DROP_PARTITION.
#include "rpc/proto/partition.pb.h"
#include "rpc/typed.h"
#include "server/convert/names.h"
#include "server/coordinator/dropped_tables.h"
#include "server/coordinator/mirrored_partitions.h"
#include "server/coordinator/submit.h"
#include "server/core/handlers.h"

namespace strom::server {

namespace {

async::Task<Result<std::string>> drop_partition_at_home(Home& home, coordinator::Event event,
                                                        std::string client) {
  const auto dropped = home.dropped;
  if (dropped == nullptr) co_return why_no_coordinator(home.metastore);
  event = STROM_CO_TRY(co_await admit_partition_change(home, std::move(event)));
  co_return co_await dropped->drop_partition(std::get<coordinator::DropPartition>(event), std::move(client));
}

async::Task<Result<proto::DropPartitionResponse>> drop(Services& services, std::string client,
                                                       proto::DropPartitionRequest request) {
  coordinator::DropPartition event;
  event.path = table_path(request.table_path());
  event.spec = partition_spec(request.partition_spec());
  event.ignore_if_missing = request.ignore_if_not_exists();
  event.mirror = request.strom_mirror();
  auto work = [event, client](Home& home) { return drop_partition_at_home(home, event, client); };
  const std::string notice = STROM_CO_TRY(co_await services.home(std::move(work)));
  proto::DropPartitionResponse response;
  if (!notice.empty()) response.set_strom_notice(notice);
  co_return response;
}

}  // namespace

void serve_drop_partition(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with_client<rpc::ApiKey::kDropPartition>(dispatcher, services, drop);
}

}  // namespace strom::server
