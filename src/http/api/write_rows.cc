#include "http/api/write_rows.h"

#include "admin/http_status.h"
#include "async/wait_list.h"
#include "async/worker.h"
#include "auth/access_control.h"
#include "base/logging.h"
#include "http/api/call.h"
#include "http/api/embedded_loads.h"
#include "http/api/parameters.h"
#include "http/api/preconditions.h"
#include "http/api/spool_file.h"
#include "http/api/upload_options.h"
#include "http/api/write_guard.h"
#include "http/upload.h"
#include "model/writer_ranges.h"
#include "process/capture.h"
#include "process/memory_shares.h"
#include "rpc/login_properties.h"

namespace strom::http {

using async::Deadline;
using async::Task;

namespace {

constexpr async::Duration kUploadQueueTimeout = std::chrono::seconds(5);
// A load must end before the logs may forget its writer.
constexpr async::Duration kLoadTimeout = model::kShortLivedWriters.lifetime;
constexpr size_t kMaxLoaderOutputBytes = 32 << 20;
constexpr int64_t kMinLoaderMemoryBytes = 256 << 20;

struct UploadRoute {
  std::string_view pattern;
  UploadAction action;
  std::string_view name;
  bool version2 = false;
};

constexpr UploadRoute kUploadRoutes[] = {
    {"/api/v1/tables/{database}/{table}/rows", UploadAction::kWrite, "write"},
    {"/api/v1/tables/{database}/{table}/rows/delete", UploadAction::kDelete, "delete"},
    {"/api/v1/preview", UploadAction::kPreview, "preview"},
    {"/api/v2/tables/{database}/{table}/rows", UploadAction::kWrite, "write", true},
    {"/api/v2/tables/{database}/{table}/rows/delete", UploadAction::kDelete, "delete", true}};

// A request whose headers have passed all checks.
struct UploadCall {
  const UploadRoute& route;
  const Request& request;
  std::string table;  // It is empty for a preview.
  UploadOptions options;
};

// Returns the response to an error that precedes the load.
Response upload_refusal(const Error& error) {
  return error_response(admin::http_status(error.code, admin::kUploadBody), error.message);
}

Status check_upload_size(const serve::Host& host, uint64_t bytes) {
  const auto limit = static_cast<uint64_t>(host.options.get(option::kHttpWritesMaxBodySize).bytes);
  if (bytes <= limit) return {};
  return make_error(ErrorCode::kRecordTooLarge,
                    "the request body exceeds {} bytes; split it or raise strom.http.writes.max-body-size",
                    limit);
}

Result<UploadCall> admit_upload(const serve::Host& host, const UploadRoute& route, const Request& request) {
  std::string table;
  std::vector<std::string> condition;
  if (route.action != UploadAction::kPreview) {
    const model::TablePath path{request.path_parameters.at("database"), request.path_parameters.at("table")};
    STROM_TRY(path.validate());
    if (request.user != nullptr) {
      STROM_TRY(host.access.authorize(*request.user, auth::Operation::kWrite, auth::Resource::table(path),
                                      route.pattern));
    }
    condition = STROM_TRY(precondition_arguments(request));
    if (request.user != nullptr && !condition.empty()) {
      STROM_TRY(host.access.authorize(*request.user, auth::Operation::kRead, auth::Resource::table(path),
                                      route.pattern));
    }
    table = fmt::format("{}", path);
  }
  if (route.version2)
    STROM_TRY(
        check_parameters(request, route.action == UploadAction::kWrite ? "columns dry-run" : "dry-run"));
  UploadOptions options = STROM_TRY(parse_upload_options(request, route.action));
  options.arguments.insert(options.arguments.end(), condition.begin(), condition.end());
  STROM_TRY(check_upload_size(host, request.upload->size().value_or(0)));
  return UploadCall{route, request, std::move(table), std::move(options)};
}

// apps/cli/upload/upload_job.h describes the members.
std::string loader_input(const serve::Host& host, const UploadCall& call) {
  model::Properties properties;
  rpc::put_login(login_of(host, call.request), properties);
  Json login = Json::object();
  for (const auto& [key, value] : properties) login[key] = value;
  const process::QueryMemory memory = process::divide_query_memory(
      host.memory_bytes / 4, static_cast<size_t>(host.options.get(option::kHttpWritesMaxConcurrent)));
  return json_response(
             {{"action", call.route.name},
              {"table", call.table},
              {"arguments", call.options.arguments},
              {"file_name", call.options.file_name},
              {"key", call.options.idempotency_key},
              {"check_first", call.route.version2},
              {"server", host.child_bootstrap_address().to_string()},
              {"login", std::move(login)},
              {"parent", ::getpid()},
              {"memory_bytes", std::max(memory.operator_bytes + memory.scan_bytes, kMinLoaderMemoryBytes)}})
      .body;
}

// Returns the body of the response. That of a failure has its status in `error`.
Json loader_outcome(const UploadCall& call, const Result<process::Captured>& child, bool stopping) {
  const auto failure = [&](int status, std::string message) {
    if (!call.table.empty()) message += "; some rows may have been written";
    return Json{{"error", {{"status", status}, {"message", std::move(message)}}}};
  };
  if (!child.ok() && stopping) return failure(503, "the server is shutting down");
  if (child.code() == ErrorCode::kRequestTimeOut) return failure(504, "the load timed out after 1 h");
  if (!child.ok()) return failure(500, child.error().message);
  Json body = json::parse_or_null<Json>(child->output);
  if (child->exit.success() && body.is_object()) return body;
  log_warn("http", "upload process failed end=\"{}\" stderr={:?}", child->exit.to_string(), child->errors);
  return failure(500, fmt::format("the loading process ended with {}", child->exit.to_string()));
}

int outcome_status(const Json& body) {
  const auto error = body.find("error");
  if (error == body.end()) return 200;
  const auto status = error->find("status");
  return status != error->end() && status->is_number_integer() ? status->get<int>() : 500;
}

class UploadRunner {
 public:
  UploadRunner(const serve::Host& host, async::EventLoop& loop, serve::UserConnections& writers)
      : host_(host), loop_(loop), embedded_(host, loop, writers), finished_(loop) {}

  Task<Response> run(const UploadRoute& route, const Request& request, async::StopSource& stop) {
    if (auto refusal = refuse_write(host_, request)) co_return *std::move(refusal);
    const auto call = admit_upload(host_, route, request);
    if (!call.ok()) co_return upload_refusal(call.error());
    // A client that sends nothing must not occupy one of the few slots.
    auto first = co_await request.upload->read();
    if (!first.ok()) co_return upload_refusal(first.error());
    // A body that is complete already needs no slot, unless it needs a process.
    const bool complete = request.upload->ended();
    SpoolFile file;
    if (complete) {
      const Status held = co_await spool(*request.upload, std::exchange(*first, {}), file);
      if (!held.ok()) co_return upload_refusal(held.error());
      if (auto response = co_await load_here(*call, file, stop)) co_return *std::move(response);
    }
    const auto deadline = Deadline::after(loop_, kUploadQueueTimeout, &stop);
    const int32_t limit = host_.options.get(option::kHttpWritesMaxConcurrent);
    // A preview needs no permission, so previews must leave slots for the writers.
    const int32_t previews = route.action == UploadAction::kPreview ? 1 : 0;
    while (running_ >= limit || previewing_ + previews > std::max(limit / 2, 1)) {
      if (co_await finished_.wait(deadline) == async::WaitResult::kReady) continue;
      co_return error_response(429,
                               fmt::format("the limit of {} running uploads is reached; retry later or raise "
                                           "strom.http.writes.max-concurrent",
                                           running_));
    }
    ++running_;
    previewing_ += previews;
    Status spooled;
    if (!complete) spooled = co_await spool(*request.upload, *std::move(first), file);
    std::optional<Response> response;
    if (spooled.ok() && !complete) response = co_await load_here(*call, file, stop);
    if (spooled.ok() && !response) response = co_await load(*call, file, stop);
    host_.runtime.pool().submit([file = std::move(file)]() mutable { file.close(); });
    --running_;
    previewing_ -= previews;
    finished_.notify_all();
    if (!spooled.ok()) co_return upload_refusal(spooled.error());
    co_return *std::move(response);
  }

 private:
  Task<Status> spool(Upload& upload, std::string piece, SpoolFile& file) {
    if (upload.ended()) {
      STROM_CO_TRY(check_upload_size(host_, piece.size()));
      file = STROM_CO_TRY(SpoolFile::in_memory());
      co_return file.append(piece);
    }
    async::Worker& pool = host_.runtime.pool();
    const auto options = co_await host_.current_options(loop_);
    if (!options.ok()) co_return Error{ErrorCode::kNetwork, options.error().message};
    const auto create = [&, size = upload.size().value_or(0)] {
      return SpoolFile::on_disk(host_.runtime.disk(), *options, size);
    };
    const auto append = [&] { return file.append(piece); };
    file = STROM_CO_TRY(co_await async::run_on(pool, loop_, create));
    for (uint64_t total = piece.size();; total += piece.size()) {
      STROM_CO_TRY(check_upload_size(host_, total));
      STROM_CO_TRY(co_await async::run_on(pool, loop_, append));
      if (upload.ended()) co_return Status();
      piece = STROM_CO_TRY(co_await upload.read());
    }
  }

  // Returns nothing if the upload needs a child process.
  Task<std::optional<Response>> load_here(const UploadCall& call, const SpoolFile& file,
                                          async::StopSource& stop) {
    if (call.table.empty() || file.size() > EmbeddedLoads::kMaxBodyBytes || !host_.load_upload)
      co_return std::nullopt;
    EmbeddedLoads::Load load{call.request, loader_input(host_, call), file.descriptor(),
                             call.route.version2 && !call.options.idempotency_key.empty()};
    const std::optional<Json> body =
        co_await embedded_.run(std::move(load), Deadline::after(loop_, kUploadQueueTimeout, &stop));
    if (!body) co_return std::nullopt;
    co_return conclude(call, *body);
  }

  Task<Response> load(const UploadCall& call, const SpoolFile& file, async::StopSource& stop) {
    process::Call loader{
        .command = {"strom", "http-upload"},
        .request = loader_input(host_, call),
        .limits = {kMaxLoaderOutputBytes, Deadline::after(loop_, kLoadTimeout, &stop)},
        .executable = "/proc/self/exe",  // This is the running version even after an upgrade.
        .passed_descriptor = file.descriptor()};
    const auto captured = co_await process::capture(loop_, std::move(loader));
    if (captured.code() == ErrorCode::kUnknownServerError)
      co_return error_response(503, captured.error().message);
    co_return conclude(call, loader_outcome(call, captured, stop.stop_requested()));
  }

  Response conclude(const UploadCall& call, const Json& body) const {
    Response response = json_response(body);
    response.status = outcome_status(body);
    if (call.request.user != nullptr && !call.table.empty()) {
      const auto rows = body.find("acknowledged");
      host_.access.audit("http write", *call.request.user,
                         {{"request", std::string(call.route.name)},
                          {"table", call.table},
                          {"rows", rows == body.end() ? "unknown" : json::print(*rows)},
                          {"result", std::to_string(response.status)}});
    }
    return response;
  }

  const serve::Host& host_;
  async::EventLoop& loop_;
  EmbeddedLoads embedded_;
  int32_t running_ = 0;
  int32_t previewing_ = 0;
  async::WaitList finished_;
};

}  // namespace

void add_write_routes(Router& router, const serve::Host& host, async::EventLoop& loop,
                      serve::UserConnections& writers) {
  const auto runner = std::make_shared<UploadRunner>(host, loop, writers);
  for (const UploadRoute& route : kUploadRoutes) {
    router.add_upload(
        route.pattern,
        [runner, &route](const Request& request, async::StopSource& stop) {
          return runner->run(route, request, stop);
        },
        DryRun::kSupported);
  }
}

}  // namespace strom::http
