#include "http/v2/routes.h"

#include "admin/http_status.h"
#include "auth/access_control.h"
#include "base/display_text.h"
#include "http/api/parameters.h"

namespace strom::http {

namespace {

struct V2Route {
  std::string_view method;
  std::string_view pattern;
  std::optional<auth::Operation> needs;  // It applies to the path's table.
  std::string_view parameters;
  V2Task (*handler)(V2Call&);
};

constexpr V2Route kV2Routes[] = {
    {"GET", "/api/v2/tables/{database}/{table}/lookup", auth::Operation::kRead, "key columns bigint",
     look_up_key},
    {"POST", "/api/v2/tables/{database}/{table}/lookup", auth::Operation::kRead, "columns bigint",
     look_up_keys},
    {"GET", "/api/v2/tables/{database}/{table}", auth::Operation::kDescribe, "", describe_table},
    {"GET", "/api/v2/tables/{database}/{table}/log", auth::Operation::kRead,
     "cursor from from_time from_offset limit where key partition bucket bigint", read_log},
    {"POST", "/api/v2/sql", std::nullopt, "format bigint", run_sql}};

Status admit_v2_call(const V2Route& route, V2Call& call) {
  const Request& request = call.request;
  if (route.needs) {
    call.path = {request.path_parameters.at("database"), request.path_parameters.at("table")};
    STROM_TRY(call.path.validate());
    if (request.user != nullptr) {
      STROM_TRY(call.context.host.access.authorize(*request.user, *route.needs,
                                                   auth::Resource::table(call.path), route.pattern));
    }
  }
  STROM_TRY(check_parameters(request, route.parameters));
  if (route.method == "GET" && !request.body.empty())
    return make_error(ErrorCode::kInvalidConfig, "a GET takes no body");
  call.quote_bigints = STROM_TRY(quotes_bigints(request));
  return {};
}

async::Task<Response> run_v2_route(const V2Route& route, V2Call call) {
  if (const Status admitted = admit_v2_call(route, call); !admitted.ok())
    co_return error_response(v2_status(admitted.error()), admitted.error().message);
  // A browser sends this type across origins only after a preflight request, which this server never grants.
  const std::string_view type = call.request.header("content-type").value_or("");
  if (route.method == "POST" && (media_type(call.request) != "application/json" || type.contains(',')))
    co_return error_response(
        415, fmt::format("expected Content-Type application/json, found '{}'", excerpt(type)));
  Result<Response> response = co_await route.handler(call);
  if (!response.ok()) co_return error_response(v2_status(response.error()), response.error().message);
  co_return *std::move(response);
}

}  // namespace

int v2_status(const Error& error) {
  return error.code == ErrorCode::kTooManyScanners ? 429 : admin::http_status(error.code, admin::kApiRoutes);
}

void append_row_object(std::string& out, text::TypedJson& json, const format::RowValue& row,
                       const std::vector<model::Column>& columns, const std::vector<size_t>& chosen) {
  out += '{';
  for (size_t i = 0; i < (chosen.empty() ? columns.size() : chosen.size()); ++i) {
    const size_t position = chosen.empty() ? i : chosen[i];
    if (i > 0) out += ',';
    json.append_string(out, columns[position].name);
    out += ':';
    json.append(out, row.fields[position], columns[position].type);
  }
  out += '}';
}

void add_v2_routes(Router& router, const serve::Host& host, async::EventLoop& loop,
                   serve::UserConnections& users) {
  const std::shared_ptr<V2Context> context(new V2Context{host, loop, users});
  for (const V2Route& route : kV2Routes) {
    router.add(std::string(route.method), route.pattern, Access::kApi,
               [context, &route](const Request& request, async::StopSource& stop) {
                 return run_v2_route(route, V2Call{*context, request, stop});
               });
  }
}

}  // namespace strom::http
