// DROP_PARTITION.
#include "rpc/proto/partition.pb.h"
#include "rpc/typed.h"
#include "server/convert/names.h"
#include "server/coordinator/mirrored_partitions.h"
#include "server/coordinator/replacement_apis.h"
#include "server/core/handlers.h"

namespace strom::server {

namespace {

async::Task<Result<Replacements::PartitionDrop>> drop_partition_at_home(Home& home, coordinator::Event event,
                                                                        DropRequest::Mode mode,
                                                                        std::string client) {
  const auto replacements = home.replacements;
  if (replacements == nullptr) co_return why_no_coordinator(home.metastore);
  event = STROM_CO_TRY(co_await admit_partition_change(home, std::move(event)));
  co_return co_await replacements->drop_partition(std::get<coordinator::DropPartition>(event), mode,
                                                  std::move(client));
}

async::Task<Result<proto::DropPartitionResponse>> drop(Services& services, std::string client,
                                                       proto::DropPartitionRequest request) {
  coordinator::DropPartition event;
  event.path = table_path(request.table_path());
  event.spec = partition_spec(request.partition_spec());
  event.ignore_if_missing = request.ignore_if_not_exists();
  event.mirror = request.strom_mirror();
  using enum DropRequest::Mode;
  const auto mode = !request.has_strom_purge() ? kUnspecified : request.strom_purge() ? kPurge : kKeep;
  auto work = [event, mode, client](Home& home) { return drop_partition_at_home(home, event, mode, client); };
  const auto dropped = STROM_CO_TRY(co_await services.home(std::move(work)));
  proto::DropPartitionResponse response;
  if (!dropped.warning.empty()) response.set_strom_notice(dropped.warning);
  if (dropped.removed && mode == kKeep) *response.mutable_strom_removed() = *dropped.removed;
  co_return response;
}

}  // namespace

void serve_drop_partition(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with_client<rpc::ApiKey::kDropPartition>(dispatcher, services, drop);
}

}  // namespace strom::server
