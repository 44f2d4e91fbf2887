#include "client/views.h"

#include "client/call.h"
#include "rpc/proto/view.pb.h"

namespace strom::client {

using async::Deadline;
using async::Task;

namespace {

Task<Result<proto::ListViewsResponse>> ask_for_views(Connection& connection, std::string database,
                                                     bool with_definitions, Deadline deadline) {
  proto::ListViewsRequest request;
  request.set_database_name(std::move(database));
  request.set_with_definitions(with_definitions);
  auto response = co_await ask_any<rpc::ApiKey::kListViews>(connection, std::move(request), deadline);
  if (response.code() == ErrorCode::kUnsupportedVersion) co_return proto::ListViewsResponse();
  co_return response;
}

}  // namespace

Task<Status> create_view(Connection& connection, model::NamedView view, bool replace, Deadline deadline) {
  proto::CreateViewRequest request;
  set_path(request.mutable_table_path(), view.path);
  request.set_view_json(view.view.to_json());
  request.set_replace(replace);
  co_return co_await order<rpc::ApiKey::kCreateView>(connection, std::move(request), Repeat::kAlways,
                                                     deadline);
}

Task<Status> drop_view(Connection& connection, model::TablePath path, Deadline deadline) {
  proto::DropViewRequest request;
  set_path(request.mutable_table_path(), path);
  request.set_ignore_if_not_exists(true);
  co_return co_await order<rpc::ApiKey::kDropView>(connection, std::move(request), Repeat::kAlways, deadline);
}

Task<Result<std::optional<model::StoredView>>> get_view(Connection& connection, model::TablePath path,
                                                        Deadline deadline) {
  proto::GetViewRequest request;
  set_path(request.mutable_table_path(), path);
  const auto response = co_await ask_any<rpc::ApiKey::kGetView>(connection, std::move(request), deadline);
  if (response.code() == ErrorCode::kTableNotExist || response.code() == ErrorCode::kUnsupportedVersion)
    co_return std::optional<model::StoredView>();
  if (!response.ok()) co_return response.error();
  co_return std::optional(STROM_CO_TRY(model::StoredView::parse_json(response->view_json())));
}

Task<Result<std::vector<std::string>>> list_view_names(Connection& connection, std::string database,
                                                       Deadline deadline) {
  const auto response =
      STROM_CO_TRY(co_await ask_for_views(connection, std::move(database), false, deadline));
  std::vector<std::string> names;
  for (const proto::PbView& view : response.views()) names.push_back(view.name());
  co_return names;
}

Task<Result<std::vector<model::NamedView>>> list_views(Connection& connection, std::string database,
                                                       Deadline deadline) {
  const auto response = STROM_CO_TRY(co_await ask_for_views(connection, database, true, deadline));
  std::vector<model::NamedView> views;
  for (const proto::PbView& view : response.views()) {
    auto parsed = model::StoredView::parse_json(view.view_json());
    views.push_back({{database, view.name()}, parsed.ok() ? *std::move(parsed) : model::StoredView()});
  }
  co_return views;
}

}  // namespace strom::client
