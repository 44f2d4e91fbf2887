// strom flight: an Arrow Flight SQL endpoint.
#include <csignal>

#include <unistd.h>

#include "base/options_value.h"
#include "lake_commands.h"
#include "query/flight_server.h"
#include "query_source.h"

namespace strom::app {

namespace {

struct FlightArguments {
  ServerArguments server;
  LakeArguments lake;
  std::string listen = "127.0.0.1:32010";
  std::string database = "fluss";
  std::string time_limit = "5 min";
  std::string memory_limit = "1gb";
  size_t max_queries = 4;
};

Result<query::FlightOptions> flight_options(const FlightArguments& arguments) {
  const auto address = parse_host_port(arguments.listen);
  if (!address.ok()) {
    return make_error(ErrorCode::kInvalidConfig, "--listen: expected host:port, found '{}'",
                      arguments.listen);
  }
  const auto time = parse_duration(arguments.time_limit);
  if (!time.ok() || *time <= Millis(0) || *time > query::kMaxSandboxTime) {
    return make_error(ErrorCode::kInvalidConfig,
                      "--time-limit: expected a duration from 1 ms to {}, found '{}'",
                      format_duration(query::kMaxSandboxTime), arguments.time_limit);
  }
  const int64_t memory = STROM_TRY(parse_size_option("--memory-limit", arguments.memory_limit));
  if (memory < query::kMinSandboxMemoryBytes) {
    return make_error(ErrorCode::kInvalidConfig, "--memory-limit: expected at least {}, found '{}'",
                      format_memory_size(query::kMinSandboxMemoryBytes), arguments.memory_limit);
  }
  return query::FlightOptions{.host = address->host,
                              .port = address->port,
                              .max_queries = arguments.max_queries,
                              .sandbox = {.server = arguments.server.servers,
                                          .database = arguments.database,
                                          .time_limit = *time,
                                          .memory_limit_bytes = memory,
                                          .options = STROM_TRY(load_lake_options(arguments.lake))}};
}

Status run_flight(const FlightArguments& arguments) {
  const query::FlightOptions options = STROM_TRY(flight_options(arguments));
  STROM_TRY(Session::open(arguments.server));  // reports a wrong address now rather than at the first query
  // There is no state to save, and query processes end with their parent.
  for (const int number : {SIGINT, SIGTERM}) std::signal(number, [](int) { _exit(0); });
  if (!options.host.starts_with("127.") && options.host != "localhost" && options.host != "::1") {
    fmt::print(stderr,
               "warning: Flight SQL has no authentication; anyone who can reach {} can read all tables\n",
               arguments.listen);
  }
  return query::serve_flight(options, [&](int port) {
    fmt::print("Flight SQL is listening on grpc://{}:{}\n",
               arguments.listen.substr(0, arguments.listen.rfind(':')), port);
    std::fflush(stdout);
  });
}

}  // namespace

Command add_flight_command(CLI::App& app) {
  auto arguments = std::make_shared<FlightArguments>();
  CLI::App* command = app.add_subcommand("flight", "Serve read-only SQL over Arrow Flight SQL.");
  command
      ->add_option("--listen", arguments->listen,
                   "Address to listen on, as host:port; port 0 picks a free one.")
      ->capture_default_str();
  command->add_option("--database", arguments->database, "Database of unqualified table names.")
      ->capture_default_str();
  command->add_option("--time-limit", arguments->time_limit, "Time limit of a query, including its transfer.")
      ->capture_default_str();
  command->add_option("--memory-limit", arguments->memory_limit, "Memory limit of a query.")
      ->capture_default_str();
  command
      ->add_option("--max-queries", arguments->max_queries,
                   "Number of queries that run at a time; others wait.")
      ->check(CLI::Range(1, 1024))
      ->capture_default_str();
  add_lake_options(*command, arguments->lake);
  add_server_options(*command, arguments->server);
  return [command, arguments] { return run_command(*command, [&] { return run_flight(*arguments); }); };
}

}  // namespace strom::app
