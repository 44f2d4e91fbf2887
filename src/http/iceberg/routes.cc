#include "http/iceberg/routes.h"

#include "admin/http_status.h"
#include "http/iceberg/handlers.h"
#include "http/schemas/slots.h"

namespace strom::http::iceberg {

namespace {

constexpr async::Duration kCatalogTimeout = std::chrono::seconds(10);
constexpr size_t kMaxCatalogCalls = 8;

struct CatalogRoute {
  std::string_view method;
  std::string_view path;
  Reply (*handler)(ApiCall&, const Context&) = nullptr;
  bool with_head = false;
};

constexpr CatalogRoute kReads[] = {
    {"GET", "namespaces", list_namespaces},
    {"GET", "namespaces/{namespace}", load_namespace, true},
    {"GET", "namespaces/{namespace}/tables", list_tables},
    {"GET", "namespaces/{namespace}/tables/{table}", load_table, true},
    {"GET", "namespaces/{namespace}/tables/{table}/credentials", load_credentials},
    {"POST", "namespaces/{namespace}/tables/{table}/metrics", report_metrics}};

constexpr CatalogRoute kWrites[] = {{"POST", "namespaces"},
                                    {"DELETE", "namespaces/{namespace}"},
                                    {"POST", "namespaces/{namespace}/properties"},
                                    {"POST", "namespaces/{namespace}/register"},
                                    {"POST", "namespaces/{namespace}/tables"},
                                    {"POST", "namespaces/{namespace}/tables/{table}"},
                                    {"DELETE", "namespaces/{namespace}/tables/{table}"},
                                    {"POST", "tables/rename"},
                                    {"POST", "transactions/commit"}};

std::string_view error_type(int status) {
  constexpr std::pair<int, std::string_view> kTypes[] = {{400, "BadRequestException"},
                                                         {401, "NotAuthorizedException"},
                                                         {403, "ForbiddenException"},
                                                         {404, "NotFoundException"},
                                                         {405, "UnsupportedOperationException"},
                                                         {429, "TooManyRequestsException"},
                                                         {503, "ServiceUnavailableException"}};
  for (const auto& [code, type] : kTypes) {
    if (code == status) return type;
  }
  return "ServiceFailureException";
}

Response catalog_error(int status, std::string_view message, std::string_view type = {}) {
  Json body;
  body["error"] = {
      {"message", message}, {"type", type.empty() ? error_type(status) : type}, {"code", status}};
  Response response = json_response(body);
  response.status = status;
  return response;
}

Response catalog_error(const Error& error) {
  const int status = admin::http_status(error.code, admin::kCatalogRoutes);
  if (status != 404) return catalog_error(status, error.message);
  const bool table = error.code == ErrorCode::kTableNotExist;
  return catalog_error(status, error.message, table ? "NoSuchTableException" : "NoSuchNamespaceException");
}

Response restate_refusal(Response refusal) {
  refusal.body = catalog_error(refusal.status, error_message(refusal)).body;
  return refusal;
}

// There is one warehouse, so the name that a client asks for is ignored and paths have no prefix.
Response configuration() {
  Json body;
  // Java's client asks for credentials only when it is told to.
  body["defaults"]["header.X-Iceberg-Access-Delegation"] = "vended-credentials";
  // Since version 1.10 it can log in again instead of renewing its token, which is possible only for a time.
  body["defaults"]["token-exchange-enabled"] = "false";
  body["overrides"] = Json::object();
  for (const CatalogRoute& route : kReads) {
    body["endpoints"].push_back(fmt::format("{} /v1/{{prefix}}/{}", route.method, route.path));
    if (route.with_head) body["endpoints"].push_back(fmt::format("HEAD /v1/{{prefix}}/{}", route.path));
  }
  return json_response(body);
}

async::Task<Response> run_call(const CatalogRoute& route, Context context, schemas::Slots& slots,
                               const Request& request, async::StopSource& stop) {
  const auto deadline = async::Deadline::after(context.loop, kCatalogTimeout, &stop);
  // The slots bound the metadata files in memory. Listings have their own, and go on while the warehouse
  // hangs.
  const bool loads = request.method == "GET" && request.path_parameters.contains("table");
  const auto slot = co_await slots.take(deadline, loads ? "warehouse" : "names");
  if (!slot.ok()) co_return catalog_error(slot.error());
  Session session(context.host, context.loop, login_of(context.host, request));
  ApiCall call{context.host, request, session, deadline};
  Result<Response> response = co_await route.handler(call, context);
  co_await session.close();
  co_return response.ok() ? *std::move(response) : catalog_error(response.error());
}

}  // namespace

void add_routes(Router& router, const Context& context) {
  const auto add = [&router](const CatalogRoute& route, Handler handler) {
    router.add(std::string(route.method), fmt::format("/iceberg/v1/{}", route.path), Access::kCatalog,
               std::move(handler));
  };
  router.restate_refusals(restate_refusal, "iceberg");
  router.add("POST", "/iceberg/v1/oauth/tokens", Access::kLogin,
             [context](const Request& request, async::StopSource&) { return issue_token(request, context); });
  add({"GET", "config"}, [](const Request&, async::StopSource&) { return async::ready(configuration()); });
  const auto slots = std::make_shared<schemas::Slots>(context.loop, kMaxCatalogCalls);
  for (const CatalogRoute& route : kReads) {
    add(route, [&route, context, slots](const Request& request, async::StopSource& stop) {
      return run_call(route, context, *slots, request, stop);
    });
  }
  for (const CatalogRoute& route : kWrites) {
    add(route, [](const Request&, async::StopSource&) {
      return async::ready(catalog_error(
          403, "Strom's Iceberg catalog is read-only; write rows and change tables through Strom"));
    });
  }
}

}  // namespace strom::http::iceberg
