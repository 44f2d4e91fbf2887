#include "http/api/routes.h"

#include <nlohmann/json.hpp>

#include "http/api/sql.h"

namespace strom::http {

namespace {

constexpr async::Duration kApiTimeout = std::chrono::seconds(5);
constexpr size_t kMaxRunningCalls = 16;

using ApiHandler = ApiTask (*)(ApiCall&);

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

  async::Task<Response> run(ApiHandler handler, const Request& request, async::StopSource& stop) {
    async::EventLoop& loop = finished_.loop();
    const auto queue_deadline = async::Deadline::after(loop, kApiTimeout, &stop);
    while (running_ >= kMaxRunningCalls) {
      if (co_await finished_.wait(queue_deadline) == async::WaitResult::kReady) continue;
      co_return error_response(429, fmt::format("{} API requests are running; retry later", running_));
    }
    ++running_;
    Session session(host_, loop);
    ApiCall call{host_, request, session, async::Deadline::after(loop, kApiTimeout, &stop)};
    const Result<Json> body = co_await handler(call);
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
  constexpr std::pair<std::string_view, ApiHandler> kRoutes[] = {
      {"/api/v1/cluster", get_cluster},
      {"/api/v1/traffic", get_traffic},
      {"/api/v1/config", get_config},
      {"/api/v1/rebalance", get_rebalance},
      {"/api/v1/databases", list_databases},
      {"/api/v1/tables", list_tables},
      {"/api/v1/tables/{database}/{table}", get_table},
      {"/api/v1/tables/{database}/{table}/schemas", list_schemas},
      {"/api/v1/tables/{database}/{table}/partitions", list_partitions},
      {"/api/v1/tables/{database}/{table}/buckets", list_buckets},
      {"/api/v1/tables/{database}/{table}/storage", get_storage},
      {"/api/v1/tables/{database}/{table}/rows", list_rows},
      {"/api/v1/tables/{database}/{table}/scan", scan_rows},
      {"/api/v1/tables/{database}/{table}/lookup", lookup_rows}};
  const auto runner = std::make_shared<ApiRunner>(host, loop);
  for (const auto& [pattern, handler] : kRoutes) {
    router.add("GET", pattern, Access::kGuarded,
               [runner, handler](const Request& request, async::StopSource& stop) {
                 return runner->run(handler, request, stop);
               });
  }
  router.add("POST", "/api/v1/sql", Access::kGuarded,
             [sql = std::make_shared<SqlRunner>(host, loop)](
                 const Request& request, async::StopSource& stop) { return sql->run(request, stop); });
}

}  // namespace strom::http
