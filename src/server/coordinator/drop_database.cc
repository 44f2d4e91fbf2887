// DROP_DATABASE.
#include "rpc/proto/database.pb.h"
#include "rpc/typed.h"
#include "server/coordinator/submit.h"
#include "server/core/handlers.h"

namespace strom::server {

namespace {

async::Task<Result<proto::DropDatabaseResponse>> drop(Services& services, std::string client,
                                                      proto::DropDatabaseRequest request) {
  STROM_CO_TRY(co_await submit(
      services,
      coordinator::DropDatabase{request.database_name(), request.ignore_if_not_exists(), request.cascade()},
      std::move(client)));
  co_return proto::DropDatabaseResponse();
}

}  // namespace

void serve_drop_database(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with_client<rpc::ApiKey::kDropDatabase>(dispatcher, services, drop);
}

}  // namespace strom::server
