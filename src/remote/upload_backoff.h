// UploadBackoff: spaces out the uploads of a bucket that keeps failing, each of which may send whole
// segments. Pure.
#pragma once

#include <algorithm>

#include "async/event_loop.h"
#include "base/result.h"

namespace strom::remote {

class UploadBackoff {
 public:
  // Returns the last error until the next attempt is due.
  Status check(async::Instant now) const { return now < next_attempt_ ? last_ : Status(); }

  // `interval` is that of the tiering rounds.
  void record(const Status& outcome, async::Instant now, async::Duration interval) {
    constexpr async::Duration kFirstPause = std::chrono::milliseconds(250);
    constexpr async::Duration kLongestPause = std::chrono::minutes(5);
    pause_ = last_.ok() ? async::Duration(0)
                        : std::min({std::max(2 * pause_, kFirstPause), 10 * interval, kLongestPause});
    last_ = outcome;
    next_attempt_ = now + pause_;
  }

 private:
  Status last_;
  async::Duration pause_{0};
  async::Instant next_attempt_{0};
};

}  // namespace strom::remote
