// DROP_TABLE. The table is gone when this is answered; its data goes afterwards, or is kept.
#include "rpc/proto/table.pb.h"
#include "rpc/typed.h"
#include "server/convert/names.h"
#include "server/coordinator/dropped_apis.h"
#include "server/core/handlers.h"

namespace strom::server {

namespace {

async::Task<Result<proto::DropTableResponse>> drop(Services& services, std::string client,
                                                   proto::DropTableRequest request) {
  DropRequest how = drop_request(request, std::move(client));
  if (request.has_table_id()) how.id = model::TableId(request.table_id());
  auto work = [path = table_path(request.table_path()), how](DroppedTables& dropped) {
    return dropped.drop_table(path, how);
  };
  const auto entries = STROM_CO_TRY(co_await on_dropped_tables(services, std::move(work)));
  ++*services.facts().table_changes;  // The response may overtake UPDATE_METADATA.
  proto::DropTableResponse response;
  if (request.has_options()) write_dropped_tables(entries, *response.mutable_outcome());
  co_return response;
}

}  // namespace

void serve_drop_table(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with_client<rpc::ApiKey::kDropTable>(dispatcher, services, drop);
}

}  // namespace strom::server
