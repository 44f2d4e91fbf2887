// LIMIT_SCAN: some rows of a bucket, for bounded reads with a limit: the last records of a log table, the
// first rows of a primary-key table. Errors are in the answer's body, except too many bytes and wrong
// routing: Java clients take an error in the body for no rows.
#include "rpc/messages/limit_scan.h"

#include "format/kv_batch.h"
#include "rpc/proto/scan.pb.h"
#include "rpc/typed.h"
#include "server/convert/names.h"
#include "server/core/handlers.h"
#include "server/tablet/routing.h"

namespace strom::server {

using async::Task;
using rpc::LimitScanResponse;

namespace {

constexpr size_t kFirstTry = 64 << 10;
constexpr size_t kStep = 8;
// It is one answer: it can't be larger than this.
constexpr size_t kMostBytes = 256 << 20;

struct Rows {
  LimitScanResponse answer;
  size_t expected = 0;  // how many bytes they have, about, when that is too much for the answer
};

Task<Result<Rows>> first_rows(std::shared_ptr<replica::Replica> replica, int64_t limit, size_t max_bytes) {
  if (limit <= 0)
    co_return Rows{{.is_log_table = false, .records = Slice::own(format::ValueBatchBuilder().finish())}};
  auto tablet = STROM_CO_TRY(co_await replica->caught_up_kv());
  auto scan = STROM_CO_TRY(tablet->scan());
  auto page = co_await scan->next({.bytes = max_bytes, .rows = limit});
  co_await scan->end();
  if (!page.ok()) co_return std::move(page).error();
  if (page->more && page->row_count < limit) {
    const double row = static_cast<double>(page->bytes) / page->row_count;
    co_return Rows{.expected = static_cast<size_t>(
                       std::min<double>(kMostBytes, row * 1.1 * static_cast<double>(limit)))};
  }
  Rows rows{{.is_log_table = false}};
  for (Slice& part : page->rows) rows.answer.records.add(std::move(part));
  co_return rows;
}

Task<Result<Rows>> some_rows(TabletShard& shard, model::TableBucket bucket, RoutingCount routing,
                             int64_t limit, size_t max_bytes) {
  auto replica = STROM_CO_TRY(shard.replicas.find(bucket));
  STROM_CO_TRY(check_routing(shard, *replica, routing));
  if (replica->table().has_primary_key()) co_return co_await first_rows(replica, limit, max_bytes);
  auto records = co_await replica->last_records(limit, max_bytes);
  if (records.code() == ErrorCode::kRecordTooLarge)
    co_return Rows{.expected = std::min(max_bytes * kStep, kMostBytes)};
  if (!records.ok()) co_return std::move(records).error();
  co_return Rows{{.records = std::move(*records)}};
}

// How much that is shows when it is read: each try has more memory than the one before.
Task<Result<LimitScanResponse>> rows_in_memory(Services& services, rpc::RequestContext context,
                                               model::TableBucket bucket, RoutingCount routing,
                                               int64_t limit) {
  size_t most = kFirstTry * kStep;
  for (size_t least = kFirstTry;; least = std::min(least * kStep, kMostBytes)) {
    const size_t memory =
        STROM_CO_TRY(co_await context.memory->reserve(least, std::max(least, most), context.deadline));
    auto rows = STROM_CO_TRY(co_await services.tablet(
        services.owner(bucket),
        [=](TabletShard& shard) { return some_rows(shard, bucket, routing, limit, memory); },
        Services::stopping));
    if (rows.expected == 0) co_return std::move(rows.answer);
    if (memory >= kMostBytes) {
      co_return make_error(ErrorCode::kRecordTooLarge,
                           "{} rows of bucket {} exceed {} bytes; lower the limit", limit, bucket, memory);
    }
    most = rows.expected;
  }
}

Task<Result<LimitScanResponse>> limit_scan(Services& services, rpc::RequestContext context,
                                           proto::LimitScanRequest request) {
  auto rows = co_await rows_in_memory(services, std::move(context), table_bucket(request),
                                      routing_count_of(request), request.limit());
  if (!rows.ok())
    rows = services.metadata().with_table_name(rows.error(), model::TableId(request.table_id()));
  if (rows.ok() || rows.code() == ErrorCode::kRecordTooLarge ||
      rows.code() == ErrorCode::kInvalidBucketRouting)
    co_return rows;
  co_return LimitScanResponse{.error = std::move(rows).error()};
}

}  // namespace

void serve_limit_scan(rpc::Dispatcher& dispatcher, Services& services) {
  rpc::serve_as<proto::LimitScanRequest, rpc::LimitScanResponse>(
      dispatcher, rpc::ApiKey::kLimitScan,
      [&services](rpc::RequestContext context, proto::LimitScanRequest request) {
        return limit_scan(services, std::move(context), std::move(request));
      });
}

}  // namespace strom::server
