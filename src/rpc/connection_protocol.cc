// The half of ServerConnection that serves another protocol, whose responses keep the order of the requests.
#include "base/logging.h"
#include "rpc/connection.h"
#include "rpc/protocol.h"

namespace strom::rpc {

using async::Task;

// The head of the next request is buffered. Returns false as wait_for_head() does.
Task<bool> ServerConnection::wait_for_turn(End& end) {
  const RequestHeader header =
      decode_request_header(transport_.buffered().subspan<kFrameLengthSize, kRequestHeaderSize>());
  const Protocol::Traits* traits = protocol_->traits(header.api_key);
  if (traits == nullptr) {
    end = make_error(ErrorCode::kUnsupportedVersion, "listener {} does not serve requests with API key {}",
                     info_->listener, header.api_key);
    co_return false;
  }
  while (in_progress_ > 0 && (runs_alone_ || !traits->pipelined)) {
    if (co_await transport_.progress().wait(requests_.until_stopped()) == async::WaitResult::kStopped)
      co_return false;
  }
  co_return !transport_.closed();
}

Task<void> ServerConnection::run_in_order(Arrival arrival, Slice body, async::Reservation slot) {
  const Protocol::Traits& traits = *protocol_->traits(arrival.header.api_key);
  STROM_CHECK(in_progress_ == 0 || (traits.pipelined && !runs_alone_));
  const uint64_t ticket = answered_ + in_progress_++;
  runs_alone_ = !traits.pipelined;
  shared_.metrics.requests_in_progress.add(1);
  const int64_t started_ns = shared_.loop.now().ns;
  const auto memory = std::make_shared<AnswerMemory>(answers_);
  Task<Response> handler =
      protocol_->serve(arrival.header, context_for(arrival.header, memory), std::move(body));
  const Response response = co_await std::move(handler);
  while (answered_ != ticket) co_await transport_.progress().wait(async::Deadline{});
  ++answered_;
  --in_progress_;
  runs_alone_ = false;
  shared_.metrics.requests_in_progress.add(-1);
  slot = async::Reservation();
  const int64_t now_ns = measure(*traits.metrics, arrival, started_ns);
  if (!response.ok()) {
    traits.metrics->errors.add();
    if (!transport_.closed()) log_closed(response.error());
    close();
  } else if (!response.body().empty()) {
    respond(response.body(), traits.kind, now_ns, *memory);
  }
  transport_.progress().notify_all();
}

}  // namespace strom::rpc
