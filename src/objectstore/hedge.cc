#include "objectstore/hedge.h"

#include "objectstore/responses.h"

namespace strom::objectstore {

namespace {

constexpr async::Duration kFirstHedgePause = std::chrono::seconds(2);
constexpr async::Duration kHedgeSlotPause = std::chrono::milliseconds(100);
constexpr int kMaxRepetitions = 3;

}  // namespace

Hedge::Hedge(async::EventLoop& loop, Transport& transport, std::atomic<size_t>& active,
             const Request& request, Transport::Done<Response> done)
    : loop_(loop), transport_(transport), active_(active), request_(request), done_(std::move(done)) {
  if (request.may_hedge) repeat_after(kFirstHedgePause);
}

Hedge::~Hedge() {
  if (timer_ != async::kNoTimer) loop_.cancel(timer_);
  if (!was_sent()) return;
  cancel_();
  --active_;
}

void Hedge::repeat_after(async::Duration pause) {
  timer_ = loop_.schedule(loop_.now() + pause, [this] { repeat(); });
}

void Hedge::repeat() {
  if (was_sent()) {
    cancel_();
  } else if (++active_ > kMaxHedges) {
    --active_;
    repeat_after(kHedgeSlotPause);
    return;
  }
  Request repetition = request_;
  repetition.new_connection = true;
  cancel_ = transport_.send(std::move(repetition), [done = done_](Result<Response> response) {
    if (response.ok() && !should_retry(*response)) done(std::move(response));
  });
  if (++repetitions_ < kMaxRepetitions) repeat_after(kFirstHedgePause * (1 << repetitions_));
}

}  // namespace strom::objectstore
