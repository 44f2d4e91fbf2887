#include "sql/flight/statements.h"

#include <algorithm>

#include <arrow/array/array_primitive.h>
#include <arrow/record_batch.h>
#include <arrow/type.h>

#include "rpc/login_properties.h"
#include "sql/query_errors.h"
#include "sql/sandbox_process.h"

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

}  // namespace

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
                                         serve::WorkerRequest::Action action, Turn turn) {
  serve::WorkerRequest request = options_.sandbox;
  request.sql = statement.sql;
  request.database = statement.database;
  request.action = action;
  // Clients may repeat a DoGet, so it must not be able to write.
  request.write = request.write && action != serve::WorkerRequest::Action::kQuery;
  rpc::ClientSecurity login = options_.cluster;
  login.user = caller.user.user;
  login.password = caller.user.password;
  rpc::put_login(login, request.options);
  // The process is destroyed before its turn.
  struct Running {
    Turn turn;
    std::unique_ptr<SandboxProcess> process;
  };
  if (turn == nullptr) turn = STROM_TRY(wait_for_turn(caller));
  Running running{.turn = std::move(turn)};
  running.process =
      STROM_TRY(SandboxProcess::start(standby_, std::move(request), statement.parameters, caller.cancelled));
  columnar::SchemaPtr schema = STROM_TRY(running.process->schema());
  return FlightRows{std::move(schema), [running = std::move(running)] { return running.process->next(); }};
}

Result<FlightDescription> FlightStatements::describe(const FlightCaller& caller,
                                                     const StatementHandle& statement) {
  const columnar::SchemaPtr parts =
      STROM_TRY(run(caller, statement, serve::WorkerRequest::Action::kDescribe)).schema;
  const auto result = parts->GetFieldByName("result");
  arrow::FieldVector parameters;
  for (const auto& field : parts->field(0)->type()->fields())
    parameters.push_back(arrow::field(field->name(), bindable_type(field->type())));
  return FlightDescription{.writes = result == nullptr,
                           .result = arrow::schema(result ? result->type()->fields() : arrow::FieldVector()),
                           .parameters = arrow::schema(std::move(parameters))};
}

Result<FlightRows> FlightStatements::query(const FlightCaller& caller, const StatementHandle& statement) {
  return run(caller, statement, serve::WorkerRequest::Action::kQuery);
}

Result<int64_t> FlightStatements::update(const FlightCaller& caller, const StatementHandle& statement,
                                         Turn turn) {
  FlightRows rows = STROM_TRY(run(caller, statement, serve::WorkerRequest::Action::kUpdate, std::move(turn)));
  const columnar::Batch count = STROM_TRY(rows.batches());
  STROM_CHECK(count != nullptr && count->num_rows() == 1, "the query process returned no count");
  return static_cast<const arrow::Int64Array&>(*count->column(0)).Value(0);
}

}  // namespace strom::sql
