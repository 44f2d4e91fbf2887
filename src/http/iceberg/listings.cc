// Namespaces, which are the databases, and the names of their tables. None of this reads the warehouse.
#include "admin/lake_engines.h"
#include "async/join.h"
#include "base/display_text.h"
#include "http/api/routes.h"
#include "http/iceberg/handlers.h"

namespace strom::http::iceberg {

using async::Task;

namespace {

constexpr int32_t kDefaultPageSize = 1000;
constexpr size_t kTablesPerStep = 64;

// A page token is the last name of the previous page, so it works on every server and skips nothing when
// tables are dropped.
struct NamePage {
  std::string after;
  size_t size = SIZE_MAX;

  // The specification requires the whole list for a request without a token, whatever its page size.
  static Result<NamePage> of(const ApiCall& call) {
    const auto size = STROM_TRY(call.integer("pageSize", 1));
    const auto token = call.request.parameter("pageToken");
    if (!token) return NamePage();
    if (!token->empty() && model::invalid_name_reason(*token)) {
      return make_error(ErrorCode::kInvalidConfig,
                        "invalid parameter pageToken='{}'; expected the last response's next-page-token",
                        excerpt(*token));
    }
    return NamePage{std::string(*token), static_cast<size_t>(size.value_or(kDefaultPageSize))};
  }

  // Reduces sorted names to those of this page, and returns a response body with the token of the next.
  Json cut(std::vector<std::string>& names) const {
    names.erase(names.begin(), std::ranges::upper_bound(names, after));
    Json body;
    body["next-page-token"] = names.size() > size ? Json(names[size - 1]) : Json();
    names.resize(std::min(size, names.size()));
    return body;
  }
};

// A database that the user may not see does not exist.
Task<Status> check_namespace(ApiCall& call, std::string name) {
  const auto names = STROM_CO_TRY(co_await database_names(call));
  if (std::ranges::binary_search(names, name)) co_return Status();
  co_return make_error(ErrorCode::kDatabaseNotExist, "namespace '{}' not found", excerpt(name));
}

Task<Result<bool>> is_served(ApiCall& call, model::TablePath path) {
  // Engines load every table that is listed, so DESCRIBE is not enough.
  if (!call.allows(auth::Operation::kRead, auth::Resource::table(path))) co_return false;
  const auto table = co_await call.table(std::move(path));
  if (table.code() == ErrorCode::kTableNotExist) co_return false;
  if (!table.ok()) co_return table.error();
  co_return admin::check_in_catalog(*table).ok();
}

}  // namespace

Reply list_namespaces(ApiCall& call, const Context&) {
  const NamePage page = STROM_CO_TRY(NamePage::of(call));
  std::vector<std::string> names;
  if (const auto parent = call.text("parent")) {
    STROM_CO_TRY(co_await check_namespace(call, *parent));
  } else {
    names = STROM_CO_TRY(co_await database_names(call));
  }
  Json body = page.cut(names);
  Json& list = body["namespaces"] = Json::array();
  for (const std::string& name : names) list.push_back(Json::array({name}));
  co_return json_response(body);
}

Reply load_namespace(ApiCall& call, const Context&) {
  const std::string& name = call.request.path_parameters.at("namespace");
  STROM_CO_TRY(co_await check_namespace(call, name));
  if (call.request.method == "HEAD") co_return Response{.status = 204};
  co_return json_response({{"namespace", Json::array({name})}, {"properties", Json::object()}});
}

Reply list_tables(ApiCall& call, const Context&) {
  const NamePage page = STROM_CO_TRY(NamePage::of(call));
  const std::string& database = call.request.path_parameters.at("namespace");
  STROM_CO_TRY(co_await check_namespace(call, database));
  const auto all = STROM_CO_TRY(co_await table_names(call, database));
  std::vector<std::string> names;
  for (auto next = std::ranges::upper_bound(all, page.after);
       next != all.end() && names.size() <= page.size;) {
    std::vector<model::TablePath> step;
    while (next != all.end() && step.size() < kTablesPerStep) step.push_back({database, *next++});
    const auto served =
        co_await async::for_each(call.session.loop(), step, kTablesPerStep,
                                 [&](model::TablePath path) { return is_served(call, std::move(path)); });
    for (size_t i = 0; i < step.size(); ++i) {
      if (!served[i].ok()) co_return served[i].error();
      if (*served[i]) names.push_back(step[i].table);
    }
  }
  Json body = page.cut(names);
  Json& list = body["identifiers"] = Json::array();
  for (const std::string& name : names)
    list.push_back({{"namespace", Json::array({database})}, {"name", name}});
  co_return json_response(body);
}

}  // namespace strom::http::iceberg
