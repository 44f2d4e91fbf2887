#include "http/schemas/routes.h"

#include <fmt/ranges.h>

#include "base/contains.h"
#include "base/display_text.h"
#include "http/schemas/call.h"
#include "http/upload.h"

namespace strom::http::schemas {

using async::Task;

namespace {

constexpr const char* kRegistryMediaType = "application/vnd.schemaregistry.v1+json";
constexpr size_t kMaxRegistryBodyBytes = 1 << 20;
constexpr size_t kMaxRunningRequests = 8;
constexpr async::Duration kRegistryTimeout = std::chrono::seconds(30);
constexpr async::Duration kRegistryAttemptTimeout = std::chrono::seconds(15);

Reply get_root(Call&) { co_return Json::object(); }
Reply list_types(Call&) { co_return Json(model::kSchemaTypes); }
Reply list_contexts(Call&) { co_return Json::array({"."}); }

struct Route {
  std::string_view method;
  std::string_view pattern;
  Reply (*handler)(Call&);
  bool bare = false;  // The response is only the member "schema".
};

constexpr Route kRoutes[] = {
    {"GET", "/", get_root},
    {"GET", "/contexts", list_contexts},
    {"GET", "/schemas", list_all_schemas},
    {"GET", "/schemas/types", list_types},
    {"GET", "/schemas/guids/{guid}", get_schema_by_guid},
    {"GET", "/schemas/ids/{id}", get_schema},
    {"GET", "/schemas/ids/{id}/schema", get_schema, true},
    {"GET", "/schemas/ids/{id}/subjects", list_subjects_of_schema},
    {"GET", "/schemas/ids/{id}/versions", list_versions_of_schema},
    {"GET", "/subjects", list_subjects},
    {"POST", "/subjects/{subject}", look_up_schema},
    {"DELETE", "/subjects/{subject}", delete_versions},
    {"GET", "/subjects/{subject}/metadata", get_latest_with_metadata},
    {"GET", "/subjects/{subject}/versions", list_versions},
    {"POST", "/subjects/{subject}/versions", register_schema},
    {"GET", "/subjects/{subject}/versions/{version}", get_version},
    {"DELETE", "/subjects/{subject}/versions/{version}", delete_versions},
    {"GET", "/subjects/{subject}/versions/{version}/schema", get_version, true},
    {"GET", "/subjects/{subject}/versions/{version}/referencedby", list_referrers},
    {"POST", "/compatibility/subjects/{subject}/versions", test_compatibility},
    {"POST", "/compatibility/subjects/{subject}/versions/{version}", test_compatibility},
    {"GET", "/config", get_setting},
    {"PUT", "/config", put_config},
    {"DELETE", "/config", delete_setting},
    {"GET", "/config/{subject}", get_setting},
    {"PUT", "/config/{subject}", put_config},
    {"DELETE", "/config/{subject}", delete_setting},
    {"GET", "/mode", get_setting},
    {"PUT", "/mode", put_mode},
    {"DELETE", "/mode", delete_setting},
    {"GET", "/mode/{subject}", get_setting},
    {"PUT", "/mode/{subject}", put_mode},
    {"DELETE", "/mode/{subject}", delete_setting}};

Response failure_response(const model::RegistryFailure& failure) {
  return {.status = failure.code > 999 ? failure.code / 100 : failure.code,
          .content_type = kRegistryMediaType,
          .body = json_response({{"error_code", failure.code}, {"message", failure.message}}).body};
}

// Gives an error_response() the body that registry clients expect.
Response restate_refusal(Response refusal) {
  Response response = failure_response({refusal.status, error_message(refusal)});
  response.headers = std::move(refusal.headers);
  return response;
}

// Ignoring these would return another schema than the client means.
Status check_parameters(const Request& request) {
  constexpr std::array<std::string_view, 4> kFormats = {"default", "ignore_extensions", "resolved",
                                                        "serialized"};
  for (const auto& [name, value] : request.query) {
    if ((name == "subject" || name == "subjectPrefix") && value.starts_with(":."))
      return registry_error(RegistryCode::kInvalidSubject, "'{}' names a context; contexts are not supported",
                            excerpt(value));
    if (name == "format" && !value.empty() && !contains(kFormats, value))
      return registry_error(RegistryCode::kBadRequest, "format '{}' is not supported; valid values: {}",
                            excerpt(value), fmt::format("{}", fmt::join(kFormats, ", ")));
  }
  return {};
}

// A browser sends these media types across origins only after a preflight request, which is never granted.
Task<Result<std::string>> read_body(const Request& request) {
  constexpr std::array<std::string_view, 4> kTypes = {kRegistryMediaType,
                                                      "application/vnd.schemaregistry+json",
                                                      "application/json", "application/octet-stream"};
  const std::string_view type = request.header("content-type").value_or("");
  if ((request.method == "POST" || request.method == "PUT") &&
      (!contains(kTypes, media_type(request)) || type.contains(','))) {
    co_return registry_error(RegistryCode::kUnsupportedMediaType,
                             "expected Content-Type application/json, found '{}'", excerpt(type));
  }
  std::string body = request.body;
  while (request.upload != nullptr && !request.upload->ended()) {
    const auto piece = co_await request.upload->read();
    if (!piece.ok()) co_return registry_error(RegistryCode::kBadRequest, "{}", piece.error().message);
    body += *piece;
    if (body.size() > kMaxRegistryBodyBytes)
      co_return registry_error(RegistryCode::kBodyTooLarge, "the request body exceeds {} bytes",
                               kMaxRegistryBodyBytes);
  }
  co_return body;
}

Reply run_handler(const Route& route, Call& call) {
  if (route.pattern.contains("/subjects/{subject}")) STROM_CO_TRY(co_await call.follow_alias());
  co_return co_await route.handler(call);
}

class Runner {
 public:
  Runner(const serve::Host& host, async::EventLoop& loop)
      : host_(host),
        loop_(loop),
        checker_(host, loop),
        running_(loop, kMaxRunningRequests),
        registrations_(loop, 1) {}

  Task<Response> run(const Route& route, const Request& request, async::StopSource& stop) {
    const Result<Json> reply = co_await call_handler(route, request, stop);
    if (!reply.ok()) co_return failure_response(model::registry_failure(reply.error()));
    co_return Response{
        .content_type = kRegistryMediaType,
        .body = route.bare ? reply->at("schema").get<std::string>() : json_response(*reply).body};
  }

 private:
  // Each route and each subject's registrations have their own slots, so that slow ones hold up no others.
  Reply call_handler(const Route& route, const Request& request, async::StopSource& stop) {
    std::string body = STROM_CO_TRY(co_await read_body(request));
    STROM_CO_TRY(check_parameters(request));
    const auto deadline = async::Deadline::after(loop_, kRegistryTimeout, &stop);
    const std::string queue =
        fmt::format("{} {} {}", route.method, route.pattern,
                    route.handler == register_schema ? request.path_parameters.at("subject") : "");
    const Slots::Slot slot = STROM_CO_TRY(co_await running_.take(deadline, queue));
    Session session(host_, loop_, login_of(host_, request), kRegistryAttemptTimeout);
    Call call{request, std::move(body), session, checker_, registrations_, deadline};
    Result<Json> reply = co_await run_handler(route, call);
    co_await session.close();
    co_return reply;
  }

  const serve::Host& host_;
  async::EventLoop& loop_;
  Checker checker_;
  Slots running_;
  Slots registrations_;
};

}  // namespace

void add_routes(Router& router, const serve::Host& host, async::EventLoop& loop) {
  router.restate_refusals(restate_refusal);
  const auto runner = std::make_shared<Runner>(host, loop);
  for (const Route& route : kRoutes) {
    const Handler handler = [runner, &route](const Request& request, async::StopSource& stop) {
      return runner->run(route, request, stop);
    };
    if (route.method == "POST") {
      router.add_upload(route.pattern, handler);
    } else {
      router.add(std::string(route.method), route.pattern, Access::kApi, handler);
    }
    // Only reads may end in a slash: `PUT /config/$UNSET` must not change the global level.
    if (route.method == "GET") router.add("GET", fmt::format("{}/", route.pattern), Access::kApi, handler);
  }
}

}  // namespace strom::http::schemas
