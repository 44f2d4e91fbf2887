// TABLE_EXISTS.
#include "rpc/proto/table.pb.h"
#include "server/convert/names.h"
#include "server/core/handlers.h"
#include "server/metadata/metadata_reader.h"

namespace strom::server {

namespace {

async::Task<Result<proto::TableExistsResponse>> exists(Services& services,
                                                       proto::TableExistsRequest request) {
  const bool found =
      STROM_CO_TRY(co_await services.home([path = table_path(request.table_path())](Home& home) {
        return await_switch(home.metastore, home.loop, path);
      }));
  proto::TableExistsResponse response;
  response.set_exists(found);
  co_return response;
}

}  // namespace

void serve_table_exists(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with<rpc::ApiKey::kTableExists>(dispatcher, services, exists);
}

}  // namespace strom::server
