#include "sql/flight/statements.h"

#include <algorithm>

#include <arrow/array/array_primitive.h>
#include <arrow/record_batch.h>
#include <arrow/type.h>

#include "rpc/login_properties.h"
#include "sql/flight/calls.h"
#include "sql/flight/key_queries.h"
#include "sql/flight/worker_rows.h"
#include "sql/query_errors.h"

namespace strom::sql {

namespace {

constexpr Millis kQueuePoll{20};

// JDBC's driver can bind a value only to the type that is named here. It binds nothing to the null type, and
// sends times and timestamps as milliseconds whatever their unit.
std::shared_ptr<arrow::DataType> bindable_type(const std::shared_ptr<arrow::DataType>& type) {
  switch (type->id()) {
    case arrow::Type::NA:
    case arrow::Type::DICTIONARY:
      return arrow::utf8();
    case arrow::Type::TIME32:
    case arrow::Type::TIME64:
      return arrow::time32(arrow::TimeUnit::MILLI);
    case arrow::Type::TIMESTAMP:
      return arrow::timestamp(arrow::TimeUnit::MILLI,
                              static_cast<const arrow::TimestampType&>(*type).timezone());
    default:
      return type;
  }
}

serve::WorkerPoolOptions flight_pool_options(const FlightOptions& options) {
  return {.executable = [] { return Result<std::string>("/proc/self/exe"); },
          .workers = options.max_queries,
          .idle_workers = options.max_queries,
          .memory = {options.sandbox.memory_limit_bytes, options.sandbox.scan_memory_bytes},
          .queue_size = options.max_queries + kMaxWaitingFlightCalls,
          .queue_timeout = options.sandbox.time_limit,
          .spill_bytes = options.sandbox.spill_bytes,
          .remedy = "--max-queries"};
}

}  // namespace

FlightStatements::FlightStatements(const FlightOptions& options)
    : options_(options),
      workers_(flight_pool_options(options)),
      keys_(std::make_unique<FlightKeyQueries>(options)) {}

FlightStatements::~FlightStatements() = default;

Result<FlightStatements::Turn> FlightStatements::wait_for_turn(const FlightCaller& caller) {
  auto now = std::chrono::steady_clock::now();
  const auto deadline = now + options_.sandbox.time_limit;
  std::unique_lock lock(mutex_);
  for (; !caller.cancelled() && now < deadline; now = std::chrono::steady_clock::now()) {
    const auto running = std::ranges::count_if(turns_, [&](const auto& end) { return end > now; });
    if (static_cast<size_t>(running) < options_.max_queries) {
      const auto turn = turns_.insert(turns_.end(), now + options_.sandbox.time_limit);
      return Turn(&*turn, [this, turn](const auto*) {
        const std::scoped_lock ending(mutex_);
        turns_.erase(turn);
        turn_ended_.notify_one();
      });
    }
    turn_ended_.wait_for(lock, kQueuePoll);
  }
  return make_error(kQueryInterrupted,
                    "timed out waiting for one of {} running queries; retry or raise --max-queries",
                    options_.max_queries);
}

Result<FlightRows> FlightStatements::run(const FlightCaller& caller, const StatementHandle& statement,
                                         serve::WorkerRequest::Action action) {
  serve::WorkerRequest request = options_.sandbox;
  request.sql = statement.sql;
  request.database = statement.database;
  request.time_zone = statement.time_zone;
  request.format = "arrow";
  request.action = action;
  // A bearer token must give no access that its password has lost.
  request.log_in = options_.verify_login != nullptr;
  if (!caller.allows_incomplete) request.arguments.set("refuse_untimed_rows", "true");
  // Clients may repeat a DoGet, so it must not be able to write.
  request.write = request.write && action != serve::WorkerRequest::Action::kQuery;
  rpc::ClientSecurity login = options_.cluster;
  login.user = caller.user.user;
  login.password = caller.user.password;
  rpc::put_login(login, request.options);
  return read_worker_rows(workers_.submit(serve::QueryInterface::kFlight, std::move(request),
                                          {.parameters = statement.parameters}),
                          caller);
}

Result<FlightDescription> FlightStatements::describe(const FlightCaller& caller,
                                                     const StatementHandle& statement) {
  std::optional<FlightDescription> found = STROM_TRY(keys_->describe(caller, statement));
  if (!found) {
    FlightRows rows = STROM_TRY(run(caller, statement, serve::WorkerRequest::Action::kDescribe));
    STROM_TRY(rows.batches());  // A query that is dropped before its end would lose its worker.
    const auto result = rows.schema->GetFieldByName("result");
    found =
        FlightDescription{.writes = result == nullptr,
                          .result = arrow::schema(result ? result->type()->fields() : arrow::FieldVector()),
                          .parameters = arrow::schema(rows.schema->field(0)->type()->fields())};
  }
  arrow::FieldVector parameters;
  for (const auto& field : found->parameters->fields())
    parameters.push_back(arrow::field(field->name(), bindable_type(field->type())));
  found->parameters = arrow::schema(std::move(parameters));
  return *std::move(found);
}

Result<FlightRows> FlightStatements::query(const FlightCaller& caller, const StatementHandle& statement) {
  std::optional<FlightRows> rows = STROM_TRY(keys_->query(caller, statement));
  if (rows) return *std::move(rows);
  return run(caller, statement, serve::WorkerRequest::Action::kQuery);
}

Result<int64_t> FlightStatements::update(const FlightCaller& caller, const StatementHandle& statement,
                                         Turn turn) {
  if (turn == nullptr) turn = STROM_TRY(wait_for_turn(caller));
  FlightRows rows = STROM_TRY(run(caller, statement, serve::WorkerRequest::Action::kUpdate));
  const columnar::Batch count = STROM_TRY(rows.batches());
  STROM_CHECK(count != nullptr && count->num_rows() == 1, "the query process returned no count");
  STROM_TRY(rows.batches());
  return static_cast<const arrow::Int64Array&>(*count->column(0)).Value(0);
}

}  // namespace strom::sql
