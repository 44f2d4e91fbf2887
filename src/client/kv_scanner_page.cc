#include "client/kv_scanner_page.h"

#include "client/attempt_failures.h"
#include "rpc/bucket_messages.h"
#include "rpc/proto/scan.pb.h"
#include "rpc/typed.h"

namespace strom::client {

using async::Deadline;
using async::Task;
using rpc::ApiKey;

namespace {

// How long a server is asked to forget a scan; it does so by itself, later.
constexpr async::Duration kFarewell = std::chrono::seconds(1);

template <class Response>
Result<Slice> records_of(Response& response) {
  if (response.has_error_code()) {
    return Error{ErrorCode(response.error_code()), response.error_message()};
  }
  return response.has_records() ? Slice::own(std::move(*response.mutable_records())) : Slice();
}

Task<Result<Slice>> limit_scan(Channel channel, const Placement* placement, model::BucketId id, int32_t limit,
                               Deadline deadline) {
  const model::TableBucket bucket = placement->bucket(id);
  proto::LimitScanRequest request;
  rpc::set_table_bucket(request, bucket);
  request.set_limit(limit);
  request.set_routing_bucket_count(placement->bucket_count());
  auto response =
      STROM_CO_TRY(co_await rpc::call<ApiKey::kLimitScan>(*channel, std::move(request), deadline));
  co_return records_of(response);
}

}  // namespace

// Tries again while that may help: nothing was read yet.
Task<Result<KvScanner::Page>> KvScanner::first_page(const Bucket* bucket) {
  Backoff backoff(connection_.options().retry);
  const Deadline deadline = scope_.deadline_after(options_.patience);
  AttemptFailures failures(connection_.loop(), deadline);
  while (true) {
    auto page = co_await ask_first(bucket, connection_.attempt(deadline));
    if (page.ok()) co_return page;
    const ErrorCode code = page.code();
    // Others, or scans that were left alone, take all places for a while.
    if (!may_pass(code) && code != ErrorCode::kTooManyScanners) co_return page;
    if (means_stale_metadata(code)) connection_.metadata().forget(bucket->path);
    const Error failure = failures.note(std::move(page).error());
    if (!co_await connection_.pause(pause_after(code, backoff, connection_.random()), deadline))
      co_return failure;
  }
}

Task<Result<KvScanner::Page>> KvScanner::ask_first(const Bucket* bucket, Deadline deadline) {
  const auto placement =
      STROM_CO_TRY(co_await connection_.metadata().placement(bucket->path, table_.table_id, deadline));
  const model::TableBucket key = placement->bucket(bucket->id);
  const auto leader = placement->leader(bucket->id);
  if (!leader) co_return make_error(ErrorCode::kLeaderNotAvailable, "the bucket has no leader");
  Channel channel = STROM_CO_TRY(co_await connection_.metadata().server(*leader, deadline));
  if (options_.limit) {
    co_return Page{.bucket = key,
                   .records = STROM_CO_TRY(
                       co_await limit_scan(channel, placement.get(), bucket->id, *options_.limit, deadline))};
  }
  if (!channel->highest_version(ApiKey::kScanKv).ok()) {
    co_return make_error(ErrorCode::kUnsupportedVersion,
                         "the server supports only limit scans, like Fluss before 1.0: set a limit");
  }
  proto::ScanKvRequest request;
  auto* asked = request.mutable_bucket_scan_req();
  rpc::set_table_bucket(*asked, key);
  asked->set_routing_bucket_count(placement->bucket_count());
  request.set_call_seq_id(0);
  request.set_batch_size_bytes(options_.page_bytes);
  auto response = STROM_CO_TRY(co_await rpc::call<ApiKey::kScanKv>(*channel, std::move(request), deadline));
  Slice records = STROM_CO_TRY(records_of(response));
  co_return Page{.bucket = key,
                 .records = std::move(records),
                 .more = response.has_more_results(),
                 .channel = std::move(channel),
                 .scanner = response.scanner_id(),
                 .log_offset = response.has_log_offset() ? std::optional(model::Offset(response.log_offset()))
                                                         : std::nullopt};
}

Task<Result<KvScanner::Page>> KvScanner::next_page(Page before) {
  proto::ScanKvRequest request;
  request.set_scanner_id(before.scanner);
  request.set_call_seq_id(before.next_call++);
  request.set_batch_size_bytes(options_.page_bytes);
  const Deadline deadline = connection_.attempt(scope_.until_stopped());
  auto response = co_await rpc::call<ApiKey::kScanKv>(*before.channel, std::move(request), deadline);
  auto records = response.ok() ? records_of(*response) : Result<Slice>(response.error());
  if (!records.ok()) {
    co_await give_up(std::move(before));
    co_return in_context(records.error(), "the scan was interrupted and must be restarted");
  }
  before.records = *std::move(records);
  before.more = response->has_more_results();
  co_return before;
}

// Lets the server forget the session. Also while the scanner is closed, so it does not wait for the scope's
// end.
Task<void> KvScanner::give_up(Page last) {
  proto::ScanKvRequest request;
  request.set_scanner_id(last.scanner);
  request.set_close_scanner(true);
  const Deadline deadline = Deadline::after(connection_.loop(), kFarewell);
  (void)co_await rpc::call<ApiKey::kScanKv>(*last.channel, std::move(request), deadline);
}

}  // namespace strom::client
