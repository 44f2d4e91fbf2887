// GET /api/v2/tables/{database}/{table}/log: one page of a log or changelog, with whole values.
#include <fmt/ranges.h>

#include "http/api/log_page.h"
#include "http/v2/routes.h"

namespace strom::http {

namespace {

constexpr size_t kMaxLogReads = 16;

std::string log_record_json(const PageRecord& record, const model::Schema& schema, text::TypedJson& json) {
  std::string out = R"({"partition":)";
  if (record.partition) {
    json.append_string(out, *record.partition);
  } else {
    out += "null";
  }
  out += fmt::format(R"(,"bucket":{},"offset":)", record.bucket.value);
  json.append_bigint(out, std::to_string(record.offset.value));
  out += R"(,"time":)";
  json.append(out, format::Timestamp{record.time.value}, model::DataType::timestamp_ltz(3));
  out += fmt::format(R"(,"change":"{}","row":)", record.change);
  append_row_object(out, json, record.row, schema.columns());
  out += '}';
  return out;
}

V2Task read_typed_page(ApiCall& call, bool quote_bigints) {
  const auto table = STROM_CO_TRY(co_await call.table());
  RowQuery query = STROM_CO_TRY(co_await parse_row_query(call, table));
  if (query.start == RowQuery::Start::kNewest && !call.text("from")) query.start = RowQuery::Start::kOldest;
  text::TypedJson json(quote_bigints);
  std::vector<std::string> records;
  const RecordSink add = [&](const PageRecord& record) {
    return records.emplace_back(log_record_json(record, table.schema, json)).size();
  };
  const Json page = STROM_CO_TRY(co_await read_log_page(call, table, query, add));
  if (!query.forwards()) std::ranges::reverse(records);
  std::vector<std::string> warnings = call.missing;
  if (const auto omitted = page.at("omitted_buckets").get<size_t>(); omitted > 0) {
    std::string reason = fmt::format(
        "a cursor follows at most {} buckets, which leaves out {}; read each partition or bucket "
        "separately",
        kMaxCursorBuckets, omitted);
    if (!query.continues()) co_return Error{ErrorCode::kInvalidConfig, std::move(reason)};
    warnings.push_back(std::move(reason));
  }
  json.add_warnings(warnings);
  Response response{.body = fmt::format(R"({{"records":[{}],"cursor":)", fmt::join(records, ","))};
  json.append_string(response.body, page.at("cursor").get<std::string>());
  response.body +=
      fmt::format(R"(,"at_end":{},"warnings":)",
                  page.at("remaining") == "0" && (!query.forwards() || page.at("at_end") == true));
  json.append_strings(response.body, warnings);
  response.body += "}\n";
  add_warning_headers(response, warnings);
  co_return response;
}

}  // namespace

V2Task read_log(V2Call& call) {
  V2Context& context = call.context;
  const async::Deadline queue_deadline = call.deadline();
  while (context.log_reads >= kMaxLogReads) {
    if (co_await context.log_read_ended.wait(queue_deadline) == async::WaitResult::kReady) continue;
    co_return error_response(429, fmt::format("{} reads of logs are running; retry later", kMaxLogReads));
  }
  ++context.log_reads;
  // Large fetches get connections of their own, so that they never delay the user's lookups.
  Session session(context.host, context.loop, login_of(context.host, call.request));
  ApiCall page{context.host, call.request, session, call.deadline()};
  Result<Response> response = co_await read_typed_page(page, call.quote_bigints);
  co_await session.close();
  --context.log_reads;
  context.log_read_ended.notify_one();
  co_return response;
}

}  // namespace strom::http
