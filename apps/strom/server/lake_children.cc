#include "strom/server/lake_children.h"

#include <sys/eventfd.h>

#include "base/logging.h"
#include "process/executable.h"
#include "rpc/login_properties.h"
#include "strom/server/lake_requests.h"

namespace strom::app {

using async::Task;

namespace {

// The result of a check has the columns of every table.
constexpr size_t kMaxIngestResultBytes = 64 << 20;

process::Message dropped_lakes_member(const model::DroppedLakes& dropped) {
  process::Message tables = process::Message::array();
  for (const model::DroppedLakes::Table& table : dropped.tables)
    tables.push_back(
        {{"table_id", table.id.value}, {"created", table.created.value}, {"refusal", table.refusal}});
  return {{"database", dropped.path.database},   {"table", dropped.path.table},
          {"format", to_string(dropped.format)}, {"cluster", dropped.cluster},
          {"remote_root", dropped.remote_root},  {"in_use", dropped.is_in_use},
          {"tables", std::move(tables)}};
}

Result<model::DroppedLakeOutcome> dropped_lake_response(const process::Message& response) {
  model::DroppedLakeOutcome outcome{.is_unstamped = response.value("unstamped", false)};
  outcome.location = response.value("location", "");
  if (response.contains("orphan")) outcome.orphan = model::TableId(response.at("orphan").get<int64_t>());
  return outcome;
}

process::Message catalog_request(const coordinator::LakeOperation& operation) {
  // They are in the order of Kind.
  constexpr std::string_view kKinds[] = {"create", "alter", "check", "evolve", "check-switch"};
  const coordinator::LakeDdl& ddl = operation.ddl;
  process::Message request{{"op", kKinds[static_cast<size_t>(operation.kind)]},
                           {"database", ddl.path.database},
                           {"table", ddl.path.table},
                           {"descriptor", json::parse_or_null(ddl.descriptor.to_json())},
                           {"allow_data", ddl.allow_data}};
  if (ddl.previous) request["previous"] = json::parse_or_null(ddl.previous->to_json());
  if (operation.dropped) request["dropped"] = dropped_lakes_member(*operation.dropped);
  if (const auto& table = operation.table) {
    request["committed"] = {{"table_id", table->id.value},         {"created", table->created.value},
                            {"schema_id", table->schema_id.value}, {"tiered", table->tiered},
                            {"first_names", table->first_names},   {"owner", table->record.owner},
                            {"node", table->record.node.to_json()}};
    request["staged"] = table->record.node.is_unpublished();
  }
  return request;
}

std::string describe_exit(std::string_view what, const process::ChildOutcome& outcome) {
  return fmt::format("strom-lake {} exited with {}{}{:.1000}", what, outcome.exit,
                     outcome.last_error_line.empty() ? "" : ": ", outcome.last_error_line);
}

Status catalog_response(std::string_view command, const model::TablePath& path,
                        const process::ChildOutcome& outcome) {
  const auto response = json::parse_or_null(outcome.output.substr(0, outcome.output.find('\n')));
  if (!response.contains("error_code") || !response.at("error_code").is_number_integer()) {
    return make_error(ErrorCode::kUnknownServerError, "no response from the lake catalog for table {}: {}",
                      path, describe_exit(command, outcome));
  }
  const Status status = process::response_status(response);
  if (status.ok()) return {};
  Error error = status.error();
  // Clients would take a network error for one of their own connection, and retry until they time out.
  if (is_retriable(error.code)) error.code = ErrorCode::kUnknownServerError;
  return error;
}

Result<std::optional<model::LakeSighting>> sighting_response(const process::Message& response) {
  if (!response.contains("sighting")) return std::optional<model::LakeSighting>();
  const process::Message& json = response.at("sighting");
  model::LakeSighting seen{.offsets_path = json.at("offsets_path"),
                           .has_snapshots = json.at("has_snapshots"),
                           .whole_history = json.at("whole_history"),
                           .owner = json.at("owner"),
                           .damage = json.at("damage")};
  if (json.contains("snapshot")) seen.snapshot = json.at("snapshot").get<int64_t>();
  if (json.contains("current")) seen.current = json.at("current").get<int64_t>();
  return std::optional(std::move(seen));
}

Result<LakeInspection> inspection_response(const process::Message& response) {
  const std::optional<model::LakeSighting> seen = STROM_TRY(sighting_response(response));
  return LakeInspection{.seen = seen.value_or(model::LakeSighting()),
                        .unreadable = response.value("unreadable", ""),
                        .unwritable = response.value("unwritable", ""),
                        .has_system_columns = response.value("has_system_columns", true)};
}

// Lines of the form `time level message` keep their level.
void log_child_line(std::string_view line) {
  const size_t time_end = line.find("Z ");
  if (time_end != std::string_view::npos && time_end == line.find(' ') - 1) {
    const std::string_view rest = line.substr(time_end + 2);
    for (const auto& [name, level] : {std::pair<std::string_view, LogLevel>{"debug ", LogLevel::kDebug},
                                      {"info ", LogLevel::kInfo},
                                      {"warning ", LogLevel::kWarn},
                                      {"error ", LogLevel::kError}}) {
      if (rest.starts_with(name)) return log_at(level, "strom-lake", "{}", rest.substr(name.size()));
    }
  }
  log_warn("strom-lake", "{}", line);
}

}  // namespace

Task<Result<process::ChildOutcome>> LakeChildren::run(process::ChildSpec spec, async::StopSource* stop) {
  const process::Descriptor stop_event(::eventfd(0, EFD_CLOEXEC));
  if (stop_event.get() < 0)
    co_return make_error(ErrorCode::kUnknownServerError, "failed to run strom-lake: out of file descriptors");
  int stop_fd = spec.stop_fd = stop_event.get();
  spec.on_error_line = log_child_line;
  async::StopCallback on_stop;
  on_stop.arm(stop, [](void* fd) { ::eventfd_write(*static_cast<int*>(fd), 1); }, &stop_fd);
  const std::unique_ptr<async::Worker> thread = runtime_.make_writer("lake-child");
  co_return co_await async::run_on(
      *thread, runtime_.loop(0),
      [spec = std::move(spec), given = executable_]() mutable -> Result<process::ChildOutcome> {
        spec.command.insert(spec.command.begin(), STROM_TRY(process::find_strom_lake(given)));
        return process::run_child(spec);
      });
}

Task<Result<std::string>> LakeChildren::ask(std::string command, std::string request, model::TablePath path,
                                            async::Deadline deadline) {
  const auto timeout = std::chrono::ceil<Millis>(deadline.at - runtime_.loop(0).now());
  process::ChildOutcome outcome = STROM_CO_TRY(
      co_await run({.command = {command}, .input = std::move(request), .timeout = timeout}, deadline.stop));
  if (deadline.stopped())
    co_return make_error(ErrorCode::kNotCoordinatorLeader, "the coordinator is shutting down; retry");
  if (outcome.timed_out) {
    co_return make_error(
        ErrorCode::kUnknownServerError,
        "the lake catalog timed out after {} ms for table {}; check that it is reachable, or raise "
        "strom.lake.catalog-timeout",
        timeout.count(), path);
  }
  STROM_CO_TRY(catalog_response(command, path, outcome));
  co_return std::move(outcome.output);
}

Task<Status> LakeChildren::apply(coordinator::LakeOperation operation, model::Properties options,
                                 async::Deadline deadline) {
  STROM_CO_TRY(co_await ask("catalog", child_request(catalog_request(operation), options), operation.ddl.path,
                            deadline));
  co_return Status();
}

Task<Result<model::DroppedLakeOutcome>> LakeChildren::apply_to_dropped(
    coordinator::DroppedLakeOperation operation, model::Properties options, async::Deadline deadline) {
  constexpr std::string_view kActions[] = {"move-back", "purge", "purge-orphan", "vacate",
                                           "publish"};  // as in the enum
  process::Message request{{"op", kActions[static_cast<size_t>(operation.action)]},
                           {"dropped", dropped_lakes_member(operation.dropped)}};
  if (operation.table) request["table_id"] = operation.table->value;
  const std::string output = STROM_CO_TRY(
      co_await ask("catalog", child_request(std::move(request), options), operation.dropped.path, deadline));
  co_return process::read_response(output, dropped_lake_response);
}

Task<Result<std::optional<model::LakeSighting>>> LakeChildren::inspect(model::TableInfo table, bool files,
                                                                       model::Properties options,
                                                                       async::Deadline deadline) {
  std::string request = lake_table_request({{"files", files}}, table, options);
  const std::string output = STROM_CO_TRY(co_await ask("inspect", std::move(request), table.path, deadline));
  co_return process::read_response(output, sighting_response);
}

Task<Result<LakeInspection>> LakeChildren::inspect_registered(model::TableInfo table,
                                                              model::LakeTableNode node,
                                                              model::Properties options,
                                                              async::Deadline deadline) {
  std::string request = lake_table_request({{"files", true}, {"node", node.to_json()}}, table, options);
  const std::string output = STROM_CO_TRY(co_await ask("inspect", std::move(request), table.path, deadline));
  co_return process::read_response(output, inspection_response);
}

Task<std::string> LakeChildren::run_worker(std::string server, model::Properties options,
                                           async::StopSource& stop) {
  rpc::put_login(login_, options);
  const auto outcome = co_await run({.command = {"tier", "--server", std::move(server), "--supervised"},
                                     .input = child_request(process::Message::object(), options),
                                     .keep_input_open = true,
                                     .background = true},
                                    &stop);
  co_return outcome.ok() ? describe_exit("tier", *outcome) : outcome.error().message;
}

Task<Status> LakeChildren::copy_backup(std::vector<std::string> arguments, model::Properties options,
                                       async::StopSource& stop) {
  rpc::put_login(login_, options);
  const process::ChildOutcome outcome =
      STROM_CO_TRY(co_await run({.command = std::move(arguments),
                                 .input = child_request(process::Message::object(), options),
                                 .keep_input_open = true,
                                 .background = true},
                                &stop));
  const auto response = json::parse_or_null(outcome.output);
  if (!response.is_object())
    co_return Error{ErrorCode::kUnknownServerError, describe_exit("backup", outcome)};
  co_return process::response_status(response);
}

Task<model::IngestJobResult> LakeChildren::run_ingest_job(std::string subcommand, model::IngestJob job,
                                                          async::Deadline deadline) {
  rpc::put_login(login_, job.options);
  const auto timeout = std::chrono::ceil<std::chrono::seconds>(deadline.at - runtime_.loop(0).now());
  const auto outcome = co_await run({.command = {subcommand},
                                     .input = job.to_json() + "\n",
                                     .timeout = timeout,
                                     .max_output = kMaxIngestResultBytes},
                                    deadline.stop);
  if (!outcome.ok()) co_return model::IngestJobResult{outcome.error().message};
  auto result = model::IngestJobResult::parse_json(outcome->output.substr(0, outcome->output.find('\n')));
  if (result.ok()) co_return *std::move(result);
  if (!outcome->timed_out) co_return model::IngestJobResult{describe_exit(subcommand, *outcome)};
  co_return model::IngestJobResult{fmt::format(
      "the queries of the source timed out after {} s; it may be busy or hold a lock{}", timeout.count(),
      subcommand == "ingest-check" ? ". Retry with a higher --check-timeout" : "")};
}

Task<std::string> LakeChildren::run_ingest_worker(model::IngestJob job, async::StopSource& stop) {
  rpc::put_login(login_, job.options);
  const auto outcome = co_await run(
      {.command = {"ingest-worker"}, .input = job.to_json() + "\n", .keep_input_open = true}, &stop);
  co_return outcome.ok() ? describe_exit("ingest-worker", *outcome) : outcome.error().message;
}

}  // namespace strom::app
