#include "server/cluster/coordinator_channel.h"

namespace strom::server {

async::Task<Result<Slice>> CoordinatorChannel::call(rpc::ApiKey key, rpc::ApiVersion version,
                                                    rpc::Payload body, async::Deadline deadline) {
  static constexpr async::Duration kCheckInterval = std::chrono::milliseconds(500);
  async::StopSource stop;
  async::StopCallback forward;
  if (deadline.stopped()) {
    stop.request_stop();
  } else if (deadline.stop != nullptr) {
    forward.arm(
        deadline.stop, [](void* source) { static_cast<async::StopSource*>(source)->request_stop(); }, &stop);
  }
  const std::optional<async::Address> called = locate_();
  bool is_replaced = false;
  async::TimerId timer = async::kNoTimer;
  std::function<void()> check = [&] {
    const std::optional<async::Address> active = locate_();
    is_replaced = active && active != called;
    if (is_replaced) return stop.request_stop();
    timer = loop_.schedule(loop_.now() + kCheckInterval, std::ref(check));
  };
  check();
  Result<Slice> response = co_await inner_.call(key, version, std::move(body), {deadline.at, &stop});
  loop_.cancel(timer);
  if (!is_replaced || response.code() != ErrorCode::kNetwork) co_return response;
  co_return make_error(ErrorCode::kNetwork, "another coordinator became active during the {} request", key);
}

}  // namespace strom::server
