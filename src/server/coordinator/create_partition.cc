// CREATE_PARTITION.
#include "model/historical.h"
#include "rpc/proto/partition.pb.h"
#include "rpc/typed.h"
#include "server/convert/names.h"
#include "server/coordinator/submit.h"
#include "server/core/handlers.h"

namespace strom::server {

namespace {

// Anything else that is wrong with the request is left to the coordinator's plan.
async::Task<Status> check_partitions_fit(Home& home, model::TablePath path, model::PartitionSpec spec,
                                         int64_t further) {
  const auto active = home.coordinator;
  const coordinator::TableState* table = active != nullptr ? active->state().find_table(path) : nullptr;
  if (table == nullptr) co_return Status();
  const auto first =
      model::resolve_partition(path, table->registration.partition_keys, spec, model::PartitionUse::kNew);
  // Another writer of the same partitions is ahead, so the count of further ones is too high.
  if (!first.ok() || table->partitions.contains(first->name())) co_return Status();
  const int64_t existing = std::ssize(table->partitions) -
                           (table->partitions.contains(std::string(model::kHistoricalPartition)) ? 1 : 0);
  const int32_t limit = active->settings().max_partition_num;
  if (existing + further < limit) co_return Status();
  co_return make_error(ErrorCode::kPartitionMaxNum,
                       "the rows need {} new partitions, but table {} has {} and the limit is {} "
                       "(max.partition.num); drop some or raise the limit",
                       further + 1, path, existing, limit);
}

async::Task<Result<proto::CreatePartitionResponse>> create(Services& services, std::string client,
                                                           proto::CreatePartitionRequest request) {
  coordinator::CreatePartition event;
  event.path = table_path(request.table_path());
  event.spec = partition_spec(request.partition_spec());
  event.ignore_if_exists =
      request.ignore_if_not_exists();  // the field's name says the opposite of what it means
  event.mirror = request.strom_mirror();
  if (const int32_t further = request.strom_further_partitions(); further > 0) {
    STROM_CO_TRY(co_await services.home([path = event.path, spec = event.spec, further](Home& home) {
      return check_partitions_fit(home, path, spec, further);
    }));
  }
  STROM_CO_TRY(co_await submit(services, std::move(event), std::move(client)));
  co_return proto::CreatePartitionResponse();
}

}  // namespace

void serve_create_partition(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with_client<rpc::ApiKey::kCreatePartition>(dispatcher, services, create);
}

}  // namespace strom::server
