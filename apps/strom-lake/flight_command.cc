// strom flight: an Arrow Flight SQL endpoint.
#include <csignal>

#include <unistd.h>

#include "async/posix_disk.h"
#include "async/resource_limits.h"
#include "auth/loopback.h"
#include "base/options_value.h"
#include "process/cache_expiry.h"
#include "process/memory_shares.h"
#include "query_source.h"
#include "sql/flight/server.h"
#include "sql/query_errors.h"
#include "subcommands.h"
#include "tls/context.h"

namespace strom::app {

namespace {

struct FlightArguments {
  ServerArguments server;
  LakeArguments lake;
  std::string listen = "127.0.0.1:32010";
  std::string database = "fluss";
  std::string time_limit = "5 min";
  std::optional<std::string> memory_limit;
  std::optional<std::string> spill_size;
  size_t max_queries = 4;
  std::string certificate;
  std::string key;
  bool anonymous = false;
  bool write = false;
  std::optional<std::string> message_limit;
};

Result<process::QueryMemory> flight_query_memory(const FlightArguments& arguments) {
  const uint64_t available = async::read_resource_limits().memory_bytes;
  process::QueryMemory memory = process::divide_query_memory(available / 4 * 3, arguments.max_queries);
  if (arguments.memory_limit) {
    memory = {.operator_bytes = STROM_TRY(parse_size_option("--memory-limit", *arguments.memory_limit)),
              .scan_bytes = serve::WorkerRequest().scan_memory_bytes};
    if (memory.operator_bytes < serve::kMinWorkerMemoryBytes) {
      return make_error(ErrorCode::kInvalidConfig, "--memory-limit: expected at least {}, found '{}'",
                        format_memory_size(serve::kMinWorkerMemoryBytes), *arguments.memory_limit);
    }
  }
  if (memory.operator_bytes > static_cast<int64_t>(available / arguments.max_queries) - memory.scan_bytes) {
    fmt::print(stderr,
               "warning: {} queries can exceed the available memory of {} MiB; lower --max-queries or "
               "--memory-limit\n",
               arguments.max_queries, available >> 20);
  }
  return memory;
}

// Clients send a whole data frame as one message, so bulk ingest needs more than statements do.
Result<int32_t> flight_message_limit(const FlightArguments& arguments) {
  const std::string text = arguments.message_limit.value_or(arguments.write ? "64mb" : "4mb");
  const int64_t bytes = STROM_TRY(parse_size_option("--max-message-size", text));
  if (bytes >= int64_t{4} << 20 && bytes <= int64_t{1} << 30) return static_cast<int32_t>(bytes);
  return make_error(ErrorCode::kInvalidConfig, "--max-message-size: expected 4mb to 1gb, found '{}'", text);
}

Result<int64_t> flight_spill_bytes(const FlightArguments& arguments) {
  if (!arguments.spill_size) return Options().get(option::kSqlSpillSize).bytes;
  return *arguments.spill_size == "0" ? 0 : parse_size_option("--spill-size", *arguments.spill_size);
}

Result<sql::FlightOptions> flight_options(const FlightArguments& arguments) {
  const auto address = parse_host_port(arguments.listen);
  if (!address.ok()) {
    return make_error(ErrorCode::kInvalidConfig, "--listen: expected host:port, found '{}'",
                      arguments.listen);
  }
  const auto time = parse_duration(arguments.time_limit);
  if (!time.ok() || *time <= Millis(0) || *time > serve::kMaxWorkerTime) {
    return make_error(ErrorCode::kInvalidConfig,
                      "--time-limit: expected a duration from 1 ms to {}, found '{}'",
                      format_duration(serve::kMaxWorkerTime), arguments.time_limit);
  }
  const process::QueryMemory memory = STROM_TRY(flight_query_memory(arguments));
  return sql::FlightOptions{.host = address->host,
                            .port = address->port,
                            .max_queries = arguments.max_queries,
                            .max_message_bytes = STROM_TRY(flight_message_limit(arguments)),
                            .version = STROM_VERSION,
                            .sandbox = {.server = arguments.server.servers,
                                        .database = arguments.database,
                                        .time_limit = *time,
                                        .write = arguments.write,
                                        .options = STROM_TRY(load_lake_options(arguments.lake)),
                                        .memory_limit_bytes = memory.operator_bytes,
                                        .scan_memory_bytes = memory.scan_bytes,
                                        .spill_bytes = STROM_TRY(flight_spill_bytes(arguments))}};
}

Status load_listener_certificate(const FlightArguments& arguments, sql::FlightOptions& options) {
  if (arguments.certificate.empty()) return {};
  // gRPC does not say what is wrong with a certificate.
  STROM_TRY(tls::Context::load({.role = tls::Role::kServer,
                                .certificate = {"--listen-cert", arguments.certificate},
                                .key = {"--listen-key", arguments.key}}));
  const auto disk = async::make_posix_disk();
  const Buffer certificate = STROM_TRY(disk->read_file(arguments.certificate));
  const Buffer key =
      STROM_TRY(disk->read_file(arguments.key.empty() ? arguments.certificate : arguments.key));
  options.certificate = as_text(certificate);
  options.key = as_text(key);
  return {};
}

Status with_cluster_as(ServerArguments cluster, const client::BasicCredentials& user,
                       const sql::ClusterWork& work) {
  cluster.login.resolved->user = user.user;
  cluster.login.resolved->password = user.password;
  const auto session = open_session(cluster);
  if (!session.ok()) {
    // Advice about flags is of no use to a Flight client.
    const std::string& message = session.error().message;
    return sql::query_failure({session.code(), message.substr(0, message.rfind(". Check "))});
  }
  return work({.runtime = (*session)->runtime(),
               .connection = (*session)->connection(),
               .timeout = STROM_TRY(parse_timeout(cluster)),
               .delegated = true});
}

// Also reports a wrong address now rather than at the first query.
Status choose_login(const FlightArguments& arguments, sql::FlightOptions& options) {
  const ServerArguments cluster = STROM_TRY(resolve_login(arguments.server, LoginParts::kTlsOnly));
  options.sandbox.server = cluster.servers;
  options.servers = STROM_TRY(parse_servers(cluster.servers));
  options.cluster = *cluster.login.resolved;
  options.with_cluster = std::bind_front(with_cluster_as, cluster);
  const auto anonymous = open_session(cluster);
  if (anonymous.ok() && !options.cluster.certificate_file.empty() && !arguments.anonymous) {
    return make_error(
        ErrorCode::kInvalidConfig,
        "{} asks for no password, so every Flight client would have the rights of --tls-cert; connect "
        "to a SASL listener, or pass --allow-anonymous",
        cluster.servers);
  }
  if (anonymous.ok()) return {};
  // A rejected certificate has the same code as a missing login.
  if (anonymous.code() != ErrorCode::kAuthenticate || anonymous.cause() == Cause::kTls)
    return anonymous.error();
  options.verify_login = [cluster](const client::BasicCredentials& user) -> Status {
    return with_cluster_as(cluster, user, [](const scan::Source&) { return Status(); });
  };
  return {};
}

void warn_if_exposed(const FlightArguments& arguments, const sql::FlightOptions& options) {
  if (auth::is_loopback_host(options.host)) return;
  if (!options.verify_login) {
    fmt::print(stderr,
               "warning: Flight SQL has no authentication; anyone who can reach {} can {} all tables\n",
               arguments.listen, arguments.write ? "read and change" : "read");
  } else if (options.certificate.empty()) {
    fmt::print(stderr, "warning: Flight SQL clients send passwords to {} in clear text; set --listen-cert\n",
               arguments.listen);
  }
}

Status run_flight(const FlightArguments& arguments) {
  sql::FlightOptions options = STROM_TRY(flight_options(arguments));
  const process::CacheExpiry expiry(STROM_TRY(lake_cache_settings(options.sandbox.options)));
  STROM_TRY(load_listener_certificate(arguments, options));
  STROM_TRY(choose_login(arguments, options));
  // There is no state to save, and query processes end with their parent.
  for (const int number : {SIGINT, SIGTERM}) std::signal(number, [](int) { _exit(0); });
  std::signal(SIGPIPE, SIG_IGN);
  warn_if_exposed(arguments, options);
  return sql::serve_flight(options, [&](int port) {
    fmt::print("Flight SQL is listening on grpc{}://{}:{}\n", options.certificate.empty() ? "" : "+tls",
               arguments.listen.substr(0, arguments.listen.rfind(':')), port);
    std::fflush(stdout);
  });
}

}  // namespace

Command add_flight_command(CLI::App& app) {
  auto arguments = std::make_shared<FlightArguments>();
  CLI::App* command = app.add_subcommand("flight", "Serve SQL over Arrow Flight SQL.");
  command
      ->add_option("--listen", arguments->listen,
                   "Address to listen on, as host:port; port 0 picks a free one.")
      ->capture_default_str();
  CLI::Option* certificate = command->add_option("--listen-cert", arguments->certificate,
                                                 "PEM certificate chain of this endpoint. Turns on TLS.");
  command
      ->add_option("--listen-key", arguments->key,
                   "Unencrypted PEM key, unless it is in the --listen-cert file.")
      ->needs(certificate);
  command->add_flag("--allow-anonymous", arguments->anonymous,
                    "Serve clients without a login, with the rights of --tls-cert.");
  command->add_flag("--write", arguments->write,
                    "Let clients create, change and drop tables, as far as their ACLs allow.");
  command->add_option("--max-message-size", arguments->message_limit,
                      "Size limit of a request or of an ingested batch. Default: 4mb, or 64mb with --write.");
  command->add_option("--database", arguments->database, "Database of unqualified table names.")
      ->capture_default_str();
  command->add_option("--time-limit", arguments->time_limit, "Time limit of a query, including its transfer.")
      ->capture_default_str();
  command->add_option(
      "--memory-limit", arguments->memory_limit,
      "Memory limit of a query. Default: 1gb, or less if --max-queries such queries would not fit.");
  command->add_option("--spill-size", arguments->spill_size,
                      "Temporary disk space of a query that exceeds its memory limit. Default: 16gb; 0 makes "
                      "such a query fail.");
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
