#include "sql/flight/key_queries.h"

#include <arrow/record_batch.h>
#include <arrow/type.h>

#include "async/run_blocking.h"
#include "async/system_runtime.h"
#include "model/time_zone.h"
#include "serve/user_connections.h"
#include "sql/flight/batches.h"
#include "sql/flight/key_batches.h"
#include "sql/query_errors.h"

namespace strom::sql {

namespace {

using KeyWork = std::function<async::Task<Status>(serve::UserConnection&, async::Deadline)>;

async::Task<Status> work_with_user(serve::UserConnections& users, const KeyWork& work,
                                   async::Deadline deadline) {
  const auto user = co_await users.get({}, deadline);
  if (!user.ok()) co_return query_failure(user.error());
  co_return co_await work(**user, deadline);
}

// Each call logs in again, so that a bearer token gives no access that its password has lost.
async::Task<Status> work_after_login(async::EventLoop& loop, serve::UserConnectionOptions options,
                                     const KeyWork& work, async::Deadline deadline) {
  serve::UserConnections own(loop, std::move(options));
  Status done = co_await work_with_user(own, work, deadline);
  co_await own.close();
  co_return done;
}

async::Task<Status> describe_by_key(serve::KeyQuery& query,
                                    std::shared_ptr<const serve::KeyDescription>& description,
                                    serve::UserConnection& user, async::Deadline deadline) {
  description = STROM_CO_TRY(co_await query.describe(user, deadline));
  co_return Status();
}

// The executions of one query. They are all answered by key, or none is.
struct KeyExecutions {
  std::vector<std::vector<serve::KeyParameter>> parameters = {};
  std::shared_ptr<const serve::KeyDescription> description = nullptr;  // It is null if one is declined.
  std::vector<columnar::Batch> batches = {};
  std::vector<std::string> warnings = {};
};

async::Task<Status> execute_by_key(serve::KeyQuery& query, KeyExecutions& all, const std::string& time_zone,
                                   serve::UserConnection& user, async::Deadline deadline) {
  std::shared_ptr<const serve::KeyDescription> first;
  size_t bytes = 0;
  for (const std::vector<serve::KeyParameter>& parameters : all.parameters) {
    serve::KeyResult result = STROM_CO_TRY(co_await query.run(user, parameters, deadline));
    if (first == nullptr) first = result.description;
    if (!result.answered() || result.description->columns != first->columns || bytes > serve::kMaxKeyRowBytes)
      co_return Status();
    all.warnings = std::move(result.warnings);
    if (result.rows.empty()) continue;
    auto batch = exported_batch(result, exported_schema(*first, time_zone));
    if (!batch.ok()) co_return Status();
    bytes += columnar::memory_of(**batch);
    all.batches.push_back(*std::move(batch));
  }
  all.description = std::move(first);
  co_return Status();
}

// Returns no rows if a worker must bind them.
std::vector<std::vector<serve::KeyParameter>> key_parameter_rows(const std::string& stream) {
  const auto given = read_parameters(stream);
  if (!given.ok() || given->rows > static_cast<int64_t>(serve::kMaxKeys)) return {};
  std::vector<std::vector<serve::KeyParameter>> rows(given->given ? 0 : 1);
  for (const columnar::Batch& batch : given->batches) {
    for (int64_t row = 0; given->given && row < batch->num_rows(); ++row) {
      auto values = key_parameters(*batch, row);
      if (!values) return {};
      rows.push_back(*std::move(values));
    }
  }
  return rows;
}

serve::KeyQuery key_query_of(const StatementHandle& statement) {
  return {statement.sql, {.database = statement.database, .utc = statement.time_zone == "UTC"}};
}

// A worker refuses an unknown zone, and may respell one.
bool has_plain_time_zone(const StatementHandle& statement) {
  const std::string& zone = statement.time_zone;
  return zone == "UTC" || (zone.contains('/') && model::TimeZone::find(zone).ok());
}

}  // namespace

struct FlightKeyQueries::State {
  explicit State(const FlightOptions& flight)
      : options(flight),
        connecting{.runtime = std::make_shared<async::SystemRuntime>(
                       async::SystemRuntime::Config{.pool_threads = 1}),
                   .connection = {.servers = flight.servers,
                                  .software_version = flight.version,
                                  .security = flight.cluster}},
        loop(connecting.runtime->loop(0)),
        anonymous(loop, connecting) {}

  Status run(const FlightCaller& caller, const KeyWork& work) {
    return async::run_blocking(loop, [&] {
      const auto deadline = async::Deadline::after(loop, options.sandbox.time_limit);
      if (!options.verify_login) return work_with_user(anonymous, work, deadline);
      serve::UserConnectionOptions login = connecting;
      login.connection.security.user = caller.user.user;
      login.connection.security.password = caller.user.password;
      return work_after_login(loop, std::move(login), work, deadline);
    });
  }

  const FlightOptions& options;
  const serve::UserConnectionOptions connecting;
  async::EventLoop& loop;
  serve::UserConnections anonymous;
};

FlightKeyQueries::FlightKeyQueries(const FlightOptions& options) : state_(std::make_unique<State>(options)) {}

FlightKeyQueries::~FlightKeyQueries() {
  async::run_blocking(state_->loop, [this] { return state_->anonymous.close(); });
}

Result<std::optional<FlightDescription>> FlightKeyQueries::describe(const FlightCaller& caller,
                                                                    const StatementHandle& statement) {
  serve::KeyQuery keyed = key_query_of(statement);
  std::shared_ptr<const serve::KeyDescription> found;
  if (keyed.is_candidate() && has_plain_time_zone(statement)) {
    STROM_TRY(state_->run(caller, [&](serve::UserConnection& user, async::Deadline deadline) {
      return describe_by_key(keyed, found, user, deadline);
    }));
  }
  if (found == nullptr) return std::optional<FlightDescription>();
  arrow::FieldVector parameters;
  for (const model::DataType& type : found->parameters)
    parameters.push_back(
        arrow::field(std::to_string(parameters.size() + 1), exported_type(type, statement.time_zone)));
  return std::optional(FlightDescription{.result = exported_schema(*found, statement.time_zone),
                                         .parameters = arrow::schema(std::move(parameters))});
}

Result<std::optional<FlightRows>> FlightKeyQueries::query(const FlightCaller& caller,
                                                          const StatementHandle& statement) {
  serve::KeyQuery keyed = key_query_of(statement);
  KeyExecutions all;
  if (keyed.is_candidate() && has_plain_time_zone(statement))
    all.parameters = key_parameter_rows(statement.parameters);
  if (!all.parameters.empty()) {
    STROM_TRY(state_->run(caller, [&](serve::UserConnection& user, async::Deadline deadline) {
      return execute_by_key(keyed, all, statement.time_zone, user, deadline);
    }));
  }
  if (all.description == nullptr) {
    if (const std::string why = keyed.explanation(); !why.empty()) caller.warnings->add(why);
    return std::optional<FlightRows>();
  }
  for (const std::string& warning : all.warnings) caller.warnings->add(warning);
  std::vector<columnar::Batch> parts;
  for (const columnar::Batch& batch : all.batches) {
    for (columnar::Batch& part : STROM_TRY(split_by_bytes(batch))) parts.push_back(std::move(part));
  }
  return std::optional(FlightRows{
      with_warnings(exported_schema(*all.description, statement.time_zone), caller.warnings->all()),
      [parts = std::move(parts), next = size_t{0}]() mutable -> Result<columnar::Batch> {
        return next < parts.size() ? parts[next++] : nullptr;
      }});
}

}  // namespace strom::sql
