// CREATE_TABLE.
#include "rpc/proto/table.pb.h"
#include "rpc/typed.h"
#include "server/convert/names.h"
#include "server/coordinator/submit.h"
#include "server/core/handlers.h"

namespace strom::server {

namespace {

async::Task<Result<proto::CreateTableResponse>> create(Services& services, std::string client,
                                                       proto::CreateTableRequest request) {
  coordinator::CreateTable event;
  event.path = table_path(request.table_path());
  STROM_CO_TRY(event.path.validate());
  STROM_CO_TRY(check_descriptor_bytes(ErrorCode::kInvalidTable, request.table_json().size()));
  event.descriptor = STROM_CO_TRY(model::TableDescriptor::parse_json(request.table_json()));
  event.ignore_if_exists = request.ignore_if_exists();
  STROM_CO_TRY(co_await submit(services, std::move(event), std::move(client)));
  co_return proto::CreateTableResponse();
}

}  // namespace

void serve_create_table(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with_client<rpc::ApiKey::kCreateTable>(dispatcher, services, create);
}

}  // namespace strom::server
