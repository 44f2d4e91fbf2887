// GET_DATABASE_INFO: comment, properties and times of a database.
#include "rpc/proto/database.pb.h"
#include "server/core/handlers.h"
#include "server/metadata/metadata_reader.h"

namespace strom::server {

namespace {

async::Task<Result<proto::GetDatabaseInfoResponse>> get(Services& services,
                                                        proto::GetDatabaseInfoRequest request) {
  auto database = STROM_CO_TRY(co_await services.home(
      [name = request.database_name()](Home& home) { return read_database(home.metastore, name); }));
  proto::GetDatabaseInfoResponse response;
  response.set_database_json(database.descriptor.to_json());
  response.set_created_time(database.created.value);
  response.set_modified_time(database.modified.value);
  co_return response;
}

}  // namespace

void serve_get_database_info(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with<rpc::ApiKey::kGetDatabaseInfo>(dispatcher, services, get);
}

}  // namespace strom::server
