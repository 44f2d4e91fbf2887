#include "http/api/call.h"

#include <fmt/ranges.h>

#include "auth/access_control.h"
#include "base/parse_integer.h"
#include "base/strings.h"
#include "json/json.h"
#include "rpc/proto/partition.pb.h"
#include "rpc/proto/table.pb.h"
#include "text/value_text.h"

namespace strom::http {

using async::Task;
using rpc::ApiKey;

Json Page::describe(size_t total) const { return {{"total", total}, {"offset", offset}, {"limit", limit}}; }

Result<std::optional<int32_t>> ApiCall::integer(std::string_view name, int32_t min, int32_t max) const {
  const auto value = STROM_TRY(integer64(name, min, max));
  return value ? std::optional(static_cast<int32_t>(*value)) : std::nullopt;
}

Result<std::optional<int64_t>> ApiCall::integer64(std::string_view name, int64_t min, int64_t max) const {
  const auto given = text(name);
  if (!given) return std::optional<int64_t>();
  if (const auto value = parse_integer(*given, min, max)) return value;
  return make_error(ErrorCode::kInvalidConfig, "invalid parameter {}='{}'; expected an integer from {} to {}",
                    name, *given, min, max);
}

Result<std::string_view> ApiCall::choice(std::string_view name,
                                         std::initializer_list<std::string_view> values) const {
  const auto given = text(name);
  const auto* found = given ? std::ranges::find(values, *given) : values.begin();
  if (found != values.end()) return *found;
  return make_error(ErrorCode::kInvalidConfig, "invalid parameter {}='{}'; valid values: {}", name,
                    given.value_or(""), fmt::join(values, ", "));
}

std::optional<std::string> ApiCall::text(std::string_view name) const {
  const auto given = request.parameter(name);
  if (!given || given->empty()) return std::nullopt;
  return std::string(*given);
}

Result<Page> ApiCall::page() const {
  const auto offset = STROM_TRY(integer("offset", 0));
  const auto limit = STROM_TRY(integer("limit", 1, 1000));
  return Page{static_cast<size_t>(offset.value_or(0)), static_cast<size_t>(limit.value_or(100))};
}

Result<model::TablePath> ApiCall::table_path() const {
  model::TablePath path{request.path_parameters.at("database"), request.path_parameters.at("table")};
  STROM_TRY(path.validate());
  return path;
}

Task<Result<model::TableInfo>> ApiCall::table() {
  model::TablePath path = STROM_CO_TRY(table_path());
  co_return co_await table(std::move(path));
}

// Unlike client::Admin, these three ask only this process, so they work while tablet servers hang.
Task<Result<model::TableInfo>> ApiCall::table(model::TablePath path) {
  proto::GetTableInfoRequest message;
  client::set_path(message.mutable_table_path(), path);
  const auto found = STROM_CO_TRY(co_await session.call<ApiKey::kGetTableInfo>(std::move(message), deadline));
  const auto descriptor = STROM_CO_TRY(model::TableDescriptor::parse_json(found.table_json()));
  auto options = STROM_CO_TRY(model::TableOptions::parse(descriptor.properties));
  co_return model::TableInfo{.path = std::move(path),
                             .table_id = model::TableId(found.table_id()),
                             .schema_id = model::SchemaId(found.schema_id()),
                             .schema = descriptor.schema,
                             .comment = descriptor.comment,
                             .partition_keys = descriptor.partition_keys,
                             .bucket_keys = descriptor.bucket_keys(),
                             .bucket_count = descriptor.bucket_count().value_or(1),
                             .properties = descriptor.properties,
                             .options = std::move(options),
                             .custom_properties = descriptor.custom_properties,
                             .remote_data_dir = found.remote_data_dir(),
                             .created = model::Timestamp(found.created_time()),
                             .modified = model::Timestamp(found.modified_time()),
                             .bucket_count_epoch = found.bucket_count_epoch(),
                             .enforces_ttl = found.enforces_ttl(),
                             .purged = model::Timestamp(found.purged())};
}

Task<Result<model::Schema>> ApiCall::schema(model::TablePath path, model::SchemaId id) {
  proto::GetTableSchemaRequest message;
  client::set_path(message.mutable_table_path(), path);
  message.set_schema_id(id.value);
  const auto found =
      STROM_CO_TRY(co_await session.call<ApiKey::kGetTableSchema>(std::move(message), deadline));
  co_return model::Schema::parse_json(found.schema_json());
}

Task<Result<std::vector<client::PartitionInfo>>> ApiCall::partitions(model::TablePath path) {
  proto::ListPartitionInfosRequest message;
  client::set_path(message.mutable_table_path(), path);
  const auto found =
      STROM_CO_TRY(co_await session.call<ApiKey::kListPartitionInfos>(std::move(message), deadline));
  std::map<std::string, client::PartitionInfo> by_name;
  for (const auto& listed : found.partitions_info()) {
    client::PartitionInfo info{model::PartitionId(listed.partition_id()), {}};
    for (const auto& entry : listed.partition_spec().partition_key_values()) {
      info.partition.keys.push_back(entry.key());
      info.partition.values.push_back(entry.value());
    }
    if (listed.has_bucket_count()) info.bucket_count = listed.bucket_count();
    std::string name = info.partition.name();
    by_name.emplace(std::move(name), std::move(info));
  }
  std::vector<client::PartitionInfo> sorted;
  sorted.reserve(by_name.size());
  for (auto& [name, info] : by_name) sorted.push_back(std::move(info));
  co_return sorted;
}

bool ApiCall::allows(auth::Operation operation, const auth::Resource& resource) const {
  return request.user == nullptr || host.access.allows(*request.user, operation, resource);
}

bool ApiCall::describes_cluster() const {
  return allows(auth::Operation::kDescribe, auth::Resource::cluster());
}

Task<Result<client::Admin>> ApiCall::admin() {
  client::Connection* connection = STROM_CO_TRY(co_await session.connection(deadline));
  co_return client::Admin(*connection);
}

Response json_response(const Json& body) { return {.body = json::print(body) + "\n"}; }

std::string cut_cell(std::string text) {
  if (text.size() <= kMaxCellBytes) return text;
  return std::string(utf8_prefix(text, kMaxCellBytes)) + "…";
}

void cut_long_cells(Json& body) {
  Json cuts = Json::array();
  Json& rows = body["rows"];
  for (size_t row = 0; row < rows.size(); ++row) {
    Json& cells = rows[row].is_object() ? rows[row]["values"] : rows[row];
    for (size_t column = 0; column < cells.size(); ++column) {
      auto* text = cells[column].get_ptr<std::string*>();
      if (text == nullptr || text->size() <= kMaxCellBytes) continue;
      *text = cut_cell(std::move(*text));
      cuts.push_back({{"row", row}, {"column", column}});
    }
  }
  if (cuts.empty()) return;
  if (body.contains("truncated")) body["truncated"] = true;
  body["cut_values"] = std::move(cuts);
}

Json cells_json(const format::RowValue& row, const std::vector<model::Column>& columns, size_t& bytes) {
  Json cells = Json::array();
  for (size_t i = 0; i < columns.size(); ++i) {
    bytes += sizeof("null");
    if (row.fields[i].is_null()) {
      cells.push_back(nullptr);
      continue;
    }
    std::string text = text::value_text(row.fields[i], columns[i].type);
    // One more character shows that the value is too long.
    constexpr size_t kKeptBytes = kMaxCellBytes + 4;
    if (text.size() > kKeptBytes) text = std::string(text, 0, kKeptBytes);
    bytes += text.size();
    cells.push_back(std::move(text));
  }
  return cells;
}

Json result_columns_json(const std::vector<model::Column>& columns) {
  Json list = Json::array();
  for (const model::Column& column : columns)
    list.push_back({{"name", column.name}, {"type", column.type.with_nullable(true).to_string()}});
  return list;
}

}  // namespace strom::http
