// CREATE_TABLE.
#include "base/logging.h"
#include "coordinator/coordinator.h"
#include "coordinator/topic_names.h"
#include "model/lake_ready.h"
#include "model/overdue_rows.h"
#include "rpc/proto/table.pb.h"
#include "rpc/typed.h"
#include "server/convert/names.h"
#include "server/coordinator/ingest_worker.h"
#include "server/coordinator/submit.h"
#include "server/core/handlers.h"

namespace strom::server {

namespace {

// The table has been created, so the response is empty rather than an error if it is gone again.
Result<proto::CreateTableResponse> describe_created_table(Home& home, const model::TablePath& path) {
  proto::CreateTableResponse response;
  const auto active = home.coordinator;
  const coordinator::TableState* table = active != nullptr ? active->state().find_table(path) : nullptr;
  if (table == nullptr) return response;
  response.set_table_id(table->id().value);
  const std::string clash = coordinator::describe_hiding_topic(
      active->state(), active->settings().options.get(option::kKafkaDatabase), path);
  if (clash.empty()) return response;
  log_warn("coordinator", "a topic hides a new table table={} reason={}", path, clash);
  response.set_notice(clash);
  return response;
}

async::Task<Result<proto::CreateTableResponse>> create(Services& services, std::string client,
                                                       proto::CreateTableRequest request) {
  coordinator::CreateTable event;
  event.path = table_path(request.table_path());
  STROM_CO_TRY(event.path.validate());
  STROM_CO_TRY(check_descriptor_bytes(ErrorCode::kInvalidTable, request.table_json().size()));
  event.descriptor = STROM_CO_TRY(model::TableDescriptor::parse_json(request.table_json()));
  event.ignore_if_exists = request.ignore_if_exists();
  event.enforces_ttl = !event.descriptor.custom_properties.contains(model::kKeepsOverdueRowsKey);
  event.descriptor.custom_properties.erase(model::kKeepsOverdueRowsKey);
  event.with_defaults =
      request.with_defaults() || event.descriptor.custom_properties.contains(model::kLakeReadyKey);
  event.descriptor.custom_properties.erase(model::kLakeReadyKey);
  event.assignment = chosen_replicas(request.assignment());
  if (request.has_successor_of()) event.successor_of = model::ReplacementId(request.successor_of());
  if (request.has_strom_worker()) {
    STROM_CO_TRY(co_await check_ingest_worker(services, request.strom_worker()));
    if (const auto rebuild = model::successor_number(event.path.table))
      event.successor_of = model::ReplacementId(*rebuild);
    event.path = model::public_path(event.path);
  }
  auto describe = [path = event.successor_of
                              ? model::successor_path(event.path, event.successor_of->value)
                              : event.path](Home& home) { return describe_created_table(home, path); };
  STROM_CO_TRY(co_await submit(services, std::move(event), std::move(client)));
  const auto response = co_await services.home(std::move(describe));
  co_return response.ok() ? *response : proto::CreateTableResponse();
}

}  // namespace

void serve_create_table(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with_client<rpc::ApiKey::kCreateTable>(dispatcher, services, create);
}

}  // namespace strom::server
