#include "server/coordinator/view_apis.h"

#include "rpc/proto/view.pb.h"
#include "server/convert/names.h"
#include "server/coordinator/submit.h"

namespace strom::server {

namespace {

async::Task<Result<proto::CreateViewResponse>> submit_new_view(Services& services, std::string client,
                                                               proto::CreateViewRequest request) {
  coordinator::CreateView event{table_path(request.table_path()), {}, request.replace()};
  event.view = STROM_CO_TRY(model::StoredView::parse_json(request.view_json()));
  STROM_CO_TRY(co_await submit(services, std::move(event), std::move(client)));
  co_return proto::CreateViewResponse();
}

async::Task<Result<proto::DropViewResponse>> submit_view_drop(Services& services, std::string client,
                                                              proto::DropViewRequest request) {
  coordinator::DropView event{table_path(request.table_path()), request.ignore_if_not_exists()};
  STROM_CO_TRY(event.path.validate());
  STROM_CO_TRY(co_await submit(services, std::move(event), std::move(client)));
  co_return proto::DropViewResponse();
}

}  // namespace

void serve_view_changes(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with_client<rpc::ApiKey::kCreateView>(dispatcher, services, submit_new_view);
  serve_with_client<rpc::ApiKey::kDropView>(dispatcher, services, submit_view_drop);
}

}  // namespace strom::server
