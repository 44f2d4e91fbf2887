// SCAN_KV: all rows of a bucket of a primary-key table as they are when the scan begins, in pages. Errors are
// in the answer's body.
#include "rpc/messages/scan_kv.h"

#include "rpc/proto/scan.pb.h"
#include "rpc/typed.h"
#include "server/convert/names.h"
#include "server/core/handlers.h"
#include "server/core/scanners.h"
#include "server/tablet/routing.h"

namespace strom::server {

using async::Task;

namespace {

enum class ScanCall { kOpen, kNext, kClose };

// What the request asks for; kInvalidScanRequest when it contradicts itself.
Result<ScanCall> scan_call(const proto::ScanKvRequest& request) {
  const bool close = request.close_scanner();
  std::string_view wrong;
  if (request.has_scanner_id() == request.has_bucket_scan_req()) {
    wrong = "expected either bucket_scan_req, to begin a scan, or scanner_id, to continue it";
  } else if (close && request.has_bucket_scan_req()) {
    wrong = "close_scanner needs a scanner_id";
  } else if (!close && request.batch_size_bytes() <= 0) {
    wrong = "expected a batch_size_bytes above 0";
  } else if (!close && !request.has_call_seq_id()) {
    wrong = "call_seq_id is missing";
  } else if (request.has_bucket_scan_req() && request.call_seq_id() != 0) {
    wrong = "expected call_seq_id 0 in the request that begins a scan";
  }
  if (!wrong.empty()) return Error{ErrorCode::kInvalidScanRequest, std::string(wrong)};
  return close ? ScanCall::kClose : request.has_scanner_id() ? ScanCall::kNext : ScanCall::kOpen;
}

Task<Result<ScannerPage>> open_scanner_on(TabletShard& shard, model::TableBucket bucket, RoutingCount routing,
                                          std::optional<int64_t> limit, size_t max_bytes, bool with_keys) {
  auto replica = STROM_CO_TRY(shard.replicas.find(bucket));
  STROM_CO_TRY(check_routing(shard, *replica, routing));
  auto tablet = STROM_CO_TRY(co_await replica->caught_up_kv());
  std::shared_ptr<kv::Scan> scan = STROM_CO_TRY(tablet->scan());
  if (with_keys) scan->add_keys();
  co_return co_await shard.scanners.open(bucket, std::move(scan), limit, max_bytes);
}

Task<Result<ScannerPage>> open_scanner(Services& services, proto::PbScanReqForBucket request,
                                       size_t max_bytes) {
  const model::TableBucket bucket = table_bucket(request);
  std::optional<int64_t> limit;
  if (request.has_limit()) limit = request.limit();
  auto page = co_await services.tablet(
      services.owner(bucket),
      [bucket, routing = routing_count_of(request), limit, max_bytes,
       with_keys = request.strom_with_keys()](TabletShard& shard) {
        return open_scanner_on(shard, bucket, routing, limit, max_bytes, with_keys);
      },
      Services::stopping);
  if (!page.ok()) co_return services.metadata().with_table_name(page.error(), bucket.table);
  co_return page;
}

Task<Result<ScannerPage>> next_page(Services& services, std::string scanner, int32_t call, size_t max_bytes) {
  const auto shard = Scanners::shard_of(scanner);
  if (!shard || *shard >= services.tablet_shards()) {
    co_return make_error(ErrorCode::kUnknownScannerId, "unknown scanner ID");
  }
  co_return co_await services.tablet(
      *shard,
      [scanner, call, max_bytes](TabletShard& tablet) {
        return tablet.scanners.next(scanner, call, max_bytes);
      },
      Services::stopping);
}

Task<bool> close_scanner_on(TabletShard& shard, std::string scanner) {
  co_await shard.scanners.close(std::move(scanner));
  co_return true;
}

Task<rpc::ScanKvResponse> close_scanner(Services& services, std::string scanner) {
  const auto shard = Scanners::shard_of(scanner);
  if (shard && *shard < services.tablet_shards()) {
    co_await services.tablet(
        *shard, [scanner](TabletShard& tablet) { return close_scanner_on(tablet, scanner); }, false);
  }
  co_return rpc::ScanKvResponse{.scanner_id = std::move(scanner)};
}

rpc::ScanKvResponse scan_answer(Result<ScannerPage> found, ScanCall call) {
  if (!found.ok()) return {.error = std::move(found).error()};
  rpc::ScanKvResponse response{.has_more_results = found->page.more};
  if (call == ScanCall::kOpen) response.log_offset = found->log_offset;
  if (found->page.row_count > 0) {
    response.scanner_id = std::move(found->scanner);
    rpc::Payload& records = response.records.emplace();
    for (Slice& part : found->page.rows) records.add(std::move(part));
  }
  return response;
}

Task<Result<rpc::ScanKvResponse>> scan_kv(Services& services, proto::ScanKvRequest request) {
  const auto call = scan_call(request);
  if (!call.ok()) co_return scan_answer(call.error(), ScanCall::kOpen);
  const auto max_bytes = static_cast<size_t>(request.batch_size_bytes());
  switch (*call) {
    case ScanCall::kOpen:
      co_return scan_answer(co_await open_scanner(services, request.bucket_scan_req(), max_bytes), *call);
    case ScanCall::kNext:
      co_return scan_answer(
          co_await next_page(services, request.scanner_id(), request.call_seq_id(), max_bytes), *call);
    case ScanCall::kClose:
      break;
  }
  co_return co_await close_scanner(services, request.scanner_id());
}

}  // namespace

void serve_scan_kv(rpc::Dispatcher& dispatcher, Services& services) {
  rpc::serve_as<proto::ScanKvRequest, rpc::ScanKvResponse>(
      dispatcher, rpc::ApiKey::kScanKv, [&services](rpc::RequestContext, proto::ScanKvRequest request) {
        return scan_kv(services, std::move(request));
      });
}

}  // namespace strom::server
