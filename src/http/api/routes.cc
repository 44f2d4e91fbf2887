#include "http/api/routes.h"

#include "admin/http_status.h"
#include "auth/access_control.h"
#include "base/display_text.h"
#include "http/api/sql.h"
#include "http/api/write_guard.h"

namespace strom::http {

namespace {

constexpr async::Duration kApiTimeout = std::chrono::seconds(5);
constexpr async::Duration kSlowApiTimeout = std::chrono::seconds(30);
constexpr size_t kMaxRunningCalls = 16;

// What the user needs for a route. The protocol requests of its handler are checked as well, and filter
// lists.
struct Needs {
  auth::Operation operation;
  auth::ResourceType resource;
};
constexpr std::optional<Needs> kLogin;
constexpr Needs kDescribeCluster{auth::Operation::kDescribe, auth::ResourceType::kCluster};
constexpr Needs kCreateCluster{auth::Operation::kCreate, auth::ResourceType::kCluster};
constexpr Needs kWriteCluster{auth::Operation::kWrite, auth::ResourceType::kCluster};
constexpr Needs kAllCluster{auth::Operation::kAll, auth::ResourceType::kCluster};
constexpr Needs kDescribeTable{auth::Operation::kDescribe, auth::ResourceType::kTable};
constexpr Needs kReadTable{auth::Operation::kRead, auth::ResourceType::kTable};
constexpr Needs kWriteTable{auth::Operation::kWrite, auth::ResourceType::kTable};
constexpr Needs kAlterTable{auth::Operation::kAlter, auth::ResourceType::kTable};
constexpr Needs kDropTable{auth::Operation::kDrop, auth::ResourceType::kTable};

struct ApiRoute {
  std::string_view method;
  std::string_view pattern;
  std::optional<Needs> needs;
  ApiTask (*handler)(ApiCall&);
  bool takes_id = false;
  bool takes_purge = false;
};

constexpr ApiRoute kApiRoutes[] = {
    {"GET", "/api/v1/session", kLogin, get_session},
    {"GET", "/api/v1/cluster", kDescribeCluster, get_cluster},
    {"GET", "/api/v1/traffic", kDescribeCluster, get_traffic},
    {"GET", "/api/v1/costs", kDescribeCluster, get_costs},
    {"GET", "/api/v1/config", kDescribeCluster, get_config},
    {"GET", "/api/v1/rebalance", kDescribeCluster, get_rebalance},
    {"GET", "/api/v1/pipelines", kDescribeCluster, list_pipelines},
    {"GET", "/api/v1/groups", kLogin, list_groups},
    {"GET", "/api/v1/group", kLogin, get_group},
    {"GET", "/api/v1/subjects", kLogin, list_subjects},
    {"GET", "/api/v1/subject", kLogin, get_subject},
    {"GET", "/api/v1/databases", kLogin, list_databases},
    {"GET", "/api/v1/tables", kLogin, list_tables},
    {"GET", "/api/v1/tables/{database}/{table}", kDescribeTable, get_table},
    {"GET", "/api/v1/tables/{database}/{table}/schemas", kDescribeTable, list_schemas},
    {"GET", "/api/v1/tables/{database}/{table}/partitions", kDescribeTable, list_partitions},
    {"GET", "/api/v1/tables/{database}/{table}/buckets", kDescribeTable, list_buckets},
    {"GET", "/api/v1/tables/{database}/{table}/storage", kDescribeTable, get_storage},
    {"GET", "/api/v1/tables/{database}/{table}/engines", kDescribeTable, list_engines},
    {"GET", "/api/v1/tables/{database}/{table}/rows", kReadTable, list_rows},
    {"GET", "/api/v1/tables/{database}/{table}/scan", kReadTable, scan_rows},
    {"GET", "/api/v1/tables/{database}/{table}/lookup", kReadTable, lookup_rows},
    {"GET", "/api/v1/tables/{database}/{table}/options", kDescribeTable, list_table_options},
    {"GET", "/api/v1/tables/{database}/{table}/replacements", kDescribeTable, list_replacements},
    {"GET", "/api/v1/views", kLogin, list_views},
    {"GET", "/api/v1/dropped-tables", kLogin, list_dropped_tables},
    {"GET", "/api/v1/users", kDescribeCluster, list_users},
    {"GET", "/api/v1/acls", kLogin, list_acls},
    {"GET", "/api/v1/statements", kLogin, list_statements},
    {"GET", "/api/v1/clients", kDescribeCluster, list_clients}};

// These have more time and a queue of their own, so that they never hold up the others.
constexpr ApiRoute kSlowApiRoutes[] = {
    {"GET", "/api/v1/doctor", kDescribeCluster, list_findings},
    {"POST", "/api/v1/rebalance", kWriteCluster, start_rebalance},
    {"DELETE", "/api/v1/rebalance", kWriteCluster, cancel_rebalance, true},
    {"POST", "/api/v1/pipelines", kAllCluster, create_pipeline},
    {"PATCH", "/api/v1/pipelines/{pipeline}", kAllCluster, control_pipeline},
    {"DELETE", "/api/v1/pipelines/{pipeline}", kAllCluster, drop_pipeline},
    {"POST", "/api/v1/pipelines/{pipeline}/promote", kAllCluster, promote_targets},
    {"POST", "/api/v1/group/reset", kLogin, reset_group},
    {"DELETE", "/api/v1/group", kLogin, delete_group, true},
    {"POST", "/api/v1/statements/cancel", kLogin, cancel_statement},
    {"POST", "/api/v1/users", kAllCluster, create_user},
    {"PATCH", "/api/v1/users", kAllCluster, set_password, true},
    {"DELETE", "/api/v1/users", kAllCluster, drop_user, true},
    {"POST", "/api/v1/acls", kLogin, grant_acls},
    {"POST", "/api/v1/acls/revoke", kLogin, revoke_acls},
    {"POST", "/api/v1/databases", kCreateCluster, create_database},
    {"POST", "/api/v1/tables", kLogin, create_table},
    {"PATCH", "/api/v1/tables/{database}/{table}", kAlterTable, alter_table},
    {"DELETE", "/api/v1/tables/{database}/{table}", kDropTable, drop_table, true, true},
    {"POST", "/api/v1/dropped-tables/{database}/{table}/undrop", kDropTable, undrop_table},
    {"DELETE", "/api/v1/dropped-tables/{database}/{table}", kDropTable, purge_table, true},
    {"POST", "/api/v1/tables/{database}/{table}/partitions", kWriteTable, create_partition},
    {"DELETE", "/api/v1/tables/{database}/{table}/partitions/{partition}", kWriteTable, drop_partition, false,
     true},
    {"POST", "/api/v1/tables/{database}/{table}/undo", kReadTable, undo_replacement},
    {"POST", "/api/v1/tables/{database}/{table}/sync", kWriteTable, start_sync}};

// These may each run a child process, so fewer of them run at once.
constexpr size_t kMaxRunningRecordCalls = 4;
constexpr ApiRoute kRecordApiRoutes[] = {
    {"GET", "/api/v1/tables/{database}/{table}/records", kReadTable, list_records},
    {"POST", "/api/v1/tables/{database}/{table}/records", kWriteTable, produce_record}};

// Ignoring `partition=…` in a DELETE would drop more than the caller meant.
Status check_change_arguments(const ApiRoute& route, const Request& request) {
  for (const auto& [name, value] : request.query) {
    if (((route.takes_id && name == "id") || (route.takes_purge && name == "purge")) && !value.empty())
      continue;
    return make_error(ErrorCode::kInvalidConfig, "unexpected parameter {}='{}'; nothing was changed",
                      excerpt(name), excerpt(value));
  }
  if (route.method != "DELETE" || request.body.empty() || request.body == "{}") return {};
  return make_error(ErrorCode::kInvalidConfig, "this DELETE takes no body; nothing was changed");
}

ApiTask run_authorized(const ApiRoute& route, ApiCall& call) {
  if (call.request.user != nullptr && route.needs) {
    auth::Resource resource = auth::Resource::cluster();
    if (route.needs->resource == auth::ResourceType::kTable)
      resource = auth::Resource::table(STROM_CO_TRY(call.table_path()));
    STROM_CO_TRY(
        call.host.access.authorize(*call.request.user, route.needs->operation, resource, route.pattern));
  }
  if (route.method != "GET") STROM_CO_TRY(check_change_arguments(route, call.request));
  co_return co_await route.handler(call);
}

// Gives each call a session and a deadline, and bounds how many run at once.
class ApiRunner {
 public:
  struct Limits {
    async::Duration call;
    async::Duration attempt;
    size_t running = kMaxRunningCalls;
  };

  ApiRunner(const serve::Host& host, async::EventLoop& loop, Limits limits)
      : host_(host), limits_(limits), finished_(loop) {}

  async::Task<Response> run(const ApiRoute& route, const Request& request, async::StopSource& stop) {
    if (route.method != "GET") {
      if (auto refusal = refuse_write(host_, request)) co_return *std::move(refusal);
    }
    async::EventLoop& loop = finished_.loop();
    const auto queue_deadline = async::Deadline::after(loop, kApiTimeout, &stop);
    while (running_ >= limits_.running) {
      if (co_await finished_.wait(queue_deadline) == async::WaitResult::kReady) continue;
      co_return error_response(429, fmt::format("{} API requests are running; retry later", running_));
    }
    ++running_;
    Session session(host_, loop, login_of(host_, request), limits_.attempt);
    ApiCall call{host_, request, session, async::Deadline::after(loop, limits_.call, &stop)};
    const Result<Json> body = co_await run_authorized(route, call);
    co_await session.close();
    --running_;
    finished_.notify_all();
    if (!body.ok())
      co_return error_response(admin::http_status(body.code(), admin::kApiRoutes), body.error().message);
    Response response = json_response(*body);
    if (body->contains("etag")) response.headers.emplace_back("ETag", body->at("etag").get<std::string>());
    co_return response;
  }

 private:
  const serve::Host& host_;
  const Limits limits_;
  size_t running_ = 0;
  async::WaitList finished_;
};

}  // namespace

void add_api_routes(Router& router, const serve::Host& host, async::EventLoop& loop,
                    serve::UserConnections& users) {
  const auto add_all = [&](std::span<const ApiRoute> routes, ApiRunner::Limits limits) {
    const auto runner = std::make_shared<ApiRunner>(host, loop, limits);
    for (const ApiRoute& route : routes) {
      router.add(std::string(route.method), route.pattern, Access::kApi,
                 [runner, &route](const Request& request, async::StopSource& stop) {
                   return runner->run(route, request, stop);
                 });
    }
  };
  add_all(kApiRoutes, {.call = kApiTimeout, .attempt = Session::kAttemptTimeout});
  // A change is not repeated once it was sent, so its one attempt gets all the time.
  add_all(kSlowApiRoutes, {.call = kSlowApiTimeout, .attempt = kSlowApiTimeout});
  add_all(kRecordApiRoutes,
          {.call = kSlowApiTimeout, .attempt = kSlowApiTimeout, .running = kMaxRunningRecordCalls});
  router.add("POST", "/api/v1/sql", Access::kApi,
             [sql = std::make_shared<SqlRunner>(host, loop, users)](
                 const Request& request, async::StopSource& stop) { return sql->run(request, stop); });
}

}  // namespace strom::http
