// Access rules of the requests that read and write rows. Errors have the place in the response where Fluss
// clients look for them: per bucket, in the body, or for the whole request.
#include "rpc/messages/fetch_log.h"
#include "rpc/messages/lookup.h"
#include "rpc/messages/prefix_lookup.h"
#include "rpc/messages/produce_log.h"
#include "rpc/messages/put_kv.h"
#include "rpc/proto/index.pb.h"
#include "rpc/proto/log.pb.h"
#include "rpc/proto/produce_record.pb.h"
#include "rpc/proto/scan.pb.h"
#include "rpc/proto/table_offsets.pb.h"
#include "server/access/guard.h"
#include "server/core/client_errors.h"
#include "server/core/scanners.h"

namespace strom::server {

using async::Task;
using model::TableId;

namespace {

template <class Bucket, class Request>
std::vector<Bucket> failed_buckets(const Request& request, const Error& error) {
  std::vector<Bucket> buckets(request.buckets.size());
  for (size_t i = 0; i < buckets.size(); ++i) {
    buckets[i].partition = request.buckets[i].partition;
    buckets[i].bucket = request.buckets[i].bucket;
    buckets[i].error = error;
    if constexpr (requires { buckets[i].original_partition_name; })
      buckets[i].original_partition_name = request.buckets[i].original_partition_name;
  }
  return buckets;
}

template <class Request, class Response>
Task<rpc::Response> guard_buckets(GuardedCall call) {
  const Request request = STROM_CO_TRY(Request::decode(call.body));
  bool writes = call.row.kind == rpc::ApiKind::kWrite;
  Status allowed = call.require(request.table);
  if constexpr (requires { request.insert_if_not_exists; }) {
    writes = request.insert_if_not_exists.value_or(false);
    if (writes && allowed.ok()) allowed = call.require(request.table, auth::Operation::kWrite);
  }
  // The outcome of a conditional write reveals stored values.
  if (call.row.key == rpc::ApiKey::kPutIf && allowed.ok())
    allowed = call.require(request.table, auth::Operation::kRead);
  if (allowed.ok()) co_return co_await call.pass();
  // The Rust and Python writers take any error of the whole request for a network error, and retry forever.
  const bool per_bucket = call.row.kind == rpc::ApiKind::kWrite &&
                          client_kind(call.context, request.buckets) == ClientKind::kRust;
  if (writes && !per_bucket && allowed.code() == ErrorCode::kAuthorization) co_return allowed.error();
  co_return Response{failed_buckets<typename Response::Bucket>(request, allowed.error())}.encode();
}

template <class Request>
Status refuse_follower(const GuardedCall& call, const Request& request) {
  if (!rpc::is_follower_request(request)) return {};
  return call.deny(rpc::authorize_follower(call.context).error().message);
}

// A fetch may wait for minutes, so the rules may have changed by the time it has rows.
rpc::Response without_revoked_tables(const GuardedCall& call, const rpc::Payload& body) {
  auto response = STROM_TRY(rpc::FetchLogResponse::decode(body.flatten()));
  for (auto& table : response.tables) {
    const Status allowed = call.require(table.table);
    if (!allowed.ok()) table.buckets = failed_buckets<rpc::FetchLogResponse::Bucket>(table, allowed.error());
  }
  return response.encode();
}

Task<rpc::Response> guard_fetch(GuardedCall call) {
  const uint64_t generation = call.access().generation();
  auto request = STROM_CO_TRY(rpc::FetchLogRequest::decode(call.body));
  STROM_CO_TRY(refuse_follower(call, request));
  if (request.reads_kept) STROM_CO_TRY(call.require(auth::Resource::cluster(), auth::Operation::kAll));
  rpc::FetchLogResponse refused;
  std::erase_if(request.tables, [&](const rpc::FetchLogRequest::Table& table) {
    const Status allowed = call.require(table.table);
    if (allowed.ok()) return false;
    refused.tables.push_back(
        {table.table, failed_buckets<rpc::FetchLogResponse::Bucket>(table, allowed.error())});
    return true;
  });
  if (!refused.tables.empty()) {
    if (request.tables.empty()) co_return refused.encode();
    request.min_bytes.reset();  // the errors do not wait for rows of other tables
    call.body = request.encode().flatten();
  }
  request = {};
  rpc::Response response = co_await call.pass();
  const bool rules_changed = call.access().generation() != generation;
  // A session may have been opened under the new rules, with tables that only the old ones allow.
  if (rules_changed && call.context.fetch_sessions != nullptr) call.context.fetch_sessions->reset();
  if (response.ok() && rules_changed) {
    const Result<rpc::Payload> body = co_await rpc::load_file_ranges(call.services.loop(), response.body());
    if (!body.ok()) co_return body.error();
    response = without_revoked_tables(call, *body);
  }
  if (!response.ok() || refused.tables.empty()) co_return response;
  rpc::Payload both = std::move(response).take_body();  // concatenation appends to a repeated field
  both.add(refused.encode());
  co_return both;
}

template <class Request>
Task<rpc::Response> guard_table_id(GuardedCall call) {
  const Request request = STROM_CO_TRY(rpc::parse_message<Request>(call.body));
  STROM_CO_TRY(refuse_follower(call, request));
  STROM_CO_TRY(call.require(TableId(request.table_id())));
  co_return co_await call.pass();
}

// Nothing if no such scanner is open, which the handler reports.
Task<std::optional<TableId>> scanned_table(const Services& services, std::string scanner) {
  const auto shard = Scanners::shard_of(scanner);
  if (!shard || *shard >= services.tablet_shards()) co_return std::nullopt;
  co_return co_await services.tablet(
      *shard, [scanner](TabletShard& tablet) { return tablet.scanners.table_of(scanner); },
      std::optional<TableId>());
}

// Each page is checked, so a revoked rule ends an open scan. Closing needs only the scanner's random ID.
Task<rpc::Response> guard_scan(GuardedCall call) {
  const auto request = STROM_CO_TRY(rpc::parse_message<proto::ScanKvRequest>(call.body));
  std::optional<TableId> table;
  if (request.has_bucket_scan_req()) {
    table = TableId(request.bucket_scan_req().table_id());
  } else if (!request.close_scanner()) {
    table = co_await scanned_table(call.services, request.scanner_id());
  }
  const Status allowed = table ? call.require(*table) : Status();
  if (allowed.ok()) co_return co_await call.pass();
  proto::ScanKvResponse response;
  response.set_error_code(static_cast<int32_t>(allowed.code()));
  response.set_error_message(allowed.error().message);
  co_return rpc::reply(response);
}

// The offsets need DESCRIBE, but the row counts READ.
Task<rpc::Response> guard_list_table_offsets(GuardedCall call) {
  const auto request = STROM_CO_TRY(rpc::parse_message<proto::ListTableOffsetsRequest>(call.body));
  const model::TableId table(request.table_id());
  STROM_CO_TRY(call.require(table));
  const auto allowed = call.tables.allowed(call.context.connection, table);
  if (allowed && auth::contains(*allowed, auth::Operation::kRead)) co_return co_await call.pass();
  auto response = STROM_CO_TRY(co_await call.ask<proto::ListTableOffsetsResponse>(request));
  for (proto::PbBucketOffsetRange& bucket : *response.mutable_buckets()) bucket.clear_row_count();
  co_return rpc::reply(response);
}

}  // namespace

void add_data_rules(AccessRules& rules) {
  using enum rpc::ApiKey;
  rules[kProduceLog] = guard_buckets<rpc::ProduceLogRequest, rpc::ProduceLogResponse>;
  rules[kPutKv] = guard_buckets<rpc::PutKvRequest, rpc::PutKvResponse>;
  rules[kPutIf] = rules[kPutKv];  // Its messages extend those of PUT_KV.
  rules[kLookup] = guard_buckets<rpc::LookupRequest, rpc::LookupResponse>;
  rules[kPrefixLookup] = guard_buckets<rpc::PrefixLookupRequest, rpc::PrefixLookupResponse>;
  rules[kFetchLog] = guard_fetch;
  rules[kListOffsets] = guard_table_id<proto::ListOffsetsRequest>;
  rules[kListTableOffsets] = guard_list_table_offsets;
  rules[kIndexLookup] = guard_table_id<proto::IndexLookupRequest>;
  rules[kIndexStatus] = guard_table_id<proto::IndexStatusRequest>;
  rules[kProduceRecord] = guard_table_id<proto::ProduceRecordRequest>;
  rules[kLimitScan] = guard_table_id<proto::LimitScanRequest>;
  rules[kGetTableStats] = guard_table_id<proto::GetTableStatsRequest>;
  rules[kScanKv] = guard_scan;
}

}  // namespace strom::server
