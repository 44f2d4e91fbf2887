#include "http/api/record_formats.h"

#include "base/display_text.h"
#include "base/logging.h"
#include "json/object.h"
#include "model/schema_registry.h"
#include "process/capture.h"
#include "process/executable.h"
#include "rpc/proto/registry.pb.h"
#include "rpc/yield.h"

namespace strom::http {

using async::Task;

namespace {

// Binary data may start like a framing by chance, so a request looks up only so many IDs.
constexpr size_t kMaxSchemasPerRequest = 100;
constexpr async::Duration kSchemaReadTimeout = std::chrono::seconds(5);
constexpr size_t kMaxConverterOutputBytes = 64 << 20;

// Returns false if the server uses the built-in registry.
bool add_external_registry(const Options& options, json::Sorted& request) {
  if (options.get(option::kRegistryUrl).empty()) return false;
  request["url"] = options.get(option::kRegistryUrl);
  request["credentials_path"] = options.get(option::kRegistryCredentialsPath);
  request["ca_path"] = options.get(option::kRegistryCaPath);
  return true;
}

// Adds the schema with its references, or why it cannot be used.
Task<void> add_builtin_schema(ApiCall& call, int32_t id, json::Sorted& request) {
  proto::ReadRegistryRequest read;
  read.add_ids(id);
  const auto found = co_await call.session.call<rpc::ApiKey::kReadRegistry>(std::move(read),
                                                                            call.within(kSchemaReadTimeout));
  const auto fail = [&](std::string_view reason) {
    request["problems"][std::to_string(id)] = fmt::format("schema {}: {}", id, reason);
  };
  if (!found.ok()) {
    fail(model::registry_failure(found.error()).message);
    co_return;
  }
  for (const proto::PbRegistrySchema& schema : found->schemas()) {
    if (schema.id() == id && model::has_decoding_rules(schema.rule_set())) fail(model::kDecodingRulesProblem);
    json::Sorted document{{"schemaType", schema.type()},
                          {"schema", schema.serialized().empty() ? schema.text() : schema.serialized()}};
    for (const proto::PbSchemaReference& reference : schema.references())
      document["references"].push_back({{"name", reference.name()}, {"id", reference.id()}});
    request["schemas"][std::to_string(schema.id())] = std::move(document);
  }
}

Task<Result<Json>> run_converter(ApiCall& call, json::Sorted request) {
  const std::string executable =
      STROM_CO_TRY(process::find_strom_lake(call.host.options.get(option::kLakeExecutable)));
  process::Call child{.command = {executable, "convert-records"},
                      .request = json::print(request),
                      .limits = {kMaxConverterOutputBytes, call.deadline},
                      .low_priority = false};
  request = nullptr;
  const auto done = STROM_CO_TRY(co_await process::capture(call.session.loop(), std::move(child)));
  Json response = json::parse_or_null<Json>(done.output);
  if (response.contains("error"))
    co_return Error{ErrorCode::kInvalidConfig, json::text_member(response, "error")};
  if (done.exit.success() && response.is_object()) co_return response;
  log_warn("http", "record conversion failed end=\"{}\" stderr={:?}", done.exit.to_string(), done.errors);
  co_return make_error(ErrorCode::kUnknownServerError, "the process that converts records ended with {}",
                       done.exit.to_string());
}

json::Sorted hex_or_null(const format::Value& bytes) {
  return bytes.is_null() ? json::Sorted() : json::Sorted(to_hex(bytes.get<Buffer>()));
}

json::Sorted converter_record(const format::RowValue& row) {
  json::Sorted record;
  record["key"] = hex_or_null(row.fields[text::kRecordKey]);
  record["value"] = hex_or_null(row.fields[text::kRecordValue]);
  if (const auto* time = row.fields[text::kRecordTimestamp].get_if<format::Timestamp>())
    record["timestamp"] = time->millis;
  if (const auto* headers = row.fields[text::kRecordHeaders].get_if<format::ArrayValue>()) {
    for (const format::Value& header : headers->elements) {
      const std::vector<format::Value>& pair = header.get<format::RowValue>().fields;
      record["headers"].push_back({{"key", pair[0].get<std::string>()}, {"value", hex_or_null(pair[1])}});
    }
  }
  return record;
}

std::set<int32_t> framed_ids(const std::vector<format::RowValue>& rows) {
  std::set<int32_t> ids;
  for (const format::RowValue& row : rows) {
    for (const size_t column : {text::kRecordKey, text::kRecordValue}) {
      const auto* bytes = row.fields[column].get_if<Buffer>();
      if (const auto id = bytes != nullptr ? text::framed_schema_id(*bytes) : std::nullopt) ids.insert(*id);
    }
  }
  return ids;
}

}  // namespace

Task<Result<std::vector<Json>>> RecordSelector::select_in_child(const std::vector<format::RowValue>& rows,
                                                                size_t limit) {
  json::Sorted request = schemas_;
  if (where_) request["where"] = *where_;
  request["limit"] = limit;
  request["max_bytes"] = kMaxRowsBytes;
  request["max_text_bytes"] = kMaxCellBytes;
  for (const format::RowValue& row : rows) request["records"].push_back(converter_record(row));
  Json response = STROM_CO_TRY(co_await run_converter(call_, std::move(request)));
  std::vector<Json> shown;
  for (Json& record : response["records"]) shown.push_back(std::move(record));
  if (shown.empty() || !response["undecoded"].is_number_integer())
    co_return make_error(ErrorCode::kUnknownServerError, "strom-lake convert-records returned no records");
  if (undecoded_.count == 0) undecoded_.first_problem = json::text_member(response, "problem");
  undecoded_.count += response["undecoded"].get<int64_t>();
  co_return shown;
}

// If the child process fails, the records are still shown, as binary data with the reason.
Task<Result<std::vector<Json>>> RecordSelector::select(std::vector<format::RowValue> rows, size_t limit) {
  constexpr size_t kRecordsPerTurn = 200;
  const std::set<int32_t> ids = framed_ids(rows);
  bool needs_child = !ids.empty() && add_external_registry(call_.host.options, schemas_);
  for (const int32_t id : needs_child ? std::set<int32_t>() : ids) {
    if (asked_.size() < kMaxSchemasPerRequest && asked_.insert(id).second)
      co_await add_builtin_schema(call_, id, schemas_);
    needs_child |= json::member(schemas_, "schemas").contains(std::to_string(id));
  }
  std::string failure;
  if (needs_child) {
    auto shown = co_await select_in_child(rows, limit);
    if (shown.ok()) co_return shown;
    failure = shown.error().message;
  }
  const text::DecodeFramed explain = [&](int32_t id, ByteView) -> Result<text::PartText> {
    std::string problem = json::text_member(json::member(schemas_, "problems"), std::to_string(id));
    if (problem.empty()) problem = failure;
    if (problem.empty()) problem = fmt::format("schema {} not found in the registry", id);
    return Error{ErrorCode::kSchemaNotExist, std::move(problem)};
  };
  std::vector<Json> shown;
  for (size_t matches = 0; shown.size() < rows.size() && matches < limit;) {
    shown.push_back(
        text::select_record({rows[shown.size()].fields, explain}, filter_, kMaxCellBytes, undecoded_));
    if (!shown.back().is_null()) ++matches;
    if (shown.size() % kRecordsPerTurn == 0) co_await rpc::Yield{call_.session.loop()};
  }
  co_return shown;
}

Task<Result<Buffer>> encode_part(ApiCall& call, PartInput input) {
  if (input.format != "auto" && input.format != "registry")
    co_return text::part_bytes(input.text, input.format);
  json::Sorted request{{"subject", input.subject}, {"text", input.text}, {"message", input.message}};
  if (!add_external_registry(call.host.options, request)) {
    proto::ReadRegistryRequest read;
    read.set_subject(input.subject);
    const auto state =
        STROM_CO_TRY(co_await call.session.call<rpc::ApiKey::kReadRegistry>(std::move(read), call.deadline));
    for (const proto::PbSubjectVersion& version : state.subject().versions()) {
      if (!version.deleted()) request["latest_id"] = version.id();
    }
    if (request.contains("latest_id"))
      co_await add_builtin_schema(call, request["latest_id"].get<int32_t>(), request);
  }
  if (request.contains("url") || request.contains("latest_id")) {
    const Json response = STROM_CO_TRY(co_await run_converter(call, std::move(request)));
    if (response.contains("bytes")) co_return from_hex(json::text_member(response, "bytes"));
  }
  if (input.format == "auto") co_return text::part_bytes(input.text, "text");
  co_return make_error(ErrorCode::kInvalidConfig, "subject '{}' has no schema", excerpt(input.subject));
}

}  // namespace strom::http
