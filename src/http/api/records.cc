// GET and POST /api/v1/tables/{database}/{table}/records: a topic's records as people read and write them.
#include "auth/access_control.h"
#include "base/contains.h"
#include "base/display_text.h"
#include "client/topic_producer.h"
#include "http/api/json_body.h"
#include "http/api/log_page.h"
#include "http/api/record_formats.h"
#include "http/api/routes.h"

namespace strom::http {

using async::Task;

namespace {

Task<Result<model::TableInfo>> topic_of(ApiCall& call) {
  model::TableInfo table = STROM_CO_TRY(co_await call.table());
  if (table.is_topic()) co_return table;
  co_return make_error(ErrorCode::kInvalidTable, "{} is not a Kafka topic; use the route rows", table.path);
}

// `part` is "key" or "value".
std::optional<PartInput> part_input(const JsonBody& body, const std::string& part, const std::string& topic) {
  constexpr std::array<std::string_view, 5> kFormats = {"auto", "text", "json", "hex", "registry"};
  PartInput input{.text = body.optional_text(part).value_or(""),
                  .format = body.optional_text(part + "_format").value_or("auto"),
                  .subject = body.optional_text(part + "_subject").value_or(topic + "-" + part),
                  .message = body.optional_text(part + "_message").value_or("")};
  if (!contains(kFormats, input.format))
    body.reject(part + "_format", "valid values: auto, text, json, hex, registry");
  if (input.format == "auto" && body.has(part + "_subject")) input.format = "registry";
  return body.has(part) ? std::optional(std::move(input)) : std::nullopt;
}

struct ProduceInput {
  std::optional<PartInput> key;
  std::optional<PartInput> value;
  client::TopicRecord record = {};  // without those two
};

Result<ProduceInput> parse_produce_body(std::string_view text, const std::string& topic) {
  const JsonBody body(text, {"key", "key_format", "key_subject", "key_message", "value", "value_format",
                             "value_subject", "value_message", "tombstone", "headers", "partition"});
  ProduceInput input{part_input(body, "key", topic), part_input(body, "value", topic)};
  input.record.partition = body.optional_int32("partition", {.min = 0});
  for (const json::OrderedObject& header : body.objects("headers", {"key", "value"})) {
    client::TopicRecord::Header& added = input.record.headers.emplace_back();
    added.key = header.text("key");
    if (const auto value = header.optional_text("value")) added.value = Buffer(value->begin(), value->end());
  }
  // A forgotten value must not delete a key.
  if (body.optional_boolean("tombstone").value_or(false) == input.value.has_value())
    body.reject("value", "expected either a value or \"tombstone\": true");
  STROM_TRY(body.status());
  return input;
}

Task<Result<std::optional<Buffer>>> encode_optional(ApiCall& call, std::optional<PartInput> input,
                                                    std::string_view name) {
  if (!input) co_return std::optional<Buffer>();
  auto bytes = co_await encode_part(call, *std::move(input));
  if (!bytes.ok()) co_return in_context(bytes.error(), "invalid {}", name);
  co_return std::optional(*std::move(bytes));
}

}  // namespace

ApiTask list_records(ApiCall& call) {
  const model::TableInfo table = STROM_CO_TRY(co_await topic_of(call));
  RowQuery query = STROM_CO_TRY(parse_row_range(call, table));
  const std::optional<std::string> where = call.text("where");
  auto filter = where ? text::RecordFilter::parse(*where) : text::RecordFilter();
  if (!filter.ok()) co_return in_context(filter.error(), "invalid filter");
  RecordSelector selector(call, where, *std::move(filter));
  query.selector = std::bind_front(&RecordSelector::select, &selector);
  query.selector_filters = where.has_value();
  Json records = Json::array();
  const RecordSink add = [&](const PageRecord& found) {
    Json record{{"partition", found.bucket.value},
                {"offset", std::to_string(found.offset.value)},
                {"time", found.time.value}};
    record.update(*found.shown);
    records.push_back(std::move(record));
    return json::print(records.back()).size();
  };
  const Json page = STROM_CO_TRY(co_await read_log_page(call, table, query, add));
  if (!query.forwards()) std::reverse(records.begin(), records.end());
  Json body;
  body["records"] = std::move(records);
  body.update(page);
  if (selector.undecoded().count > 0) body["missing"].push_back(selector.undecoded().warning() + ".");
  co_return body;
}

ApiTask produce_record(ApiCall& call) {
  const model::TableInfo table = STROM_CO_TRY(co_await topic_of(call));
  ProduceInput input = STROM_CO_TRY(parse_produce_body(call.request.body, table.options.topic.name));
  input.record.key = STROM_CO_TRY(co_await encode_optional(call, std::move(input.key), "key"));
  input.record.value = STROM_CO_TRY(co_await encode_optional(call, std::move(input.value), "value"));
  client::Connection* connection = STROM_CO_TRY(co_await call.session.connection(call.deadline));
  const auto produced =
      co_await client::produce_record(*connection, table, std::move(input.record), call.deadline);
  if (call.request.user != nullptr) {
    call.host.access.audit("http write", *call.request.user,
                           {{"request", "produce"},
                            {"table", fmt::format("{}", table.path)},
                            {"result", produced.ok() ? "OK" : std::string(error_name(produced.code()))}});
  }
  if (!produced.ok()) co_return produced.error();
  co_return Json{{"partition", produced->partition}, {"offset", std::to_string(produced->offset.value)}};
}

}  // namespace strom::http
