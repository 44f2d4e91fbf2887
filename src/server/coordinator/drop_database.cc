// DROP_DATABASE.
#include "rpc/proto/database.pb.h"
#include "rpc/typed.h"
#include "server/coordinator/dropped_apis.h"
#include "server/core/handlers.h"

namespace strom::server {

namespace {

async::Task<Result<proto::DropDatabaseResponse>> drop(Services& services, std::string client,
                                                      proto::DropDatabaseRequest request) {
  const auto entries = STROM_CO_TRY(co_await on_dropped_tables(
      services, [request, how = drop_request(request, std::move(client))](DroppedTables& dropped) {
        return dropped.drop_database(request.database_name(), request.cascade(), how);
      }));
  proto::DropDatabaseResponse response;
  if (request.has_options()) write_dropped_tables(entries, *response.mutable_outcome());
  co_return response;
}

}  // namespace

void serve_drop_database(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with_client<rpc::ApiKey::kDropDatabase>(dispatcher, services, drop);
}

}  // namespace strom::server
