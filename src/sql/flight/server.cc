#include "sql/flight/server.h"

#include <thread>

#include <arrow/buffer.h>
#include <arrow/flight/server.h>
#include <arrow/record_batch.h>
#include <arrow/type.h>

#include "base/display_text.h"
#include "base/quantity.h"
#include "columnar/arrow_status.h"
#include "sql/flight/batches.h"
#include "sql/flight/calls.h"
#include "sql/flight/catalog.h"
#include "sql/flight/decode_budget.h"
#include "sql/flight/grpc_limits.h"
#include "sql/flight/ingest_command.h"
#include "sql/flight/session_options.h"
#include "sql/query_errors.h"

namespace strom::sql {

namespace flight = arrow::flight;

namespace {

using columnar::from_arrow;
using FlightType = FlightCommand::Type;

constexpr int32_t kMaxFlightConnections = 1024;
constexpr int32_t kMaxCallsPerConnection = 128;
// A handle with these parameters and the longest statement fits into the smallest message limit.
constexpr int64_t kMaxBoundParameterBytes = int64_t{2} << 20;
// How long gRPC may take to mark a call as cancelled after it has ended the call's input.
constexpr Millis kCancellationDelay{200};

class FlightRowReader final : public arrow::RecordBatchReader {
 public:
  explicit FlightRowReader(FlightRows rows) : rows_(std::move(rows)) {}

  columnar::SchemaPtr schema() const override { return rows_.schema; }
  arrow::Status ReadNext(columnar::Batch* out) override {
    auto batch = rows_.batches();
    if (!batch.ok()) return flight_status(batch.error());
    *out = *std::move(batch);
    return arrow::Status::OK();
  }

 private:
  FlightRows rows_;
};

// `batches` is not empty.
FlightRows flight_rows_of(std::vector<columnar::Batch> batches) {
  columnar::SchemaPtr schema = batches.front()->schema();
  return {std::move(schema),
          [batches = std::move(batches), next = size_t{0}]() mutable -> Result<columnar::Batch> {
            return next < batches.size() ? batches[next++] : nullptr;
          }};
}

// Returns the next chunk that has a batch, or else the end. Compression does not raise the limit.
Result<columnar::Batch> next_uploaded_batch(flight::FlightMessageReader& reader, int64_t max_bytes) {
  const DecodeBudget budget(max_bytes);
  auto chunk = reader.Next();
  while (chunk.ok() && chunk->data == nullptr && chunk->app_metadata != nullptr) chunk = reader.Next();
  if (chunk.ok()) return chunk->data;
  if (!budget.exceeded())
    return make_error(kQueryInvalid, "invalid Arrow data: {}", chunk.status().message());
  return make_error(kQueryInvalid,
                    "a batch takes more than {} when it is decompressed; send smaller batches, or raise "
                    "--max-message-size",
                    format_memory_size(max_bytes));
}

// Returns the batches of a DoPut. A call that is cancelled, or whose message is too large, ends its input
// just as a complete one does.
Result<FlightRows> uploaded_rows(flight::FlightMessageReader& reader, const FlightCaller& caller,
                                 int64_t max_batch_bytes) {
  const auto schema = reader.GetSchema();
  if (!schema.ok()) return make_error(kQueryInvalid, "invalid Arrow data: {}", schema.status().message());
  const bool has_columns = (*schema)->num_fields() > 0;
  return FlightRows{
      *schema, [&reader, &caller, max_batch_bytes, empty = has_columns]() mutable -> Result<columnar::Batch> {
        columnar::Batch batch = STROM_TRY(next_uploaded_batch(reader, max_batch_bytes));
        if (std::exchange(empty, false) && batch == nullptr) std::this_thread::sleep_for(kCancellationDelay);
        if (caller.cancelled()) return make_error(kQueryInterrupted, "the call was cancelled");
        return batch;
      }};
}

Result<std::string> uploaded_parameters(flight::FlightMessageReader& reader, const FlightCaller& caller,
                                        int64_t max_bytes, int64_t max_batch_bytes) {
  // A client without parameters may send no schema.
  if (!reader.GetSchema().ok()) return std::string();
  FlightRows rows = STROM_TRY(uploaded_rows(reader, caller, max_batch_bytes));
  return write_parameters(rows.schema, std::move(rows.batches), max_bytes);
}

// Returns the statement that a command contains or refers to.
Result<StatementHandle> statement_of(const FlightCommand& command, const FlightCaller& caller) {
  if (command.type == FlightType::kQuery || command.type == FlightType::kUpdate ||
      command.type == FlightType::kPrepare)
    return StatementHandle{.user = caller.user.user,
                           .database = caller.database,
                           .sql = command.sql,
                           .time_zone = caller.time_zone};
  StatementHandle handle = STROM_TRY(StatementHandle::parse(command.handle));
  if (handle.user != caller.user.user)
    return make_error(kQueryDenied, "the statement handle or ticket belongs to another user");
  return handle;
}

Status expect_command(const FlightCommand& command, std::initializer_list<FlightType> types,
                      std::string_view call) {
  if (std::ranges::count(types, command.type) > 0) return {};
  return make_error(kQueryInvalid, "this Flight SQL command cannot be used with {}", call);
}

class SqlServer final : public flight::FlightServerBase {
 public:
  explicit SqlServer(FlightOptions options)
      : options_(std::move(options)), logins_(options_.verify_login), statements_(options_) {}

  FlightLogins& logins() { return logins_; }

  arrow::Status GetFlightInfo(const flight::ServerCallContext& context,
                              const flight::FlightDescriptor& request,
                              std::unique_ptr<flight::FlightInfo>* info) override {
    return serve(context, request.cmd,
                 [&](const FlightCaller& caller, const FlightCommand& command) -> Status {
                   if (command.type == FlightType::kSqlInfo) probe_cookies(context);
                   *info = std::make_unique<flight::FlightInfo>(STROM_TRY(plan(caller, command, request)));
                   return {};
                 });
  }

  arrow::Status GetSchema(const flight::ServerCallContext& context, const flight::FlightDescriptor& request,
                          std::unique_ptr<flight::SchemaResult>* schema) override {
    return serve(
        context, request.cmd, [&](const FlightCaller& caller, const FlightCommand& command) -> Status {
          *schema =
              STROM_TRY(from_arrow(flight::SchemaResult::Make(*STROM_TRY(result_schema(caller, command)))));
          return {};
        });
  }

  arrow::Status DoGet(const flight::ServerCallContext& context, const flight::Ticket& request,
                      std::unique_ptr<flight::FlightDataStream>* stream) override {
    return serve(context, request.ticket,
                 [&](const FlightCaller& caller, const FlightCommand& command) -> Status {
                   *stream = std::make_unique<flight::RecordBatchStream>(
                       std::make_shared<FlightRowReader>(STROM_TRY(read(caller, command))));
                   return {};
                 });
  }

  arrow::Status DoPut(const flight::ServerCallContext& context,
                      std::unique_ptr<flight::FlightMessageReader> reader,
                      std::unique_ptr<flight::FlightMetadataWriter> writer) override {
    return serve(context, reader->descriptor().cmd,
                 [&](const FlightCaller& caller, const FlightCommand& command) -> Status {
                   return from_arrow(writer->WriteMetadata(
                       *arrow::Buffer::FromString(STROM_TRY(put(caller, command, *reader)))));
                 });
  }

  arrow::Status DoAction(const flight::ServerCallContext& context, const flight::Action& action,
                         std::unique_ptr<flight::ResultStream>* stream) override {
    const std::string_view body = action.body ? std::string_view(*action.body) : "";
    if (is_session_action(action.type)) {
      return serve_caller(context, [&](const FlightCaller& caller) -> Status {
        std::vector<flight::Result> results;
        results.emplace_back(arrow::Buffer::FromString(
            STROM_TRY(run_session_action(context, action.type, body, caller, statements_))));
        *stream = std::make_unique<flight::SimpleResultStream>(std::move(results));
        return {};
      });
    }
    if (action.type != "CreatePreparedStatement" && action.type != "ClosePreparedStatement")
      return arrow::Status::NotImplemented("the action '", excerpt(action.type), "' is not supported");
    return serve(context, body, [&](const FlightCaller& caller, const FlightCommand& command) -> Status {
      STROM_TRY(expect_command(command, {FlightType::kPrepare, FlightType::kClosePrepared}, "DoAction"));
      StatementHandle statement = STROM_TRY(statement_of(command, caller));
      std::vector<flight::Result> results;
      if (command.type == FlightType::kPrepare)
        results.emplace_back(arrow::Buffer::FromString(STROM_TRY(prepare(caller, std::move(statement)))));
      *stream = std::make_unique<flight::SimpleResultStream>(std::move(results));
      return {};
    });
  }

  arrow::Status ListActions(const flight::ServerCallContext&,
                            std::vector<flight::ActionType>* actions) override {
    actions->emplace_back("CreatePreparedStatement", "Describes a statement and returns its handle.");
    actions->emplace_back("ClosePreparedStatement",
                          "Has no effect, because handles take no memory in the server.");
    actions->emplace_back("SetSessionOptions", "Stores the options schema and time_zone in cookies.");
    actions->emplace_back("GetSessionOptions", "Returns the catalog, the schema and the time zone.");
    actions->emplace_back("CloseSession", "Deletes the cookies of the session options.");
    return arrow::Status::OK();
  }

 private:
  arrow::Status serve(const flight::ServerCallContext& context, std::string_view bytes,
                      const std::function<Status(const FlightCaller&, const FlightCommand&)>& work) {
    return serve_caller(context, [&](const FlightCaller& caller) -> Status {
      return work(caller, STROM_TRY(parse_flight_command(bytes)));
    });
  }

  arrow::Status serve_caller(const flight::ServerCallContext& context,
                             const std::function<Status(const FlightCaller&)>& work) {
    FlightCaller caller{.database = options_.sandbox.database,
                        .allows_incomplete = flight_header(context, "incomplete_results") == "warn",
                        .cancelled = [&context] { return context.is_cancelled(); },
                        .warnings = std::make_shared<FlightWarnings>([&context](const std::string& text) {
                          context.AddTrailer(std::string(kWarningTrailer), text);
                        })};
    apply_session_options(context, caller);
    const Status served = [&]() -> Status {
      if (options_.verify_login)
        caller.user = STROM_TRY(logins_.identify(flight_header(context, "authorization")));
      return work(caller);
    }();
    if (served.code() == kQueryLoginFailed) logins_.forget(caller.user);
    return served.ok() ? arrow::Status::OK() : flight_status(served.error());
  }

  Result<std::string> prepare(const FlightCaller& caller, StatementHandle statement) {
    const FlightDescription found = STROM_TRY(statements_.describe(caller, statement));
    statement.writes = found.writes;
    // JDBC's driver runs a statement without columns as an update, which would discard a query's rows.
    const columnar::SchemaPtr result = found.writes || found.result->num_fields() > 0
                                           ? found.result
                                           : arrow::schema({arrow::field("unknown", arrow::utf8())});
    return encode_prepare_result(statement, {.result = STROM_TRY(serialize_schema(*result)),
                                             .parameters = STROM_TRY(serialize_schema(*found.parameters))});
  }

  // A write that is sent as a query runs here, and its ticket holds only the count. Clients may fetch a
  // ticket several times, or never.
  Result<flight::FlightInfo> plan(const FlightCaller& caller, const FlightCommand& command,
                                  const flight::FlightDescriptor& request) {
    // The schema of a query comes with its stream.
    columnar::SchemaPtr schema = catalog_schema(command);
    flight::FlightEndpoint endpoint;
    endpoint.ticket.ticket = request.cmd;
    int64_t rows = -1;
    if (schema == nullptr) {
      STROM_TRY(expect_command(command, {FlightType::kQuery, FlightType::kPreparedQuery}, "GetFlightInfo"));
      StatementHandle statement = STROM_TRY(statement_of(command, caller));
      if (command.type == FlightType::kQuery && options_.sandbox.write)
        statement.writes = STROM_TRY(statements_.describe(caller, statement)).writes;
      if (statement.writes) {
        // ADBC reports this number as the cursor's row count.
        rows = STROM_TRY(statements_.update(caller, statement));
        statement = {.user = caller.user.user, .changed_rows = rows, .warnings = caller.warnings->all()};
      }
      endpoint.ticket.ticket = encode_ticket(statement);
    }
    return from_arrow(flight::FlightInfo::Make(schema, request, {endpoint}, rows, -1));
  }

  Result<columnar::SchemaPtr> result_schema(const FlightCaller& caller, const FlightCommand& command) {
    if (columnar::SchemaPtr schema = catalog_schema(command)) return schema;
    STROM_TRY(expect_command(command, {FlightType::kQuery, FlightType::kPreparedQuery}, "GetSchema"));
    const StatementHandle statement = STROM_TRY(statement_of(command, caller));
    if (!statement.writes && !statement.parameters.empty())
      return STROM_TRY(statements_.query(caller, statement)).schema;
    return STROM_TRY(statements_.describe(caller, statement)).result;
  }

  Result<FlightRows> read(const FlightCaller& caller, const FlightCommand& command) {
    if (catalog_schema(command) != nullptr)
      return flight_rows_of(STROM_TRY(list_catalog(options_, caller.user, command)));
    STROM_TRY(expect_command(command, {FlightType::kTicket, FlightType::kQuery}, "DoGet"));
    const StatementHandle statement = STROM_TRY(statement_of(command, caller));
    if (!statement.changed_rows) return statements_.query(caller, statement);
    FlightRows count = flight_rows_of({STROM_TRY(count_batch(*statement.changed_rows))});
    count.schema = with_warnings(count.schema, statement.warnings);
    return count;
  }

  // Returns the metadata of the response.
  Result<std::string> put(const FlightCaller& caller, const FlightCommand& command,
                          flight::FlightMessageReader& reader) {
    if (command.type == FlightType::kIngest) {
      FlightRows rows = STROM_TRY(uploaded_rows(reader, caller, options_.max_message_bytes));
      return encode_update_result(
          STROM_TRY(run_ingest(options_, statements_, caller, command, std::move(rows))));
    }
    STROM_TRY(expect_command(
        command, {FlightType::kUpdate, FlightType::kPreparedUpdate, FlightType::kPreparedQuery}, "DoPut"));
    StatementHandle statement = STROM_TRY(statement_of(command, caller));
    if (command.type == FlightType::kPreparedQuery) {
      statement.parameters =
          STROM_TRY(uploaded_parameters(reader, caller, kMaxBoundParameterBytes, options_.max_message_bytes));
      return encode_bind_result(statement);
    }
    // The turn comes first, so that waiting calls hold no parameters.
    FlightStatements::Turn turn = STROM_TRY(statements_.wait_for_turn(caller));
    // Clients wait for the result of a plain update before they end their input.
    if (command.type == FlightType::kPreparedUpdate) {
      statement.parameters = STROM_TRY(uploaded_parameters(
          reader, caller, std::min<int64_t>(options_.max_message_bytes, serve::kMaxWorkerParameterBytes),
          options_.max_message_bytes));
    }
    return encode_update_result(STROM_TRY(statements_.update(caller, statement, std::move(turn))));
  }

  const FlightOptions options_;
  FlightLogins logins_;
  FlightStatements statements_;
};

}  // namespace

Status serve_flight(const FlightOptions& options, const std::function<void(int)>& listening) {
  const std::string host = options.host.contains(':') ? "[" + options.host + "]" : options.host;
  const bool tls = !options.certificate.empty();
  flight::FlightServerOptions settings(
      STROM_TRY(columnar::from_arrow(tls ? flight::Location::ForGrpcTls(host, options.port)
                                         : flight::Location::ForGrpcTcp(host, options.port))));
  if (tls) settings.tls_certificates.push_back({options.certificate, options.key});
  DecodeBudget::enable();
  SqlServer server(options);
  if (options.verify_login) settings.auth_handler = make_login_handler(server.logins());
  // A call may wait for its turn up to the time limit, and then run for as long.
  settings.middleware.emplace_back("call limit", make_call_limit(options.max_queries + kMaxWaitingFlightCalls,
                                                                 2 * options.sandbox.time_limit));
  STROM_TRY(check_flight_build());  // The hook cannot keep the port from opening.
  Status limited = make_error(ErrorCode::kUnknownServerError, "cannot limit Flight requests");
  settings.builder_hook = [&](void* builder) {
    limited = apply_grpc_limits(builder, {.message_bytes = options.max_message_bytes,
                                          .connections = kMaxFlightConnections,
                                          .calls_per_connection = kMaxCallsPerConnection});
  };
  if (const arrow::Status started = server.Init(settings); !started.ok()) {
    return make_error(ErrorCode::kNetwork, "cannot listen on {}:{}: {}; choose another address with --listen",
                      host, options.port, started.message());
  }
  STROM_TRY(limited);
  listening(server.port());
  return columnar::from_arrow(server.Serve());
}

}  // namespace strom::sql
