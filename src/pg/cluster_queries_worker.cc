// The half of ClusterQueries that talks to query workers, as pgwire/worker_request.h describes.
#include "async/join.h"
#include "base/strings.h"
#include "pg/cluster_queries.h"
#include "pgwire/worker_request.h"
#include "serve/worker_request.h"

namespace strom::pg {

using async::Task;
using serve::WorkerFrame;

namespace {

constexpr size_t kMaxLightBytes = size_t{256} << 10;

// A wrong guess costs time, and leaves the statement less memory for sharing rows.
bool seems_to_read_no_table(std::string_view sql) {
  const std::string text = to_lower(sql);
  const auto starts_name = [&](char before) { return text.contains(before + std::string("pg_")); };
  return std::ranges::any_of(std::string_view(" \t\n\"'(,."), starts_name) ||
         text.contains("information_schema") || (!text.contains("from") && !text.contains("table"));
}

pgwire::Diagnostic invalid_worker_response() {
  return diagnostic(sqlstate::kInternalError, "invalid response from the query worker");
}

pgwire::WorkerRequest statement_request(const Statement& statement, const Portal* portal,
                                        const QueryCall& call) {
  const Settings& settings = *call.settings;
  pgwire::WorkerRequest request;
  request.execute = portal != nullptr;
  request.sql = statement.sql;
  request.user = settings.facts().user;
  request.database = settings.facts().database;
  request.search_path = settings.search_path();
  request.public_schema = settings.facts().public_schema();
  request.settings = settings.all();
  request.process_id = settings.facts().process_id;
  request.parameter_types = statement.declared_types;
  if (const TransactionReads* reads = call.transaction.reads().get()) {
    request.transaction_ms = reads->began_ms;
    request.cut = reads->cut;
    if (request.cut && reads->queries > 1) request.cut_ms = reads->cut_ms;
  }
  if (portal == nullptr) return request;
  request.values = portal->values;
  request.value_formats = portal->value_formats;
  request.result_formats = portal->result_formats;
  // The client has encoded these for the types that it was told, whatever the table is now.
  for (size_t i = 0; i < statement.types.size(); ++i) {
    if (pgwire::is_binary(portal->value_formats, i)) request.parameter_types[i] = statement.types[i];
  }
  if (statement.fields == nullptr) return request;
  request.described_types.emplace();
  for (const pgwire::Field& field : *statement.fields) request.described_types->push_back(field.type);
  return request;
}

// A client that disconnects meanwhile cancels the statement.
Task<Result<WorkerFrame>> next_frame(serve::WorkerQuery& query, const QueryCall& call,
                                     async::Instant expiry) {
  async::EventLoop& loop = call.stream.loop();
  const async::Deadline deadline = call.deadline.earlier(expiry);
  if (deadline.stopped() || deadline.passed(loop)) co_return Error{serve::kQueryInterrupted, ""};
  async::StopSource done;
  auto watcher = async::start(loop, call.stream.watch(done, *deadline.stop));
  Result<WorkerFrame> frame = co_await query.next(loop, deadline);
  done.request_stop();
  co_await watcher.join();
  co_return frame;
}

// Removes a whole message from the front of `bytes`, and returns it with its header.
std::optional<std::string_view> take_worker_message(std::string_view& bytes) {
  const Result<std::optional<size_t>> size = pgwire::message_size(bytes);
  if (!size.ok() || !*size || **size > bytes.size()) return std::nullopt;
  const std::string_view message = bytes.substr(0, **size);
  bytes.remove_prefix(message.size());
  return message;
}

// Removes the whole DataRow messages at the front of `bytes`, and returns them.
std::string_view take_worker_rows(std::string_view& bytes) {
  const std::string_view all = bytes;
  while (bytes.starts_with('D') && take_worker_message(bytes)) continue;
  return all.substr(0, all.size() - bytes.size());
}

// For any message but a DataRow and a ParameterDescription.
Failure read_worker_head(std::string_view message, const QueryCall& call, SharedFields& fields) {
  const std::string_view body = message.substr(pgwire::kHeaderBytes);
  if (message.front() == 'T') {
    Result<std::vector<pgwire::Field>> decoded = pgwire::decode_row_description(body);
    if (!decoded.ok()) return invalid_worker_response();
    fields = std::make_shared<const std::vector<pgwire::Field>>(*std::move(decoded));
    return std::nullopt;
  }
  Result<pgwire::Diagnostic> decoded = pgwire::decode_diagnostic(body);
  if (!decoded.ok() || (message.front() != 'E' && message.front() != 'N')) return invalid_worker_response();
  if (message.front() == 'E') return *std::move(decoded);
  call.warn(decoded->sqlstate, decoded->message);
  return std::nullopt;
}

// Returns a failure that ends the query at once. After one that the worker reports, the response is read to
// its end, so that the worker lives on.
Failure queue_worker_data(Portal& portal, std::string_view data, const QueryCall& call) {
  portal.partial_message += data;
  std::string_view rest = portal.partial_message;
  while (true) {
    if (!portal.failure && portal.fields != nullptr) portal.rows.back() += take_worker_rows(rest);
    const std::optional<std::string_view> message = take_worker_message(rest);
    if (!message) break;
    if (portal.failure) continue;
    SharedFields fields;
    portal.failure = read_worker_head(*message, call, fields);
    if (fields == nullptr) continue;
    if (portal.fields != nullptr) return invalid_worker_response();
    if (Failure mismatch = portal.accept_fields(std::move(fields))) return mismatch;
  }
  portal.partial_message.erase(0, portal.partial_message.size() - rest.size());
  return portal.update_charge();
}

// The last line of a plan says why the query is not answered by key.
void queue_explanation(Portal& portal) {
  const std::string explanation = portal.statement->by_key->explanation();
  if (explanation.empty() || portal.fields->empty() || !pgwire::is_text(portal.fields->back().type)) return;
  pgwire::MessageWriter row(portal.rows.back(), 'D');
  row.int16(static_cast<int16_t>(portal.fields->size()));
  for (size_t i = 1; i < portal.fields->size(); ++i) row.value(std::nullopt);
  row.value(explanation);
}

}  // namespace

Task<Failure> ClusterQueries::submit(const Statement& statement, const Portal* portal, const QueryCall& call,
                                     std::optional<serve::WorkerQuery>& query) {
  const serve::Host& host = port_.host;
  if (!host.options.get(option::kPostgresSqlEnabled)) {
    pgwire::Diagnostic refusal =
        diagnostic(sqlstate::kNotSupported,
                   "only queries by key are answered, because strom.postgres.sql.enabled is false");
    refusal.detail = statement.by_key->explanation();
    co_return refusal;
  }
  rpc::ClientSecurity login = host.login;
  if (user_) {
    login.act_as = user_->principal_name;
    login.act_as_address = call.stream.peer();
  }
  Result<serve::WorkerRequest> request = co_await serve::worker_request(host, port_.loop, std::move(login));
  if (!request.ok()) co_return query_failure(request.error(), call);
  const Settings& settings = *call.settings;
  request->format = "postgres";
  request->time_zone = settings.style().zone.icu_name();
  if (!settings.search_path().empty()) request->database = settings.search_path().front();
  request->time_limit = std::min(host.options.get(option::kPostgresStatementTimeout), serve::kMaxWorkerTime);
  const std::string parameters = statement_request(statement, portal, call).encode();
  query = host.workers->submit(serve::QueryInterface::kPostgres, *std::move(request),
                               {.parameters = parameters,
                                .session = activity_,
                                .is_light = parameters.size() < kMaxLightBytes &&
                                            (portal == nullptr || seems_to_read_no_table(statement.sql))});
  co_return std::nullopt;
}

Task<Failure> ClusterQueries::describe_in_worker(Statement& statement, const QueryCall& call) {
  std::optional<serve::WorkerQuery> query;
  if (Failure failure = co_await submit(statement, nullptr, call, query)) co_return failure;
  std::string response;
  while (true) {  // Warnings are left to the execution, which repeats them.
    const Result<WorkerFrame> frame = co_await next_frame(*query, call, async::Instant::never());
    if (!frame.ok()) co_return query_failure(frame.error(), call);
    if (frame->kind == WorkerFrame::Kind::kEnd) break;
    if (frame->kind == WorkerFrame::Kind::kData) response += frame->payload;
  }
  Result<std::vector<pgwire::Oid>> types = std::vector<pgwire::Oid>();
  SharedFields fields;
  std::string_view rest = response;
  while (const std::optional<std::string_view> message = take_worker_message(rest)) {
    if (message->front() == 't') {
      types = pgwire::decode_parameter_description(message->substr(pgwire::kHeaderBytes));
    } else if (Failure failure = read_worker_head(*message, call, fields)) {
      co_return failure;
    }
  }
  if (!types.ok() || fields == nullptr) co_return invalid_worker_response();
  statement.infer_types(*types);
  statement.fields = std::move(fields);
  co_return std::nullopt;
}

Task<void> ClusterQueries::fetch(Portal& portal, const QueryCall& call) {
  portal.fetching = true;
  Result<WorkerFrame> frame = co_await next_frame(*portal.query, call, portal.expiry);
  portal.fetching = false;
  if (!frame.ok()) co_return portal.finish(query_failure(frame.error(), call));
  if (frame->kind == WorkerFrame::Kind::kWarning) call.warn(sqlstate::kWarning, std::move(frame->payload));
  if (frame->kind == WorkerFrame::Kind::kHead && portal.reads != nullptr) {
    Result<pgwire::CutFacts> additions = pgwire::decode_cut_facts(frame->payload);
    Failure failure = additions.ok() ? portal.reads->merge(*std::move(additions)) : invalid_worker_response();
    if (failure) portal.finish(std::move(failure));
  }
  if (frame->kind == WorkerFrame::Kind::kData) {
    if (Failure failure = queue_worker_data(portal, frame->payload, call)) portal.finish(std::move(failure));
  }
  if (frame->kind != WorkerFrame::Kind::kEnd) co_return;
  if (portal.failure) co_return portal.finish({});
  if (portal.fields == nullptr || !portal.partial_message.empty())
    co_return portal.finish(invalid_worker_response());
  queue_explanation(portal);
  portal.finish({});
}

}  // namespace strom::pg
