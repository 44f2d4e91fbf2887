#include "strom/migrate/server_logs.h"

#include "json/json.h"

namespace strom::app::migrate {

namespace {

constexpr const char* kServerLogsKind = "strom migrate logs";

// The integer member `name`, if it is between `least` and `most`.
Result<int64_t> integer_member(const nlohmann::json& object, const char* name, int64_t least, int64_t most) {
  const auto found = object.find(name);
  const bool is_integer = found != object.end() && found->is_number_integer() &&
                          !(found->is_number_unsigned() && found->get<uint64_t>() > INT64_MAX);
  if (is_integer && found->get<int64_t>() >= least && found->get<int64_t>() <= most)
    return found->get<int64_t>();
  return make_error(ErrorCode::kInvalidConfig, "invalid member '{}'; expected an integer from {} to {}", name,
                    least, most);
}

Status add_saved_log(const nlohmann::json& json, ServerLogs& server) {
  model::TableBucket bucket;
  bucket.table = model::TableId(STROM_TRY(integer_member(json, "table_id", 0, INT64_MAX)));
  if (json.contains("partition_id"))
    bucket.partition = model::PartitionId(STROM_TRY(integer_member(json, "partition_id", 0, INT64_MAX)));
  bucket.bucket =
      model::BucketId(static_cast<int32_t>(STROM_TRY(integer_member(json, "bucket_id", 0, INT32_MAX))));
  LogExtent log;
  log.start = model::Offset(STROM_TRY(integer_member(json, "start_offset", 0, INT64_MAX)));
  log.end = model::Offset(STROM_TRY(integer_member(json, "end_offset", log.start.value, INT64_MAX)));
  if (json.contains("last_crc"))
    log.last_crc = static_cast<uint32_t>(STROM_TRY(integer_member(json, "last_crc", 0, UINT32_MAX)));
  if (server.logs.emplace(bucket, log).second) return {};
  return make_error(ErrorCode::kInvalidConfig, "duplicate bucket {}", bucket);
}

}  // namespace

std::string ServerLogs::to_json() const {
  nlohmann::json entries = nlohmann::json::array();
  for (const auto& [bucket, log] : logs) {
    nlohmann::json entry{{"table_id", bucket.table.value},
                         {"bucket_id", bucket.bucket.value},
                         {"start_offset", log.start.value},
                         {"end_offset", log.end.value}};
    if (bucket.partition) entry["partition_id"] = bucket.partition->value;
    if (log.last_crc) entry["last_crc"] = *log.last_crc;
    entries.push_back(std::move(entry));
  }
  return nlohmann::json{
      {"kind", kServerLogsKind}, {"version", 1}, {"server_id", server.value}, {"logs", entries}}
      .dump();
}

Result<ServerLogs> ServerLogs::parse_json(std::string_view text) {
  const auto json = json::parse_or_null(text);
  if (!json.contains("kind") || json["kind"] != kServerLogsKind || !json.contains("logs") ||
      !json["logs"].is_array())
    return make_error(ErrorCode::kInvalidConfig, "expected a file written by `strom migrate check --save`");
  STROM_TRY(integer_member(json, "version", 1, 1));
  ServerLogs server{
      model::ServerId(static_cast<int32_t>(STROM_TRY(integer_member(json, "server_id", 0, INT32_MAX)))), {}};
  for (const nlohmann::json& log : json["logs"]) STROM_TRY(add_saved_log(log, server));
  return server;
}

}  // namespace strom::app::migrate
