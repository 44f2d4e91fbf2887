#include "sql/write/write_control.h"

#include "async/join.h"
#include "client/retry.h"
#include "sql/query_errors.h"

namespace strom::sql {

namespace {

// A signal handler sets the flag and can wake no loop, so it is polled.
constexpr Millis kCancelPollInterval{50};

struct CallStops {
  async::StopSource call;
  async::StopSource watcher;
};

async::Task<bool> watch_cancellation(const WriteControl* control, Millis grace, CallStops* stops) {
  async::EventLoop& loop = control->source.connection.loop();
  for (bool cancelled = false; !cancelled;) {
    cancelled = !control->check_running().ok();
    const auto slept =
        co_await async::sleep_for(loop, cancelled ? grace : kCancelPollInterval, &stops->watcher);
    if (slept == async::WaitResult::kStopped) co_return false;
  }
  stops->call.request_stop();
  co_return true;
}

async::Task<Status> call_until_cancelled(const WriteControl* control, const WriteControl::Call* call,
                                         Millis grace) {
  async::EventLoop& loop = control->source.connection.loop();
  CallStops stops;
  auto watcher = async::start(loop, watch_cancellation(control, grace, &stops));
  const Status status = co_await (*call)(async::Deadline::after(loop, control->source.timeout, &stops.call));
  stops.watcher.request_stop();
  const bool cut_short = co_await watcher.join();
  if (status.ok()) co_return Status();
  co_return cut_short ? control->check_running() : Status(write_failure(status.error()));
}

}  // namespace

Status WriteControl::check_running() const {
  if (cancelled == nullptr || !*cancelled) return {};
  return make_error(kQueryInterrupted, "the statement was cancelled");
}

Status WriteControl::run(const Call& call, Millis grace) const {
  return async::run_blocking(source.connection.loop(),
                             [&] { return call_until_cancelled(this, &call, grace); });
}

Error write_failure(const Error& error) {
  Error failure = query_failure(error);
  if (failure.code == kQueryFailed && error.code != kQueryFailed && !client::may_pass(error.code))
    failure.code = kQueryInvalid;
  return failure;
}

}  // namespace strom::sql
