// PREFIX_LOOKUP: all rows whose keys begin with given bytes.
#include "rpc/messages/prefix_lookup.h"

#include "rpc/messages/value_lists.h"
#include "rpc/typed.h"
#include "server/core/client_errors.h"
#include "server/core/handlers.h"
#include "server/tablet/buckets.h"
#include "server/tablet/keyed.h"

namespace strom::server {

using async::Task;
using rpc::PrefixLookupRequest;
using rpc::PrefixLookupResponse;

namespace {

struct PrefixPart {
  model::TableBucket bucket;
  std::vector<Slice> prefixes;
  rpc::ApiVersion version;
  RoutingCount routing;
  int64_t max_bytes;
  bool may_be_misrouted;
};

struct ValueListSink final : kv::PrefixSink {
  void begin_prefix() override { lists.begin_list(); }
  void add(ByteView value) override {
    if (room >= 0) room -= static_cast<int64_t>(value.size());
    if (room >= 0) lists.add(value);
  }

  rpc::ValueListWriter lists;
  int64_t room = 0;  // It is negative once a row did not fit.
};

Task<Result<rpc::Payload>> look_up_prefixes(TabletShard& shard, PrefixPart part) {
  auto replica = STROM_CO_TRY(find_keyed(shard, part.bucket, part.version, part.routing));
  const async::Instant began = replica->loop().now();
  STROM_CO_TRY(check_not_behind_lake(*replica));
  auto tablet = STROM_CO_TRY(co_await replica->caught_up_kv());
  if (part.may_be_misrouted) count_misrouted_prefixes(*replica, part.prefixes);
  ValueListSink sink;
  sink.room = part.max_bytes;
  const kv::PrefixTotals found = STROM_CO_TRY(co_await tablet->prefix_lookup(std::move(part.prefixes), sink));
  if (sink.room < 0) {
    co_return make_error(ErrorCode::kRecordTooLarge,
                         "the prefix lookup result exceeds the request's limit of {} bytes", part.max_bytes);
  }
  count_lookup(*replica, began, found);
  co_return std::move(sink.lists).finish();
}

Task<Result<PrefixLookupResponse>> prefix_lookup(Services& services, rpc::RequestContext context,
                                                 PrefixLookupRequest request) {
  PrefixLookupResponse response;
  std::vector<PrefixPart> parts;
  for (auto& bucket : request.buckets) {
    response.buckets.push_back({.partition = bucket.partition, .bucket = bucket.bucket});
    parts.push_back({{request.table, bucket.partition, bucket.bucket},
                     std::move(bucket.prefixes),
                     context.version,
                     bucket.routing_bucket_count,
                     request.max_bucket_bytes.value_or(INT64_MAX),
                     !routes_like_java(*context.connection)});
  }
  auto found = co_await on_owners(services, context, std::move(parts), look_up_prefixes);
  services.tablet().requests.prefix_lookup.count(found);
  for (size_t i = 0; i < found.size(); ++i) {
    if (found[i].ok()) {
      response.buckets[i].encoded_lists = std::move(*found[i]);
    } else {
      response.buckets[i].error =
          error_for_lookup(services.metadata().with_table_name(std::move(found[i]).error(), request.table),
                           client_kind(context, request.buckets));
    }
  }
  co_return response;
}

}  // namespace

void serve_prefix_lookup(rpc::Dispatcher& dispatcher, Services& services) {
  rpc::serve_as<PrefixLookupRequest, PrefixLookupResponse>(
      dispatcher, rpc::ApiKey::kPrefixLookup,
      [&services](rpc::RequestContext context, PrefixLookupRequest request) {
        return prefix_lookup(services, std::move(context), std::move(request));
      });
}

}  // namespace strom::server
