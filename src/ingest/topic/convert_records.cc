// convert_records() of record_codec.h: decodes or encodes records for the HTTP API, which parses no schema
// itself.
#include "ingest/topic/record_codec.h"
#include "registry/references.h"
#include "text/record_filter.h"

namespace strom::ingest::topic {

namespace {

// Has the schemas that the server has read from the built-in registry, with the user's rights.
class GivenSchemas final : public registry::SchemaSource {
 public:
  explicit GivenSchemas(const json::Sorted& request) : request_(request) {}

  Result<std::optional<registry::SchemaText>> find(int32_t id) override {
    const std::string key = std::to_string(id);
    const std::string problem = json::text_member(json::member(request_, "problems"), key);
    if (!problem.empty()) return Error{ErrorCode::kInvalidConfig, problem};
    const json::Sorted& documents = json::member(request_, "schemas");
    if (!documents.contains(key)) return std::optional<registry::SchemaText>();
    return std::optional(STROM_TRY(registry::resolve_by_id(json::member(documents, key), documents)));
  }

  Result<std::optional<int32_t>> latest_id(const std::string&) override {
    const int32_t id = json::count_member(request_, "latest_id");
    return id > 0 ? std::optional(id) : std::optional<int32_t>();
  }

 private:
  const json::Sorted& request_;
};

Result<std::unique_ptr<registry::SchemaSource>> schemas_of(const json::Sorted& request) {
  if (!request.contains("url"))
    return std::unique_ptr<registry::SchemaSource>(std::make_unique<GivenSchemas>(request));
  return registry::open_external_source({json::text_member(request, "url"),
                                         json::text_member(request, "credentials_path"),
                                         json::text_member(request, "ca_path")});
}

format::Value given_bytes(const json::Sorted& hex) {
  return hex.is_string() ? format::Value(from_hex(hex.get<std::string_view>())) : format::Value();
}

format::RowValue given_record(const json::Sorted& record) {
  const json::Sorted& time = json::member(record, "timestamp");
  format::ArrayValue headers;
  for (const json::Sorted& header : json::member(record, "headers")) {
    headers.elements.emplace_back(format::RowValue{
        {format::Value(json::text_member(header, "key")), given_bytes(json::member(header, "value"))}});
  }
  return {{given_bytes(json::member(record, "key")), given_bytes(json::member(record, "value")),
           time.is_number_integer() ? format::Value(format::Timestamp{time.get<int64_t>()}) : format::Value(),
           format::Value(std::move(headers))}};
}

// Stops after `limit` matches, or once they have `max_bytes`.
Result<json::Ordered> select_given(const json::Sorted& request, RecordCodec& codec) {
  text::RecordFilter filter;
  if (request.contains("where"))
    filter = STROM_TRY(text::RecordFilter::parse(json::text_member(request, "where")));
  const text::DecodeFramed decode = codec.decoder();
  const auto max_text_bytes = static_cast<size_t>(json::count_member(request, "max_text_bytes"));
  int64_t records_left = json::count_member(request, "limit");
  int64_t bytes_left = json::count_member(request, "max_bytes");
  text::UndecodedRecords undecoded;
  json::Ordered selected = json::Ordered::array();
  for (const json::Sorted& given : json::member(request, "records")) {
    if (records_left <= 0 || bytes_left <= 0) break;
    const format::RowValue row = given_record(given);
    selected.push_back(text::select_record({row.fields, decode}, filter, max_text_bytes, undecoded));
    if (selected.back().is_null()) continue;
    --records_left;
    bytes_left -= std::ssize(json::print(selected.back()));
  }
  json::Ordered response;
  response["records"] = std::move(selected);
  response["undecoded"] = undecoded.count;
  response["problem"] = undecoded.first_problem;
  return response;
}

Result<json::Ordered> run_conversion(std::string_view text) {
  const json::Sorted request = STROM_TRY(json::parse(text));
  RecordCodec codec(STROM_TRY(schemas_of(request)));
  if (!request.contains("subject")) return select_given(request, codec);
  const std::optional<Buffer> bytes =
      STROM_TRY(codec.encode(json::text_member(request, "subject"), json::text_member(request, "text"),
                             json::text_member(request, "message")));
  json::Ordered response = json::Ordered::object();
  if (bytes) response["bytes"] = to_hex(*bytes);
  return response;
}

}  // namespace

std::string convert_records(std::string_view request) {
  const Result<json::Ordered> response = run_conversion(request);
  if (response.ok()) return json::print(*response);
  json::Ordered failure;
  failure["error"] = response.error().message;
  return json::print(failure);
}

}  // namespace strom::ingest::topic
