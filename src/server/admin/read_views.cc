#include "server/admin/read_views.h"

#include "coordinator/read_nodes.h"
#include "model/stored_view.h"
#include "rpc/proto/view.pb.h"
#include "server/convert/names.h"
#include "server/core/handlers.h"
#include "server/metadata/metadata_reader.h"

namespace strom::server {

namespace {

async::Task<Result<proto::GetViewResponse>> read_view_node(Home& home, model::TablePath path) {
  std::string document;
  if (path.validate().ok())
    document = STROM_CO_TRY(co_await coordinator::read_node(home.metastore, model::node_paths::view(path)));
  if (document.empty()) co_return make_error(ErrorCode::kTableNotExist, "view {} does not exist", path);
  proto::GetViewResponse response;
  response.set_view_json(std::move(document));
  co_return response;
}

async::Task<Result<proto::ListViewsResponse>> read_view_nodes(Home& home, std::string database,
                                                              bool with_definitions) {
  STROM_CO_TRY(co_await read_database(home.metastore, database));
  const auto names = STROM_CO_TRY(co_await home.metastore.children(model::node_paths::views(database)));
  std::vector<std::string> documents;
  if (with_definitions) {
    std::vector<std::string> paths;
    paths.reserve(names.size());
    for (const std::string& name : names) paths.push_back(model::node_paths::view({database, name}));
    documents = STROM_CO_TRY(co_await coordinator::read_nodes(home.metastore, home.loop, std::move(paths)));
  }
  proto::ListViewsResponse response;
  for (size_t i = 0; i < names.size(); ++i) {
    if (with_definitions && documents[i].empty()) continue;  // It was dropped meanwhile.
    proto::PbView& view = *response.add_views();
    view.set_name(names[i]);
    if (with_definitions) view.set_view_json(std::move(documents[i]));
  }
  co_return response;
}

async::Task<Result<proto::GetViewResponse>> answer_get_view(Services& services,
                                                            proto::GetViewRequest request) {
  co_return co_await services.home(
      [path = table_path(request.table_path())](Home& home) { return read_view_node(home, path); });
}

async::Task<Result<proto::ListViewsResponse>> answer_list_views(Services& services,
                                                                proto::ListViewsRequest request) {
  co_return co_await services.home([request = std::move(request)](Home& home) {
    return read_view_nodes(home, request.database_name(), request.with_definitions());
  });
}

}  // namespace

void serve_view_reads(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with<rpc::ApiKey::kGetView>(dispatcher, services, answer_get_view);
  serve_with<rpc::ApiKey::kListViews>(dispatcher, services, answer_list_views);
}

}  // namespace strom::server
