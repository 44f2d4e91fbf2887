// A table's schema and its lookups under /api/v2. They use the user's shared connection and cached table.
#include <fmt/ranges.h>

#include "base/contains.h"
#include "base/display_text.h"
#include "client/row_tag.h"
#include "http/api/parameters.h"
#include "http/api/row_query.h"
#include "http/user_connections.h"
#include "http/v2/result_stream.h"
#include "http/v2/routes.h"
#include "json/object.h"
#include "text/json_value.h"
#include "text/storable.h"
#include "text/value_text.h"

namespace strom::http {

namespace {

constexpr size_t kMaxLookupKeys = 10'000;
// The keys of a request are looked up in steps, whose rows should have about this size.
constexpr size_t kLookupStepBytes = 4 << 20;
constexpr size_t kFirstLookupStep = 32;
constexpr size_t kMaxLookupStep = 512;

struct OpenTable {
  serve::UserLease user;
  serve::TableLease table;  // It is released before the user.
};

async::Task<Result<OpenTable>> open_table(V2Call& call, async::Deadline deadline) {
  serve::UserLease user = STROM_CO_TRY(co_await call.context.users.get(identity_of(call.request), deadline));
  serve::TableLease table = STROM_CO_TRY(co_await user->table(call.path, deadline));
  co_return OpenTable{std::move(user), std::move(table)};
}

// Returns the positions that the parameter `columns` names, or none if it is absent.
Result<std::vector<size_t>> chosen_columns(const V2Call& call, const model::Schema& schema) {
  std::vector<size_t> chosen;
  const auto list = call.request.parameter("columns");
  if (!list) return chosen;
  for (const std::string_view name : split(*list, ',', "")) {
    const auto position = schema.index_of(name);
    if (!position)
      return make_error(ErrorCode::kInvalidConfig, "column '{}' not found in table {}", excerpt(name),
                        call.path);
    if (contains(chosen, *position))
      return make_error(ErrorCode::kInvalidConfig, "duplicate column '{}'", excerpt(name));
    chosen.push_back(*position);
  }
  return chosen;
}

// The encoder would cut a finer time, and so find another key's row.
Status check_key(const format::RowValue& key, const std::vector<model::Column>& columns) {
  for (size_t i = 0; i < columns.size(); ++i) {
    bool rounded = false;
    const auto fits = text::check_storable(key.fields[i], columns[i].type, rounded);
    if (fits.ok() && !rounded) continue;
    return make_error(ErrorCode::kInvalidConfig, "invalid key column {}: {}", columns[i].name,
                      fits.ok() ? "the time is more precise than the column" : fits.error().message);
  }
  return {};
}

Result<format::Value> parse_key_leaf(std::string_view text, const model::DataType& type, bool is_string) {
  using enum model::TypeRoot;
  if (!is_string &&
      (type.root == kString || type.root == kChar || type.root == kBytes || type.root == kBinary))
    return make_error(ErrorCode::kCorruptRecord, "expected {} in quotes, found {}", type, excerpt(text));
  return text::parse_value(text, type);
}

// A key is an object of its columns, or the value of its only column.
Result<std::vector<format::RowValue>> parse_keys(const Request& request,
                                                 const std::vector<model::Column>& columns) {
  const Json body = STROM_TRY(parse_body(request, "keys"));
  const Json& given = json::member(body, "keys");
  if (!given.is_array())
    return make_error(ErrorCode::kInvalidConfig, R"(invalid request body; expected {{"keys": [...]}})");
  if (given.size() > kMaxLookupKeys) {
    return make_error(ErrorCode::kInvalidConfig, "the request has {} keys, the limit is {}; split it",
                      given.size(), kMaxLookupKeys);
  }
  std::vector<model::DataField> fields;
  fields.reserve(columns.size());
  for (const model::Column& column : columns) fields.push_back({column.name, column.type.not_null()});
  const model::DataType key_type = model::DataType::row(fields).not_null();
  std::vector<format::RowValue> keys;
  keys.reserve(given.size());
  for (const Json& one : given) {
    const bool bare = fields.size() == 1 && !one.is_object();
    auto value = text::value_from(one, bare ? fields[0].type : key_type, parse_key_leaf);
    Status valid = value.ok() ? Status() : value.error();
    format::RowValue key;
    if (valid.ok() && bare)
      key.fields.push_back(*std::move(value));
    else if (valid.ok())
      key = std::move(value->get<format::RowValue>());
    if (valid.ok()) valid = check_key(key, columns);
    if (!valid.ok()) {
      return make_error(ErrorCode::kInvalidConfig, "keys[{}]: {}", keys.size(),
                        excerpt(valid.error().message, 300));
    }
    keys.push_back(std::move(key));
  }
  return keys;
}

size_t approximate_bytes(const format::RowValue& row, const std::vector<model::Column>& columns) {
  size_t bytes = 0;
  for (size_t i = 0; i < columns.size(); ++i) {
    bool rounded = false;
    const auto size = text::check_storable(row.fields[i], columns[i].type, rounded);
    bytes += size.ok() ? *size : kLookupStepBytes / kFirstLookupStep;
  }
  return bytes;
}

}  // namespace

V2Task describe_table(V2Call& call) {
  const OpenTable open = STROM_CO_TRY(co_await open_table(call, call.deadline()));
  const model::TableInfo& table = open.table->info();
  Json columns = Json::array();
  for (const model::Column& column : table.schema.columns()) {
    columns.push_back({{"name", column.name},
                       {"type", column.type.with_nullable(true).to_string()},
                       {"nullable", column.type.nullable},
                       {"auto_increment", contains(table.schema.auto_increment_columns(), column.name)},
                       {"comment", or_null(column.comment)}});
  }
  co_return json_response({{"database", table.path.database},
                           {"table", table.path.table},
                           {"comment", or_null(table.comment)},
                           {"columns", std::move(columns)},
                           {"primary_key", table.schema.primary_key()},
                           {"partition_keys", table.partition_keys},
                           {"bucket_keys", table.bucket_keys}});
}

V2Task look_up_key(V2Call& call) {
  const async::Deadline deadline = call.deadline();
  const OpenTable open = STROM_CO_TRY(co_await open_table(call, deadline));
  const model::TableInfo& table = open.table->info();
  client::Lookuper* lookuper = STROM_CO_TRY(open.table->lookuper());
  const std::vector<size_t> chosen = STROM_CO_TRY(chosen_columns(call, table.schema));
  format::RowValue key = STROM_CO_TRY(parse_key(call.request, lookuper->key_columns()));
  STROM_CO_TRY(check_key(key, lookuper->key_columns()));
  const auto row = co_await lookuper->lookup(std::move(key), deadline);
  if (!row.ok()) {
    open.user->refresh(call.path);
    co_return row.error();
  }
  std::vector<std::string> warnings;
  if (std::string warning = co_await open.table->ingest_warning(deadline); !warning.empty())
    warnings.push_back(std::move(warning));
  text::TypedJson json(call.quote_bigints);
  Response response{.body = R"({"row":)"};
  if (row->has_value()) {
    append_row_object(response.body, json, **row, table.schema.columns(), chosen);
    // A row that another client stored with a value outside its type has no tag, but can still be read.
    if (const Result<std::string> tag = client::row_tag(table, **row); tag.ok())
      response.headers.emplace_back("ETag", '"' + *tag + '"');
  } else {
    response.body += "null";
  }
  json.add_warnings(warnings);
  response.body += R"(,"warnings":)";
  json.append_strings(response.body, warnings);
  response.body += "}\n";
  add_warning_headers(response, warnings);
  co_return response;
}

V2Task look_up_keys(V2Call& call) {
  const OpenTable open = STROM_CO_TRY(co_await open_table(call, call.deadline()));
  const model::Schema& schema = open.table->info().schema;
  client::Lookuper* lookuper = STROM_CO_TRY(open.table->lookuper());
  const std::vector<size_t> chosen = STROM_CO_TRY(chosen_columns(call, schema));
  const std::vector<format::RowValue> keys = STROM_CO_TRY(parse_keys(call.request, lookuper->key_columns()));
  ResultStream stream(call.request, text::ResultFormat::kJson);
  stream.warn(co_await open.table->ingest_warning(call.deadline()));
  stream.out() = R"({"rows":[)";
  text::TypedJson json(call.quote_bigints);
  size_t largest_row = 1;
  for (size_t done = 0, step = kFirstLookupStep; done < keys.size();) {
    const auto part = std::span(keys).subspan(done, std::min(step, keys.size() - done));
    std::vector<format::RowValue> asked(part.begin(), part.end());
    const auto rows = co_await lookuper->lookup_all(std::move(asked), call.deadline());
    if (!rows.ok()) {
      open.user->refresh(call.path);
      co_return stream.fail(v2_status(rows.error()), rows.error().message);
    }
    for (const std::optional<format::RowValue>& row : *rows) {
      if (done++ > 0) stream.out() += ',';
      if (!row) {
        stream.out() += "null";
        continue;
      }
      largest_row = std::max(largest_row, approximate_bytes(*row, schema.columns()));
      append_row_object(stream.out(), json, *row, schema.columns(), chosen);
      if (!stream.is_due()) continue;
      if (const Status sent = co_await stream.flush(); !sent.ok()) co_return stream.abandon(sent.error());
    }
    step = std::clamp<size_t>(kLookupStepBytes / largest_row, 1, std::min(2 * step, kMaxLookupStep));
  }
  std::vector<std::string> warnings;
  json.add_warnings(warnings);
  for (std::string& warning : warnings) stream.warn(std::move(warning));
  co_return stream.finish();
}

}  // namespace strom::http
