#include "http/api/routes.h"

#include <nlohmann/json.hpp>

#include "auth/access_control.h"
#include "http/api/sql.h"

namespace strom::http {

namespace {

constexpr async::Duration kApiTimeout = std::chrono::seconds(5);
constexpr size_t kMaxRunningCalls = 16;

// What the user needs for a route. The protocol requests of its handler are checked as well, and filter
// lists.
enum class Needs { kLogin, kDescribeCluster, kDescribeTable, kReadTable };

struct ApiRoute {
  std::string_view pattern;
  Needs needs;
  ApiTask (*handler)(ApiCall&);
};

constexpr ApiRoute kApiRoutes[] = {
    {"/api/v1/session", Needs::kLogin, get_session},
    {"/api/v1/cluster", Needs::kDescribeCluster, get_cluster},
    {"/api/v1/traffic", Needs::kDescribeCluster, get_traffic},
    {"/api/v1/config", Needs::kDescribeCluster, get_config},
    {"/api/v1/rebalance", Needs::kDescribeCluster, get_rebalance},
    {"/api/v1/groups", Needs::kLogin, list_groups},
    {"/api/v1/group", Needs::kLogin, get_group},
    {"/api/v1/databases", Needs::kLogin, list_databases},
    {"/api/v1/tables", Needs::kLogin, list_tables},
    {"/api/v1/tables/{database}/{table}", Needs::kDescribeTable, get_table},
    {"/api/v1/tables/{database}/{table}/schemas", Needs::kDescribeTable, list_schemas},
    {"/api/v1/tables/{database}/{table}/partitions", Needs::kDescribeTable, list_partitions},
    {"/api/v1/tables/{database}/{table}/buckets", Needs::kDescribeTable, list_buckets},
    {"/api/v1/tables/{database}/{table}/storage", Needs::kDescribeTable, get_storage},
    {"/api/v1/tables/{database}/{table}/rows", Needs::kReadTable, list_rows},
    {"/api/v1/tables/{database}/{table}/scan", Needs::kReadTable, scan_rows},
    {"/api/v1/tables/{database}/{table}/lookup", Needs::kReadTable, lookup_rows}};

ApiTask run_authorized(const ApiRoute& route, ApiCall& call) {
  if (call.request.user != nullptr && route.needs != Needs::kLogin) {
    auth::Resource resource = auth::Resource::cluster();
    if (route.needs != Needs::kDescribeCluster)
      resource = auth::Resource::table(STROM_CO_TRY(call.table_path()));
    const auto operation =
        route.needs == Needs::kReadTable ? auth::Operation::kRead : auth::Operation::kDescribe;
    STROM_CO_TRY(call.host.access.authorize(*call.request.user, operation, resource, route.pattern));
  }
  co_return co_await route.handler(call);
}

int http_status(ErrorCode code) {
  switch (code) {
    case ErrorCode::kInvalidConfig:
    case ErrorCode::kInvalidDatabase:
    case ErrorCode::kInvalidTable:
    case ErrorCode::kNonPrimaryKeyTable:
    case ErrorCode::kPartitionSpecInvalid:
    case ErrorCode::kTableNotPartitioned:
      return 400;
    case ErrorCode::kAuthorization:
      return 403;
    case ErrorCode::kDatabaseNotExist:
    case ErrorCode::kTableNotExist:
    case ErrorCode::kPartitionNotExists:
    case ErrorCode::kServerNotExist:
      return 404;
    case ErrorCode::kRequestTimeOut:
      return 504;
    default:
      return client::may_pass(code) ? 503 : 500;
  }
}

// Gives each call a session and a deadline, and bounds how many run at once.
class ApiRunner {
 public:
  ApiRunner(const Host& host, async::EventLoop& loop) : host_(host), finished_(loop) {}

  async::Task<Response> run(const ApiRoute& route, const Request& request, async::StopSource& stop) {
    async::EventLoop& loop = finished_.loop();
    const auto queue_deadline = async::Deadline::after(loop, kApiTimeout, &stop);
    while (running_ >= kMaxRunningCalls) {
      if (co_await finished_.wait(queue_deadline) == async::WaitResult::kReady) continue;
      co_return error_response(429, fmt::format("{} API requests are running; retry later", running_));
    }
    ++running_;
    Session session(host_, loop, login_of(host_, request));
    ApiCall call{host_, request, session, async::Deadline::after(loop, kApiTimeout, &stop)};
    const Result<Json> body = co_await run_authorized(route, call);
    co_await session.close();
    --running_;
    finished_.notify_all();
    co_return body.ok() ? json_response(*body)
                        : error_response(http_status(body.code()), body.error().message);
  }

 private:
  const Host& host_;
  size_t running_ = 0;
  async::WaitList finished_;
};

}  // namespace

void add_api_routes(Router& router, const Host& host, async::EventLoop& loop) {
  const auto runner = std::make_shared<ApiRunner>(host, loop);
  for (const ApiRoute& route : kApiRoutes) {
    router.add("GET", route.pattern, Access::kApi,
               [runner, &route](const Request& request, async::StopSource& stop) {
                 return runner->run(route, request, stop);
               });
  }
  router.add("POST", "/api/v1/sql", Access::kApi,
             [sql = std::make_shared<SqlRunner>(host, loop)](
                 const Request& request, async::StopSource& stop) { return sql->run(request, stop); });
}

}  // namespace strom::http
