// GET /api/v1/views
#include "client/views.h"

#include "base/strings.h"
#include "http/api/routes.h"

namespace strom::http {

ApiTask list_views(ApiCall& call) {
  const Page page = STROM_CO_TRY(call.page());
  const std::string search = to_lower(call.text("search").value_or(""));
  const std::optional<std::string> only = call.text("database");
  const std::vector<std::string> databases = STROM_CO_TRY(co_await database_names(call));
  client::Connection& connection = *STROM_CO_TRY(co_await call.session.connection(call.deadline));
  std::vector<model::TablePath> paths;
  for (const std::string& database : databases) {
    if (only && *only != database) continue;
    const auto names = co_await client::list_view_names(connection, database, call.deadline);
    if (names.code() == ErrorCode::kDatabaseNotExist) continue;
    if (!names.ok()) co_return names.error();
    for (const std::string& name : *names) {
      model::TablePath path{database, name};
      if (to_lower(path.to_string()).contains(search)) paths.push_back(std::move(path));
    }
  }
  Json body = page.describe(paths.size());
  Json& list = body["views"] = Json::array();
  for (const model::TablePath& path : page.of(paths))
    list.push_back({{"database", path.database}, {"table", path.table}});
  co_return body;
}

}  // namespace strom::http
