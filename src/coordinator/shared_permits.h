// SharedPermits: lets concurrent requests share one check of the release guard. A request only gets the
// result of a check that began after it, so the evidence is the same as with a check of its own. Lives on:
// the coordinator's loop. Format: docs/formats/backup.md. Fluss has no counterpart.
#pragma once

#include <functional>
#include <optional>

#include "async/turns.h"
#include "fs/release_permit.h"

namespace strom::coordinator {

class SharedPermits {
 public:
  using Check = std::function<async::Task<Result<fs::ReleasePermit>>()>;
  SharedPermits(async::EventLoop& loop, Check check) : check_(std::move(check)), turns_(loop) {}

  async::Task<Result<fs::ReleasePermit>> request() {
    const uint64_t begun_before = begun_;
    const auto turn = co_await turns_.next();
    if (begun_ == begun_before) {
      ++begun_;
      last_ = co_await check_();
    }
    co_return *last_;
  }

 private:
  Check check_;
  async::Turns turns_;
  uint64_t begun_ = 0;
  std::optional<Result<fs::ReleasePermit>> last_;
};

}  // namespace strom::coordinator
