#include "strom/server/lake_lookups.h"

#include <sys/eventfd.h>

#include "base/logging.h"
#include "process/executable.h"
#include "strom/server/lake_requests.h"

namespace strom::app {

using async::Task;
using coordinator::LakeRows;

namespace {

constexpr size_t kMaxWaitingLookups = 256;
constexpr size_t kMaxLookupResponseBytes = size_t{128} << 20;  // rows take twice their size
constexpr ErrorCode kRetryLookup = ErrorCode::kHistoricalPartitionThrottled;

std::string lookup_request(const coordinator::LakeLookup& lookup, const model::Properties& options) {
  process::Message request{{"partition", lookup.partition},
                           {"bucket", lookup.bucket.value},
                           {"node", lookup.registered.value_or(model::LakeTableNode()).to_json()},
                           {"keys", process::Message::array()}};
  for (const Slice& key : lookup.keys) request["keys"].push_back(to_hex(key.view()));
  return lake_table_request(std::move(request), *lookup.table, options);
}

Result<LakeRows> lookup_response(size_t keys, const process::Message& response) {
  if (const Status status = process::response_status(response); !status.ok()) {
    return Error{response.at("retry").get<bool>() ? kRetryLookup : ErrorCode::kUnknownServerError,
                 status.error().message};
  }
  LakeRows rows;
  for (const auto& value : response.at("values")) {
    rows.emplace_back();
    if (!value.is_null()) rows.back() = Slice::own(from_hex(value.get_ref<const std::string&>()));
  }
  if (rows.size() == keys) return rows;
  return make_error(ErrorCode::kUnknownServerError, "strom-lake returned {} values for {} keys", rows.size(),
                    keys);
}

Error child_failure(const Error& error, Millis timeout) {
  if (error.code == ErrorCode::kRequestTimeOut)
    return make_error(kRetryLookup, "timed out after {} ms (strom.lake.lookup.timeout)", timeout.count());
  if (error.code == ErrorCode::kRecordTooLarge)
    return reword(error, "the rows exceed {} bytes; use smaller batches", kMaxLookupResponseBytes / 2);
  return make_error(kRetryLookup, "strom-lake {}", error.message);
}

}  // namespace

LakeLookups::LakeLookups(async::Runtime& runtime, std::string executable, size_t max_processes)
    : runtime_(runtime),
      executable_(std::move(executable)),
      stop_event_(::eventfd(0, EFD_CLOEXEC)),
      slots_(max_processes),
      freed_(runtime.loop(0)) {}

void LakeLookups::stop() {
  stopped_ = true;
  ::eventfd_write(stop_event_.get(), 1);
  freed_.notify_all();
}

Task<Result<LakeLookups::Slot*>> LakeLookups::take_slot(async::Instant deadline) {
  while (!stopped_ && runtime_.loop(0).now() < deadline) {
    const auto idle = std::ranges::find(slots_, false, &Slot::busy);
    if (idle != slots_.end()) {
      idle->busy = true;
      if (idle->thread == nullptr) idle->thread = runtime_.make_writer("lake-lookup");
      co_return &*idle;
    }
    if (waiting_ >= kMaxWaitingLookups) break;
    ++waiting_;
    (void)co_await freed_.wait(async::Deadline{deadline});
    --waiting_;
  }
  if (stopped_) co_return Error{kRetryLookup, "the server is shutting down"};
  co_return make_error(kRetryLookup, "all {} processes are busy (strom.lake.lookup.processes)",
                       slots_.size());
}

// A process that was there before may just have exited because it was idle, so it gets a successor.
Result<std::string> LakeLookups::ask(Slot& slot, const std::string& request, Millis timeout) const {
  while (true) {
    const bool fresh = slot.child == nullptr;
    if (fresh) {
      slot.child = STROM_TRY(process::ResidentChild::start(
          {.command = {STROM_TRY(process::find_strom_lake(executable_)), "historical-lookup"},
           .stop_fd = stop_event_.get(),
           .max_output = kMaxLookupResponseBytes}));
    }
    Result<std::string> response = slot.child->ask(request, timeout);
    if (response.ok()) return response;
    slot.child.reset();
    if (fresh || response.code() != ErrorCode::kNetwork) return child_failure(response.error(), timeout);
  }
}

Task<Result<LakeRows>> LakeLookups::look_up(coordinator::LakeLookup lookup, model::Properties options,
                                            async::Instant deadline) {
  async::EventLoop& loop = runtime_.loop(0);
  const Result<Slot*> slot = co_await take_slot(deadline);
  Result<LakeRows> rows = slot.ok() ? Result(LakeRows()) : slot.error();
  if (slot.ok()) {
    auto work = [&, timeout = std::chrono::ceil<Millis>(deadline - loop.now())]() -> Result<LakeRows> {
      return process::read_response(STROM_TRY(ask(**slot, lookup_request(lookup, options), timeout)),
                                    std::bind_front(lookup_response, lookup.keys.size()));
    };
    rows = co_await async::run_on(*(*slot)->thread, loop, std::move(work));
    (*slot)->busy = false;
    freed_.notify_all();
  }
  if (rows.ok()) co_return rows;
  if (slot.ok() && !stopped_)
    log_warn("server", "lake lookup failed table={} reason={}", lookup.table->path, rows.error().message);
  co_return in_context(rows.error(), "failed to look up keys of partition {:.200} of {} in the lake",
                       lookup.partition, lookup.table->path);
}

}  // namespace strom::app
